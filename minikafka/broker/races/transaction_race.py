"""After a commit, clients still see the former stable offset and group offsets.

Kafka's coordinator responds when its decision is stored, and sends the markers afterwards. Here the
markers wait, as with `transaction.marker.delay.ms`.
"""

from collections.abc import Callable
from typing import Any, override

from minikafka.broker.purgatory import Condition, Purgatory, wait_for
from minikafka.broker.races.race import HOLD_MS, Race
from minikafka.broker.requests.request_parts import resources_named_in
from minikafka.core.base.ids import ZERO_ID, TopicPartition
from minikafka.core.transactions.marker_queue import PendingMarkers
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext

_READ_COMMITTED = 1
_EARLIEST = -2


class TransactionRace(Race):
    """Holds the markers of each committed transaction back."""

    reason = "transaction"

    def __init__(self, now_ms: Callable[[], int]) -> None:
        super().__init__(now_ms)
        self._held: dict[PendingMarkers, Condition] = {}

    async def hold(self, markers: PendingMarkers, purgatory: Purgatory, now_ms: int) -> None:
        """Wait until the markers may be sent. `now_ms` is the time of the coordinator's purgatory."""
        released = self._held[markers] = Condition(self)
        try:
            await wait_for(purgatory.wait_until(lambda: markers not in self._held, [released], now_ms + HOLD_MS))
        finally:
            if self._held.get(markers) is released:
                del self._held[markers]

    @override
    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Release the markers that a request misses, or that the producer's next request waits for."""
        for markers in tuple(self._held):
            missed = _missed_partition(key, request, context, markers)
            if missed is not None:
                what = "group offsets" if key == ApiKey.OFFSET_FETCH else f"stable offset of {missed}"
                seen = f"the former {what}, although the transaction {markers.transactional_id} had been committed"
                about = {} if key == ApiKey.OFFSET_FETCH else missed._asdict()
                self._record_loss(key, context, seen, **about)
            if missed is not None or getattr(request, "transactional_id", None) == markers.transactional_id:
                self._release(markers)

    @override
    def end(self) -> None:
        """Send all markers."""
        for markers in tuple(self._held):
            self._release(markers)

    def _release(self, markers: PendingMarkers) -> None:
        # The coordinator's task continues in a later turn of the event loop, after the handler of this request.
        self._held.pop(markers).notify_watchers()


def _missed_partition(
    key: ApiKey, request: Any, context: RequestContext, markers: PendingMarkers
) -> TopicPartition | None:
    """Return a partition whose marker would change the response to a request."""
    broker = context.broker
    if key == ApiKey.LIST_OFFSETS:
        asked = [
            TopicPartition(topic.name, query.partition_index)
            for topic in request.topics
            for query in topic.partitions
            if query.timestamp != _EARLIEST
        ]
    elif key == ApiKey.OFFSET_FETCH:
        groups = dict.fromkeys(part.group for part in resources_named_in(request) if part.group is not None)
        asked = [TopicPartition(broker.groups.topic, broker.groups.partition_for(group)) for group in groups]
    elif key == ApiKey.FETCH and request.isolation_level == _READ_COMMITTED:
        names = broker.image.topic_names
        session = broker.fetch_sessions.peek(request.session_id)
        targets = () if session is None else session.targets.values()
        asked = [TopicPartition(each.topic or "", each.index) for each in targets]
        asked += [
            TopicPartition(topic.name or names.get(topic.topic_id or ZERO_ID, ""), each.index)
            for topic in request.topics
            for each in topic.partitions
        ]
    else:
        return None
    return next((partition for partition in asked if partition in markers.partitions), None)
