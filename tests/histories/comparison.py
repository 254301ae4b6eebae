"""Compares a run with the runs of Apache Kafka."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from tests.histories.history import History, Run

# The tolerances are Kafka's own spread, between the first two runs of the seeds 1 to 21. For
# records they are the largest difference. For timing, nine of ten differences are within them.
_RECORD_TOLERANCES = {
    "acknowledged": 0,
    "lost": 2,
    "duplicated": 1,
    "reordered": 0,
    "unread": 0,
}
_PAUSE_TOLERANCE_S = 2.3
_PROGRESS_TOLERANCE = 100


class Difference(NamedTuple):
    """A value of a run that is outside of what Kafka showed."""

    kind: Literal["state", "records", "timing"]
    subject: str
    own: object
    kafka: list
    step: int | None = None

    def __str__(self) -> str:
        return f"{self.subject}: {self.own}, but on Kafka {' or '.join(map(str, self.kafka))}"


def compare(history: History, run: Run, references: Sequence[Run]) -> Iterator[Difference]:
    """Yield each fact that no reference has, and each figure outside of their range."""
    for index, step in enumerate(history.steps):
        for name, value in run.facts[index].items():
            allowed = list(dict.fromkeys(kafka.facts[index][name] for kafka in references))
            if value not in allowed:
                yield Difference(
                    "state", f"{name} after step {index} ({step.do})", value, allowed, index
                )
        own, *others = (
            sum(any_run.acknowledged[: index + 1]) for any_run in (run, *references)
        )
        if not _is_near(own, others, _PROGRESS_TOLERANCE):
            yield Difference(
                "timing", f"acknowledged after step {index} ({step.do})", own, others, index
            )
    for name, own in run.totals.items():
        if (
            name == "reordered"
            and history.client == "confluent-kafka"
            and not history.transactions
        ):
            continue  # for this producer, two runs of Kafka differ by hundreds
        others = [kafka.totals[name] for kafka in references]
        if not _is_near(own, others, _RECORD_TOLERANCES.get(name, _PAUSE_TOLERANCE_S)):
            yield Difference(
                "records" if name in _RECORD_TOLERANCES else "timing", name, own, others
            )


def _is_near(value: float, others: Sequence[float], tolerance: float) -> bool:
    return round(max(min(others) - value, value - max(others)), 1) <= tolerance
