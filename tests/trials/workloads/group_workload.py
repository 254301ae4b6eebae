"""Consumer groups of a trial, with unmodified aiokafka members.

Each member runs on its own host, which faults may kill or pause. Members leave and come back
after a while. A record counts as processed when it is read, and groups that commit manually
commit after that. So such a group may read an acknowledged record twice, but must not skip one.
"""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

lazy import aiokafka.errors
lazy import aiokafka.structs
lazy from aiokafka.coordinator.assignors import range as range_assignor
lazy from aiokafka.coordinator.assignors import roundrobin
lazy from aiokafka.coordinator.assignors.sticky import sticky_assignor

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.core.base.errors import KafkaError as MinikafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.core.groups.state.consumer_group import ConsumerState
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.sim.model.consumer_group_model import owned_partitions
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules.offset_rules import assigned_partitions
from minikafka.sim.rules.subjects import Problem, Subject
from minikafka.sim.simulation import Simulation
from tests.trials.faults.group import MEMBER_HOST
from tests.trials.profiles import GroupPlan
from tests.trials.workloads.client_workload import close_client_or_restart_its_process, fail_run_on_error
from tests.trials.workloads.consumer_member import ConsumerProtocolClient, MemberContext
from tests.trials.workloads.member_views import MemberViews
from tests.trials.workloads.share_member import ShareGroupClient
from tests.trials.workloads.streams_member import StreamsGroupClient

_DAY_MS = 86_400_000
REQUEST_TIMEOUT_MS = 8_000
METADATA_AGE_MS = 5_000
"""aiokafka 0.14 requests start offsets from a former leader until its metadata is this old."""
RETRY_S = 0.5
IDLE_POLLS = 2
"""The number of polls without a record after which a member commits its positions again."""
LEAVES = 0.01
"""The probability that a member leaves after a poll."""
_CLIENTS: Mapping[str, type[ConsumerProtocolClient | ShareGroupClient]] = {
    "consumer": ConsumerProtocolClient,
    "share": ShareGroupClient,
    "streams": StreamsGroupClient,
}


@dataclass(eq=False, repr=False)
class BuiltInClientMember:
    """One member on minikafka's own client. It leaves and joins again during the trial."""

    _groups: MemberContext
    _plan: GroupPlan
    _views: MemberViews
    _name: str
    _lives: int = 0

    async def run(self) -> None:
        """Join, read and leave repeatedly. An unexpected error ends the run."""
        client = _CLIENTS[self._plan.protocol]
        with fail_run_on_error(self._groups.simulation, self._name):
            while True:
                self._lives += 1
                seed = self._groups.simulation.seed
                draws = Random(f"{seed}:{self._name}:{self._lives}")  # noqa: S311 - reproducible
                await client(self._groups, self._plan, self._views, self._name, draws).run()
                await asyncio.sleep(draws.uniform(0.0, 4.0))


def describe_unconverged_consumer_group(
    coordinator: GroupCoordinator, plan: GroupPlan, partitions: Sequence[TopicPartition]
) -> str | None:
    """Return why a group of the consumer protocol has not converged (L7), or None."""
    group = coordinator.consumer_group(plan.name)
    if group is None or group.state is not ConsumerState.STABLE:
        return "unknown" if group is None else group.state.value
    if len(group.members) != plan.members:
        return f"it has the members {list(group.members)}, not {plan.members}"
    assigned = [*owned_partitions(member) for member in group.members.values()]
    if len(assigned) == len(set(assigned)) == len(partitions):
        return None
    return f"of {len(partitions)} partitions only these are assigned: {sorted(assigned)}"


def describe_unconverged_streams_group(coordinator: GroupCoordinator, plan: GroupPlan) -> str | None:
    """Return why a streams group has not converged (L7), or None."""
    group = coordinator.table.streams.get(plan.name)
    if group is None or group.state_name != "Stable":
        return "unknown" if group is None else group.state_name
    if len(group.members) != plan.members:
        return f"it has the members {list(group.members)}, not {plan.members}"
    subtopologies = group.configured.subtopologies if group.configured else None
    count = sum(subtopology.task_count for subtopology in (subtopologies or {}).values())
    assigned = [*owned_partitions(member) for member in group.members.values()]
    if count and len(assigned) == len(set(assigned)) == count:
        return None
    return f"of {count} tasks only these are assigned: {sorted(assigned)}"


def describe_unconverged_share_group(
    coordinator: GroupCoordinator, plan: GroupPlan, model: ClusterModel, partitions: Sequence[TopicPartition]
) -> str | Problem | None:
    """Return why a share group has not processed all committed records (L10), or None."""
    group = coordinator.table.shares.get(plan.name)
    members = () if group is None else tuple(group.members)
    if len(members) != plan.members:
        return f"it has the members {members}, not {plan.members}"
    if model.may_have_lost_share_group_state(plan.name):
        return None
    for topic_partition in partitions:
        partition = model.leader_replica(topic_partition)
        if partition is None:
            return f"{topic_partition} has no leader"
        log = partition.log
        share = model.shares.get_or_create_share_partition(ShareKey(plan.name, log.topic_id, topic_partition.partition))
        start = max(log.log_start_offset, share.start_offset)
        left = [offset for offset in range(start, log.high_watermark) if not share.is_acknowledged_or_archived(offset)]
        if left:
            text = f"{topic_partition} has {len(left)} unprocessed records; the first is {left[0]}"
            return Problem(text, topic_partition, left[0], group=plan.name)
    return None


class GroupWorkload:
    """Some consumer groups for all topics of a trial.

    Args:
        topics: topics with their numbers of partitions.
        end_s: virtual time, in seconds of the run, after which no member leaves.

    Attributes:
        processed: the records that each group has read, as (topic, partition, value).
    """

    def __init__(
        self, simulation: Simulation, topics: Mapping[str, int], plans: tuple[GroupPlan, ...], end_s: float
    ) -> None:
        self._simulation = simulation
        self._partitions = [TopicPartition(name, p) for name, n in topics.items() for p in range(n)]
        self._plans = plans
        self._end_s = end_s
        self._tasks: list[asyncio.Task[Any]] = []
        self._owners: dict[tuple[int, str, int, TopicPartition], str] = {}
        self._views: dict[str, MemberViews] = {}
        self.processed: dict[str, dict[tuple[str, int, bytes], None]] = {plan.name: {} for plan in plans}

    def start(self) -> None:
        """Start every member."""
        self._simulation.invariants.model.groups.busy = bool(self._plans)
        for plan in self._plans:
            for number in range(plan.members):
                name = f"{MEMBER_HOST}{plan.name}-{number}"
                member = self._create_member(plan, name)
                self._tasks.append(self._simulation.host(name).start(member.run))

    def _create_member(self, plan: GroupPlan, name: str) -> _AiokafkaMember | BuiltInClientMember:
        if plan.protocol == "classic":
            return _AiokafkaMember(self, plan, name)
        views = self._views.setdefault(plan.name, MemberViews(self._simulation, plan.name))
        return BuiltInClientMember(self, plan, views, name)

    def stop(self) -> None:
        """Stop every member."""
        self._simulation.invariants.model.groups.busy = False
        for plan in self._plans:
            for number in range(plan.members):
                host = self._simulation.host(f"{MEMBER_HOST}{plan.name}-{number}")
                host.program = None
                host.crash()

    # --- interface for members -------------------------------------------------------------

    @property
    def simulation(self) -> Simulation:
        """The run."""
        return self._simulation

    @property
    def topics(self) -> list[str]:
        """The topics that every member subscribes to."""
        return list(dict.fromkeys(topic_partition.topic for topic_partition in self._partitions))

    @property
    def is_ending(self) -> bool:
        """True if members only process the remaining records."""
        return self._simulation.now >= self._end_s

    def record_processed(self, group: str, partition: Any, records: list[Any]) -> None:
        """Store records that a group has processed."""
        self._simulation.operations += 1
        processed = self.processed[group]
        for record in records:
            processed[partition.topic, partition.partition, bytes(record.value)] = None

    def record_ownership(self, group: str, generation: int, member: str, partitions: Any) -> None:
        """Store a member's partitions. No other member of the generation may own them (G2).

        After a permitted loss of its records, a group starts again with generation 1.
        """
        losses = self._count_offsets_topic_losses()
        for assigned in sorted(partitions):
            topic_partition = TopicPartition(assigned.topic, assigned.partition)
            owner = self._owners.setdefault((losses, group, generation, topic_partition), member)
            if owner != member:
                self._simulation.violated(
                    "G2",
                    (f"{owner} and {member} of group {group} both own {topic_partition} in generation {generation}"),
                    Subject(topic_partition, group=group),
                )

    def _count_offsets_topic_losses(self) -> int:
        """Count the permitted losses and unclean elections in `__consumer_offsets`."""
        model = self._simulation.invariants.model
        topic = None if model.image is None else model.image.topics.get(OFFSETS_TOPIC)
        return sum(
            partition.permitted_losses + partition.unclean_count
            for (topic_id, _), partition in model.partitions.items()
            if topic is not None and topic_id == topic.topic_id
        )

    # --- checks ----------------------------------------------------------------------------

    async def wait_until_converged(self, timeout: float) -> None:
        """Wait until every group is stable and has committed the end of all partitions.

        Raises:
            Violation: L7, or L10 for a share group, after `timeout` virtual seconds.
        """
        try:
            await self._simulation.wait_until(lambda: self.convergence_problem() is None, timeout)
        except TimeoutError:
            late = next((plan for plan in self._plans if self._group_convergence_problem(plan)), None)
            rule = "L10" if late is not None and late.protocol == "share" else "L7"
            missing = None if late is None else self._group_convergence_problem(late)
            subject = Subject(group=None if late is None else late.name)
            if isinstance(missing, Problem):
                subject = missing.subject
            text = f"{self.convergence_problem() or 'met at last'}, after {timeout:g} s of waiting"
            self._simulation.violated(rule, text, subject)
            raise

    def convergence_problem(self) -> str | Problem | None:
        """Return the first group that has not converged, with the reason, or None."""
        for plan in self._plans:
            missing = self._group_convergence_problem(plan)
            if missing is not None:
                return f"group {plan.name}: {missing}"
        return None

    def _group_convergence_problem(self, plan: GroupPlan) -> str | Problem | None:
        coordinator = self._find_coordinator(plan.name)
        if coordinator is None or coordinator.loading:
            return "no coordinator"
        if self._is_assignment_delayed_by_clock_skew(plan.name):
            return None
        if plan.protocol == "consumer":
            missing = describe_unconverged_consumer_group(coordinator.coordinator, plan, self._partitions)
            return missing or self._describe_lag(coordinator, plan.name)
        if plan.protocol == "streams":
            missing = describe_unconverged_streams_group(coordinator.coordinator, plan)
            return missing or self._describe_lag(coordinator, plan.name)
        if plan.protocol == "share":
            model = self._simulation.invariants.model
            return describe_unconverged_share_group(coordinator.coordinator, plan, model, self._partitions)
        group = coordinator.coordinator.classic_group(plan.name)
        if group is None or group.state is not GroupState.STABLE:
            return "unknown" if group is None else group.state.value
        if len(group.members) != plan.members:
            return f"it has the members {list(group.members)}, not {plan.members}"
        return self._describe_incomplete_assignment(group) or self._describe_lag(coordinator, plan.name)

    def _is_assignment_delayed_by_clock_skew(self, group_id: str) -> bool:
        """Return True if a group needs an assignment, and its last one is dated after the trial.

        A coordinator whose clock was ahead has stored that time. As in Kafka, the assignment
        interval counts from it.
        """
        coordinator = self._find_coordinator(group_id)
        if coordinator is None:
            return False
        table = coordinator.coordinator.table
        group = table.consumers.get(group_id) or table.shares.get(group_id) or table.streams.get(group_id)
        if group is None or group.assignment_epoch >= group.epoch:
            return False
        return group.assigned_at_ms > self._simulation.loop.wall_ns() // 1_000_000 + _DAY_MS

    def _describe_incomplete_assignment(self, group: ClassicGroup) -> str | None:
        owned = [*assigned_partitions(member.assignment) for member in group.members.values()]
        if sorted(owned) == sorted(tuple(topic_partition) for topic_partition in self._partitions):
            return None
        return f"of {len(self._partitions)} partitions only these are assigned: {sorted(owned)}"

    def _describe_lag(self, coordinator: GroupCoordinatorRunner, group_id: str) -> str | None:
        committed = coordinator.coordinator.committed_offsets_of(group_id)
        for topic_partition in self._partitions:
            partition = self._simulation.invariants.model.leader_replica(topic_partition)
            if partition is None:
                return f"{topic_partition} has no leader"
            end = partition.log.high_watermark
            value = committed.get(topic_partition)
            if end and (value is None or value.offset != end):
                return f"{topic_partition} ends at {end}, but the committed offset is {value}"
        return None

    def _find_coordinator(self, group_id: str) -> GroupCoordinatorRunner | None:
        model = self._simulation.invariants.model
        if model.image is None or OFFSETS_TOPIC not in model.image.topics:
            return None
        for broker in model.brokers.values():
            index = broker.groups.partition_for(group_id)
            leader = model.leader(TopicPartition(OFFSETS_TOPIC, index))
            if leader is broker:
                try:
                    return broker.groups.runner_for(group_id)
                except MinikafkaError:
                    return None
        return None

    def find_skipped_record(self) -> Problem | None:
        """Return a problem if a group that commits manually has skipped a record, or None.

        Only records that were acknowledged with acks=all count.
        """
        model = self._simulation.invariants.model
        image = model.image
        assert image is not None
        for plan in self._plans:
            if not plan.by_hand or self._is_assignment_delayed_by_clock_skew(plan.name):
                continue
            processed = self.processed[plan.name]
            for topic in self.topics:
                topic_id = image.topics[topic].topic_id
                for record in self._simulation.acked(topic, acks=-1):
                    partition = model.find_partition(topic_id, record.partition)
                    if partition is None or partition.may_have_lost:
                        continue
                    if (topic, record.partition, record.value) not in processed:
                        text = f"group {plan.name} has skipped a record of {topic}: {record}"
                        topic_partition = TopicPartition(topic, record.partition)
                        return Problem(text, topic_partition, record.offset, group=plan.name)
        return None


class _AiokafkaMember:
    """One aiokafka member, across all restarts of its process."""

    def __init__(self, groups: GroupWorkload, plan: GroupPlan, name: str) -> None:
        self._groups = groups
        self._plan = plan
        self._name = name
        self._lives = 0
        self._commits = 0

    async def run(self) -> None:
        """Read and commit until cancelled. An unexpected error ends the run."""
        with fail_run_on_error(self._groups.simulation, self._name):
            await self._consume_with_restarts()

    async def _consume_with_restarts(self) -> None:
        """Read and commit in a loop, with a new consumer after each error or leave."""
        self._lives += 1
        seed = self._groups.simulation.seed
        draws = Random(f"{seed}:{self._name}:{self._lives}")  # noqa: S311 - reproducible
        while True:
            consumer = self._create_consumer(draws)
            try:
                await consumer.start()
                await self._poll_loop(consumer, draws)
            except aiokafka.errors.KafkaError, OSError, KeyError:
                # aiokafka 0.14 raises KeyError if a request times out on a closed connection.
                await asyncio.sleep(RETRY_S)
            await self._leave_group(consumer)
            await asyncio.sleep(draws.uniform(0.0, 4.0))

    async def _leave_group(self, consumer: Any) -> None:
        """Close a consumer. Restart the process if closing fails or times out.

        aiokafka 0.14 retries its last commit without end if it has lost its coordinator,
        because a closing consumer does not look for a new one. `stop` also raises the
        CancelledError of a fetcher that is waiting to retry, and any error that ended the
        fetcher or the coordination task. `stop` then leaves the remaining parts of the consumer
        open.
        """
        await close_client_or_restart_its_process(self._groups.simulation, self._name, consumer)

    def _create_consumer(self, draws: Random) -> Any:
        groups = self._groups
        plan = self._plan
        name = self._name

        class Listener(aiokafka.ConsumerRebalanceListener):  # type: ignore[misc]
            async def on_partitions_revoked(self, revoked: Any) -> None:
                """Do nothing: the member keeps no state for its partitions."""

            async def on_partitions_assigned(self, assigned: Any) -> None:
                generation = consumer._find_coordinator.generation
                groups.record_ownership(plan.name, generation, name, assigned)

        consumer = aiokafka.AIOKafkaConsumer(
            bootstrap_servers=groups.simulation.bootstrap_servers,
            client_id=name,
            group_id=plan.name,
            group_instance_id=name if plan.static else None,
            partition_assignment_strategy=(_new_assignor_class(plan.assignor),),
            enable_auto_commit=not plan.by_hand,
            auto_commit_interval_ms=2_000,
            auto_offset_reset="earliest",
            session_timeout_ms=6_000,
            rebalance_timeout_ms=plan.rebalance_ms,
            heartbeat_interval_ms=draws.choice((1_000, 2_000)),
            fetch_max_wait_ms=3_000,
            request_timeout_ms=REQUEST_TIMEOUT_MS,
            metadata_max_age_ms=METADATA_AGE_MS,
        )
        consumer.subscribe(groups.topics, listener=Listener())
        return consumer

    async def _poll_loop(self, consumer: Any, draws: Random) -> None:
        """Process records until the member leaves."""
        idle = 0
        while self._groups.is_ending or draws.random() >= LEAVES:
            batches = await consumer.getmany(timeout_ms=1_500, max_records=50)
            for partition, records in batches.items():
                self._groups.record_processed(self._plan.name, partition, records)
            if consumer._fetcher.error_future.done():
                # A KeyError as in `_consume_with_restarts` ends the fetcher, and aiokafka 0.14 hides that.
                self._groups.simulation.note(f"{self._name} does not fetch any more")
                return
            idle = 0 if batches else idle + 1
            if self._plan.by_hand and (batches or idle % IDLE_POLLS == 0):
                await self._commit_offsets(consumer, batches)

    async def _commit_offsets(self, consumer: Any, batches: Mapping[Any, list[Any]]) -> None:
        """Commit the offsets after these records, or the current positions without records."""
        self._commits += 1
        metadata = f"{self._name}:{self._lives}:{self._commits}"
        offsets = {
            partition: aiokafka.structs.OffsetAndMetadata(records[-1].offset + 1, metadata)
            for partition, records in batches.items()
        }
        try:
            await consumer.commit(offsets or None)
        except aiokafka.errors.CommitFailedError, aiokafka.errors.IllegalStateError:
            return  # the group has rebalanced without this member; the records are read again


def _new_assignor_class(name: str) -> Any:
    """Return a new subclass of an assignor, because the sticky one keeps state in its class."""
    known = {
        "range": range_assignor.RangePartitionAssignor,
        "roundrobin": roundrobin.RoundRobinPartitionAssignor,
        "sticky": sticky_assignor.StickyPartitionAssignor,
    }
    return type(name, (known[name],), {})
