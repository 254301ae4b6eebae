"""The result type of the pure state machines, and the time that they get."""

from collections.abc import Callable
from typing import Any, Literal

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.event_reasons import BrokerReason
from minikafka.core.base.events import Event
from minikafka.core.base.ids import BrokerId, ProducerId


class Moment(Struct, frozen=True):
    """One instant on both clocks: monotonic and wall-clock milliseconds."""

    ms: int
    timestamp_ms: int


class Cause(Struct, frozen=True):
    """Why the controller decided; `metadata_events` turns it into the reasons of events.

    Attributes:
        broker: the broker whose registration changes.
        silence_ms: the time since that broker's last heartbeat, if its session expired.
    """

    reason: BrokerReason | Literal["preferred", "unclean", "leader_request"]
    broker: BrokerId | None = None
    silence_ms: int = 0


REQUESTED = Cause("request")


class Decision[T](Struct, frozen=True):
    """Records to append in one batch, and the result that is valid after they are committed.

    Without records nothing changes, and the result is valid at once. By default the caller
    replays the records into the machine as soon as they are in the log. With `on_commit` it does
    not, because the machine has already changed its state, or does so in `on_commit`. With
    `on_commit` and `replays` the caller does both.

    Attributes:
        on_commit: called once: with NONE after the records are committed, or with the error that
            prevented it.
        producer: id and epoch of the producer, if the records belong to a transaction.
        events: the events of a coordinator; they enter the history when the records are committed.
        cause: the cause of a decision of the controller.
    """

    records: tuple[Any, ...]
    result: T
    on_commit: Callable[[ErrorCode, Moment], None] | None = None
    replays: bool = False
    producer: tuple[ProducerId, int] | None = None
    events: tuple[Event, ...] = ()
    cause: Cause = REQUESTED


NOTHING: Decision[None] = Decision((), None)
