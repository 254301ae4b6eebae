"""Compares the results that a producer got with the final content of the log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from minikafka.bench.matrix.table import LETTERS, CellOutcome
from minikafka.core.histories.anomalies import tally
from minikafka.core.histories.history import History, Place

__all__ = ["producer_outcome", "record_story"]

_FAILURES_MAX = 3
"""The most failed attempts that the story of a record shows."""


def producer_outcome(history: History, *, available: bool) -> CellOutcome:
    """Find lost, duplicated and reordered records of one producer.

    If the final content is unknown, because the partition is offline, no record counts as lost.

    Args:
        available: the topic accepted records at the end of the fault.
    """
    outcome = CellOutcome()
    if not available:
        outcome.add("U")
    for letter, records in zip("LDR", tally(history), strict=True):
        outcome.add_all(letter, records)
    return outcome


def record_story(
    outcome: CellOutcome,
    history: History,
    place: Place,
    failures: Mapping[bytes, Sequence[tuple[float, str]]],
    end_s: float,
) -> list[tuple[float, str]]:
    """Return the story of the record with the worst outcome, as (virtual seconds, text).

    Args:
        failures: by record, the failed attempts with their errors.
        end_s: when the final content was read.
    """
    name = next((outcome.examples[each] for each in LETTERS if outcome.examples.get(each)), "")
    send = next((each for each in history.sends if each.value.decode() == name), None)
    if send is None:
        return []
    lines = [
        (at_s, f"{name} failed with {error}: the producer sends it again")
        for at_s, error in failures.get(send.value, ())[:_FAILURES_MAX]
    ]
    if send.outcome == "ok":
        if not send.acks:
            text = f"the producer sends {name} and does not wait for a response"
        elif send.offset is None:
            text = f"a broker reports that it has {name} already"
        else:
            text = f"a broker reports that it has written {name} at offset {send.offset}"
        lines.append((send.completed_ms / 1000, text))
    offsets = [str(at) for at, value in history.final[place] if value == send.value]
    found = f"at offset {' and '.join(offsets)}" if offsets else "not there"
    lines.append((end_s, f"in the end, {name} is {found}"))
    return lines
