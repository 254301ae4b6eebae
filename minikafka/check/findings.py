"""The findings of many runs of a program, as text and as JSON."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

__all__ = ["Finding", "TriedCure", "finding_text", "merged_findings", "summary"]

_WORDS = {
    "lost": "lost",
    "duplicated": "repeated",
    "aborted-read": "read from aborted transactions",
    "reordered": "reordered",
    "stuck": "never processed",
}
"""The anomalies, worst first, with their names in the summary."""


@dataclass(frozen=True)
class TriedCure:
    """Settings with which the same runs did not show the anomaly.

    Args:
        settings: for example `enable_idempotence=True`.
        runs: number of runs with these settings.
    """

    settings: str
    runs: int


@dataclass(frozen=True)
class Finding:
    """The anomalies of all runs with the same name and cause, and the shortest story of them.

    Args:
        anomaly: for example `lost`.
        record: the record that the story is about.
        seed: of the run with the story.
        story: lines, oldest event first.
        cause: a sentence.
        cures: each of them prevents the anomaly.
        records: number of records with the anomaly, in all runs.
        seeds: of the runs with the anomaly, in order.
        tried: None if no setting of a client was found to prevent the anomaly.
    """

    anomaly: str
    record: str
    seed: int
    story: Sequence[str]
    cause: str
    cures: Sequence[str]
    records: int = 1
    seeds: Sequence[int] = ()
    tried: TriedCure | None = None

    def as_dict(self) -> dict[str, Any]:
        """Return the finding as it is printed with --json."""
        return asdict(self)


def merged_findings(runs: Iterable[tuple[int, Iterable[Mapping[str, Any]]]]) -> list[Finding]:
    """Return the findings of all runs, each cause once, the worst first.

    Args:
        runs: the seed of each run, and its findings as dicts without `seed` and `seeds`.
    """
    found: dict[tuple[str, str], list[Finding]] = {}
    for seed, findings in runs:
        for each in findings:
            same = found.setdefault((each["anomaly"], each["cause"]), [])
            same.append(Finding(**each, seed=seed, seeds=[seed]))
    merged = [_merged(same) for same in found.values()]
    order = list(_WORDS)
    return sorted(merged, key=lambda each: (order.index(each.anomaly), -each.records))


def _merged(same: Sequence[Finding]) -> Finding:
    example = min(same, key=lambda each: (len(each.story), each.seed))
    return Finding(
        example.anomaly,
        example.record,
        example.seed,
        example.story,
        example.cause,
        example.cures,
        sum(each.records for each in same),
        sorted(each.seed for each in same),
    )


def summary(findings: Sequence[Finding], runs: int, seconds: float) -> str:
    """Return e.g. `300 runs in 48 s: 3 records lost in 2 runs, 11 repeated in 5 runs`."""
    parts = []
    for anomaly, word in _WORDS.items():
        same = [each for each in findings if each.anomaly == anomaly]
        if same:
            records = sum(each.records for each in same)
            seeds = len({seed for each in same for seed in each.seeds})
            parts.append(f"{_counted(records, 'record')} {word} in {_counted(seeds, 'run')}")
    found = ", ".join(parts) or "nothing lost, nothing repeated"
    return f"{_counted(runs, 'run')} in {seconds:.0f} s: {found}"


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def finding_text(finding: Finding, command: Sequence[str], program: Sequence[str] = ()) -> str:
    """Return the story of a finding, its cause and its cures.

    Args:
        command: repeats the run if `--seed` and the seed are added to it.
        program: the part of the command line after the seed.
    """
    title = _WORDS[finding.anomaly].capitalize()
    again = shlex.join([*command, "--seed", str(finding.seed), *program])
    lines = [
        f"{title}: {finding.record} (seed {finding.seed})",
        *finding.story,
        f"Why: {finding.cause}",
        "Cure: " + "\n  or: ".join(finding.cures),
    ]
    if finding.tried is not None:
        runs = _counted(finding.tried.runs, "run")
        lines.append(f"Tried: with {finding.tried.settings}, it did not happen in {runs}")
    return "\n".join([*lines, f"Again: {again}"])
