"""Reads topics and groups of any Kafka cluster for blocking callers."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, cast

from minikafka.cluster.client.admin_client import EARLIEST, LATEST
from minikafka.cluster.client.cluster_connections import RemoteCluster, RemoteTopic
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.client.single_requests import RemoteClient
from minikafka.cluster.overview import BrokerState, Overview, TopicState
from minikafka.cluster.remote.remote_group_source import OFFSETS_TOPIC, RemoteGroupSource
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.views.fetched_records import ISOLATION_LEVELS, fetch_request, without_aborted
from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
from minikafka.cluster.waits.conditions import LeaderState, ReplicaSet
from minikafka.cluster.waits.group_view import Group, list_groups, read_group, read_groups_of_coordinator
from minikafka.cluster.waits.log_progress import RecordFinder
from minikafka.cluster.waits.log_source import LogChunk, ReadableRange
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

_READ_COMMITTED = ISOLATION_LEVELS["read_committed"]


class RemoteReader(RemoteGroupSource):
    """The data source of `group_view.py` and `conditions.py`, with requests over TCP."""

    def __init__(self, cluster: RemoteCluster, client: RemoteClient, thread: LoopThread) -> None:
        super().__init__(cluster, thread.run, skips_unavailable=True)
        self._client = client
        self._leaders: dict[TopicPartition, int] = {}

    # --- groups ------------------------------------------------------------------------------

    def send_to_any_broker(self, key: ApiKey, shape: Shape) -> Any:
        """Return the response of a broker that is running."""
        self._run(self._cluster.describe_topics([]))  # brokers may have stopped or started
        return self._run(self._cluster.send_admin_request(None, key, shape, None))

    def describe_quorum(self) -> Any:
        """Return the state of the metadata quorum."""
        self._run(self._cluster.describe_topics([]))  # brokers may have stopped or started
        return self._run(self._cluster.admin.describe_quorum())

    def group(self, name: str, *, offsets: bool = True) -> Group:
        """Return a group."""
        return read_group(self, name, offsets=offsets)

    def groups(self, coordinator: int | None, *, members: bool) -> list[Group]:
        """Return all groups, or those of one coordinator, sorted by name."""
        offsets_topic = self._offsets_topic()
        brokers = sorted(self._cluster.brokers)
        if coordinator is not None:
            if coordinator not in brokers:
                raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, f"broker {coordinator} is not running")
            brokers = [coordinator]
        elif any(partition.leader not in brokers for partition in offsets_topic.partitions):
            message = f"a partition of {OFFSETS_TOPIC} has no running leader"
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
        groups = [*read_groups_of_coordinator(self, broker, members=members) for broker in brokers]
        return sorted(groups, key=lambda group: group.name)

    def group_names(self) -> set[str]:
        """Return the names of all groups."""
        return {listed.group_id for broker in self._cluster.brokers for listed in list_groups(self, broker)}

    # --- topics ------------------------------------------------------------------------------

    def topic_names(self) -> set[str]:
        """Return the names of all topics."""
        return set(self._run(self._cluster.describe_topics()))

    def partition_counts(self, topics: Iterable[str]) -> dict[str, int]:
        """Return the number of partitions of each topic; 0 if it does not exist."""
        return {name: len(topic.partitions) for name, topic in self._run(self._cluster.describe_topics(topics)).items()}

    def records(self, topic: str, partition: int | None = None, isolation: Any = "read_committed") -> list[Record]:
        """Return the committed records of a topic, ordered by partition and offset."""
        numbers = [state.number for state in self.topic(topic).partitions]
        return [
            *self._run(self._client.read_all_records(topic, number, isolation))
            for number in (numbers if partition is None else [partition])
        ]

    def record_finder(self) -> RecordFinder:
        """Return a new finder for the logs of the cluster."""
        return RecordFinder(self)

    def readable_ranges(self, topic: str) -> list[ReadableRange | None]:
        """Return the range of each partition, or None for one without a running leader."""
        known = self.topic(topic)
        starts = self._list_offsets(known, EARLIEST)
        ends = self._list_offsets(known, LATEST, _READ_COMMITTED)
        ranges: list[ReadableRange | None] = [None] * len(known.partitions)
        for partition in known.partitions:
            number = partition.number
            self._leaders[TopicPartition(topic, number)] = partition.leader
            if number in starts and number in ends:
                history = known.topic_id, partition.leader_epoch
                ranges[number] = ReadableRange(starts[number], ends[number], history)
        return ranges

    def describe_deletions(self, topic: str) -> list[str]:
        """Return nothing, because Kafka's protocol does not say why a log starts where it does."""
        return []

    def read(self, partition: TopicPartition, offset: int, max_bytes: int) -> LogChunk:
        """Fetch committed batches from the leader that `readable_ranges` has found."""
        request = fetch_request({partition: offset}, 0, isolation="read_committed", partition_bytes_max=max_bytes)
        result = self._run(self._cluster.fetch(self._leaders[partition], request)).get(partition)
        if result is not None and result.error_code != ErrorCode.OFFSET_OUT_OF_RANGE:
            raise_for_error_code(result.error_code)
        if result is None or not result.batches:
            # The log has changed since `readable_ranges`, or a quota applies. Waits retry this error.
            message = f"{partition} returned no records at offset {offset}"
            raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, message)
        batches = cast("Sequence[Batch]", result.batches)
        return LogChunk(
            without_aborted(batches, result.aborted_transactions or ()),
            batches[-1].next_offset,
            sum(batch.size for batch in batches),
        )

    def leader_states(self, topic: str, partition: int | None) -> list[LeaderState]:
        """Return the leader of a partition, or of each partition of the topic."""
        known = self.topic(topic)
        # A leader answers this request only after it has begun to lead.
        served = self._list_offsets(known, LATEST)
        states = [
            LeaderState(
                state.number,
                None if state.leader < 0 else state.leader,
                None if state.number in served else "does not serve it",
            )
            for state in known.partitions
            if partition in (None, state.number)
        ]
        if not states:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no partition {topic}-{partition}")
        return states

    def replica_sets(self, topic: str | None) -> Iterator[ReplicaSet]:
        """Yield the replicas of each partition of a topic, or of all topics."""
        topics = self._run(self._cluster.describe_topics(None if topic is None else [topic]))
        for name, known in sorted(topics.items()):
            raise_for_error_code(known.error, f"topic {name!r}")
            for state in known.partitions:
                has_leader = state.leader in self._cluster.brokers
                yield ReplicaSet(name, state.number, has_leader, state.replicas, state.isr)

    def _leader_states(self, topic: RemoteTopic) -> dict[int, ReplicaState]:
        """Return the offsets of the available leaders, by partition."""
        # In this order, the offsets are consistent even while a producer writes.
        starts = self._list_offsets(topic, EARLIEST)
        stable = self._list_offsets(topic, LATEST, _READ_COMMITTED)
        watermarks = self._list_offsets(topic, LATEST)
        ends = self._list_offsets(topic, LATEST, None)
        return {
            number: ReplicaState(start, ends[number], watermarks[number], stable[number])
            for number, start in starts.items()
            if number in stable and number in watermarks and number in ends
        }

    def _partition_states(self, topic: RemoteTopic, *, offsets: bool = False) -> Iterator[PartitionState]:
        states = self._leader_states(topic) if offsets else {}
        for partition in topic.partitions:
            leader = partition.leader if partition.leader in self._cluster.brokers else None
            replicas = {partition.leader: states[partition.number]} if partition.number in states else {}
            yield PartitionState(
                topic=topic.name,
                partition=partition.number,
                leader=leader,
                leader_epoch=partition.leader_epoch,
                partition_epoch=-1,
                replicas=partition.replicas,
                isr=frozenset(partition.isr),
                elr=(),
                replica_states=replicas,
            )

    def describe(self, topic: str, partition: int) -> PartitionState:
        """Return the state of a partition; its offsets are those of the leader."""
        for state in self._partition_states(self.topic(topic), offsets=True):
            if state.partition == partition:
                return state
        message = f"there is no partition {topic}-{partition}"
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)

    def overview(self, topics: Iterable[str] | None, *, offsets: bool = False) -> Overview:
        """Return what Metadata says about the brokers and these topics; None means all topics."""
        metadata = self._run(self._cluster.describe_topics(topics))
        brokers = [
            BrokerState(broker.broker_id, "up", False, broker.host, broker.port, broker.rack)
            for broker in self._cluster.brokers.values()
        ]
        return Overview(
            cluster_id=self._cluster.cluster_id or "",
            controller=self._cluster.controller,
            metadata_offset=0,
            brokers=tuple(sorted(brokers, key=lambda broker: broker.id)),
            topics={
                name: TopicState(
                    name,
                    topic.topic_id or "",
                    topic.is_internal,
                    {},
                    tuple(self._partition_states(topic, offsets=offsets)),
                    (),
                )
                for name, topic in sorted(metadata.items())
                if topic.error == ErrorCode.NONE
            },
            timestamp_ms=wall_ms(),
        )
