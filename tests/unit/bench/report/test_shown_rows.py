"""One entry stands for all runs of a row, and hides none of their warnings."""

from minikafka.bench.report.shown_rows import rows_to_show
from minikafka.bench.results import note
from tests.support.experiment_results import results_with_runs

LATE = note("late", text="It was late.")


def stalled(seconds, *others):
    return {"explanations": [note("stall", text=f"It stalled for {seconds} s."), *others]}


def test_summary_row_describes_the_worst_run_and_keeps_the_warnings_of_all_runs():
    runs = [
        {"longest_pause_s": 9.0, "unmet": ["it paused."], **stalled(1.5)},
        {"lost": 3, "sentence": "3 were lost.", "not_covered": {"crash": "the load ended"}},
        {"violations": ["lost"], "lost": 1, "sentence": "1 was lost.", "explanations": [LATE]},
        stalled(12.0, LATE),
    ]
    [row] = rows_to_show(results_with_runs({}, lambda: runs))
    assert row.sentence == "There were lost records in 2 of 4 runs. Run 3 was the worst of 4. 1 was lost."
    assert row.figures["lost"] == "0.50 (0 to 3)"
    assert row.unmet == ["in run 1, it paused."]
    assert row.violations == ["in run 3, lost"]
    assert row.not_covered == {"crash in run 2": "the load ended"}
    assert row.notes == ["It was late.", "Run 1: It stalled for 1.5 s."]


def test_rows_with_one_run_are_shown_unchanged():
    results = results_with_runs({"limit": [1, 2]}, lambda _: [{"sentence": "Fine."}])
    assert rows_to_show(results) == results.rows
