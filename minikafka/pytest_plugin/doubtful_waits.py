"""Reports the waits that have returned although their promise may not hold."""

from __future__ import annotations

import pytest

from minikafka.cluster.waits.doubts import is_tolerated, take_doubts
from minikafka.pytest_plugin.summary_notes import Note, add_note

_HEADING = "Kafka waits that returned with a doubt"
_ADVICE = "The service may not have handled its input, so these tests may have passed wrongly."
_LOSSES_HEADING = "Lists of lost records that were not final"
_LOSSES_ADVICE = "These tests may have missed a loss. Call wait_for_leader before lost_records."


def note_doubtful_waits(report: pytest.TestReport) -> None:
    """Add a note for each wait that has returned with a warning since the previous report."""
    for warning in take_doubts():
        is_about_losses = warning.startswith(("lost_records ", "wait_until "))
        heading, advice = (_LOSSES_HEADING, _LOSSES_ADVICE) if is_about_losses else (_HEADING, _ADVICE)
        add_note(report, Note(heading, warning, advice, is_tolerated(warning)))
