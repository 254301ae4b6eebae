"""The short form of drawn results hides nothing that would mislead, and `--explain` hides nothing at all."""

import io
import re
from itertools import product
from random import Random

import pytest

from minikafka.bench.comparison import summarize_row
from minikafka.bench.report.short_form import name_rows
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


def test_labels_select_exactly_their_rows():
    settings = [dict(zip("xyz", values, strict=True)) for values in product("ab", "cd", "ef")]

    def selects(label, setting):
        return all(setting[title] in values.split(" or ") for title, values in re.findall(r"(\w)=([^,]+)", label))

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
