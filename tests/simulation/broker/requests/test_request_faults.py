"""Fault rules in virtual time: the same methods, and the seed decides what is left to chance."""

from typing import Any

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import FaultRule, sim


async def produce(s: sim.Simulation, count: int, *, idempotent: bool) -> None:
    """Write records from a host of their own, one after the other."""

    async def work() -> None:
        producer = AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, acks="all", enable_idempotence=idempotent)
        async with producer:
            for number in range(count):
                await producer.send_and_wait("orders", b"%d" % number)

    await s.host("shop").spawn(work())


@pytest.mark.slow
@sim.test(seeds=3, topics={"orders": 1})
async def test_lost_produce_response_duplicates_the_record_only_without_idempotence(s: sim.Simulation) -> None:
    """The producer sends the batch again, and only a sequence number identifies it."""
    for idempotent, copies in ((True, 1), (False, 2)):
        before = len(s.records("orders"))
        lost = s.cluster.lose_response("Produce")
        await produce(s, 1, idempotent=idempotent)
        assert lost.fired == 1
        assert len(s.records("orders")) - before == copies


async def by_chance(s: sim.Simulation) -> list[Any]:
    """Fail a third of the requests; return which ones."""
    s.cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS", chance=0.3))
    await produce(s, 20, idempotent=True)
    return [bool(each.faults) for each in s.cluster.requests.filter(api="Produce")]


@pytest.mark.long
def test_probabilistic_fault_fails_the_same_requests_for_the_same_seed() -> None:
    """The same seed fails the same requests, and another seed fails others."""
    first, again, other = (sim.run(by_chance, seed=seed, topics={"orders": 1}, keep_trace=False) for seed in (1, 1, 2))
    assert first.error is None, first.text()
    assert first.value == again.value != other.value
    assert first.value.count(False) == 20
    assert any(first.value)
