"""The verdict of a check, as text and as JSON."""

from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal, NamedTuple

from msgspec import structs

from minikafka.check.anomaly_cause import ALWAYS_AVOIDABLE
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.episode import KILL_MOMENTS
from minikafka.check.judging.findings import Finding, format_finding, merge_findings, summarize_findings, tell_finding
from minikafka.check.remarks import Remark
from minikafka.core.base.words import format_count, format_list

LISTED_FAULTS_MAX = 8
"""The text of a verdict only counts a longer list of faults."""
WITHOUT_FAULTS = "without faults"
"""Takes the place of an episode's name in a finding from a run without faults."""

type Drive = Callable[[Coroutine[Any, Any, Any]], Any]
"""Runs a coroutine in an event loop of its own, and returns its result."""


type Tone = Literal["plain", "harm", "health"]


class VerdictLine(NamedTuple):
    """A line of a verdict, and whether a terminal highlights it."""

    text: str
    tone: Tone = "plain"


class Progress:
    """Receives progress updates from a check. This base class ignores them."""

    def set_episode_count(self, total: int) -> None:
        """Set the number of episodes."""

    def advance(self, stage: str, finished_count: int) -> None:
        """Note the current stage, and the runs or episodes that have ended since the last call."""

    def announce_finding(self, finding: str) -> None:
        """Show a finding that is confirmed, while the check goes on."""


class JudgedRun(NamedTuple):
    """A simulated run or an episode, with the faults that took place in it.

    Args:
        seed: None for a generated episode.
    """

    seed: int | None
    faults: Sequence[str]
    findings: Sequence[Finding]
    episode: str = ""


class ApplicationFailed(AssertionError):
    """The application lost, repeated or misread records. The message shows their history.

    Attributes:
        findings: one for each cause.
    """

    def __init__(self, text: str, findings: Sequence[Finding]) -> None:
        super().__init__(text)
        self.findings = findings


@dataclass(frozen=True)
class Verdict:
    """The result of a check.

    Attributes:
        basis: how many records had a result without faults, and where.
        runs: the number of runs with faults that were judged.
        findings: one for each cause, the worst first. The application passes if there is none.
        accepted: the repeats that `repeats` or `at_least_once` accepts.
        remarks: sentences that do not fail the check. They name what it has not compared, and harm from faults
            that the application need not survive.
        notes: the same as values.
        covered: the seeds in which each fault took place.
        not_covered: the reason for each fault that did not take place.
        seconds: the time that the check took.
        interrupted: True if a signal ended the check, so that the application has not passed.
        episodes: the faults that took place in each episode of a program, by its name.
        is_shared: True if the verdict is written to a file, so its commands hide possible secrets.
        default_faults: the faults that the check would have tried with its default options.
    """

    options: CheckOptions
    basis: str
    runs: int
    findings: Sequence[Finding] = ()
    accepted: Sequence[Finding] = ()
    notes: Sequence[Remark] = ()
    covered: Mapping[str, Sequence[int]] = field(default_factory=dict)
    not_covered: Mapping[str, str] = field(default_factory=dict)
    seconds: float = 0.0
    interrupted: bool = False
    episodes: Mapping[str, Sequence[str]] = field(default_factory=dict)
    is_shared: bool = False
    default_faults: Sequence[str] = ()

    @property
    def remarks(self) -> list[str]:
        """The remarks as text."""
        return [str(remark) for remark in self.notes]

    @property
    def faults_by_episode_or_seed(self) -> Mapping[str, Sequence[str]]:
        """The faults of each episode, or else of each seed."""
        groups = [*self.covered.values(), *(f.seeds for f in (*self.findings, *self.accepted))]
        return self.episodes or {
            str(seed): [name for name, seeds in self.covered.items() if seed in seeds]
            for seed in sorted({*seeds for seeds in groups})
        }

    @property
    def summary(self) -> str:
        """The summary line, for example `24 runs in 20 s: 3 records lost in 2 runs`."""
        unit = "episode" if len(self.episodes.keys() - {WITHOUT_FAULTS}) > self.runs else "run"
        total = format_count(max(self.runs, len(self.episodes)), unit)
        outcome = summarize_findings(self.findings, unit=unit)
        if self.interrupted:
            return f"Interrupted after {total}: {outcome or 'no finding so far'}"
        if self.accepted:
            flag = f"--repeats {self.options.repeats}" if self.options.repeats else "--at-least-once"
            accepted = summarize_findings(self.accepted, unit=unit)
            outcome = f"{outcome or 'nothing lost'}; {flag} accepts {accepted}"
        return f"{total} in {self.seconds:.0f} s: {outcome or 'nothing lost, nothing repeated'}"

    @property
    def coverage_lines(self) -> list[str]:
        """The faults that took place, or their number if they are many, and a list of those that did not."""
        moments = [KILL_MOMENTS[name] for name in self.covered if name in KILL_MOMENTS]
        faults = [name for name in self.covered if name not in KILL_MOMENTS]
        if moments:
            faults.insert(0, f"{FAULTS['kill']} {format_list(moments)}")
        if len(faults) > LISTED_FAULTS_MAX:
            faults = [f"{len(self.covered)} faults, which --json and --report list"]
        text = f"Covered: {'; '.join(faults) or 'no fault'}"
        missing = [f"- {name}: {why}" for name, why in self.not_covered.items()]
        return [text, "Not covered:", *missing] if missing else [text]

    @property
    def conclusion(self) -> str:
        """The result, with the option that would accept the findings if there is one."""
        if not self.findings:
            return "The check is incomplete." if self.interrupted else "The check passed."
        # The option would only hide a mistake that no fault excuses.
        if not all(finding.is_repeat and finding.cause not in ALWAYS_AVOIDABLE for finding in self.findings):
            return "The check failed."
        policy = "any" if any(f.is_avoidable for f in self.findings) else "unavoidable"
        return f"The check failed. If readers tolerate these repeats, use --repeats {policy}."

    @property
    def scope(self) -> str:
        """How many of the faults a short check has covered, if it has passed; otherwise ""."""
        if self.findings or self.interrupted or not (self.options.is_short and self.default_faults):
            return ""
        total = len({*self.default_faults, *self.covered})
        return f"This short check covered {len(self.covered)} of {format_count(total, 'fault')}."

    @property
    def headline(self) -> str:
        """The conclusion and the scope, for a view that begins with the result."""
        return f"{self.conclusion} {self.scope}".strip()

    @property
    def tone(self) -> Tone:
        """The tone of the lines that give the result."""
        return "harm" if self.findings else "plain" if self.interrupted else "health"

    @property
    def caveats(self) -> list[str]:
        """What a pass does not show; nothing for any other verdict."""
        passed = not self.findings and not self.interrupted
        return ["A mistake that depends on timing can escape this check."] if passed else []

    def replay_command(self, finding: Finding) -> str:
        """Return the command that repeats the episode or the run of a finding."""
        selection = None if finding.episode == WITHOUT_FAULTS else finding.episode or finding.seed
        return self.options.replay_command(selection, is_shared=self.is_shared)

    def story(self, finding: Finding) -> str:
        """Return the story of a finding, with its cures and the command that repeats its run."""
        return format_finding(finding, self.replay_command(finding))

    def lines(self, *, explain: bool = False) -> list[VerdictLine]:
        """Return the lines of `text`."""
        tells_all = explain or self.options.seed is not None or self.options.episode is not None
        opening = [*map(VerdictLine, filter(None, [self.scope])), VerdictLine(self.basis)]
        paragraphs = [[*opening, VerdictLine(self.summary, self.tone)]]
        for finding in self.findings:
            if finding.is_avoidable or tells_all:
                details = tell_finding(finding, self.replay_command(finding))
                paragraphs.append([VerdictLine(finding.title, "harm"), *map(VerdictLine, details)])
        for finding in self.findings:
            if not (finding.is_avoidable or tells_all):
                fixes = [VerdictLine(f"Fix: {cure}") for cure in finding.cures[:1]]
                paragraphs.append([VerdictLine(f"{finding.title}: {finding.cause}"), *fixes])
        ending = [*(f"Remark: {remark}" for remark in self.notes), *self.coverage_lines, *self.caveats]
        paragraphs.append([*map(VerdictLine, ending), VerdictLine(self.conclusion, self.tone)])
        return [*(VerdictLine(""), *lines) for lines in paragraphs][1:]

    def text(self, *, explain: bool = False) -> str:
        """Return the verdict as the command prints it to a pipe. With `explain`, unavoidable repeats get stories too."""
        return "\n".join(line.text for line in self.lines(explain=explain))

    def without_secrets(self, *, is_shared: bool = False) -> Verdict:
        """Return a copy of the verdict in which secrets are replaced with `***`."""
        mask = self.options.make_password_masker(is_shared=is_shared)

        def mask_secrets(finding: Finding) -> Finding:
            return structs.replace(
                finding,
                record=mask(finding.record),
                steps=[(at_s, mask(text)) for at_s, text in finding.steps],
                output=list(map(mask, finding.output)),
            )

        return replace(
            self,
            findings=list(map(mask_secrets, self.findings)),
            accepted=list(map(mask_secrets, self.accepted)),
            notes=[remark.without_secrets(mask) for remark in self.notes],
            not_covered={name: mask(why) for name, why in self.not_covered.items()},
            is_shared=is_shared,
        )

    def as_dict(self) -> dict[str, Any]:
        """Return the verdict as it is printed with --json."""
        return {
            "basis": self.basis,
            "runs": self.runs,
            "findings": [finding.as_dict() for finding in self.findings],
            "accepted": [finding.as_dict() for finding in self.accepted],
            "remarks": self.remarks,
            "covered": {name: list(seeds) for name, seeds in self.covered.items()},
            "not_covered": dict(self.not_covered),
            **({"episodes": dict(self.episodes)} if self.episodes else {}),
            **({"interrupted": True} if self.interrupted else {}),
        }


def build_verdict(
    options: CheckOptions,
    baseline_summary: str,
    runs: Sequence[JudgedRun],
    remarks: Sequence[Remark],
    not_covered: Mapping[str, str],
) -> Verdict:
    """Return the verdict of all runs or episodes."""
    covered: dict[str, list[int]] = {}
    for run in runs:
        for name in dict.fromkeys(run.faults):
            covered.setdefault(name, []).extend([] if run.seed is None else [run.seed])
    merged = merge_findings(finding for run in runs for finding in run.findings)
    accepted = [finding for finding in merged if finding.is_accepted(options.duplicate_tolerance)]
    return Verdict(
        options=options,
        basis=baseline_summary,
        runs=len(runs),
        findings=[finding for finding in merged if finding not in accepted],
        accepted=accepted,
        notes=remarks,
        covered=covered,
        not_covered={name: why for name, why in not_covered.items() if name not in covered},
        episodes={run.episode: run.faults for run in runs if run.episode},
    ).without_secrets()
