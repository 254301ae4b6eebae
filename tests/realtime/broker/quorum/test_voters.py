"""The metadata quorum of a running cluster: snapshots, replaced disks, voters that change."""

import asyncio
from collections.abc import Callable

import pytest

from minikafka import AsyncCluster, Cluster, KafkaError
from minikafka.broker.net.network import Transport
from minikafka.cluster.admin.controller import explain_errors_from_lost_majority
from minikafka.core.base.errors import ErrorCode
from tests.support.patience import PATIENCE_S

both = pytest.mark.parametrize("transport", ["memory", "tcp"])
SMALL = {
    "metadata.log.max.record.bytes.between.snapshots": 300,
    "metadata.max.retention.bytes": 1,
    "internal.metadata.max.fetch.size.in.bytes": 500,
    "broker.heartbeat.interval.ms": 100,
    "broker.session.timeout.ms": 1_000,
}


def starts(cluster: AsyncCluster) -> dict[int, int]:
    """Return where the metadata log begins on each broker that is up."""
    return {broker: node.broker.quorum.machine.log.log_start_offset for broker, node in sorted(cluster._nodes.items())}


async def until(condition: Callable[[], bool]) -> None:
    """Wait until the condition is true."""
    async with asyncio.timeout(PATIENCE_S):
        while not condition():  # noqa: ASYNC110 - nobody tells of it
            await asyncio.sleep(0.01)


def offset(cluster: AsyncCluster, broker: int) -> int:
    """Return how much metadata a broker has applied."""
    return cluster._nodes[broker].broker.image.offset


@pytest.mark.long
@both
async def test_lagging_broker_catches_up_from_a_metadata_snapshot(transport: Transport) -> None:
    async with AsyncCluster(3, SMALL, seed=1, transport=transport) as cluster:
        await cluster.create_topic("before")
        follower = next(b for b in cluster.brokers if not cluster._nodes[b].broker.is_controller)
        await cluster.broker(follower).crash()
        for number in range(6):
            await cluster.create_topic(f"meanwhile-{number}", partitions=3, replication_factor=2)
        assert all(start > 0 for start in starts(cluster).values())
        behind = cluster._nodes  # its log ends before those begin
        await cluster.broker(follower).restart()
        await until(lambda: offset(cluster, follower) == max(offset(cluster, b) for b in behind))
        image = cluster._nodes[follower].broker.image
        assert list(image.topics) == ["before", *(f"meanwhile-{n}" for n in range(6))]
        # It is whole again: it may lead, and its own next start begins with its snapshot.
        await cluster.broker(follower).crash()
        await cluster.broker(follower).restart()
        await until(lambda: "before" in cluster._nodes[follower].broker.image.topics)


async def test_voter_with_a_replaced_disk_must_be_removed_and_added_again() -> None:
    """KIP-853 identifies a voter by its node id and its directory id."""
    async with AsyncCluster(3, SMALL, seed=1) as cluster:
        await cluster.create_topic("orders")
        broker = cluster.broker(2)
        await broker.crash()
        broker.replace_disk()
        await broker.restart()
        machine = cluster._nodes[2].broker.quorum.machine
        assert not machine.is_voter
        await until(lambda: "orders" in cluster._nodes[2].broker.image.topics)
        with pytest.raises(KafkaError) as refused:
            await cluster.add_voter(2)
        assert refused.value.code == ErrorCode.DUPLICATE_VOTER
        await cluster.remove_voter(2)
        assert cluster.voters == (1, 3)
        await cluster.add_voter(2)
        assert cluster.voters == (1, 2, 3)
        await until(lambda: machine.is_voter)


async def test_removed_quorum_leader_resigns_and_can_be_added_again() -> None:
    async with AsyncCluster(4, SMALL, seed=1) as cluster:
        await cluster.add_voter(4)
        leader = next(b for b, node in cluster._nodes.items() if node.broker.is_controller)
        await cluster.remove_voter(leader)
        assert leader not in cluster.voters
        await until(lambda: any(node.broker.is_controller for b, node in cluster._nodes.items() if b != leader))
        await cluster.create_topic("after")
        await cluster.add_voter(leader)
        assert cluster.voters == (1, 2, 3, 4)


async def test_removing_the_last_voter_or_a_non_voter_is_refused() -> None:
    async with AsyncCluster(2, SMALL, seed=1, voters=1) as cluster:
        for broker, code in ((2, ErrorCode.VOTER_NOT_FOUND), (1, ErrorCode.INVALID_REQUEST)):
            with pytest.raises(KafkaError) as refused:
                await cluster.remove_voter(broker)
            assert refused.value.code == code
        with pytest.raises(RuntimeError, match="is not up"):
            await cluster.add_voter(7)


@pytest.mark.long
@pytest.mark.parametrize(
    ("voters", "crashed", "paused", "message"),
    [
        (3, [2, 3], [], "(voter ids up: 1; down: 2, 3); start 1 more voter"),
        (5, [1, 2, 3, 5], [], "(voter ids up: 4; down: 1, 2, 3, 5); start 2 more voters"),
        (3, [2], [3], "(voter ids up: 1; paused: 3; down: 2); start or resume 1 more voter"),
        (1, [1], [], "(voter ids up: none; down: 1); start 1 more voter"),
    ],
)
async def test_voter_change_without_a_majority_names_the_voters_that_are_down(
    voters: int, crashed: list[int], paused: list[int], message: str
) -> None:
    """Each method that needs the controller raises the broker's error code with this message."""
    config = {**SMALL, "request.timeout.ms": 500}
    async with AsyncCluster(5, config, seed=1, voters=voters) as cluster:
        for broker in crashed:
            await cluster.crash(broker)
        for broker in paused:
            cluster.pause(broker)
        for change in (
            cluster.create_topic("orders"),
            cluster.delete_topic("orders"),
            cluster.reassign("orders", 0, [4]),
            cluster.set_quotas(client_id="shop", producer_byte_rate=1),
            cluster.remove_voter(cluster.voters[0]),
        ):
            with pytest.raises(KafkaError) as raised:
                await change
            assert raised.value.code in (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT)
            assert raised.value.message == (
                f"the metadata quorum has no majority {message} "
                "(next time, use controllers=1 or --controllers 1, so that the quorum needs no broker)"
            )


@pytest.mark.long
@pytest.mark.parametrize("fault", ["cut", "cut one way", "pause"])
@pytest.mark.parametrize("broker", [1, 2, 3])
async def test_admin_operations_succeed_while_any_one_broker_is_unreachable(broker: int, fault: str) -> None:
    others = [other for other in (1, 2, 3) if other != broker]
    async with AsyncCluster(3, SMALL, seed=1) as cluster:
        await cluster.create_topic("old")
        if fault == "pause":
            cluster.pause(broker)
        else:
            cluster.network.partition([broker], others, oneway=fault != "cut")
        await cluster.create_topic("orders", partitions=3)
        assert {cluster.leader("orders", each) for each in range(3)} <= set(others)
        await cluster.delete_topic("old")
        await cluster.reassign("orders", 0, others)
        await cluster.set_quotas(client_id="shop", producer_byte_rate=1)
        await cluster.subscribe_client_metrics()
        if fault == "pause":
            cluster.resume(broker)
        cluster.network.heal()
        returned = cluster._view.nodes[broker].broker
        await cluster.wait_until(lambda: list(returned.image.topics) == ["orders"])


async def test_timeout_is_not_blamed_on_a_lost_quorum_while_most_voters_are_up() -> None:
    """A controller that is slow or moves is another problem, even if a voter is down."""
    async with AsyncCluster(3, SMALL, seed=1) as cluster:
        await cluster.crash(3)
        refused = KafkaError(ErrorCode.REQUEST_TIMED_OUT, "channel to 2: timed out")
        with pytest.raises(KafkaError) as raised, explain_errors_from_lost_majority(cluster._view):
            raise refused
        assert raised.value is refused


def test_synchronous_cluster_adds_and_removes_voters() -> None:
    with Cluster(4, SMALL, seed=1) as cluster:
        cluster.add_voter(4)
        cluster.remove_voter(1)
        assert cluster.voters == (2, 3, 4)
        broker = cluster.broker(1)
        broker.stop()
        broker.replace_disk()
        broker.restart()
        cluster.add_voter(1)
        assert cluster.voters == (1, 2, 3, 4)
