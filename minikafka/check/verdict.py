"""The verdict of a check, as text and as JSON."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from msgspec.structs import replace

from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.findings import Finding, finding_text, findings_summary, merged_findings
from minikafka.core.base.words import counted, listed

Progress: TypeAlias = Callable[[str, int], None]
"""Gets the present stage of a check, and the number of runs that have ended since the last call."""
Drive: TypeAlias = Callable[[Coroutine[Any, Any, Any]], Any]
"""Runs a coroutine in an event loop of its own, and returns its result."""


class ApplicationFailed(AssertionError):
    """An application loses, repeats or misreads records. The message has their stories.

    Attributes:
        findings: one for each cause.
    """

    def __init__(self, text: str, findings: Sequence[Finding]) -> None:
        super().__init__(text)
        self.findings = findings


@dataclass(frozen=True)
class Verdict:
    """The result of a check.

    Args:
        basis: how many records had a result without faults, and where.
        runs: the number of runs with faults that were judged.
        findings: one for each cause, the worst first. The application passes if there is none.
        accepted: the repeats that `at_least_once` accepts.
        remarks: sentences about things that the application need not survive, and about limits
            of the verdict.
        covered: the seeds in which each fault took place.
        not_covered: the reason for each fault that did not take place.
        seconds: the time that the check took.
        interrupted: True if a signal ended the check, so that the application has not passed.
    """

    options: CheckOptions
    basis: str
    runs: int
    findings: Sequence[Finding] = ()
    accepted: Sequence[Finding] = ()
    remarks: Sequence[str] = ()
    covered: Mapping[str, Sequence[int]] = field(default_factory=dict)
    not_covered: Mapping[str, str] = field(default_factory=dict)
    seconds: float = 0.0
    interrupted: bool = False

    @property
    def summary(self) -> str:
        """For example `24 runs in 20 s: 3 records lost in 2 runs`."""
        found = findings_summary(self.findings)
        if self.interrupted:
            return (
                f"Interrupted after {counted(self.runs, 'run')}: {found or 'no finding so far'}"
            )
        if self.accepted:
            accepted = findings_summary(self.accepted)
            found = f"{found or 'nothing lost'}; --at-least-once accepts {accepted}"
        found = found or "nothing lost, nothing repeated"
        return f"{counted(self.runs, 'run')} in {self.seconds:.0f} s: {found}"

    @property
    def coverage(self) -> str:
        """The last line: the faults that took place, and those that did not."""
        kill = f"{FAULTS['kill']} "  # the moment of the kill follows
        moments = [name.removeprefix(kill) for name in self.covered if name.startswith(kill)]
        faults = [name for name in self.covered if not name.startswith(kill)]
        if moments:
            faults.insert(0, kill + listed(moments))
        text = f"Covered: {'; '.join(faults) or 'no fault'}"
        reasons: dict[str, list[str]] = {}
        for name, why in self.not_covered.items():
            reasons.setdefault(why, []).append(name)
        missing = [f"{listed(names)} ({why})" for why, names in reasons.items()]
        return f"{text}. Not covered: {'; '.join(missing)}" if missing else text

    def story(self, finding: Finding) -> str:
        """Return the story of a finding, with its cures and the command that repeats its run."""
        return finding_text(finding, self.options.again(finding.seed))

    def text(self) -> str:
        """Return the verdict as the command prints it."""
        ending = [*(f"Remark: {each}" for each in self.remarks), self.coverage]
        stories = [self.story(each) for each in self.findings]
        return "\n\n".join([f"{self.basis}\n{self.summary}", *stories, "\n".join(ending)])

    def as_dict(self) -> dict[str, Any]:
        """Return the verdict as it is printed with --json."""
        return {
            "basis": self.basis,
            "runs": self.runs,
            "findings": [each.as_dict() for each in self.findings],
            "accepted": [each.as_dict() for each in self.accepted],
            "remarks": list(self.remarks),
            "covered": {name: list(seeds) for name, seeds in self.covered.items()},
            "not_covered": dict(self.not_covered),
            **({"interrupted": True} if self.interrupted else {}),
        }


def verdict_of(
    options: CheckOptions,
    basis: str,
    runs: Iterable[tuple[int, Sequence[str], Sequence[Finding]]],
    remarks: Sequence[str],
    not_covered: Mapping[str, str],
) -> Verdict:
    """Return the verdict of all runs.

    Args:
        runs: the seed of each run, the faults that took place in it, and its findings.
    """
    runs = list(runs)
    covered: dict[str, list[int]] = {}
    for seed, faults, _ in runs:
        for name in dict.fromkeys(faults):
            covered.setdefault(name, []).append(seed)
    mask = options.password_mask()

    def masked(lines: Iterable[str]) -> list[str]:
        return list(map(mask, lines))

    remarks = masked(remarks)
    not_covered = {name: mask(why) for name, why in not_covered.items() if name not in covered}
    found = [
        replace(f, record=mask(f.record), story=masked(f.story), output=masked(f.output))
        for f in merged_findings(each for _, _, findings in runs for each in findings)
    ]
    accepted = [each for each in found if options.at_least_once and each.is_repeat]
    findings = [each for each in found if each not in accepted]
    return Verdict(options, basis, len(runs), findings, accepted, remarks, covered, not_covered)
