"""Violations of the invariants on responses."""

import pytest

from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.simulation import Simulation
from tests.support.rule_runs import broken
from tests.trials.mutations.all_mutations import mutated


def expected(simulation: Simulation) -> PartitionModel:
    """Return what the run knows of the one partition."""
    models = simulation.invariants.model.partitions.values()
    return next(partition for partition in models if partition.name == "t-0")


async def produced(simulation: Simulation) -> int:
    """Produce a record, let all have it, and return the leader."""
    await simulation.cluster.client().produce("t", 0, [b"x"])
    await simulation.sleep(2)
    leader = simulation.cluster.leader("t", 0)
    assert leader is not None
    return leader


def test_normal_produce_and_fetch_responses_violate_no_invariant() -> None:
    async def scenario(s: Simulation) -> None:
        await produced(s)
        for _ in range(2):
            await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) is None


def test_acknowledged_record_missing_on_an_isr_member_is_reported_as_violation_r11() -> None:
    async def scenario(s: Simulation) -> None:
        leader = await produced(s)
        follower = next(broker for broker in (1, 2, 3) if broker != leader)

        def forget(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.PRODUCE:
                expected(s).chains[follower].truncate(0)

        s.invariants.hooks["answered"].insert(0, ("none", forget))
        await s.cluster.client().produce("t", 0, [b"y"])

    assert broken(scenario) == "R11"


def test_consumer_read_above_the_high_watermark_is_reported_as_violation_r16() -> None:
    async def scenario(s: Simulation) -> None:
        leader = await produced(s)
        log = expected(s).chains[leader].log
        s.invariants.hooks["answered"].insert(0, ("none", lambda answer: setattr(log, "high_watermark", 0)))
        await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) == "R16"


def test_out_of_sync_preferred_read_replica_is_reported_as_violation_r16() -> None:
    """The consumer could keep reading from a replica that never catches up."""

    async def scenario(s: Simulation) -> None:
        await produced(s)

        def send_elsewhere(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.FETCH and not answer.from_broker:
                answer.response.topics[0].partitions[0].preferred_read_replica = 9

        s.invariants.hooks["answered"].insert(0, ("none", send_elsewhere))
        await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) == "R16"


@pytest.mark.long
def test_changed_record_at_a_consumed_offset_is_reported_as_violation_r19() -> None:
    async def scenario(s: Simulation) -> None:
        await produced(s)
        await s.cluster.client().fetch("t", 0, 0)
        expected(s).exposed[0] += 1
        await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) == "R19"


def test_handler_that_raises_a_key_error_is_reported_as_violation_w4() -> None:
    """The client gets UNKNOWN_SERVER_ERROR, and may try again without a complaint."""

    async def scenario(s: Simulation) -> None:
        for _ in range(20):
            await s.cluster.client().fetch("t", 0, 0)

    with mutated("fetch-key-error"):
        assert broken(scenario) == "W4"
