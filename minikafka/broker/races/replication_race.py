"""After a write with acks=1, clients still see the former end offset.

Kafka's leader acknowledges such a write before the followers have fetched it, so the high watermark
rises a little later. Here ListOffsets gets the former watermark. Replication itself is not delayed,
so a consumer that is waiting gets the record at once, and no further record is put at risk.
"""

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, override

from minikafka.broker.races.race import HOLD_MS, Race
from minikafka.core.base.ids import LeaderEpoch, Offset, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext

_LATEST = -1
_EARLIEST = -2
_CONSUMER = -1
_SHOW_THE_WATERMARK = (ApiKey.SHARE_FETCH, ApiKey.DELETE_RECORDS, ApiKey.DELETE_TOPICS)


class _HeldWatermark(NamedTuple):
    offset: Offset
    leader_epoch: LeaderEpoch
    deadline_ms: int


class ReplicationRace(Race):
    """Keeps the high watermark of each partition from before its oldest write that no client has looked at."""

    reason = "replication"

    def __init__(self, now_ms: Callable[[], int]) -> None:
        super().__init__(now_ms)
        self._held: dict[TopicPartition, _HeldWatermark] = {}

    @override
    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Give a request for end offsets the former ones."""
        if key in _SHOW_THE_WATERMARK:
            self.end()
        if key != ApiKey.LIST_OFFSETS or request.replica_id != _CONSUMER or not self._held:
            return
        former_ends = {}
        for topic in request.topics:
            for query in topic.partitions:
                name = TopicPartition(topic.name, query.partition_index)
                offset = None if query.timestamp == _EARLIEST else self._take_former_end(name, context)
                if offset is not None and query.timestamp == _LATEST:
                    former_ends[name] = offset
        context.former_end_offsets = former_ends
        if former_ends:
            name, offset = next(iter(former_ends.items()))
            seen = f"the end offset {offset} of {name}, although a later record had been acknowledged with acks=1"
            self._record_loss(key, context, seen, topic=name.topic, partition=name.partition)

    @override
    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Begin a race for a write with acks=1; end it if a response proves that the followers have the record."""
        if key == ApiKey.PRODUCE and request.acks == 1:
            self._hold_watermarks(response, image)
        elif key in (ApiKey.PRODUCE, ApiKey.FETCH) and self._held:
            for name, result in _partition_results(response, image):
                held = self._held.get(name)
                if held is not None and (key == ApiKey.PRODUCE or result.high_watermark > held.offset):
                    del self._held[name]

    @override
    def end(self) -> None:
        """Show clients the current end offsets."""
        self._held.clear()

    def _hold_watermarks(self, response: Any, image: MetadataImage) -> None:
        now_ms = self._now_ms()
        for name, result in _partition_results(response, image):
            state = image.partition(name)
            # Without a follower in the ISR, Kafka raises the watermark before it responds.
            if state is None or len(state.isr) < 2:
                continue
            held = self._held.get(name)
            if held is None or held.deadline_ms <= now_ms or held.leader_epoch != state.leader_epoch:
                self._held[name] = _HeldWatermark(result.base_offset, state.leader_epoch, now_ms + HOLD_MS)

    def _take_former_end(self, name: TopicPartition, context: RequestContext) -> Offset | None:
        """End the race of a partition that this broker leads; return the former end if that differs."""
        partition = context.broker.replicas.partition(name)
        if partition is None or partition.leader is None:
            return None
        held = self._held.pop(name, None)
        if held is None or held.deadline_ms <= self._now_ms() or held.leader_epoch != partition.leader.leader_epoch:
            return None
        return held.offset if partition.log.log_start_offset <= held.offset < partition.log.log_end_offset else None


def _partition_results(response: Any, image: MetadataImage) -> Iterator[tuple[TopicPartition, Any]]:
    """Yield the partitions without an error in a response to Produce or Fetch."""
    for topic in response.topics:
        name = topic.name or image.topic_names.get(topic.topic_id)
        for result in topic.partitions:
            if name is not None and not result.error_code:
                yield TopicPartition(name, result.index), result
