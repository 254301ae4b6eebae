"""Which member of a group was sent which records of a partition. Times are steady.

A stint lasts until the partition is handed over, or the consumer goes back in a rebalance or behind a commit. A consumer
also fetches records again after each pause, which is no repeat, so a stint counts each record once.
"""

from math import inf

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.broker.clients.connections import Consumer, Reading
from minikafka.broker.clients.handovers import Rewind, Tenure
from minikafka.broker.clients.record_sets import RecordSet
from minikafka.core.base.ids import Offset

STINTS_MAX = 32
"""The stints that a group keeps for each partition. The oldest ones become one without a consumer."""
_READINGS_MAX = 4


class Stint(Struct, eq=False):
    """The records that one consumer was sent.

    Attributes:
        consumer: None if the stint stands for several old ones.
        tenure: None for a consumer with `assign()`.
        readings: its latest connections to the partition's leaders.
        rewind: set if it has begun because the committed offset had gone back.
        has_sought: True if it has begun because the consumer has sought back behind its commit.
        follows_rebalance: True if the same member has begun again at the group's offset, after a rebalance.
    """

    consumer: Consumer | None
    tenure: Tenure | None = None
    began_ms: int = 0
    readings: tuple[Reading, ...] = ()
    rewind: Rewind | None = None
    has_sought: bool = False
    follows_rebalance: bool = False
    sent: RecordSet = field(default_factory=RecordSet)


class Stints(list[Stint]):
    """The stints of a group in one partition, oldest first."""

    def duplicate(self) -> Stints:
        """Return a copy that later fetches do not change."""
        return Stints(replace(each, sent=each.sent.copy()) for each in self)

    def follow(
        self, consumer: Consumer, reading: Reading, rewind: Rewind | None = None, *, has_sought: bool = False
    ) -> None:
        """Note that a reading has the position, which begins a stint unless the last one goes on."""
        last = self[-1] if self else None
        if (
            last is not None
            and _is_same(last, consumer)
            and (rewind is None or rewind is last.rewind)
            and not has_sought
        ):
            if reading not in last.readings:
                last.readings = (*last.readings[1 - _READINGS_MAX :], reading)
        else:
            self._add(Stint(consumer, consumer.tenure, reading.last_fetch_ms, (reading,), rewind, has_sought))

    def on_rebalanced(self, consumer: Consumer, reading: Reading, offset: Offset) -> None:
        """Begin a stint for a member that has got its partition back, and fetches its uncommitted records again."""
        last = self[-1]
        if last.tenure is not None and last.tenure is consumer.tenure and last.sent.between(offset, inf):
            self._add(
                Stint(consumer, last.tenure, reading.last_fetch_ms, (reading,), last.rewind, follows_rebalance=True)
            )

    def on_assigned(self, consumer: Consumer, now_ms: int) -> None:
        """Begin a stint for a consumer that has joined again, because it may go on where it was."""
        former = next((each for each in reversed(self) if _may_be_of(each, consumer)), None)
        if former is not None and former.tenure is not consumer.tenure:
            self._add(Stint(consumer, consumer.tenure, now_ms, former.readings))

    def _add(self, stint: Stint) -> None:
        self.append(stint)
        if len(self) > STINTS_MAX:
            self[:2] = [Stint(None, sent=self[0].sent | self[1].sent)]

    def consumer_of(self, reading: Reading) -> Consumer | None:
        """Return the consumer that has last used a reading."""
        return next((each.consumer for each in reversed(self) if reading in each.readings), None)

    def sent_to(self, reading: Reading) -> RecordSet:
        """Return the records of the stint to which a reading belongs."""
        for stint in reversed(self):
            if reading in stint.readings:
                return stint.sent
        if not self or self[0].consumer is not None:
            self.insert(0, Stint(None))
        return self[0].sent

    def forget_below(self, offset: Offset) -> None:
        """Drop the records below an offset."""
        for stint in self:
            stint.sent = stint.sent.between(offset, inf)


def _is_same(stint: Stint, consumer: Consumer) -> bool:
    if stint.consumer is None or stint.tenure is not consumer.tenure:
        return False
    # Without a membership, a consumer that reconnects to its coordinator looks like a new one.
    return stint.tenure is not None or stint.consumer is consumer or _may_be_of(stint, consumer)


def _may_be_of(stint: Stint, consumer: Consumer) -> bool:
    """Return True if a stint is that of a consumer, or of one that has lost its coordinator and may be the same."""
    own = stint.consumer
    if own is None or own is consumer:
        return own is consumer
    return own.client_id == consumer.client_id and not own.connection.is_open and not own.is_gone
