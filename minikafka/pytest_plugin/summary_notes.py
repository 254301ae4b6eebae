"""Notes in pytest's closing summary, for what may have made a test pass wrongly.

pytest hides the output of a test that passes, and a warning would fail a correct test under `-W error`.
A note travels in the report of its test, so it also arrives from the workers of pytest-xdist.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

import pytest

from minikafka.core.base.words import escape_control_characters, format_count

_TEXTS_SHOWN_MAX = 10


class Note(NamedTuple):
    """One observation during a test. The summary shows equal notes of several tests once.

    Attributes:
        heading: the title of the section.
        text: what has happened, without the name of the test.
        advice: ends the section.
        is_tolerated: `--kafka-strict` does not fail the test.
    """

    heading: str
    text: str
    advice: str
    is_tolerated: bool = False


def add_note(report: pytest.TestReport, note: Note) -> None:
    """Attach a note to the report of a phase of a test."""
    vars(report).setdefault("minikafka_notes", []).append(list(note))  # pytest-xdist sends only built-in types


def fail_for_notes(item: pytest.Item, report: pytest.TestReport) -> None:
    """Turn a passed phase of a test into a failure if it has notes, for `--kafka-strict`."""
    notes = [Note(*note) for note in vars(report).get("minikafka_notes", ())]
    notes = [note for note in notes if not note.is_tolerated]
    if report.when == "setup":
        # A failed set-up would keep the test from running, and so hide its own result.
        vars(item)["_minikafka_setup_notes"] = notes
        return
    if report.when == "call":
        notes = vars(item).pop("_minikafka_setup_notes", []) + notes
    if notes and report.passed:
        texts = dict.fromkeys(f"--kafka-strict: {escape_control_characters(note.text)}" for note in notes)
        report.outcome = "failed"
        report.longrepr = "\n".join(texts)
        vars(report).pop("wasxfail", None)  # with this mark, the failure would not change pytest's exit code


def write_notes(reporter: Any, reports: Iterable[pytest.TestReport]) -> None:
    """Write one section for each heading in the notes of these reports."""
    sections: dict[tuple[str, str], dict[str, dict[str, None]]] = {}
    for report in sorted(reports, key=lambda report: getattr(report, "start", 0)):
        for heading, text, advice, _ in vars(report)["minikafka_notes"]:
            sections.setdefault((heading, advice), {}).setdefault(text, {})[report.nodeid] = None
    for (heading, advice), tests_by_text in sections.items():
        reporter.write_sep("=", heading, yellow=True)
        for text, tests in list(tests_by_text.items())[:_TEXTS_SHOWN_MAX]:
            others = f" and {format_count(len(tests) - 1, 'other test')}" if len(tests) > 1 else ""
            reporter.write_line(escape_control_characters(text))
            reporter.write_line(escape_control_characters(f"  during {next(iter(tests))}{others}"))
        if len(tests_by_text) > _TEXTS_SHOWN_MAX:
            reporter.write_line(f"... and {len(tests_by_text) - _TEXTS_SHOWN_MAX} more")
        reporter.write_line(advice)
