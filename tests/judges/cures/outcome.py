"""What a run shows."""

from typing import NamedTuple


class Outcome(NamedTuple):
    """What a run has shown.

    Args:
        lost: the values that should have been stored or processed, and were not.
    """

    has_symptom: bool
    lost: set[str]
    summary: str
