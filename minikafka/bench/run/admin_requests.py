"""The requests with which a run prepares any Kafka cluster, and moves its leaders."""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from minikafka.bench.experiment import ExperimentFailed, TopicPlan
from minikafka.bench.fault_kinds import SetConfig
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.coordinator_watch import OFFSETS_TOPIC, TRANSACTIONS_TOPIC, CoordinatorKey
from minikafka.cluster.client.admin_client import default_replication_factor, replicas_led_by
from minikafka.cluster.client.cluster_connections import RemoteCluster, RemotePartition
from minikafka.cluster.client.single_requests import RemoteClient
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.values import format_config_value
from minikafka.core.wire.shapes import field_or_default
from minikafka.faults import ElectLeader, Fault, LeaderFault, MoveCoordinator, MoveLeader, Reassign, listed

INITIAL_VALUE = b"v" * 100
"""The value of the records that a topic has at the start."""
_BATCH = 1_000


def topic_exists_error(name: str) -> ExperimentFailed:
    """Return the error for a topic that existed before the experiment."""
    fix = "give the topic of the experiment another name, or delete it"
    return ExperimentFailed(f"the cluster has a topic {name} already: {fix}")


async def create_topic(
    monitor: ClusterMonitor,
    name: str,
    plan: TopicPlan,
    brokers: Sequence[int],
    on_already_exists: Callable[[], None],
    *,
    is_shared: bool,
) -> None:
    """Create a topic.

    Args:
        brokers: the only brokers for its replicas; empty for any.
        on_already_exists: is called if the topic exists.
        is_shared: others can use the cluster, so a topic that a retry finds may be theirs.

    Raises:
        ExperimentFailed: the topic exists, or the cluster refuses it.
    """
    factor = plan.replication_factor or default_replication_factor(brokers or monitor.brokers)
    if brokers and factor > len(brokers):
        raise ExperimentFailed(f"topic {name} needs {factor} brokers, but names {len(brokers)}")
    replicas = [
        [*brokers, *brokers][number % len(brokers) :][:factor] for number in range(plan.partitions if brokers else 0)
    ]
    attempts = 0

    async def try_to_create_topic(client: RemoteCluster, _: int) -> bool:
        nonlocal attempts
        attempts += 1
        try:
            await client.admin.create_topic(name, plan.partitions, factor, plan.config, replicas)
        except KafkaError as error:
            if error.code != ErrorCode.TOPIC_ALREADY_EXISTS:
                raise
            if is_shared or attempts == 1:
                on_already_exists()
                raise topic_exists_error(name) from None
        return True

    await monitor.retry_on_healthy_broker(try_to_create_topic, f"the creation of topic {name}")
    monitor.topics.append(name)


async def produce_initial_records(monitor: ClusterMonitor, name: str, plan: TopicPlan) -> None:
    """Write the records that a topic has at the start, evenly to its partitions."""
    left = [len(range(n, plan.records, plan.partitions)) for n in range(plan.partitions)]
    # The event loop of the simulator has its own wall clock, and refuses the real one.
    wall_ns = getattr(asyncio.get_running_loop(), "wall_ns", time.time_ns)

    async def produce_remaining_records(remote: RemoteCluster, _: int) -> bool:
        client = RemoteClient(remote, LoopClock(monitor.now_s, lambda: wall_ns() // 1_000_000))
        for number in range(plan.partitions):
            while count := min(left[number], _BATCH):
                await client.produce(name, number, [INITIAL_VALUE] * count)
                left[number] -= count
        return True

    await monitor.retry_on_healthy_broker(produce_remaining_records, f"the writing of the records of {name}")


async def delete_topic(monitor: ClusterMonitor, name: str) -> None:
    """Delete a topic, and wait until all brokers have noticed."""

    async def try_to_delete_topic(client: RemoteCluster, _: int) -> bool:
        try:
            await client.admin.delete_topic(name)
        except KafkaError as error:
            if error.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:  # after an earlier attempt
                raise
        return not any(
            [await monitor.describe_partitions(client, broker, [name]) for broker in monitor.healthy_brokers()]
        )

    await monitor.retry_on_healthy_broker(try_to_delete_topic, f"the deletion of topic {name}")
    monitor.topics = [topic for topic in monitor.topics if topic != name]


async def fetch_group_state(monitor: ClusterMonitor, group: str) -> str:
    """Return the state of a group, such as "Empty"; "Dead" if it does not exist."""

    async def send_request(client: RemoteCluster, _: int) -> str:
        listings = await client.admin.list_groups(await monitor.wait_for_coordinator(group))
        own = (listing for listing in listings if listing.group_id == group)
        return next((field_or_default(listing, "group_state", "Empty") for listing in own), "Dead")

    return await monitor.retry_on_healthy_broker(send_request, f"the request for the state of group {group}")


async def delete_group(monitor: ClusterMonitor, group: str) -> None:
    """Delete a group. A group that still has a killed member is left to expire."""

    async def try_to_delete_group(client: RemoteCluster, _: int) -> bool:
        try:
            await client.admin.delete_group(group)
        except KafkaError as error:
            if error.code in RETRIABLE:
                raise
        return True

    await monitor.retry_on_healthy_broker(try_to_delete_group, f"the deletion of group {group}")


async def describe_all_partitions(monitor: ClusterMonitor) -> dict[TopicPartition, RemotePartition]:
    """Return the partitions of all topics."""
    return await monitor.retry_on_healthy_broker(
        partial(monitor.describe_partitions, topics=None), "the list of topics"
    )


def is_applied_by_protocol(fault: Fault) -> bool:
    """Return True if admin requests cause a fault, so that it works on every cluster."""
    return isinstance(fault, LeaderFault | Reassign | SetConfig)


async def apply_by_protocol(
    monitor: ClusterMonitor, fault: Fault, on_shared_partition: Callable[[TopicPartition], None]
) -> None:
    """Cause a fault with admin requests.

    Args:
        on_shared_partition: is called before a partition of an internal topic is moved.
    """
    if isinstance(fault, SetConfig):
        await set_config(monitor, fault)
    elif isinstance(fault, Reassign):
        await alter_partition_reassignment(monitor, TopicPartition(fault.topic, fault.partition), fault.replicas)
    elif isinstance(fault, MoveCoordinator):
        partition = await _partition_of_coordinator(monitor, fault)
        on_shared_partition(partition)
        await move_leader(monitor, partition, fault.to)
    elif isinstance(fault, MoveLeader):
        await move_leader(monitor, TopicPartition(fault.topic, fault.partition), fault.to)
        await monitor.wait_until_replicas_in_sync([fault.to])
    elif isinstance(fault, ElectLeader):
        await _elect_leader(monitor, TopicPartition(fault.topic, fault.partition), unclean=fault.unclean)


async def _partition_of_coordinator(monitor: ClusterMonitor, move: MoveCoordinator) -> TopicPartition:
    """Return the partition whose leader coordinates a group or a transactional id."""
    is_transactional = move.group is None
    key = CoordinatorKey(
        TRANSACTIONS_TOPIC if is_transactional else OFFSETS_TOPIC, move.group or str(move.transactional_id)
    )
    await monitor.wait_for_coordinator(key.name, is_transactional=is_transactional)  # creates the topic

    async def count_partitions(client: RemoteCluster, broker: int) -> int | None:
        return len(await monitor.describe_partitions(client, broker, [key.topic])) or None

    return key.partition_among(
        await monitor.retry_on_healthy_broker(count_partitions, f"the description of {key.topic}")
    )


async def _elect_leader(monitor: ClusterMonitor, partition: TopicPartition, *, unclean: bool) -> None:
    """Request an election, and wait until the run has seen its result."""

    async def try_to_elect(client: RemoteCluster, _: int) -> bool:
        if monitor.partitions[partition].leader in monitor.down:
            return False  # until the controller has fenced it, the partition needs no election
        await client.admin.elect_leaders([partition], unclean=unclean)
        state = monitor.partitions[partition]
        return state.leader >= 0 if unclean else state.leader == state.replicas[0]

    await monitor.retry_on_healthy_broker(try_to_elect, f"the election of the leader of {partition}")


async def alter_partition_reassignment(
    monitor: ClusterMonitor, partition: TopicPartition, replicas: Sequence[int] | None
) -> None:
    """Begin to move a partition to other brokers; None cancels its move."""

    async def send_request(client: RemoteCluster, _: int) -> bool:
        await client.admin.reassign(partition, replicas)
        return True

    await monitor.retry_on_healthy_broker(send_request, f"the reassignment of {partition}")


async def set_config(monitor: ClusterMonitor, change: SetConfig) -> None:
    """Change configs of a topic or of one broker."""
    texts = {name: format_config_value(value) for name, value in change.config.items()}
    resource = change.broker if change.topic is None else change.topic
    assert resource is not None

    async def send_request(client: RemoteCluster, _: int) -> bool:
        await client.admin.alter_configs(resource, texts)
        return True

    if change.broker in monitor.down:
        raise RuntimeError(f"broker {change.broker} is not running")
    await monitor.retry_on_healthy_broker(send_request, f"the change of {', '.join(texts)}")
    if change.topic is not None:
        history = monitor.topic_configs[change.topic]
        history.append((monitor.now_s(), history[-1][1] | texts))


async def elect_preferred_leaders(monitor: ClusterMonitor, layouts: Mapping[TopicPartition, tuple[int, ...]]) -> None:
    """Wait until partitions have these replicas, and let the first replica of each one lead."""

    async def try_to_elect_leaders(client: RemoteCluster, broker: int) -> bool:
        now = await monitor.describe_partitions(client, broker, sorted({partition.topic for partition in layouts}))
        wrong = [
            partition
            for partition, replicas in layouts.items()
            if partition in now and (now[partition].leader, now[partition].replicas) != (replicas[0], replicas)
        ]
        if wrong:
            try:
                await client.admin.elect_leaders(wrong)
            except KafkaError as error:
                if error.code != ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE:  # it is still catching up
                    raise
        return not wrong

    await monitor.retry_on_healthy_broker(
        try_to_elect_leaders, f"the election of the leader of {listed(list(layouts))}"
    )


async def move_leader(monitor: ClusterMonitor, partition: TopicPartition, new_leader: int) -> None:
    """Make a broker the first replica of a partition, and elect it."""
    now = (await describe_all_partitions(monitor))[partition]
    if now.leader != new_leader:
        is_preferred = now.replicas[0] == new_leader
        replicas = now.replicas if is_preferred else replicas_led_by(new_leader, now.replicas, now.leader)
        if replicas != now.replicas:
            await alter_partition_reassignment(monitor, partition, replicas)
        await elect_preferred_leaders(monitor, {partition: replicas})
