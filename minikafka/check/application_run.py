"""The history of an application's records in one run, as plain data.

The application reads input records and writes results to output topics. Each input record has a
name, such as `order-37`, which its results contain.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeAlias

from minikafka.check.anomaly_cause import AnomalyCause

__all__ = ["ApplicationRun", "Position", "RunStep", "StepKind"]

StepKind: TypeAlias = Literal[
    "stored",
    "received",
    "sent",
    "acknowledged",
    "refused",
    "unconfirmed",
    "committed",
    "resumed",
    "sought",
    "signalled",
    "killed",
    "stopped",
    "started",
    "aborted",
    "rebalanced",
    "fault",
]


class Position(NamedTuple):
    """An offset in a partition."""

    topic: str
    partition: int
    offset: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}@{self.offset}"


class RunStep(NamedTuple):
    """One event in the life of a record or of the application.

    Args:
        at_s: seconds since the start of the run.
        kind: `stored`: a broker acknowledged an input record. `received`: the application got
            it. `sent`, `acknowledged`, `refused` and, with acks=0, `unconfirmed`: a result, by its
            `number`. `committed`: the
            group's offset. `resumed`: the committed offset from which the application reads a
            partition. `sought`: the offset that it reads from after a seek. `signalled`: it got
            SIGTERM. `killed`, `stopped`, `started`: the application. `aborted`: the transaction
            of input records. `rebalanced`: another consumer joined the group or left it.
            `fault`: anything else. The last two are described in `text`.
        records: names of the input records that the step is about.
        position: of the record or its result, or the committed offset.
        text: the broker, the error or the fault. For `received`, the broker that sent the record,
            if nothing shows when the application got it. For `resumed` and `sought`, the text
            shows whether a rebalance was the reason.
        number: of the result.
        automatic: True for a commit that the application did not request.
        ending: True for a commit that the application requested after SIGTERM.
    """

    at_s: float
    kind: StepKind
    records: tuple[str, ...] = ()
    position: Position | None = None
    text: str = ""
    number: int = 0
    automatic: bool = False
    ending: bool = False


@dataclass(frozen=True)
class ApplicationRun:
    """A finished run.

    Args:
        steps: oldest first.
        inputs: where each input record is.
        outputs: the results of each input record that a consumer can read.
        expected: the number of results of a record without faults, if it is not 1.
        unseen: numbers of the results whose error the application never looked at.
        aborted: the input records of aborted transactions.
        ignores_copies: True if the application writes no result for a record that it receives
            again in the same process.
        vanished: why brokers lost the acknowledged result of a record, if it is known.
    """

    steps: Sequence[RunStep]
    inputs: Mapping[str, Position]
    outputs: Mapping[str, Sequence[Position]]
    expected: Mapping[str, int] = field(default_factory=dict)
    unseen: Set[int] = frozenset()
    aborted: Set[str] = frozenset()
    ignores_copies: bool = False
    vanished: Mapping[str, AnomalyCause] = field(default_factory=dict)

    def results_expected(self, record: str) -> int:
        """Return how many results a record has without faults."""
        return self.expected.get(record, 1)
