"""The verdict of `minikafka check` for a terminal: the answer first, and as much detail as one screen holds."""

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from msgspec.structs import replace

from minikafka.check.judging.findings import Finding, labelled_cause_and_fixes, summarize_findings
from minikafka.check.judging.verdict import WITHOUT_FAULTS, Verdict, VerdictLine
from minikafka.check.remarks import Remark
from minikafka.cli.terminal.text import printable, text_width, wrap_line
from minikafka.core.base.story import STORY_LINES_MAX, format_timestamped_lines
from minikafka.core.base.words import format_count, format_list

ROWS_MAX = 23
"""The next prompt takes the last of 24 rows."""
_FAULT_STEPS = ("killed", "stopped", "signalled", "rebalanced", "fault", "failed", "refused", "disrupted")


class _Detail(NamedTuple):
    """How much a screen shows. With the defaults, it shows the most.

    Args:
        has_context: a failed check shows its basis and its coverage, as a pass always does.
        has_all_cures: the worst finding has more cures than the first and those that name an option of the check.
        other_findings: each is shown `whole`, or only with its `cause`, or shares a row with those of its `kind`.
        has_remark_cures, has_remark_sequels: a remark has these fields. It always keeps its observation.
    """

    has_context: bool = True
    has_scope_remarks: bool = True
    lists_faults: bool = True
    has_all_cures: bool = True
    story_lines: int = STORY_LINES_MAX
    other_findings: str = "whole"
    has_empty_lines: bool = True
    has_whole_command: bool = True
    has_remark_cures: bool = True
    has_remark_sequels: bool = True


_CUTS: Sequence[dict[str, Any]] = (
    {"has_context": False},
    {"has_scope_remarks": False},
    {"lists_faults": False},
    {"has_all_cures": False},
    *({"story_lines": count} for count in range(STORY_LINES_MAX - 1, 6, -1)),
    {"other_findings": "cause"},
    {"story_lines": 6},
    {"story_lines": 5},
    {"has_empty_lines": False},
    {"story_lines": 4},
    {"has_whole_command": False},
    {"other_findings": "kind"},
    {"has_remark_cures": False},
    {"has_remark_sequels": False},
)
"""What a screen gives up to fit, the least important first. No cut hides a kind of harm or a doubt."""


def fit_verdict_to_screen(verdict: Verdict, width: int) -> list[VerdictLine]:
    """Return the lines of the most detailed verdict that takes at most `ROWS_MAX` rows, or else of the shortest."""
    detail = _Detail()
    for cut in _CUTS:
        if _count_rows(_Screen(verdict, detail).lines(), width) <= ROWS_MAX:
            break
        detail = detail._replace(**cut)
    return _Screen(verdict, detail).lines()


def _count_rows(lines: Sequence[VerdictLine], width: int) -> int:
    """Count the rows after wrapping. The terminal itself folds a command or a word that is too long."""
    parts = (part for line in lines for text in line.text.split("\n") for part in wrap_line(printable(text), width))
    return sum(max(1, -(-text_width(part) // width)) for part in parts)


class _Screen(NamedTuple):
    verdict: Verdict
    detail: _Detail

    def lines(self) -> list[VerdictLine]:
        """Return the lines, which are not wrapped yet."""
        verdict = self.verdict
        has_context = self.detail.has_context or not verdict.findings
        result = [VerdictLine(text, verdict.tone) for text in (verdict.headline, verdict.summary)]
        ending = [*self._remarks(), *(self._coverage() if has_context else []), *verdict.caveats, *self._hint()]
        paragraphs = [
            [*result, *([VerdictLine(verdict.basis)] if has_context else [])],
            list(self._worst_finding()),
            list(map(VerdictLine, self._other_findings())),
            list(map(VerdictLine, ending)),
        ]
        separator = [VerdictLine("")] if self.detail.has_empty_lines else []
        return [*(*separator, *lines) for lines in paragraphs if lines][len(separator) :]

    def _worst_finding(self) -> Iterator[VerdictLine]:
        for finding in self.verdict.findings[:1]:
            yield VerdictLine(finding.title, "harm")
            yield from map(VerdictLine, _most_telling_lines(finding, self.detail.story_lines))
            fixes = [fix for n, fix in enumerate(finding.fixes) if self.detail.has_all_cures or n == 0 or fix.is_option]
            for label, text in labelled_cause_and_fixes(replace(finding, fixes=fixes), self._replay_command(finding)):
                yield VerdictLine(f"{label}: {text}")

    def _replay_command(self, finding: Finding) -> str:
        if self.detail.has_whole_command:
            return self.verdict.replay_command(finding)
        if finding.episode == WITHOUT_FAULTS:
            return "run the same command"
        option = f"--episode {finding.episode}" if finding.episode else f"--seed {finding.seed}"
        return f"run the same command with {option}"

    def _other_findings(self) -> Iterator[str]:
        others = self.verdict.findings[1:]
        if self.detail.other_findings == "kind":
            yield from [f"Also: {summarize_findings(others, unit=None)}"] if others else []
            return
        for finding in others:
            if self.detail.other_findings == "whole":
                yield f"{finding.title}: {finding.cause}"
            else:
                yield f"Also {summarize_findings([finding], unit=None)}: {finding.cause}"

    def _shown_remarks(self) -> list[Remark]:
        """A screen only counts the remarks that name nothing for the user to do."""
        levels = ("doubt", "scope") if self.detail.has_scope_remarks else ("doubt",)
        return [remark for remark in self.verdict.notes if remark.level in levels]

    def _shorten(self, remark: Remark) -> Remark:
        cure = remark.cure if self.detail.has_remark_cures else ""
        return replace(remark, cure=cure, sequel=remark.sequel if self.detail.has_remark_sequels else "")

    def _remarks(self) -> list[str]:
        return [f"Remark: {self._shorten(remark)}" for remark in self._shown_remarks()]

    def _coverage(self) -> list[str]:
        verdict = self.verdict
        if self.detail.lists_faults:
            return verdict.coverage_lines
        missing = f". Not covered: {format_count(len(verdict.not_covered), 'fault')}" if verdict.not_covered else ""
        return [f"Covered: {format_count(len(verdict.covered), 'fault')}{missing}"]

    def _hint(self) -> list[str]:
        """Return the line that names what `--explain` adds, if it adds anything."""
        findings = self.verdict.findings
        hidden_remarks = len(self.verdict.notes) - len(self._shown_remarks())
        is_hidden = {
            "all findings in full": len(findings) > 1 or (findings and not self.detail.has_all_cures),
            "the remarks in full": any(self._shorten(remark) != remark for remark in self._shown_remarks()),
            format_count(hidden_remarks, "more remark" if self._shown_remarks() else "remark"): hidden_remarks,
            "the coverage": not self.detail.lists_faults or (findings and not self.detail.has_context),
        }
        hidden = [name for name, is_true in is_hidden.items() if is_true]
        return [f"Add --explain for {format_list(hidden)}."] if hidden else []


def _most_telling_lines(finding: Finding, count: int) -> list[str]:
    """Return a story's ending, the step that made the anomaly final, the faults, and then the steps around these."""
    story = finding.steps
    times = [at_s for at_s, _ in story]
    ending_count = len(list(takewhile(lambda at_s: at_s is None, reversed(times))))
    steps = range(len(story) - ending_count)

    def steps_at(moments: Sequence[float | None]) -> list[int]:
        return [n for n in steps if any(_is_same_time(times[n], at_s) for at_s in moments)]

    fatal = steps_at([finding.fatal_s])
    faults = steps_at([at_s for at_s, kind, _ in finding.marks if kind in _FAULT_STEPS])
    centre = (fatal or faults or [len(steps)])[-1]
    ranked = sorted(steps, key=lambda n: (n not in fatal, n not in faults, times[n] is None, abs(n - centre)))
    shown = sorted(ranked[: max(2, count - ending_count)])
    return format_timestamped_lines([*(story[n] for n in shown), *story[len(steps) :]])


def _is_same_time(step_s: float | None, mark_s: float | None) -> bool:
    return step_s is not None and mark_s is not None and abs(round(step_s, 3) - mark_s) < 0.0006  # as a story shows it
