"""Which member of a group was sent which records of a partition. Times are steady.

A delivery period lasts until the partition is handed over, or the consumer goes back in a rebalance or behind a commit. A consumer
also fetches records again after each pause, which is no repeat, so a delivery period counts each record once.
"""

from math import inf

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.broker.clients.connections import Consumer, PartitionFetcher
from minikafka.broker.clients.handovers import MemberLifetime, Rewind
from minikafka.broker.clients.record_sets import RecordSet
from minikafka.core.base.ids import Offset

DELIVERY_PERIODS_MAX = 32
"""The delivery periods that a group keeps for each partition. The oldest ones become one without a consumer."""
_FETCHERS_MAX = 4


class DeliveryPeriod(Struct, eq=False):
    """The records that one consumer was sent.

    Attributes:
        consumer: None if the delivery period stands for several old ones.
        lifetime: None for a consumer with `assign()`.
        fetchers: its latest connections to the partition's leaders.
        rewind: set if it has begun because the committed offset had gone back.
        has_sought: True if it has begun because the consumer has sought back behind its commit.
        follows_rebalance: True if the same member has begun again at the group's offset, after a rebalance.
    """

    consumer: Consumer | None
    lifetime: MemberLifetime | None = None
    began_ms: int = 0
    fetchers: tuple[PartitionFetcher, ...] = ()
    rewind: Rewind | None = None
    has_sought: bool = False
    follows_rebalance: bool = False
    sent: RecordSet = field(default_factory=RecordSet)


class DeliveryPeriods(list[DeliveryPeriod]):
    """The delivery periods of a group in one partition, oldest first."""

    def duplicate(self) -> DeliveryPeriods:
        """Return a copy that later fetches do not change."""
        return DeliveryPeriods(replace(each, sent=each.sent.copy()) for each in self)

    def follow(
        self, consumer: Consumer, fetcher: PartitionFetcher, rewind: Rewind | None = None, *, has_sought: bool = False
    ) -> None:
        """Note that a fetcher has the position, which begins a delivery period unless the last one goes on."""
        last = self[-1] if self else None
        if (
            last is not None
            and _is_same(last, consumer)
            and (rewind is None or rewind is last.rewind)
            and not has_sought
        ):
            if fetcher not in last.fetchers:
                last.fetchers = (*last.fetchers[1 - _FETCHERS_MAX :], fetcher)
        else:
            self._add(
                DeliveryPeriod(consumer, consumer.lifetime, fetcher.last_fetch_ms, (fetcher,), rewind, has_sought)
            )

    def on_rebalanced(self, consumer: Consumer, fetcher: PartitionFetcher, offset: Offset) -> None:
        """Begin a delivery period for a member that has got its partition back, and fetches its uncommitted records again."""
        last = self[-1]
        if last.lifetime is not None and last.lifetime is consumer.lifetime and last.sent.between(offset, inf):
            self._add(
                DeliveryPeriod(
                    consumer, last.lifetime, fetcher.last_fetch_ms, (fetcher,), last.rewind, follows_rebalance=True
                )
            )

    def on_assigned(self, consumer: Consumer, now_ms: int) -> None:
        """Begin a delivery period for a consumer that has joined again, because it may go on where it was."""
        former = next((each for each in reversed(self) if _may_be_of(each, consumer)), None)
        if former is not None and former.lifetime is not consumer.lifetime:
            self._add(DeliveryPeriod(consumer, consumer.lifetime, now_ms, former.fetchers))

    def _add(self, delivery_period: DeliveryPeriod) -> None:
        self.append(delivery_period)
        if len(self) > DELIVERY_PERIODS_MAX:
            self[:2] = [DeliveryPeriod(None, sent=self[0].sent | self[1].sent)]

    def consumer_of(self, fetcher: PartitionFetcher) -> Consumer | None:
        """Return the consumer that has last used a fetcher."""
        return next((each.consumer for each in reversed(self) if fetcher in each.fetchers), None)

    def sent_to(self, fetcher: PartitionFetcher) -> RecordSet:
        """Return the records of the delivery period to which a fetcher belongs."""
        for delivery_period in reversed(self):
            if fetcher in delivery_period.fetchers:
                return delivery_period.sent
        if not self or self[0].consumer is not None:
            self.insert(0, DeliveryPeriod(None))
        return self[0].sent

    def forget_below(self, offset: Offset) -> None:
        """Drop the records below an offset."""
        for delivery_period in self:
            delivery_period.sent = delivery_period.sent.between(offset, inf)


def _is_same(delivery_period: DeliveryPeriod, consumer: Consumer) -> bool:
    if delivery_period.consumer is None or delivery_period.lifetime is not consumer.lifetime:
        return False
    # Without a membership, a consumer that reconnects to its coordinator looks like a new one.
    return (
        delivery_period.lifetime is not None
        or delivery_period.consumer is consumer
        or _may_be_of(delivery_period, consumer)
    )


def _may_be_of(delivery_period: DeliveryPeriod, consumer: Consumer) -> bool:
    """Return True if a delivery period is that of a consumer, or of one that has lost its coordinator and may be the same."""
    own = delivery_period.consumer
    if own is None or own is consumer:
        return own is consumer
    return own.client_id == consumer.client_id and not own.connection.is_open and not own.is_gone
