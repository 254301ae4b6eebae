"""A broker put together: registration, decisions, forwarding, ids, the metadata log."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from minikafka import AsyncCluster, ErrorCode, KafkaError
from minikafka.broker.broker import Broker
from minikafka.broker.net.network import Transport
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.decisions import Decision
from minikafka.core.base.ids import METADATA_PARTITION
from minikafka.core.log.clean_shutdown import read_clean_shutdown
from minikafka.core.metadata.metadata_records import ConfigChanged
from tests.unit.broker.test_broker_observer import Watched

pytestmark = pytest.mark.realtime

both = pytest.mark.parametrize("transport", ["memory", "tcp"])
SHORT: dict[str, Any] = {
    "broker.heartbeat.interval.ms": 50,
    "broker.session.timeout.ms": 300,
    "request.timeout.ms": 200,
    "replica.fetch.wait.max.ms": 50,
    "replica.fetch.backoff.ms": 20,
    "replica.socket.timeout.ms": 200,
}


def broker(cluster: AsyncCluster, broker_id: int) -> Broker:
    """Return one broker of a cluster."""
    return cluster._nodes[broker_id].broker


def alive(cluster: AsyncCluster) -> list[int]:
    """Return the ids of the brokers that the controller calls alive."""
    return [each.broker_id for each in broker(cluster, 1).image.alive_brokers()]


def same_metadata(cluster: AsyncCluster) -> Callable[[], bool]:
    """Return a condition: every broker has applied the same offset."""

    def holds() -> bool:
        offsets = {broker(cluster, each).image.offset for each in cluster.brokers}
        return len(offsets) == 1

    return holds


def renamed(value: str) -> Callable[[Any, int], Decision[str]]:
    """Return a decision that writes one config of the cluster."""
    record = ConfigChanged(4, "", "log.retention.ms", value)
    return lambda controller, now_ms: Decision((record,), value)


# --- metadata ---


@both
async def test_every_broker_applies_the_same_metadata_log(transport: Transport) -> None:
    """Byte for byte the same log, and the same brokers and topics in the image."""
    async with AsyncCluster(brokers=3, config=SHORT, transport=transport) as cluster:
        await cluster.create_topic("orders")
        await cluster.wait_until(same_metadata(cluster))
        brokers = [broker(cluster, each) for each in cluster.brokers]
        logs = [each.replicas.partition(METADATA_PARTITION) for each in brokers]
        assert len({log.log.concatenated_batch_bytes() for log in logs if log is not None}) == 1
        assert all(each.image.topics == brokers[0].image.topics for each in brokers)
        assert [each.is_controller for each in brokers] == [True, False, False]
        assert [each.metadata.controller_id for each in brokers] == [1, 1, 1]


async def test_controller_operation_returns_only_after_the_metadata_image_is_updated() -> None:
    async with AsyncCluster(brokers=1, config=SHORT) as cluster:
        controller = broker(cluster, 1)
        offset = controller.image.offset
        assert await controller.quorum.run_controller_operation(renamed("1234")) == "1234"
        assert controller.image.offset > offset
        assert controller.image.configs[4, ""]["log.retention.ms"] == "1234"


async def test_controller_operation_on_another_broker_gets_not_controller() -> None:
    async with AsyncCluster(brokers=2, config=SHORT) as cluster:
        offset = broker(cluster, 1).image.offset
        with pytest.raises(KafkaError) as refused:
            await broker(cluster, 2).quorum.run_controller_operation(renamed("1234"))
        assert refused.value.code == ErrorCode.NOT_CONTROLLER
        assert broker(cluster, 1).image.offset == offset


async def test_waiting_for_a_metadata_condition_returns_true_once_it_holds_and_false_on_timeout() -> None:
    async with AsyncCluster(brokers=2, config=SHORT) as cluster:
        follower = broker(cluster, 2)
        deadline_ms = follower.clock.monotonic_ms() + 5_000
        waiting = asyncio.create_task(follower.metadata.wait_until(lambda image: "orders" in image.topics, deadline_ms))
        await cluster.create_topic("orders")
        assert await waiting is True
        soon_ms = follower.clock.monotonic_ms() + 10
        assert await follower.metadata.wait_until(lambda image: False, soon_ms) is False


@both
async def test_broker_catches_up_on_metadata_after_a_network_partition(transport: Transport) -> None:
    async with AsyncCluster(brokers=3, config=SHORT, transport=transport) as cluster:
        cluster.network.partition([3], [1])
        for value in ("1", "2", "3"):
            await broker(cluster, 1).quorum.run_controller_operation(renamed(value))
        assert broker(cluster, 3).image.offset < broker(cluster, 1).image.offset
        cluster.network.heal()
        await cluster.wait_until(same_metadata(cluster))
        assert broker(cluster, 3).image.configs[4, ""]["log.retention.ms"] == "3"


# --- living ---


@both
async def test_broker_is_fenced_without_heartbeats_and_unfenced_when_they_resume(transport: Transport) -> None:
    async with AsyncCluster(brokers=3, config=SHORT, transport=transport) as cluster:
        epoch = broker(cluster, 3).lifecycle.broker_epoch
        cluster.network.partition([3], [1, 2])
        await cluster.wait_until(lambda: alive(cluster) == [1, 2])
        cluster.network.heal()
        await cluster.wait_until(lambda: alive(cluster) == [1, 2, 3])
        assert broker(cluster, 3).lifecycle.broker_epoch == epoch
        await cluster.wait_until(lambda: broker(cluster, 3).lifecycle.is_unfenced)


def leads_elsewhere(cluster: AsyncCluster, old: int) -> bool:
    """Say whether another broker than `old` leads, and has heard of it itself."""
    new = cluster.leader("orders", 0)
    if new in (old, None):
        return False
    replica = broker(cluster, new).replicas.partition(("orders", 0))
    return replica is not None and replica.leader is not None


async def test_leader_that_is_fenced_is_replaced_and_follows_when_it_is_back() -> None:
    """The old leader drops its unreplicated records, and acks=all records are kept."""
    async with AsyncCluster(brokers=3, config=SHORT, seed=1) as cluster:
        await cluster.create_topic("orders")
        client = cluster.client()
        old = cluster.leader("orders", 0)
        assert old == 2, "the seed lets another broker than the controller lead"
        await client.produce("orders", 0, [b"kept"])
        cluster.network.partition([old], [1, 3])
        await client.produce("orders", 0, [b"lost"], acks=1)
        await cluster.wait_until(lambda: leads_elsewhere(cluster, old))
        await client.produce("orders", 0, [b"new"], timeout_ms=5_000)
        cluster.network.heal()
        await cluster.wait_until(lambda: cluster.isr("orders", 0) == {1, 2, 3})
        logs = {cluster.log_bytes(each, "orders", 0) for each in cluster.brokers}
        assert len(logs) == 1
        assert [r.value for r in cluster.records("orders")] == [b"kept", b"new"]


# --- asking the controller ---


@both
async def test_producer_ids_are_unique_across_brokers(transport: Transport) -> None:
    async with AsyncCluster(brokers=3, config=SHORT, transport=transport) as cluster:
        given = [
            await broker(cluster, each).producer_ids.generate_producer_id()
            for _ in range(3)
            for each in cluster.brokers
        ]
        assert len(set(given)) == 9
        assert given[3] == given[0] + 1


async def test_concurrent_producer_id_requests_share_one_block() -> None:
    async with AsyncCluster(brokers=2, config=SHORT) as cluster:
        follower = broker(cluster, 2)
        before = broker(cluster, 1).image.next_producer_id
        given = await asyncio.gather(*(follower.producer_ids.generate_producer_id() for _ in range(20)))
        assert sorted(given) == list(range(before, before + 20))
        assert broker(cluster, 1).image.next_producer_id == before + 1_000


# --- tasks ---


async def test_background_task_delivers_its_result_or_exception() -> None:
    async with AsyncCluster(brokers=1) as cluster:

        async def answer(value: int) -> int:
            if value < 0:
                raise ValueError("no")
            return value

        assert await wait_for(broker(cluster, 1).work.spawn(answer(7))) == 7
        with pytest.raises(ValueError, match="no"):
            await wait_for(broker(cluster, 1).work.spawn(answer(-1)))


@pytest.mark.parametrize("turns", [0, 2])
async def test_broker_stop_cancels_background_tasks(turns: int) -> None:
    cluster = AsyncCluster(brokers=1)
    await cluster.start()
    answer = broker(cluster, 1).work.spawn(asyncio.sleep(3_600))
    for _ in range(turns):
        await asyncio.sleep(0)
    await cluster.close()
    with pytest.raises(asyncio.CancelledError):
        await wait_for(answer)


# --- shutting down ---


async def test_clean_shutdown_flushes_logs_and_records_the_broker_epoch() -> None:
    """The next start uses it to prove that the shutdown was clean (KIP-966)."""
    hosting = Watched()
    async with AsyncCluster(brokers=2, config=SHORT, hosting=hosting) as cluster:
        await cluster.create_topic("orders")
        await cluster.client().produce("orders", 0, [b"a"])
        node, storage = (cluster._nodes[2], hosting.prepare_broker_environment(2, cluster._brokers.listeners).storage)
        epoch = broker(cluster, 2).lifecycle.broker_epoch
        await cluster.stop(2)
        log = node.broker.replicas.partition(("orders", 0))
        assert log is not None
        assert log.log.durable_end_offset == log.log.log_end_offset == 1
        assert len(hosting.listeners[2].of("on_broker_stopped")) == 1
        record = read_clean_shutdown(storage)
        assert record is not None
        assert record.broker_epoch == epoch
        assert record.logs["orders-0"].log_end_offset == 1


async def test_failed_flush_writes_no_clean_shutdown_file() -> None:
    """A shutdown whose flush fails counts as unclean, because records may be lost."""
    hosting = Watched()
    async with AsyncCluster(brokers=2, config=SHORT, hosting=hosting) as cluster:

        def flush() -> None:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)

        broker(cluster, 2).replicas.flush_all_logs = flush  # type: ignore[method-assign]
        await cluster.stop(2)
        assert read_clean_shutdown(hosting.prepare_broker_environment(2, cluster._brokers.listeners).storage) is None
        assert hosting.listeners[2].of("on_broker_stopped") == []


async def test_stopped_broker_rejects_a_second_stop_and_rejoins_the_isr_on_boot() -> None:
    async with AsyncCluster(brokers=2, config=SHORT) as cluster:
        await cluster.create_topic("orders")
        await cluster.client().produce("orders", 0, [b"a"])
        await cluster.stop(2)
        assert cluster.isr("orders", 0) == {1}
        with pytest.raises(RuntimeError, match="not running"):
            await cluster.stop(2)
        await cluster.restart(2)
        await cluster.wait_until(lambda: cluster.isr("orders", 0) == {1, 2})
        counts = broker(cluster, 1).quorum.controller
        assert counts is not None
        assert counts.election_counts.unclean == 0
