"""Every call of a cluster ends under every fault, with a result or an error that names the cause."""

import asyncio
import inspect

import pytest

from minikafka import AsyncCluster, KafkaError
from minikafka.cluster.internals import brokers_of
from tests.support.both_worlds import simulated

LIMIT_S = 150


async def crash_and_restart(kafka):
    await kafka.crash(3)
    await kafka.restart(3)


CALLS = {
    "add_broker": lambda kafka: kafka.add_broker(),
    "add_voter": lambda kafka: kafka.add_voter(4),
    "allow": lambda kafka: kafka.allow("shop", "read", topic="orders"),
    "client.fetch": lambda kafka: kafka.client().fetch("orders", 0, 0),
    "client.init_producer_id": lambda kafka: kafka.client().init_producer_id(),
    "client.list_offsets": lambda kafka: kafka.client().list_offsets("orders", 0),
    "clock.advance": lambda kafka: kafka.clock.advance(1),
    "compact": lambda kafka: kafka.compact("orders"),
    "coordinator": lambda kafka: kafka.coordinator(group="billing"),
    "crash": lambda kafka: kafka.crash(1),
    "create_topic": lambda kafka: kafka.create_topic("payments"),
    "delete_topic": lambda kafka: kafka.delete_topic("orders"),
    "deny": lambda kafka: kafka.deny("shop", "read", topic="orders"),
    "elect_leader": lambda kafka: kafka.elect_leader("orders", 0, unclean=True),
    "move_coordinator": lambda kafka: kafka.move_coordinator(to=3, group="billing"),
    "move_leader": lambda kafka: kafka.move_leader("orders", 0, 3),
    "produce": lambda kafka: kafka.produce("orders", "tea", key="1"),
    "reassign": lambda kafka: kafka.reassign("orders", 0, [3, 4]),
    "remove_voter": lambda kafka: kafka.remove_voter(3),
    "restart": crash_and_restart,
    "retire_broker": lambda kafka: kafka.retire_broker(1),
    "set_config": lambda kafka: kafka.set_config({"retention.ms": 1_000}, topic="orders"),
    "set_quotas": lambda kafka: kafka.set_quotas(client_id="shop", producer_byte_rate=1000),
    "stop": lambda kafka: kafka.stop(1),
    "subscribe_client_metrics": lambda kafka: kafka.subscribe_client_metrics(),
    "wait_consumed": lambda kafka: kafka.wait_consumed("billing"),
    "wait_for_group": lambda kafka: kafka.wait_for_group("billing"),
    "wait_for_leader": lambda kafka: kafka.wait_for_leader("orders"),
    "wait_for_reader": lambda kafka: kafka.wait_for_reader("orders"),
    "wait_for_records": lambda kafka: kafka.wait_for_records("orders", 5),
    "wait_in_sync": lambda kafka: kafka.wait_in_sync(),
    "wait_until": lambda kafka: kafka.wait_until(lambda: False),
}
FAULTS = {
    "pause": lambda kafka, broker: kafka.pause(broker),
    "kill": lambda kafka, broker: kafka.crash(broker),
    "power": lambda kafka, broker: kafka.crash(broker, "power"),
    "isolate": lambda kafka, broker: kafka.isolate(broker),
}
VICTIMS = {"leader": [1], "majority": [1, 2], "all": [1, 2, 3, 4]}
CONFIG = {"offsets.topic.num.partitions": 1}


async def call_under_fault(kafka, call, fault, victims):
    await kafka.create_topic("orders", config={"cleanup.policy": "compact"})
    await kafka.move_leader("orders", 0, 1)
    for broker in VICTIMS[victims]:
        if inspect.isawaitable(injection := FAULTS[fault](kafka, broker)):
            await injection
    task = asyncio.ensure_future(CALLS[call](kafka))
    # The timeouts of the calls count on the cluster's clock, which falls behind on a busy machine.
    limit = brokers_of(kafka).hosting.time.call_later(LIMIT_S, task.cancel)
    await asyncio.wait([task])
    limit.cancel()
    assert not task.cancelled(), f"{call} has not ended"
    if (error := task.exception()) is not None:
        assert isinstance(error, KafkaError | TimeoutError | RuntimeError), (call, error)
        assert "broker" in str(error) or "voter" in str(error), (call, error)
        assert call == "wait_until" or "the condition" not in str(error), (call, error)


def faults(in_gate=()):
    return [
        pytest.param(fault, victims, marks=pytest.mark.long if (fault, victims) in in_gate else pytest.mark.nightly)
        for fault in FAULTS
        for victims in VICTIMS
    ]


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(("fault", "victims"), faults(in_gate=[("pause", "majority")]))
def test_call_ends_in_the_simulator(call, fault, victims):
    simulated(
        lambda kafka: call_under_fault(kafka, call, fault, victims),
        brokers=4,
        config=CONFIG,
        check_invariants=False,
        keep_trace=False,
    )


@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("fault", "victims"), faults())
async def test_calls_end_on_sockets(fault, victims):
    async def on_own_cluster(call):
        async with AsyncCluster(4, CONFIG) as kafka:
            snapshot = await kafka.snapshot()
            await call_under_fault(kafka, call, fault, victims)
            await kafka.restore(snapshot)

    results = await asyncio.gather(*map(on_own_cluster, CALLS), return_exceptions=True)
    assert not any(results), list(filter(None, results))


def test_every_method_that_can_wait_for_a_broker_is_called():
    others = {"close", "kill", "next_change", "restore", "snapshot", "start"}
    waiting = {
        name
        for name, _ in inspect.getmembers(AsyncCluster, inspect.iscoroutinefunction)
        if not name.startswith("_") and "schema_registry" not in name
    }
    assert waiting - others == {name for name in CALLS if "." not in name}
