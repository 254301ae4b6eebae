"""Compares a run with the runs of Apache Kafka. docs/maintainers/histories.md states the rule."""

from collections.abc import Iterator, Sequence
from statistics import median
from typing import Literal, NamedTuple

from tests.histories.history import TRANSACTION_SIZE, History, Run

PAUSES = ("write_pause_s", "read_pause_s")
_PAUSE_TOLERANCE_S = 2.3
"""Nine of ten differences between two runs of Kafka are smaller (seeds 1 to 21)."""
_HARMS_OF_RETRIES = ("unacknowledged", "stored_unacknowledged", "duplicated", "reordered")
_RELATIVE_TOLERANCE = 0.1
_BATCH_SIZE = 4
"""The records that a partition gets during one round trip on a slow link."""


class Difference(NamedTuple):
    """A value of a run that is outside of what Kafka showed."""

    kind: Literal["state", "harm", "pauses"]
    subject: str
    own: object
    kafka: list
    step: int | None = None

    def __str__(self) -> str:
        return f"{self.subject}: {self.own}, but on Kafka {' or '.join(map(str, self.kafka))}"


def compare(history: History, run: Run, references: Sequence[Run]) -> Iterator[Difference]:
    """Yield each fact that no reference has, and each figure that is too far from theirs."""
    for index, step in enumerate(history.steps):
        for name, value in run.facts[index].items():
            allowed = list(dict.fromkeys(kafka.facts[index][name] for kafka in references))
            if value not in allowed:
                yield Difference("state", f"{name} after step {index} ({step.do})", value, allowed, index)
    for name in references[0].totals:
        if run.has_substitute_client and _depends_on_library(history, name):
            continue
        own = run.totals[name]
        others = [kafka.totals[name] for kafka in references]
        if name in PAUSES:
            if not _is_near(own, others, _PAUSE_TOLERANCE_S):
                yield Difference("pauses", name, own, others)
        elif not _is_same_harm(history, name, own, others):
            yield Difference("harm", name, own, others)


def _is_same_harm(history: History, harm: str, own: float, others: Sequence[float]) -> bool:
    if all(others) and not own:
        return False
    batch = TRANSACTION_SIZE if history.transactions else _BATCH_SIZE
    is_near = _is_near(own, others, max(batch, _RELATIVE_TOLERANCE * median(others)))
    is_same_kind = bool(own) in map(bool, others)
    if harm == "reordered" and _pipelines_without_limit(history):
        return is_same_kind or is_near  # two runs of Kafka differ by hundreds of records
    return is_near and (is_same_kind or harm in _harms_of_batch_in_flight(history))


def _is_near(value: float, others: Sequence[float], tolerance: float) -> bool:
    spread = max(others) - min(others)
    return round(abs(value - median(others)) - max(tolerance, spread), 1) <= 0


def _harms_of_batch_in_flight(history: History) -> tuple[str, ...]:
    """Return the harms that occur only if a fault happens to meet a request."""
    if history.is_idempotent:
        return ()
    without_idempotence = ("duplicated", "reordered")
    return ("lost", *without_idempotence) if history.client == "aiokafka" else without_idempotence


def _pipelines_without_limit(history: History) -> bool:
    return history.client == "confluent-kafka" and not history.is_idempotent


def _depends_on_library(history: History, figure: str) -> bool:
    """Return True if aiokafka cannot show a figure in the place of the history's client."""
    if history.producer_config and figure in _HARMS_OF_RETRIES:
        return True  # aiokafka has one request in flight, and no delivery timeout
    if figure in ("duplicated", "reordered"):
        return _pipelines_without_limit(history)
    if figure == "unread":
        return any(history.totals["lost"])  # aiokafka does not detect a truncated log
    return figure == "reread"
