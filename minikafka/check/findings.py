"""The findings of many runs of an application, and their text."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from msgspec import Struct, to_builtins
from msgspec.structs import replace

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.core.base.words import counted

_WORDS = {
    "lost": "lost",
    "different": "different",
    "duplicated": "repeated",
    "aborted-read": "read from aborted transactions",
    "reordered": "reordered",
    "stuck": "never processed",
}
"""The anomalies, worst first, with their names in the summary."""


class TriedCure(Struct, frozen=True):
    """Settings with which the same runs did not show the anomaly.

    Args:
        settings: for example `enable_idempotence=True`.
        runs: number of runs with these settings.
    """

    settings: str
    runs: int


class Finding(Struct, frozen=True):
    """The anomalies of all runs with the same name and cause, and the shortest story of them.

    Args:
        anomaly: for example `lost`.
        record: the record that the story is about, or a result that no record explains.
        seed: of the run with the story.
        story: lines, oldest event first.
        cause: as a string, it is a sentence.
        cures: each of them prevents the anomaly.
        records: number of records with the anomaly, in all runs.
        seeds: of the runs with the anomaly, in order.
        tried: None if no setting of a client was found to prevent the anomaly.
        marks: for the picture, the time and the kind of each step of the run, and True if the
            step concerns the record.
        fatal_s: the time of the step that made the anomaly final, if the steps show one.
        output: the last lines that the program printed in that run.
    """

    anomaly: str
    record: str
    seed: int
    story: Sequence[str]
    cause: AnomalyCause
    cures: Sequence[str]
    records: int = 1
    seeds: Sequence[int] = ()
    tried: TriedCure | None = None
    marks: Sequence[tuple[float, str, bool]] = ()
    fatal_s: float | None = None
    output: Sequence[str] = ()

    @property
    def is_repeat(self) -> bool:
        """True if a record that is processed twice explains it, which `--at-least-once` accepts."""
        return self.anomaly == "duplicated" or self.cause is AnomalyCause.COUNTED_TWICE

    @property
    def title(self) -> str:
        """For example `Lost: order-17 (seed 1)`."""
        return f"{_WORDS[self.anomaly].capitalize()}: {self.record} (seed {self.seed})"

    def as_dict(self) -> dict[str, Any]:
        """Return the finding as it is printed with --json."""
        for_page = ("marks", "fatal_s", "output")
        fields = {key: value for key, value in to_builtins(self).items() if key not in for_page}
        return fields | {"kind": "repeated" if self.anomaly == "duplicated" else self.anomaly}


class RunOutcome(Struct, frozen=True):
    """The faults that took place in a run, and its findings."""

    faults: list[str]
    findings: list[Finding]


def merged_findings(findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings of all runs, each cause once, the worst first."""
    found: dict[tuple[str, str], list[Finding]] = {}
    for each in findings:
        found.setdefault((each.anomaly, each.cause), []).append(each)
    merged = [
        replace(
            min(same, key=lambda each: (len(each.story), each.seed)),
            records=sum(each.records for each in same),
            seeds=sorted({each.seed for each in same}),
        )
        for same in found.values()
    ]
    order = list(_WORDS)
    return sorted(merged, key=lambda each: (order.index(each.anomaly), -each.records))


def findings_summary(findings: Sequence[Finding], *, with_runs: bool = True) -> str:
    """Return e.g. `3 records lost in 2 runs, 11 records repeated in 5 runs`."""
    parts = []
    for anomaly, word in _WORDS.items():
        same = [each for each in findings if each.anomaly == anomaly]
        if same:
            noun = "result" if anomaly == "different" else "record"
            records = counted(sum(each.records for each in same), noun)
            seeds = len({seed for each in same for seed in each.seeds})
            parts.append(f"{records} {word}" + f" in {counted(seeds, 'run')}" * with_runs)
    return ", ".join(parts)


def finding_text(finding: Finding, again: str) -> str:
    """Return the title and the story of a finding, followed by its `finding_advice`."""
    advice = (f"{label}: {text}" for label, text in finding_advice(finding, again))
    return "\n".join([finding.title, *finding.story, *advice])


def finding_advice(finding: Finding, again: str) -> Iterator[tuple[str, str]]:
    """Yield the cause, the cures and the command that repeats the run, each with its label."""
    yield "Why", finding.cause
    for number, cure in enumerate(finding.cures):
        yield "  or" if number else "Cure", cure
    if finding.tried is not None:
        runs = counted(finding.tried.runs, "run")
        yield "Tried", f"with {finding.tried.settings}, it did not happen in {runs}"
    yield "Again", again
