"""The verdict of `minikafka check` for a terminal: the answer first, and as much detail as one screen holds."""

import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from minikafka.check.judging.findings import Finding, labelled_cause_and_fixes, summarize_findings
from minikafka.check.judging.verdict import WITHOUT_FAULTS, Verdict
from minikafka.cli.terminal.text import printable, text_width, wrap_line
from minikafka.core.base.story import STORY_LINES_MAX
from minikafka.core.base.words import format_count, format_list

ROWS_MAX = 23
"""The next prompt takes the last of 24 rows."""
_WITHOUT_ACTION = re.compile(
    r"^(in a run with .*)?the values (of .* are not compared: (?!.*; add --)|in .* cannot be decoded)|\[varying-order\]$| was down for "
    r"|^without faults, the application wrote .* dead letters? to "
)
"""The remarks that name nothing for the user to do. A screen only counts them."""
_SCOPE_REMARK = re.compile(r"\[(no-id|other-topic)\]$")
"""The remarks that only say how to check more. Any other may report a harm, or cast doubt on a finding."""
_FAULT_STEPS = ("killed", "stopped", "signalled", "rebalanced", "fault", "failed", "refused", "disrupted")


class _Detail(NamedTuple):
    """How much a screen shows. With the defaults, it shows the most.

    Args:
        has_context: a failed check shows its basis and its coverage, as a pass always does.
        has_all_cures: the worst finding has more cures than the first and those that name an option of the check.
        other_findings: each is shown `whole`, or only with its `cause`, or shares a row with those of its `kind`.
        remark_rows: a longer remark is cut in the middle.
    """

    has_context: bool = True
    has_scope_remarks: bool = True
    lists_faults: bool = True
    has_all_cures: bool = True
    story_lines: int = STORY_LINES_MAX
    other_findings: str = "whole"
    has_empty_lines: bool = True
    has_whole_command: bool = True
    remark_rows: int | None = None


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
    {"remark_rows": 2},
    {"remark_rows": 1},
)
"""What a screen gives up to fit, the least important first. No cut hides a kind of harm or a doubt."""


def fit_verdict_to_screen(verdict: Verdict, width: int) -> list[str]:
    """Return the lines of the most detailed verdict that takes at most `ROWS_MAX` rows, or else of the shortest."""
    detail = _Detail()
    for cut in _CUTS:
        if _count_rows(_Screen(verdict, detail, width).lines(), width) <= ROWS_MAX:
            break
        detail = detail._replace(**cut)
    return _Screen(verdict, detail, width).lines()


def _count_rows(lines: Sequence[str], width: int) -> int:
    """Count the rows after wrapping. The terminal itself folds a command or a word that is too long."""
    parts = (part for line in lines for text in line.split("\n") for part in wrap_line(printable(text), width))
    return sum(max(1, -(-text_width(part) // width)) for part in parts)


class _Screen(NamedTuple):
    verdict: Verdict
    detail: _Detail
    width: int

    def lines(self) -> list[str]:
        """Return the lines, which are not wrapped yet."""
        verdict = self.verdict
        has_context = self.detail.has_context or not verdict.findings
        paragraphs = [
            [verdict.headline, verdict.summary, *([verdict.basis] if has_context else [])],
            list(self._worst_finding()),
            list(self._other_findings()),
            [*self._remarks(), *(self._coverage().split("\n") if has_context else []), *verdict.caveats, *self._hint()],
        ]
        separator = [""] if self.detail.has_empty_lines else []
        return [line for lines in filter(None, paragraphs) for line in (*separator, *lines)][len(separator) :]

    def _worst_finding(self) -> Iterator[str]:
        for finding in self.verdict.findings[:1]:
            yield finding.title
            yield from _most_telling_lines(finding, self.detail.story_lines)
            for label, text in labelled_cause_and_fixes(finding, self._replay_command(finding)):
                if self.detail.has_all_cures or label.strip() != "or" or " --" in text:
                    yield f"{label}: {text}"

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

    def _shown_remarks(self) -> list[str]:
        remarks = (remark for remark in self.verdict.remarks if not _WITHOUT_ACTION.search(remark))
        return [remark for remark in remarks if self.detail.has_scope_remarks or not _SCOPE_REMARK.search(remark)]

    def _remarks(self) -> Iterator[str]:
        """Yield the remarks. A remark that is cut keeps its observation at the start, and its advice at the end."""
        rows = self.detail.remark_rows
        for remark in self._shown_remarks():
            line = f"Remark: {remark}"
            words = line.split(" ")
            while rows and len(words) > 2 and _count_rows([line], self.width) > rows:
                del words[len(words) // 2]
                middle = (len(words) + 1) // 2
                line = " ".join([*words[:middle], "…", *words[middle:]])
            yield line

    def _coverage(self) -> str:
        verdict = self.verdict
        if self.detail.lists_faults:
            return verdict.brief_coverage
        text = f"Covered: {format_count(len(verdict.covered), 'fault')}"
        return (
            f"{text}. Not covered: {format_count(len(verdict.not_covered), 'fault')}" if verdict.not_covered else text
        )

    def _hint(self) -> list[str]:
        """Return the line that names what `--explain` adds, if it adds anything."""
        findings = self.verdict.findings
        hidden_remarks = len(self.verdict.remarks) - len(self._shown_remarks())
        is_hidden = {
            "all findings in full": len(findings) > 1 or (findings and not self.detail.has_all_cures),
            format_count(hidden_remarks, "more remark" if self._shown_remarks() else "remark"): hidden_remarks,
            "the coverage": not self.detail.lists_faults or (findings and not self.detail.has_context),
        }
        hidden = [name for name, is_true in is_hidden.items() if is_true]
        return [f"Add --explain for {format_list(hidden)}."] if hidden else []


def _most_telling_lines(finding: Finding, count: int) -> list[str]:
    """Return a story's ending, the step that made the anomaly final, the faults, and then the steps around these."""
    story = finding.story
    times = list(map(_time_of, story))
    ending_count = len(list(takewhile(lambda at_s: at_s is None, reversed(times))))
    steps = range(len(story) - ending_count)

    def steps_at(moments: Sequence[float | None]) -> list[int]:
        return [n for n in steps if any(_is_same_time(times[n], at_s) for at_s in moments)]

    fatal = steps_at([finding.fatal_s])
    faults = steps_at([at_s for at_s, kind, _ in finding.marks if kind in _FAULT_STEPS])
    centre = (fatal or faults or [len(steps)])[-1]
    ranked = sorted(steps, key=lambda n: (n not in fatal, n not in faults, times[n] is None, abs(n - centre)))
    return [*(story[n] for n in sorted(ranked[: max(2, count - ending_count)])), *story[len(steps) :]]


def _time_of(story_line: str) -> float | None:
    time = re.match(r" *(\d+\.\d{3}) s ", story_line)
    return float(time[1]) if time else None


def _is_same_time(shown_s: float | None, exact_s: float | None) -> bool:
    return shown_s is not None and exact_s is not None and abs(shown_s - exact_s) < 0.0006  # a story shows milliseconds
