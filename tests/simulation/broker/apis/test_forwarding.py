"""Requests that a broker forwards to a controller that it cannot reach."""

import asyncio

import pytest

from minikafka import ErrorCode, KafkaError
from minikafka.broker.forwarding import forward_to_controller
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


@pytest.mark.parametrize("cut_s", [0, 5], ids=["controller-known", "controller-unknown"])
def test_forwarded_request_times_out_after_a_minute(cut_s: int) -> None:
    """The error is REQUEST_TIMED_OUT, even if the request was never sent."""

    async def scenario(sim: Simulation) -> None:
        sim.cluster.network.partition(2, 1)
        await sim.sleep(cut_s)
        node = sim.cluster._nodes[2]
        started = sim.now
        request = build_request(ApiKey.DESCRIBE_CLUSTER, 0, {})
        with pytest.raises(KafkaError) as failed:
            await node.run_in_broker_context(
                forward_to_controller(node.broker.services, ApiKey.DESCRIBE_CLUSTER, 0, request)
            )
        assert failed.value.code == ErrorCode.REQUEST_TIMED_OUT
        assert sim.now - started == pytest.approx(60, abs=0.1)
        sim.cluster.network.heal()

    result = run(scenario, seed=1, brokers=2, keep_trace=False)
    assert result.error is None, result.text()


@pytest.mark.long
def test_failed_producer_id_block_request_fails_all_waiting_callers() -> None:
    """The next caller requests a block again."""

    async def scenario(sim: Simulation) -> None:
        node = sim.cluster._nodes[2]
        producer_ids = node.broker.producer_ids
        sim.cluster.network.partition(2, 1)
        results = await asyncio.gather(
            *(node.run_in_broker_context(producer_ids.generate_producer_id()) for _ in range(3)), return_exceptions=True
        )
        assert [type(result) for result in results] == [KafkaError] * 3
        sim.cluster.network.heal()
        assert await node.run_in_broker_context(producer_ids.generate_producer_id()) >= 0

    result = run(scenario, seed=1, brokers=2, keep_trace=False)
    assert result.error is None, result.text()
