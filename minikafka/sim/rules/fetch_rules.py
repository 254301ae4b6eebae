"""Rules of Fetch and ListOffsets responses: R8, R16 for followers, W3 (docs/maintainers/invariants.md).

The checks track the partitions of each fetch session from request to request, as the leader
does.
"""

from collections.abc import Iterator
from typing import Any

from minikafka.broker.partition import Partition
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC_ID, TopicId, TopicPartition
from minikafka.core.replication.follower import COPY_EPOCH
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent, register_check

LATEST = -1
CONSUMER = -1


@register_check("R8", "answered", ApiKey.LIST_OFFSETS)
def _check_latest_offset_never_falls(answer: ResponseEvent) -> str | None:
    """ListOffsets never returns a lower latest offset than in the same or an earlier epoch.

    Later epochs do not count, because a deposed leader may still return its stale offset. A new
    leader returns no offset while its high watermark is below the start of its epoch (KIP-207).
    """
    if answer.request.replica_id != CONSUMER:
        return None
    for partition, offset in _latest_offsets(answer):
        leader = partition.leader
        expected = answer.model.get_or_create_partition(partition.log)
        if leader is None or leader.leader_epoch < expected.generation:
            continue
        start = leader.leader_epoch_start_offset
        if partition.log.high_watermark < start:
            return (
                f"{expected.name}: broker {answer.broker.node_id} returns {offset} as the "
                f"latest offset, but all records below the start of its epoch at {start} may be "
                "committed"
            )
        if getattr(answer.request, "isolation_level", 0):
            continue  # the last stable offset may be below an earlier high watermark
        for epoch, earlier in expected.latest.items():
            if epoch <= leader.leader_epoch and earlier > offset:
                return (
                    f"{expected.name}: broker {answer.broker.node_id} returns {offset} as the "
                    f"latest offset in epoch {leader.leader_epoch}, but {earlier} was returned in "
                    f"epoch {epoch}"
                )
        expected.latest[leader.leader_epoch] = offset
    return None


def _latest_offsets(answer: ResponseEvent) -> Iterator[tuple[Partition, int]]:
    """Yield the partitions and latest offsets in a ListOffsets response."""
    asked = {
        (topic.name, partition.partition_index): partition.timestamp
        for topic in answer.request.topics
        for partition in topic.partitions
    }
    for topic in answer.response["topics"]:
        for result in topic["partitions"]:
            topic_partition = TopicPartition(topic["name"], result["partition_index"])
            if asked.get(topic_partition) == LATEST and result["error_code"] == ErrorCode.NONE:
                partition = answer.broker.replicas.partition(topic_partition)
                if partition is not None:
                    yield partition, result["offset"]


class FollowerSession:
    """The partitions that one follower fetches from one leader in a fetch session."""

    __slots__ = ("partitions",)

    def __init__(self) -> None:
        self.partitions: dict[tuple[TopicId | None, int], FetchPartition] = {}

    def apply_fetch_request(self, request: Any) -> None:
        """Apply a fetch request. The first request of a session replaces all partitions."""
        if request.session_epoch <= 0:
            self.partitions.clear()
        for topic in request.forgotten:
            for index in topic.partitions:
                self.partitions.pop((topic.topic_id, index), None)
        for topic in request.topics:
            for asked in topic.partitions:
                self.partitions[topic.topic_id, asked.index] = asked


@register_check("R16", "answered", ApiKey.FETCH)
def _check_fetched_batches_continue_follower_log(answer: ResponseEvent) -> str | None:
    """A follower receives records only in its leader epoch, and if its log has not diverged."""
    if answer.request.replica_id < 0:
        return None
    request = answer.request
    sessions = answer.model.asked
    key = (answer.broker.node_id, request.replica_id, request.session_id)
    if request.session_epoch == 0:
        key = (answer.broker.node_id, request.replica_id, answer.response.session_id)
    known = sessions.get(key)
    if known is None:
        known = sessions[key] = FollowerSession()
    if request.topics or request.forgotten or request.session_epoch <= 0:
        known.apply_fetch_request(request)
    for topic in answer.response.topics:
        for result in topic.partitions:
            if result.batches and topic.topic_id != CLUSTER_METADATA_TOPIC_ID:
                asked = known.partitions.get((topic.topic_id, result.index))
                wrong = None if asked is None else _find_follower_log_mismatch(answer, topic.topic_id, asked, result)
                if wrong is not None:
                    return f"broker {request.replica_id} receives {wrong}"
    return None


def _find_follower_log_mismatch(
    answer: ResponseEvent, topic_id: TopicId, fetch_partition: FetchPartition, result: FetchPartitionResponse
) -> str | None:
    """Return why the records do not continue the follower's log; None if they do."""
    if fetch_partition.current_leader_epoch == COPY_EPOCH:
        return None  # the fetcher itself compares the copy with its log
    name = answer.broker.image.topic_names.get(topic_id)
    partition = None if name is None else answer.broker.replicas.partition((name, result.index))
    leader = None if partition is None else partition.leader
    if partition is None or leader is None or partition.topic_id != topic_id:
        return f"records of {name}-{result.index} from broker {answer.broker.node_id}, which is not the leader"
    expected = answer.model.get_or_create_partition(partition.log)
    sent = f"{result.batches[0]!r} of {expected.name} from broker {answer.broker.node_id}"
    if fetch_partition.current_leader_epoch != leader.leader_epoch:
        return (
            f"{sent} in epoch {leader.leader_epoch}, but the request had epoch {fetch_partition.current_leader_epoch}"
        )
    if fetch_partition.fetch_offset <= partition.log.log_start_offset:
        # The preceding record and its epoch are deleted. A follower that led in an epoch
        # without records sends that epoch, and has nothing to truncate.
        return None
    before = expected.chains[answer.broker.node_id].entry_at(fetch_partition.fetch_offset - 1)
    if before is not None and fetch_partition.last_fetched_epoch not in (before.epoch, -1):
        return (
            f"{sent}, where offset {fetch_partition.fetch_offset} follows epoch {before.epoch}; in "
            f"the follower's log it follows epoch {fetch_partition.last_fetched_epoch}"
        )
    return None


@register_check("W3", "answered", ApiKey.PRODUCE, ApiKey.FETCH)
def _check_only_leader_in_metadata_serves_requests(answer: ResponseEvent) -> str | None:
    """A broker serves Produce and Fetch as leader only if its applied metadata names it."""
    if answer.response is None:
        return None
    broker = answer.broker
    if answer.model.applied_ms.get(broker.node_id) == broker.clock.monotonic_ms():
        return None  # its partitions may not have the metadata that it has just applied
    for topic_partition, result in answer.partition_results():
        wrong = None if result.error_code else _check_leader_matches_metadata(answer, topic_partition)
        if wrong is not None:
            return wrong
    return None


def _check_leader_matches_metadata(answer: ResponseEvent, name: TopicPartition) -> str | None:
    partition = answer.broker.replicas.partition(name)
    broker = answer.broker
    if partition is None or partition.internal or partition.leader is None:
        return None
    state = broker.image.partition(name)
    epoch = partition.leader.leader_epoch
    if state is None or (state.leader, state.leader_epoch) == (broker.node_id, epoch):
        return None
    return (
        f"broker {broker.node_id} responds as leader of {name} in epoch {epoch}, but "
        f"has applied that broker {state.leader} leads in epoch {state.leader_epoch}"
    )
