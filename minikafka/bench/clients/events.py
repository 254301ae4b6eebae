"""What a client of an experiment reports, and how the run controls it."""

import asyncio
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from textwrap import shorten
from typing import Any, TypeAlias

from msgspec import Struct

from minikafka.bench.experiment import ConsumerPlan, ProducerPlan

ID_HEADER = "bench"
"""The header with the id of a record whose key is chosen by `keys`."""
_ERROR_MAX = 200
_KIND_MAX = 60
_KINDS_MAX = 4
OTHERS = -1
"""The producer of records that no library of the file wrote. Their number is their offset."""
PROCESSING = "processing a record"
COMMITTING = "waiting for its commit"
QUEUEING = "waiting for room in its queue"


class _Event(Struct, array_like=True, tag=True):
    """Times are seconds since the start of the load."""


class ClientReady(_Event):
    """A producer has connected, or a consumer has got partitions in a generation of its group."""

    partitions: list[int] = []
    generation: int | None = None


class SentRun(_Event):
    """Records that a producer has given to its client, by their indexes in its schedule."""

    first: int
    count: int


class AckedRun(_Event):
    """Acknowledgements of records that follow each other in a partition.

    Attributes:
        first: number of the first record among those of this producer and partition.
        offset: the offset of the first record; -1 with acks=0.
    """

    partition: int
    first: int
    count: int
    at_s: float
    offset: int


class LateRun(_Event):
    """Records that a producer sent too late, one after the other, although its client did not block.

    Attributes:
        due_s: the planned time of the first one.
    """

    due_s: float
    count: int
    late_max_s: float


class ProducerStatus(_Event):
    """A producer has ended.

    Attributes:
        cpu: the part of a core that its process used; 0 in virtual time.
    """

    cpu: float


class ProcessedRun(_Event):
    """Processed records that follow each other in a partition.

    Attributes:
        producer: index of their producer, or `OTHERS`.
        position: the offset after the last record.
        offset: the offset of the first record.
    """

    partition: int
    producer: int
    first: int
    count: int
    at_s: float
    position: int
    offset: int = 0


class Revoked(_Event):
    """Partitions were revoked from a member."""

    partitions: list[int]


class Rewound(_Event):
    """A member could not write its results, and has left its group to read their records again."""


class Overdue(_Event):
    """A member has been at work on one batch for longer than `max.poll.interval.ms`."""


class ClientFailure(_Event):
    """An error of the library. After a fatal one, the client has ended."""

    text: str
    is_fatal: bool = False


class FailedWork(_Event):
    """A time in which each write of a producer to a partition failed, or each poll of a member.

    Attributes:
        partition: None for all partitions of the client.
    """

    partition: int | None
    from_s: float
    to_s: float
    error: str


class BusyClient(_Event):
    """A time in which a member did not poll, or a producer did not send, because of a step of its own.

    Attributes:
        activity: `PROCESSING`, `COMMITTING` or `QUEUEING`.
        limit: what bounds the queue, for `QUEUEING`.
        share: the part of the time that the activity took; below 1 for a series of short steps.
    """

    activity: str
    from_s: float
    to_s: float
    limit: str = ""
    share: float = 1.0


ClientEvent: TypeAlias = (
    ClientReady
    | SentRun
    | AckedRun
    | LateRun
    | ProducerStatus
    | ProcessedRun
    | Revoked
    | Rewound
    | Overdue
    | ClientFailure
    | FailedWork
    | BusyClient
)


class ClientTask(Struct):
    """The work of one client; it has either `producer` or `consumer`.

    Attributes:
        name: its client id.
        index: the position of its entry in the file.
        login: TLS and SASL, by the names of the Java client.
        is_target: a fault of the file hits this client, so it must not delay its reports.
        is_restart: the producer ran before. It leaves out the records that were due meanwhile.
        first_batch_records: the size of its first transaction or commit, if that differs from the later ones.
    """

    name: str
    index: int
    servers: str
    login: dict[str, str] | None = None
    producer: ProducerPlan | None = None
    consumer: ConsumerPlan | None = None
    is_target: bool = False
    is_restart: bool = False
    first_batch_records: int | None = None


@dataclass
class ClientControl:
    """The values that the run changes while a client works.

    Attributes:
        cpu_s: returns the processor time of the client; 0 in virtual time.
        zero_s: the start of the load, on the clock of the event loop; None before it.
        end_s: the end of this client's work, in seconds since the start.
        errors: the kinds of errors that it has reported.
    """

    report: Callable[[list[ClientEvent]], Any]
    cpu_s: Callable[[], float] = float
    zero_s: float | None = None
    end_s: float = float("inf")
    errors: set[str] = field(default_factory=set)

    def report_error(self, error: object) -> None:
        """Report the first error of each kind. A later one, such as a fencing, may matter more than the first."""
        text = describe_error(error)
        kind = error_kind(text)
        if kind not in self.errors and len(self.errors) < _KINDS_MAX:
            self.errors.add(kind)
            self.report([ClientFailure(text)])

    def now_s(self) -> float:
        """Return the seconds since the start of the load; -1 before it."""
        return -1.0 if self.zero_s is None else asyncio.get_running_loop().time() - self.zero_s


def describe_error(error: object) -> str:
    """Return an error of any library as one short line."""
    return shorten(str(error), _ERROR_MAX) or type(error).__name__


def parse_producer_and_record_number(
    offset: int, key: bytes | None, headers: Sequence[tuple[str, Any]] | None = None
) -> tuple[int, int]:
    """Return the producer and the number of a record.

    >>> (parse_producer_and_record_number(5, b"bench-0-17"), parse_producer_and_record_number(5, b"17"))
    ((0, 17), (-1, 5))
    """
    text = (headers[0][1] if headers and headers[0][0] == ID_HEADER else key) or b""
    if text.startswith(b"bench-"):
        producer, _, number = text[6:].rpartition(b"-")
        try:
            return int(producer), int(number)
        except ValueError:
            pass
    return OTHERS, offset


def error_kind(text: str) -> str:
    """Return what the messages of a client library for one kind of error have in common."""
    return re.sub(r"\d+", "", text)[:_KIND_MAX]
