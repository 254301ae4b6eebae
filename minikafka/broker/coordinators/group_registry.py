"""The group coordinators of a broker, one for each partition of `__consumer_offsets`.

Counterpart: GroupCoordinatorService, GroupMetadataManager.onNewMetadataImage. KIP-848,
KIP-1101.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import cast, override

from minikafka.broker.coordinators.coordinator_registry import CoordinatorRegistry
from minikafka.broker.coordinators.group_observer import GroupObserver
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.ids import BrokerId, Offset, TopicId
from minikafka.core.config.values import ConfigError
from minikafka.core.groups.assignable_topics import NO_TOPICS, Topic, Topics
from minikafka.core.groups.state.group_limits import GroupLimits, GroupTimeouts
from minikafka.core.metadata.image import GROUP_RESOURCE, TOPIC_RESOURCE, MetadataDelta, MetadataImage, TopicImage
from minikafka.core.records.batch import Batch
lazy from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner, decode_group_batch
lazy from minikafka.core.groups.consumer.consumer_heartbeat import check_heartbeat
lazy from minikafka.core.groups.group_commands import ConsumerHeartbeat
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator

OFFSETS_TOPIC = "__consumer_offsets"


MEMBERS_MAX = 10_000
"""A connection can outlive its members, so the oldest entries are dropped at this number."""


class InternalTopicRequests:
    """The topics for streams groups that the controller is creating, or has refused.

    Counterpart: the error cache of DefaultAutoTopicCreationManager. KIP-1071.

    Attributes:
        requested: the names of topics whose creation has not ended.
        refused: for each refused topic the reason, and the time after which to request it again.
    """

    def __init__(self) -> None:
        self.requested: dict[str, None] = {}
        self.refused: dict[str, tuple[str, int]] = {}

    def recent_errors_by_topic(self, now_ms: int) -> dict[str, str]:
        """Return the reasons that are not outdated, by topic."""
        self.refused = {name: refusal for name, refusal in self.refused.items() if refusal[1] > now_ms}
        return {name: reason for name, (reason, _) in self.refused.items()}


class ConnectedMembers:
    """Group id and member id of each member, with the connection of its last request.

    Only `cluster.clock.advance` needs them: a connected client would have sent heartbeats in the
    time that is skipped.
    """

    def __init__(self) -> None:
        self._connections: dict[tuple[str, str], int] = {}

    def record_connection(self, group_id: str, member_id: str, connection_id: int) -> None:
        """Remember the connection of a member; in-process calls have no connection."""
        if member_id and connection_id:
            known = self._connections
            known.pop((group_id, member_id), None)
            known[group_id, member_id] = connection_id
            if len(known) > MEMBERS_MAX:
                del known[next(iter(known))]

    def on_disconnect(self, connection_id: int) -> None:
        """Forget the members of a closed connection."""
        for member in [m for m, number in self._connections.items() if number == connection_id]:
            del self._connections[member]

    def clear(self) -> None:
        """Forget all members, so that the next advance ends the sessions of paused clients."""
        self._connections.clear()

    def group_ids(self) -> list[str]:
        """Return the groups of these members."""
        return list(dict.fromkeys(group_id for group_id, _ in self._connections))

    def __contains__(self, member: object) -> bool:
        return member in self._connections


class GroupTopics:
    """The topics of the applied metadata, as all group coordinators of a broker see them.

    A topic that has not changed for groups stays the same object, so that its hash is computed
    once. The mappings of `topics` change in place, so that a change copies nothing.
    """

    def __init__(self) -> None:
        self.topics: Topics = NO_TOPICS
        self._by_name: dict[str, Topic] = {}
        self._by_id: dict[TopicId, Topic] = {}
        self._racks: Mapping[BrokerId, str] = {}

    def update_and_list_changed_topics(self, image: MetadataImage, delta: MetadataDelta) -> tuple[str, ...]:
        """Follow applied metadata; return the names of the topics that changed."""
        by_name = self._by_name
        changed: dict[str, None] = {}
        for name in self._possibly_changed_topics(image, delta):
            former = by_name.pop(name, None)
            if former is not None:
                del self._by_id[former.topic_id]
            topic = image.topics.get(name)
            if topic is not None:
                by_name[name] = self._build_or_reuse_topic(topic, former)
                self._by_id[topic.topic_id] = by_name[name]
            if by_name.get(name) is not former:
                changed[name] = None
        new_at = image.offset if delta.topics_created else self.topics.new_at
        self.topics = Topics(by_name, self._by_id, image.offset, new_at)
        return tuple(changed)

    def _possibly_changed_topics(self, image: MetadataImage, delta: MetadataDelta) -> Iterable[str]:
        racks = {broker_id: broker.rack for broker_id, broker in image.brokers.items() if broker.rack is not None}
        if racks != self._racks:
            self._racks = racks
            return (*self.topics.by_name, *image.topics)
        return delta.changed_topic_names

    def _build_or_reuse_topic(self, topic: TopicImage, previous_topic: Topic | None) -> Topic:
        known = self._racks
        racks = tuple(
            tuple(known[replica] for replica in partition.replicas if replica in known)
            for partition in topic.partitions
        )
        if previous_topic is not None and previous_topic.topic_id == topic.topic_id and previous_topic.racks == racks:
            return previous_topic
        return Topic(topic.name, topic.topic_id, racks)


class GroupCoordinatorRegistry(CoordinatorRegistry["GroupCoordinator"]):
    """All group coordinators of one broker, by partition.

    Attributes:
        connected: the members whose clients are connected to this broker.
        internal_topics: the topics that streams groups here wait for.
    """

    def __init__(
        self, services: BrokerServices, replicas: ReplicaManager, observer: GroupObserver | None = None
    ) -> None:
        super().__init__(services, OFFSETS_TOPIC, services.config.offsets_topic_num_partitions)
        self._replicas = replicas
        self._observer = observer
        self._limits = GroupLimits.from_config(services.config)
        self._topics = GroupTopics()
        self._times: Mapping[str, GroupTimeouts] = {}
        self._default_times: GroupTimeouts | None = None
        self.connected = ConnectedMembers()
        self.internal_topics = InternalTopicRequests()

    @override
    def _create_runner(self, partition: Partition, leader_epoch: int) -> GroupCoordinatorRunner:
        services = self._services
        index = partition.topic_partition.partition
        seeds = services.seeds.for_component(f"groups:{index}:{leader_epoch}")
        coordinator = GroupCoordinator(self._limits, seeds)
        coordinator.update_topics(self._topics.topics, ())
        coordinator.set_group_timeouts(self._times, self._default_times)
        return GroupCoordinatorRunner(
            partition,
            coordinator,
            self._replicas,
            commit_timeout_ms=services.config.offsets_commit_timeout_ms,
            # The coordinator of releases before 4.0 answers heartbeats without waiting for commits,
            # as one that is loading does.
            awaits_commit=services.config.release < "4.0",
            release=services.config.release,
            observer=self._observer,
        )

    def read_groups(self, batches: Iterable[Batch], end_offset: Offset) -> GroupCoordinator:
        """Return a coordinator that has loaded the batches below an offset, and that nothing runs."""
        coordinator = GroupCoordinator(self._limits, self._services.seeds)
        coordinator.update_topics(self._topics.topics, ())
        for batch in batches:
            if batch.next_offset <= end_offset:
                records = decode_group_batch(batch)
                coordinator.replay(records)
                coordinator.commit(records)
        return coordinator

    @override
    def runner_for(self, key: str) -> GroupCoordinatorRunner:
        """Return the runner of a group; raise KafkaError NOT_COORDINATOR if it is not here."""
        return cast("GroupCoordinatorRunner", super().runner_for(key))

    @override
    def all_runners(self) -> Sequence[GroupCoordinatorRunner]:
        """Return all runners, ordered by partition."""
        return cast("Sequence[GroupCoordinatorRunner]", super().all_runners())

    def prepare_clock_advance(self, ms: int, *, first: bool) -> None:
        """Prepare for a clock skip; see `GroupCoordinator.postpone_timers_for_clock_skip`."""
        for runner in self.all_runners():
            runner.coordinator.postpone_timers_for_clock_skip(ms, self.connected, first=first)

    def check_heartbeat(self, command: ConsumerHeartbeat) -> None:
        """Refuse a heartbeat that every coordinator would refuse."""
        check_heartbeat(command, self._limits.consumer.assignors)

    def on_metadata_update(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Give groups the changed topics and configs; delete the offsets of deleted topics."""
        changed = self._topics.update_and_list_changed_topics(image, delta)
        is_first = self._default_times is None
        if is_first or any(kind != TOPIC_RESOURCE for kind, _ in delta.configs_changed):
            self._apply_group_configs(image)
        removed = [name for name, _ in delta.topics_removed]
        topic_ids = [topic_id for _, topic_id in delta.topics_removed]
        for runner in self.all_runners():
            runner.coordinator.update_topics(self._topics.topics, changed)
            if removed and not runner.loading:
                runner.run_write_operation(lambda coordinator, now: coordinator.on_topics_removed(removed, topic_ids))

    def _apply_group_configs(self, image: MetadataImage) -> None:
        times = {}
        for (kind, name), overrides in image.configs.items():
            if kind != GROUP_RESOURCE:
                continue
            try:
                times[name] = GroupTimeouts.from_config(image.broker_config(), overrides)
            except ConfigError:
                # The controller accepted values outside the bounds of this broker.
                continue
        self._times = times
        self._default_times = GroupTimeouts.from_config(image.broker_config(), {})
        for runner in self.all_runners():
            runner.coordinator.set_group_timeouts(self._times, self._default_times)
