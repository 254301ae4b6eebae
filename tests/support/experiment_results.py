"""Results of an experiment with known figures, for the tests of the report."""

from itertools import product

from minikafka.bench.comparison import compare_rows, describe_method, summarize_row
from minikafka.bench.results import (
    AffectedRecords,
    ExperimentResults,
    ExperimentRow,
    FaultSpan,
    GroupFigures,
    RoleChange,
    RowStory,
    Series,
    Stall,
    note,
)

FAULT_S = 3.0
FIGURES = {"lost": "lost", "pause (s)": "longest_pause_s", "new leader (s)": "new_leader_s"}


def paused_row(pause_s: float, *, rate: int = 500, seconds: int = 12, lost: int = 0, text: str = "") -> ExperimentRow:
    """Return a row whose writes pause after a crash. Each text that a user chooses has `text`."""
    first, last = round(FAULT_S * 10), round((FAULT_S + pause_s) * 10)
    steps = range(seconds * 10)
    rates = [0.0 if first <= i < last else rate * (1 + (i == last) * pause_s * 10) for i in steps]
    waits = [(last - i) * 100.0 if first <= i < last else 2.0 + i % 3 for i in steps]
    group, partition, end_s = f"billing{text}", f"orders{text}-0", FAULT_S + pause_s
    story = RowStory(
        "lost",
        f"Record 812 in {partition} was lost",
        [(2.99, f"Broker 2 acknowledged it.{text}"), (None, "No broker has it.")],
        f"With acks=1, the leader does not wait for its followers.{text}",
    )
    return ExperimentRow(
        setting={f"client{text}": f"aiokafka{text}", "rate": f"{rate}{text}"},
        longest_pause_s=pause_s,
        groups={group: GroupFigures()},
        sentence=f"Writes paused for {pause_s} s.{text}",
        seconds=seconds,
        lost=lost,
        faults=[FaultSpan("crash", f"broker 2 was killed{text}", FAULT_S, [2], 9, 9.5, end_s)],
        roles=[RoleChange(0, partition, 2, [1, 2, 3]), RoleChange(end_s, partition, 1, [1, 3])],
        stalls=[
            Stall(partition, 1.0, 1.02),
            Stall(partition, FAULT_S, end_s),
            Stall(partition, FAULT_S, end_s + 0.25, group),
        ],
        series=Series(
            acknowledged=rates,
            latency_p50_ms=list(waits),
            latency_p99_ms=[each * 1.5 for each in waits],
            processed={group: [0.0, 0.0, *rates[:-2]]},
            lag={group: [round(pause_s * rate) if i == last else i % 4 for i in steps]},
            isr=[2 if last <= i < 95 else 3 for i in steps],
        ),
        harms=[AffectedRecords("lost", 2.5, FAULT_S, lost)] if lost else [],
        story=story if lost else None,
        explanations=[note("late", text=f"The load generator was late.{text}")] if lost else [],
        unmet=[f"{lost} records were lost.{text}"] if lost else [],
        violations=["lost-write"] if lost else [],
    )


def results_of(*rows: ExperimentRow, text: str = "", figures: dict[str, str] | None = None) -> ExperimentResults:
    """Return results with one run of each of these rows. `figures` has the paths of the columns, by their titles."""
    paths = figures or {"lost": "lost", f"pause (s){text}": "longest_pause_s"}
    return ExperimentResults(
        f"What does a crash cost?{text}",
        f"crash{text}",
        list(rows),
        source=f"seconds = 12\n# {text}\n",
        changes=[f"seconds=12{text}"],
        versions={f"minikafka{text}": f"0.1.0{text}"},
        summaries=[summarize_row(rows, [index], paths) for index in range(len(rows))],
    )


def results_with_runs(sweep, runs_of_row) -> ExperimentResults:
    """Return compared results. `runs_of_row` gets the values of a row, and returns the fields of each of its runs."""
    results = ExperimentResults("What does it cost?", "cost", [])
    positions = list(product(*(range(len(values)) for values in sweep.values())))
    for position in positions:
        settings = {key: sweep[key][index] for key, index in zip(sweep, position, strict=True)}
        setting = {key: str(value) for key, value in settings.items()}
        first = len(results.rows)
        for number, fields in enumerate(runs_of_row(*settings.values()), 1):
            figures = dict.fromkeys(FIGURES, "")
            results.rows.append(
                ExperimentRow(**{"lost": 0, **fields}, settings=settings, setting=setting, figures=figures, run=number)
            )
        results.summaries.append(summarize_row(results.rows, range(first, len(results.rows)), FIGURES))
    results.comparisons = compare_rows(results, positions)
    results.comparison_method = describe_method(results.comparisons)
    return results
