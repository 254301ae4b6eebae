"""Moves the leadership of a partition, and so a coordinator, to a chosen broker."""

from minikafka.cluster.admin.controller import (
    TIMEOUT_S,
    explain_errors_from_lost_majority,
    in_process_admin_client,
    wait_for_metadata_change,
)
from minikafka.cluster.admin.topics import TopicAdmin
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.client.admin_client import replicas_led_by
from minikafka.cluster.local_requests import call_broker
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import ElectLeader, MoveCoordinator, MoveLeader


@with_argument_type_checks
class LeaderAdmin:
    """The part of `AsyncCluster` that chooses leaders and coordinators."""

    def __init__(self, brokers: Brokers, waits: Waits, topics: TopicAdmin) -> None:
        self._brokers = brokers
        self._view = brokers.view
        self._waits = waits
        self._topics = topics

    async def move_leader(self, topic: str, partition: int, to: int) -> None:
        """Make a broker the leader of a partition, and wait until it leads.

        As with Kafka's tools, the broker becomes the first replica, and a preferred election
        follows. If the broker has no replica, it takes the place of the last follower.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            to: id of a running broker.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
            RuntimeError: the broker is not running.
            TimeoutError: the broker did not get in sync.
        """
        self._brokers.running_node(to)
        self._view.partition_image(topic, partition)
        self._brokers.hosting.notify_fault_callbacks(MoveLeader(topic, partition, to))
        await self._reassign_and_elect(topic, partition, to)

    async def elect_leader(self, topic: str, partition: int, *, unclean: bool = False) -> int:
        """Request an election, as `kafka-leader-election.sh` does, and return the id of the leader.

        A preferred election makes the first replica the leader. An unclean election is for a
        partition without a leader: it elects a running replica even if that one lacks committed
        records, which are then lost. If the partition needs no such election, its leader stays.
        If the leader has just crashed, the call first waits until the controller has fenced it.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            unclean: request an unclean election instead of a preferred one.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; PREFERRED_LEADER_NOT_AVAILABLE if the first replica
                is not in the ISR; ELIGIBLE_LEADERS_NOT_AVAILABLE if no replica is running;
                NOT_CONTROLLER or REQUEST_TIMED_OUT if most voters are down.
        """
        view = self._view
        view.partition_image(topic, partition)
        self._brokers.hosting.notify_fault_callbacks(ElectLeader(topic, partition, unclean))
        await self._waits.wait_for_step(
            lambda: view.leader(topic, partition) in (None, *view.nodes) or not QuorumHealth(view).electable,
            f"the leader of {topic}-{partition} is down, and the controller has not fenced it",
        )
        with explain_errors_from_lost_majority(view):
            await in_process_admin_client(view).elect_leaders([TopicPartition(topic, partition)], unclean=unclean)
        leader = view.partition_image(topic, partition).leader
        offset = view.image().offset
        await wait_for_metadata_change(view, self._waits, lambda image: image.offset >= offset)
        return leader

    async def coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Return the id of the broker that coordinates a group or a transactional id.

        The group or id need not exist yet. If its partition has no leader, wait for one.

        Raises:
            TimeoutError: there was no coordinator for 30 seconds.
            ValueError: you passed both arguments, or neither.
        """
        topic, partition = await self._coordinator_partition(group, transactional_id)
        await self._waits.wait_for_step(
            lambda: self._view.leader(topic, partition) is not None,
            f"there is no coordinator, because {topic}-{partition} has no leader",
            TIMEOUT_S,
        )
        return self._view.partition_image(topic, partition).leader

    async def move_coordinator(self, *, to: int, group: str | None = None, transactional_id: str | None = None) -> None:
        """Make a broker the coordinator of a group or a transactional id; see `move_leader`.

        Other groups or ids that share its partition of the internal topic move with it.

        Raises:
            RuntimeError: the broker is not running.
            ValueError: you passed both `group` and `transactional_id`, or neither.
        """
        self._brokers.running_node(to)
        topic, partition = await self._coordinator_partition(group, transactional_id)
        self._brokers.hosting.notify_fault_callbacks(MoveCoordinator(to, group, transactional_id))
        await self._reassign_and_elect(topic, partition, to)

    async def _coordinator_partition(self, group: str | None, transactional_id: str | None) -> tuple[str, int]:
        """Return the partition of a key; FindCoordinator creates its topic, as for a client."""
        key = transactional_id if group is None else group
        if key is None or None not in (group, transactional_id):
            raise ValueError("name either a group or a transactional_id")
        view = self._view
        node = view.nodes[view.any_broker()]
        registry = node.broker.transactions if group is None else node.broker.groups
        if registry.topic not in node.broker.image.topics:
            shape = {"key": key, "key_type": int(group is None)}
            request = build_request(ApiKey.FIND_COORDINATOR, 3, shape)
            await call_broker(view, node.node_id, ApiKey.FIND_COORDINATOR, 3, request)
            await self._waits.wait_for_step(
                lambda: registry.topic in node.broker.image.topics, f"{registry.topic} has not been created", TIMEOUT_S
            )
        return registry.topic, registry.partition_for(key)

    async def _reassign_and_elect(self, topic: str, partition: int, to: int) -> None:
        view = self._view
        state = view.partition_image(topic, partition)
        replicas = replicas_led_by(to, state.replicas, state.leader)
        await self._topics.reassign_without_notifying(topic, partition, replicas, TIMEOUT_S)
        await self._waits.wait_for_step(
            lambda: to in view.isr(topic, partition), f"broker {to} is not in the ISR of {topic}-{partition}", TIMEOUT_S
        )
        topic_partition = TopicPartition(topic, partition)
        with explain_errors_from_lost_majority(view):
            await in_process_admin_client(view).elect_leaders([topic_partition])

        def brokers_know_new_leader() -> bool:
            states = (image.partition(topic_partition) for image in view.metadata_of_reachable_brokers())
            return all(state is not None and state.leader == to for state in states)

        await self._waits.wait_for_step(
            brokers_know_new_leader, f"not all brokers know broker {to} as the leader of {topic}-{partition}", TIMEOUT_S
        )
