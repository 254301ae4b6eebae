"""The findings of many runs of an application, and their text."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from msgspec import Struct, to_builtins
from msgspec.structs import replace

from minikafka.advice.cure import Setting
from minikafka.check.anomaly_cause import LOOPS, AnomalyCause
from minikafka.check.cures import Fix
from minikafka.check.evidence import Fact
from minikafka.check.observation.application_run import CONFIRMING_KILL
from minikafka.core.base.story import Story, format_timestamped_lines
from minikafka.core.base.words import format_count, format_list

_WORDS = {
    "lost": "lost",
    "different": "different",
    "repeated": "repeated",
    "aborted-read": "read from aborted transactions",
    "reordered": "reordered",
    "stuck": "never processed",
}
"""The kinds of findings, worst first, with their words in the summary."""
_RULES = {
    "lost": "each committed record has its result",
    "different": "results have the same values as without faults",
    "repeated": "each record has its result only once",
    "aborted-read": "aborted records have no result",
    "reordered": "results keep their order",
    "stuck": "each record is processed in the end",
}
_IN_MOST_RUNS = (Fact.NO_OFFSET, Fact.PASSED_OVER)
"""These facts hold for each new group that gets on, so they tell a reader nothing."""


class TriedCure(Struct, frozen=True):
    """Settings with which the same runs did not show the anomaly.

    Args:
        settings: the changed settings, for example `enable_idempotence=True`.
        runs: number of runs with these settings.
    """

    settings: str
    runs: int


class Finding(Struct, frozen=True):
    """All anomalies of the same kind and cause, and the history of one affected record.

    Attributes:
        kind: `lost`, `different`, `repeated`, `aborted-read`, `reordered` or `stuck`.
        record: the record that the story is about, or a result that no record explains.
        seed: the seed of the run that the story comes from.
        story: the record's history as lines of text, oldest event first.
        steps: the times and the sentences of that story.
        cause: the cause of the anomaly. `str(cause)` is a sentence.
        cures: the suggested fixes; none if the cause is unknown.
        fixes: the same as values.
        records: number of records with the anomaly, in all runs.
        seeds: the seeds of the runs with the anomaly, in order.
        tried: the client settings with which the anomaly did not recur; None if the check has found none.
        marks: for the picture, the time and the kind of each step of the run, and True if the
            step concerns the record.
        fatal_s: the time of the step that made the anomaly final, if the steps show one.
        output: the last lines that the program had printed at the fault.
        episode: the name of the episode with the story; empty in a simulation.
        episodes: the names of all episodes with the anomaly.
        faults: the faults of the story's episode, which is the episode with the fewest faults.
        is_avoidable: False for a repeat that no at-least-once consumer could avoid, such as one after a kill.
        alternative_causes: other causes that the run cannot rule out.
        has_kept_running: True if one of the records was lost without a kill or another exit.
        facts: what the run shows about the record, including the evidence of the cause.
        settings: those that the application is known to have.
    """

    kind: str
    record: str
    seed: int
    steps: Story
    cause: AnomalyCause
    fixes: Sequence[Fix]
    records: int = 1
    seeds: Sequence[int] = ()
    tried: TriedCure | None = None
    marks: Sequence[tuple[float, str, bool]] = ()
    fatal_s: float | None = None
    output: Sequence[str] = ()
    episode: str = ""
    episodes: Sequence[str] = ()
    faults: Sequence[str] = ()
    is_avoidable: bool = True
    alternative_causes: Sequence[AnomalyCause] = ()
    has_kept_running: bool = False
    facts: Sequence[Fact] = ()
    settings: Sequence[Setting] = ()

    @property
    def story(self) -> list[str]:
        """The record's history as lines of text."""
        return format_timestamped_lines(self.steps)

    @property
    def cures(self) -> list[str]:
        """The suggested fixes as text."""
        return [fix.text for fix in self.fixes]

    @property
    def merge_key(self) -> tuple[str, AnomalyCause, bool]:
        """The key by which findings are merged in a verdict."""
        return self.kind, self.cause, self.is_avoidable

    @property
    def violated_rule(self) -> str:
        """The rule that the application broke."""
        return _RULES[self.kind]

    @property
    def episode_or_seed_labels(self) -> Sequence[str]:
        """The episodes with the anomaly, or else its seeds, as `Verdict.faults_by_episode_or_seed` names them."""
        return self.episodes or [str(seed) for seed in self.seeds]

    def is_accepted(self, duplicate_tolerance: str) -> bool:
        """Return True if a value of `--repeats` accepts the finding."""
        is_excused = duplicate_tolerance == "unavoidable" and not self.is_avoidable
        return self.is_repeat and (duplicate_tolerance == "any" or is_excused)

    @property
    def is_repeat(self) -> bool:
        """True if the finding comes from duplicate processing, which `--at-least-once` accepts."""
        if self.cause in LOOPS.values():
            return False  # no reader can make up for a program that never gets on
        return self.kind == "repeated" or self.cause is AnomalyCause.COUNTED_TWICE

    @property
    def title(self) -> str:
        """The heading, for example `Lost: order-17 (a refused result and a rebalance)`."""
        faults = [fault for fault in self.faults if fault != CONFIRMING_KILL]
        origin = format_list(faults) if faults else self.episode or f"seed {self.seed}"
        if CONFIRMING_KILL in self.faults:
            origin = f"{origin if faults else 'an early commit'}, confirmed by a kill"
        return f"{_WORDS[self.kind].capitalize()}: {self.record} ({origin})"

    def as_dict(self) -> dict[str, Any]:
        """Return the finding as it is printed with --json."""
        texts = {"steps": {"story": self.story}, "fixes": {"cures": self.cures}}
        fields = {**texts.get(name, {name: value}) for name, value in to_builtins(self).items()}
        fields["rule"] = self.violated_rule
        hidden = ["marks", "fatal_s", "output", "alternative_causes", "has_kept_running", "facts", "settings"]
        if not self.episode:
            hidden += ["episode", "episodes", "faults", "is_avoidable", "rule"]
        return {key: value for key, value in fields.items() if key not in hidden}


class RunOutcome(Struct, frozen=True):
    """The faults that took place in a run, and its findings.

    Args:
        missed: the reason for each fault that the run planned, in case it did not take place.
        remarks: what the verdict must say about the run besides its findings.
    """

    faults: list[str]
    findings: list[Finding]
    missed: dict[str, str] = {}
    remarks: list[str] = []


def merge_findings(findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings of all runs, each cause once, the worst first."""
    by_identity: dict[object, list[Finding]] = {}
    for finding in findings:
        by_identity.setdefault(finding.merge_key, []).append(finding)
    merged = [
        replace(
            min(same, key=lambda finding: (not finding.steps, len(finding.faults), len(finding.steps), finding.seed)),
            records=sum(finding.records for finding in same),
            seeds=sorted({finding.seed for finding in same}),
            episodes=sorted({finding.episode for finding in same} - {""}),
        )
        for same in by_identity.values()
    ]
    order = list(_WORDS)
    return sorted(merged, key=lambda finding: (not finding.is_avoidable, order.index(finding.kind), -finding.records))


def summarize_findings(findings: Sequence[Finding], *, unit: str | None = "run") -> str:
    """Return e.g. `3 records lost in 2 runs`; without a unit, only the records are counted."""
    parts = []
    for kind, word in _WORDS.items():
        same = [finding for finding in findings if finding.kind == kind]
        if same:
            noun = "result" if kind == "different" else "record"
            records = format_count(sum(finding.records for finding in same), noun)
            count = len({*finding.episode_or_seed_labels for finding in same})
            parts.append(f"{records} {word}" + (f" in {format_count(count, unit)}" if unit else ""))
    return ", ".join(parts)


def format_finding(finding: Finding, replay_command: str) -> str:
    """Return the title of a finding, followed by the lines of `tell_finding`."""
    return "\n".join([finding.title, *tell_finding(finding, replay_command)])


def tell_finding(finding: Finding, replay_command: str) -> list[str]:
    """Return the story of a finding, followed by its `labelled_cause_and_fixes`."""
    return [*finding.story, *(f"{label}: {text}" for label, text in labelled_cause_and_fixes(finding, replay_command))]


def labelled_cause_and_fixes(finding: Finding, replay_command: str) -> Iterator[tuple[str, str]]:
    """Yield the cause, the cures and the command that repeats the run, each with its label."""
    yield "Why", str(finding.cause)
    seen = [fact.value for fact in finding.facts if fact not in _IN_MOST_RUNS]
    if finding.cause is AnomalyCause.UNKNOWN and seen:
        yield "Seen", "; ".join(seen)
    for number, cure in enumerate(finding.cures):
        yield "  or" if number else "Fix", cure
    if finding.tried is not None:
        runs = format_count(finding.tried.runs, "run")
        yield "Tried", f"with {finding.tried.settings}, it did not happen in {runs}"
    yield "Again", replay_command
