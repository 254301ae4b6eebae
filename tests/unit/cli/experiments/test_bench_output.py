"""The short form of drawn results hides nothing that would mislead, and `--explain` hides nothing at all."""

import io
import re
from itertools import product
from random import Random

import pytest

from minikafka.bench.comparison import summarize_row
from minikafka.bench.labels import name_rows
from minikafka.bench.results import (
    ExperimentResults,
    ExperimentRow,
    Explanation,
    GroupFigures,
    OutcomeCause,
    condition,
    note,
)
from minikafka.cli.experiments.bench_output import print_results
from tests.support.experiment_results import results_with_runs

WRITE_HARMS = ("lost", "duplicated", "reordered", "failed", "unknown")
READ_HARMS = ("skipped", "repeated", "dirty", "results_missing", "results_duplicated", "unknown")
PATHS = ("lost", "failed", "longest_pause_s", "new_leader_s", "latency_ms.p99", "groups.a.b.skipped", "groups.a.b.lag")


class Drawing:
    """Results whose numbers and texts are all different, so that each can be found on the screen."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.numbers = iter(random.sample(range(100_000, 999_999), 2_000))
        self.required = []
        self.results = results = ExperimentResults("What does it cost?", "cost", [])
        paths = {f"a.b: {self.required_text()}": random.choice(PATHS) for _ in range(random.randint(1, 12))}
        runs = random.choice([1, 1, 3])
        for acks, fault in product(["0", "1", "all"][: random.randint(1, 3)], ["kill", "cut"][: random.randint(1, 2)]):
            own = [self.run({"acks": acks, "fault": fault}, number + 1, paths) for number in range(runs)]
            results.rows += own
            indexes = range(len(results.rows) - runs, len(results.rows))
            results.summaries.append(summarize_row(results.rows, indexes, paths))
            # The range of a row's runs ends with the greatest harm.
            harms = [max(getattr(run, name) for run in own) for name in WRITE_HARMS]
            harms += [max(getattr(run.groups["a.b"], name) for run in own) for name in READ_HARMS]
            self.required += [f"{count:,}" for count in harms if count]
            if "longest_pause_s" in paths.values() and any(run.lower_bounds for run in own):
                self.required.append(f"at least {sorted(run.longest_pause_s for run in own)[runs // 2]:,.2f}")

    def required_text(self):
        self.required.append(f"text{next(self.numbers)}")
        return self.required[-1]

    def rarely(self):
        return range(self.random.random() < 0.15)

    def counts(self, names):
        return {name: next(self.numbers) if self.rarely() else 0 for name in names}

    def run(self, setting, number, paths):
        text = self.required_text
        run = ExperimentRow(
            **self.counts(WRITE_HARMS),
            setting=setting,
            run=number,
            acknowledged=1_000_000,
            figures=dict.fromkeys(paths, ""),
            groups={"a.b": GroupFigures(**self.counts(READ_HARMS))},
            longest_pause_s=float(next(self.numbers)),
            lower_bounds=["longest_pause_s" for _ in self.rarely()],
            unmet=[text() for _ in self.rarely()],
            violations=["lost-write" for _ in self.rarely()],
            not_covered={text(): text() for _ in self.rarely()},
            explanations=[make("kind", text=text()) for make in (condition, note) for _ in self.rarely()],
        )
        self.required += ["an acknowledged record was lost" for _ in run.violations]
        run.causes = [OutcomeCause("lost", "failover", text(), cure=text(), records=1) for _ in range(run.lost % 3)]
        about = (str(next(self.numbers)),)
        run.explanations += [Explanation("note", "long", about, "A long note.", text(), text()) for _ in self.rarely()]
        warnings = [Explanation("warning", "doubt", about, "A long warning.", text()) for _ in self.rarely()]
        run.extend_sentence([f"detail{next(self.numbers)}", *warnings])
        return run


@pytest.fixture
def show(monkeypatch):
    def show(results, *, is_terminal=True, **options):
        stream = io.StringIO()
        stream.isatty = lambda: is_terminal
        monkeypatch.setattr("sys.stdout", stream)
        print_results(results, **options)
        return stream.getvalue()

    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "40")
    monkeypatch.setenv("TERM", "dumb")
    return show


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(40))
def test_terminal_summary_hides_no_harm_warning_or_chosen_column(show, seed):
    drawing = Drawing(seed)
    screen = show(drawing.results)
    words = " ".join(screen.split())
    assert [text for text in drawing.required if text not in words] == []
    assert max(map(len, screen.splitlines())) <= 80
    assert not re.search(r"detail\d|A long", words)
    if any(run.lost or run.unknown for run in drawing.results.rows):
        assert "No acknowledged record was lost" not in words


def test_note_is_part_of_every_layout(show, capsys):
    results = Drawing(0).results
    results.rows[-1].explanations.append(note("fixed-timing", text="Vary-the-moment."))
    assert "Vary-the-moment." in show(results, is_terminal=False)
    assert capsys.readouterr().err == ""
    assert "Vary-the-moment." in show(results)
    assert "Vary-the-moment." in show(results, explains=True)


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(10))
def test_explain_has_every_word_of_the_sentences_that_a_pipe_gets(show, seed):
    results = Drawing(seed).results
    sentences = " ".join(line for line in show(results, is_terminal=False).splitlines() if "\t" not in line)
    assert set(sentences.split()) <= set(show(results, explains=True).split())


TIMEOUTS = {
    "fault": ["leader dies", "follower dies", "follower cut from leader"],
    "replica.lag.time.max.ms": [10000, 30000],
    "broker.session.timeout.ms": [3000, 9000, 18000],
}


def pause_of(fault, lag_ms, session_ms):
    return [{"longest_pause_s": len(fault) * 100 + lag_ms / 1000 + session_ms / 100_000}]


def test_sweep_that_fits_is_one_table_without_its_equal_figures(show):
    results = results_with_runs(TIMEOUTS, pause_of)
    results.comparisons = []
    lines = show(results).splitlines()
    assert [line.split() for line in lines[2:5]] == [
        ["replica.lag.", "broker.session.", "pause"],
        ["fault", "time.max.ms", "timeout.ms", "(s)"],
        ["leader", "dies", "10000", "3000", "1,110.03"],
    ]
    assert lines[22:24] == ["", "In all rows: lost 0; new leader (s) not measured."]


@pytest.mark.parametrize("finished", [18, 17])
def test_sweep_that_would_scroll_becomes_a_grid_with_each_figure_in_its_place(show, monkeypatch, finished):
    monkeypatch.setenv("LINES", "24")
    results = results_with_runs(TIMEOUTS, pause_of)
    del results.rows[finished:], results.summaries[finished:]
    results.comparisons = []
    title, across, *lines = show(results).split("\n\n")[1].splitlines()
    name, values = across.split("|")
    assert (title.strip(), name.strip()) == ("| pause (s)", "broker.session.timeout.ms=")
    shown = []
    for line in lines:
        label, _, cells = line.partition("|")
        if not cells:
            fault = label.removeprefix("fault=")
        for session_ms, cell in zip(values.split(), cells.split(), strict=False):
            [run] = pause_of(fault, int(label.partition("=")[2]), int(session_ms))
            shown.append(cell == f"{run['longest_pause_s']:,.2f}")
    assert shown == [True] * finished


@pytest.mark.parametrize("lines", ["5", "500"], ids=["grids", "table"])
def test_sweep_output_escapes_control_characters_in_settings_and_titles(show, monkeypatch, lines):
    monkeypatch.setenv("LINES", lines)
    sweep = {f"{key}\x1b[2J": [f"{n}\x1b[2J\n" for n in range(3)] for key in "abc"}
    results = results_with_runs(sweep, lambda a, *_: [{"lost": int(a[0])}])
    for summary in results.summaries:
        summary.figures = {f"{title}\x1b[2J": figure for title, figure in summary.figures.items()}
    screen = show(results)
    assert "\x1b" not in screen
    assert ("|" in screen) == (lines == "5")


def test_equal_lower_bounds_stay_in_the_table(show):
    run = {"longest_pause_s": 3.0, "lower_bounds": ["longest_pause_s"]}
    assert show(results_with_runs({"acks": ["1", "all"]}, lambda _: [run])).count("at least 3.00") == 2


def test_single_row_keeps_all_its_columns(show):
    screen = show(results_with_runs({}, lambda: [{"longest_pause_s": 3.0, "lower_bounds": ["longest_pause_s"]}]))
    assert screen.splitlines()[3].split() == ["0", "at", "least", "3.00", "-"]


def test_cause_that_differs_only_in_its_broker_is_said_once(show):
    gist = Explanation("delay", "pause", ("crash",), "", "It paused after a crash.")

    def paused(seed):
        broker = str(seed % 2)
        return [{"explanations": [Explanation("delay", "pause", (broker,), "", f"Broker {broker} died.", gist=gist)]}]

    assert "\nIt paused after a crash.\n" in show(results_with_runs({"seed": [1, 2, 3]}, paused))
    assert "\nBroker 1 died.\n" in show(results_with_runs({"seed": [1, 3]}, paused))


def test_comparisons_with_the_same_verdicts_share_a_sentence(show):
    def runs(acks, _):
        return [{"lost": n + 100 * (acks == "1"), "new_leader_s": 1.0} for n in range(5)]

    screen = show(results_with_runs({"acks": ["1", "all"], "fault": ["kill", "cut"]}, runs))
    assert "\nacks=all against 1: lost is lower.\n" in screen
    assert screen.count("against") == 2


def test_labels_select_exactly_their_rows():
    settings = [
        dict(zip(("first.x", "second.y", "third.z"), values, strict=True)) for values in product("ab", "cd", "ef")
    ]

    def meets(conditions, setting):
        return all(
            setting[title] in values.split(" or ")
            for title, values in re.findall(r"([\w.]+)=(\w(?: or \w)?)", conditions)
        )

    def selects(label, setting):
        rule, _, exception = label.partition("(except with")
        return meets(rule, setting) and not (exception and meets(exception, setting))

    for bits in range(1, 2 ** len(settings)):
        rows = [row for row in range(len(settings)) if bits >> row & 1]
        labels = name_rows(settings, rows)
        assert rows == [row for row, setting in enumerate(settings) if any(selects(each, setting) for each in labels)]


def test_json_results_omit_the_fields_that_only_a_terminal_uses():
    row = ExperimentRow(explanations=[note("late", text="It was late."), condition("acks", text="It has acks=1.")])
    [written] = ExperimentResults("What does it cost?", "cost", [row]).as_dict()["rows"]
    assert not {"explanations", "sentence_parts", "given_figures"} & set(written)
    assert (written["notes"], written["conditions"]) == (["It was late."], ["It has acks=1."])


@pytest.mark.parametrize(("is_terminal", "explains"), [(False, False), (True, False), (True, True)])
def test_unknown_causes_of_all_rows_are_admitted_once(monkeypatch, capsys, is_terminal, explains):
    monkeypatch.setattr("minikafka.cli.experiments.bench_output.is_stdout_terminal", lambda: is_terminal)
    results = ExperimentResults("What does it cost?", "cost", [])
    for index, acks in enumerate(("1", "all")):
        causes = [OutcomeCause("duplicated", "unknown", records=2)]
        pause = Explanation("unexplained", "unexplained-pause", ("",), "the pauses of writes")
        results.rows.append(ExperimentRow(setting={"acks": acks}, duplicated=2, causes=causes, explanations=[pause]))
        results.summaries.append(summarize_row(results.rows, [index], {"duplicates": "duplicated"}))
    print_results(results, explains=explains)
    text = " ".join(capsys.readouterr().out.split())
    assert text.count("unknown") == 1
    assert "do not fully explain the duplicates and the pauses of writes." in text
