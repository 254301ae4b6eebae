"""Violations of the invariants on idempotent producers."""

import pytest

from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.simulation import Simulation
from tests.support.builders import producer_batch
from tests.support.rule_runs import broken, led


def forced(s: Simulation, sequence: int, epoch: int = 1) -> None:
    """Have the leader append a batch whatever it knows of the producer."""
    leader = led(s).leader
    assert leader is not None
    leader.log.producers.clear()
    leader.append(producer_batch(sequence, epoch=epoch), 1, 0)


async def send(s: Simulation, sequence: int, epoch: int = 1) -> int:
    """Produce one record of producer 1; return its offset."""
    result = await s.cluster.client().produce(
        "t", 0, [b"x"], producer_id=1, producer_epoch=epoch, base_sequence=sequence
    )
    return result.base_offset


@pytest.mark.long
def test_idempotent_producer_with_retries_and_failover_violates_no_invariant() -> None:
    async def scenario(s: Simulation) -> None:
        for sequence in (0, 1, 1, 2):
            await send(s, sequence)
        await send(s, 0, epoch=2)
        s.broker(led(s).leader.broker_id).crash("kill")  # type: ignore[union-attr]
        await s.sleep(15)
        await send(s, 0, epoch=2)
        await send(s, 1, epoch=2)
        for broker in s.brokers:
            if not broker.running:
                broker.restart()
        await s.converged()

    assert broken(scenario) is None


@pytest.mark.long
@pytest.mark.parametrize("sequence", [0, 2])
def test_batch_out_of_sequence_is_reported_as_violation_p1(sequence: int) -> None:
    async def scenario(s: Simulation) -> None:
        await send(s, 0)
        forced(s, sequence)

    assert broken(scenario) == "P1"


def test_new_producer_epoch_with_a_nonzero_sequence_is_reported_as_violation_p1() -> None:
    async def scenario(s: Simulation) -> None:
        await send(s, 0)
        forced(s, 1, epoch=2)

    assert broken(scenario) == "P1"


def test_older_producer_epoch_after_a_newer_one_is_reported_as_violation_p3() -> None:
    async def scenario(s: Simulation) -> None:
        await send(s, 0, epoch=2)
        forced(s, 1, epoch=1)

    assert broken(scenario) == "P3"


@pytest.mark.long
def test_new_leader_with_missing_producer_state_is_reported_as_violation_p4() -> None:
    async def scenario(s: Simulation) -> None:
        await send(s, 0)
        for broker in s.invariants.model.brokers.values():
            partition = broker.replicas.partition(("t", 0))
            if partition is not None:
                partition.log.producers.clear()
        s.broker(led(s).leader.broker_id).crash("kill")  # type: ignore[union-attr]
        await s.sleep(15)

    assert broken(scenario) == "P4"


@pytest.mark.wide
@pytest.mark.parametrize("what", ["invented", "ahead", "short"])
def test_wrong_producer_state_after_truncation_is_reported_as_violation_p4(what: str) -> None:
    """A producer that never wrote, a batch that was never written, or too few batches."""

    async def scenario(s: Simulation) -> None:
        for sequence in range(3):
            await send(s, sequence)
        log = led(s).log
        if what == "invented":
            log.producers.apply_batch(producer_batch(0, offset=2, producer_id=9))
        elif what == "ahead":
            log.producers.apply_batch(producer_batch(3, offset=3))
        else:
            log.producers.entries[1].batches.popleft()
        ProducerStates.truncate = lambda self, end_offset, batches: None  # type: ignore[method-assign]
        log.truncate_to(log.log_end_offset)

    real = ProducerStates.truncate
    try:
        assert broken(scenario) == "P4"
    finally:
        ProducerStates.truncate = real  # type: ignore[method-assign]


def test_batch_acknowledged_with_a_wrong_offset_is_reported_as_violation_p5() -> None:
    """A batch must be acknowledged with the offset at which it was first written."""

    async def scenario(s: Simulation) -> None:
        await send(s, 0)
        await send(s, 1)

        def mislead(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.PRODUCE:
                answer.response.topics[0].partitions[0].base_offset = 0

        s.invariants.hooks["answered"].insert(0, ("none", mislead))
        await send(s, 2)

    assert broken(scenario) == "P5"


def test_producer_id_allocated_twice_is_reported_as_violation_p7() -> None:
    """Two producers with one id would take each other's batches for their own."""

    async def scenario(s: Simulation) -> None:
        first = await s.cluster.client().init_producer_id()
        for broker in s.invariants.model.brokers.values():
            broker.producer_ids._next = first.producer_id
        await s.cluster.client().init_producer_id()

    assert broken(scenario) == "P7"
