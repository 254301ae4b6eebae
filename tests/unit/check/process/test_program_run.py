"""Whether a timer commits the offsets of a program."""

from __future__ import annotations

import pytest

from minikafka.check.application_run import RunStep
from minikafka.check.process.program_run import _timed_commit_s


@pytest.mark.parametrize(
    ("commits_s", "commit_s"),
    [
        ([5.5], 5.0),
        ([2.0], None),
        ([2.0, 2.0, 2.0, 2.0, 5.5], None),
        ([1.0, 1.5, 2.1, 2.6], 0.5),
        ([1.0, 1.5, 2.4, 2.6], None),
        ([], None),
    ],
)
def test_commits_of_a_timer_are_few(commits_s: list[float], commit_s: float | None) -> None:
    """They are regular or late. A busy machine may delay a single other commit."""
    commits = [RunStep(at_s, "committed") for at_s in commits_s]
    steps = [RunStep(0.9, "stored"), *[RunStep(2.5, "sent")] * 8, *commits]
    assert _timed_commit_s(steps, 0.5) == commit_s
