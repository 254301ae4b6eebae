"""Elections after clean and unclean shutdowns of replicas 2 and 3. Broker 1 is the controller."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from minikafka.broker.broker import Broker
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.metadata.controller_commands import ElectionType
from minikafka.core.metadata.elections import ElectionCounts
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.metadata_records import BrokerRegistered
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.metadata_history import MetadataRecordEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

T = TopicPartition("t", 0)
CONFIG = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500, "replica.lag.time.max.ms": 2_000}


def ran(scenario: Callable[[Simulation], Coroutine[Any, Any, Any]], min_isr: int) -> Any:
    """Run a scenario and return its value; it must not fail."""

    async def with_topic(s: Simulation) -> Any:
        assignment = {"partition_index": 0, "broker_ids": [2, 3]}
        topic = {
            "name": "t",
            "num_partitions": -1,
            "replication_factor": -1,
            "assignments": [assignment],
            "configs": [],
        }
        shape = {"topics": [topic], "timeout": 10_000, "validate_only": False}
        answer = await asked(s, ApiKey.CREATE_TOPICS, 7, shape)
        assert answer.topics[0].error_code == ErrorCode.NONE
        await s.sleep(1)
        await s.cluster.client().produce("t", 0, [b"a"])
        return await scenario(s)

    config = {**CONFIG, "min.insync.replicas": min_isr}
    # Broker 1 decides alone, so that the two replicas may both be down.
    result = run(with_topic, seed=3, config=config, voters=1, keep_trace=False)
    assert result.error is None, result.text()
    return result.value


async def asked(s: Simulation, key: ApiKey, version: int, shape: Any) -> Any:
    """Ask the controller's broker."""
    request = build_request(key, version, shape)
    return await s.cluster._nodes[1].handle_local_request(key, version, request, "test")


def state(s: Simulation) -> PartitionImage:
    """Return the partition as it is recorded."""
    image = s.invariants.model.image
    found = None if image is None else image.partition(T)
    assert found is not None
    return found


def broker(s: Simulation, broker_id: int) -> Broker:
    """Return a broker that is up."""
    return s.cluster._nodes[broker_id].broker


def counts(s: Simulation) -> ElectionCounts:
    """Return what the controller has counted."""
    controller = broker(s, 1).quorum.controller
    assert controller is not None
    return controller.election_counts


def at_registration(s: Simulation) -> list[PartitionImage]:
    """Return the partition's states at each registration from now on."""
    seen: list[PartitionImage] = []

    def note(recorded: MetadataRecordEvent) -> None:
        if isinstance(recorded.record, BrokerRegistered):
            seen.append(recorded.after.topics["t"].partitions[0])

    s.invariants.add_check("none", "recorded", note)
    return seen


def test_controlled_shutdown_moves_leadership_before_the_broker_exits() -> None:
    """KIP-841: the other brokers know the new leader before the old one exits."""

    async def scenario(s: Simulation) -> None:
        at_end: list[tuple[PartitionImage, int]] = []
        other = broker(s, 3)
        s.broker(2).host.on_crash.append(
            lambda: at_end.append((state(s), other.image.topics["t"].partitions[0].leader))
        )
        await s.broker(2).stop()
        [(recorded, known)] = at_end
        assert (recorded.leader, recorded.isr, known) == (3, (3,), 3)
        s.broker(2).restart()
        await s.converged()
        assert (counts(s).unclean, counts(s).from_elr) == (0, 0)

    ran(scenario, min_isr=1)


def test_follower_in_controlled_shutdown_stops_fetching_when_it_leaves_the_isr() -> None:
    """It waits for the next heartbeat before it exits. Kafka's follower copies nothing in that time."""

    async def scenario(s: Simulation) -> None:
        await s.cluster.create_topic("led", partitions=3)  # without a leadership, it would exit at once
        s.network.set_link(1, 3, latency=0.1)
        replica = broker(s, 3).replicas.partition(T)
        stopping = asyncio.create_task(s.broker(3).stop())
        await s.wait_until(lambda: 3 not in broker(s, 3).image.partition(T).isr)
        await s.cluster.client().produce("t", 0, [b"b"])
        await s.sleep(0.05)
        assert not stopping.done()
        assert replica.log.log_end_offset == 1
        await stopping

    ran(scenario, min_isr=1)


def test_last_replica_shuts_down_promptly_and_leaves_the_partition_leaderless() -> None:

    async def scenario(s: Simulation) -> None:
        await s.broker(2).stop()
        began = s.now
        await s.broker(3).stop()
        assert s.now - began < 2
        assert (state(s).leader, state(s).isr, state(s).elr) == (NO_LEADER, (), (2, 3))
        s.broker(2).restart()
        s.broker(3).restart()
        await s.converged()

    ran(scenario, min_isr=2)


def test_cleanly_stopped_replica_is_elected_from_the_elr() -> None:
    """KIP-966: it has all committed records, although it was not the last ISR member."""

    async def scenario(s: Simulation) -> None:
        seen = at_registration(s)
        await s.broker(2).stop()
        await s.broker(3).stop()
        s.broker(2).restart()
        await s.wait_until(lambda: state(s).leader == 2)
        assert [each.elr for each in seen] == [(2, 3)]
        assert (counts(s).unclean, counts(s).from_elr) == (0, 1)
        s.broker(3).restart()
        await s.converged()

    ran(scenario, min_isr=2)


def test_killed_broker_is_removed_from_the_elr_when_it_registers() -> None:
    """KIP-966: SIGKILL is an unclean shutdown, even if the disk lost nothing."""

    async def scenario(s: Simulation) -> None:
        seen = at_registration(s)
        s.broker(3).crash("kill")
        await s.wait_until(lambda: state(s).elr == (3,))
        s.broker(3).restart()
        await s.converged()
        assert [(each.isr, each.elr) for each in seen] == [((2,), ())]

    ran(scenario, min_isr=2)


@pytest.mark.long
def test_crash_is_unclean_even_if_the_previous_shutdown_was_clean() -> None:

    async def scenario(s: Simulation) -> None:
        await s.broker(3).stop()
        s.broker(3).restart()
        await s.converged()
        seen = at_registration(s)
        s.broker(3).crash("power")
        await s.wait_until(lambda: state(s).elr == (3,))
        s.broker(3).restart()
        await s.converged()
        assert [(each.isr, each.elr) for each in seen] == [((2,), ())]

    ran(scenario, min_isr=2)


def test_last_known_leader_is_elected_uncleanly_if_isr_and_elr_are_empty() -> None:

    async def scenario(s: Simulation) -> None:
        s.broker(2).crash("kill")
        await s.wait_until(lambda: state(s).leader == 3)
        s.broker(3).crash("kill")
        await s.wait_until(lambda: state(s).leader == NO_LEADER)
        s.broker(2).restart()
        await s.wait_until(lambda: state(s).elr == (3,))
        await s.sleep(3)
        assert state(s).leader == NO_LEADER
        s.broker(3).restart()
        await s.wait_until(lambda: state(s).leader == 3)
        assert (counts(s).unclean, counts(s).from_elr) == (1, 0)
        await s.converged()

    ran(scenario, min_isr=2)


def test_records_truncated_after_an_unclean_election_are_counted_as_lost() -> None:

    async def scenario(s: Simulation) -> None:
        s.broker(3).crash("kill")
        await s.wait_until(lambda: state(s).isr == (2,))
        await s.cluster.client().produce("t", 0, [b"b"])
        s.network.partition("b2", ["b1", "b3"])
        await s.wait_until(lambda: state(s).leader == NO_LEADER)
        s.broker(3).restart()
        model = s.invariants.model
        assert model.image is not None
        await s.wait_until(lambda: model.image is not None and model.image.is_broker_active(3))
        model.unclean_asked[model.image.topics["t"].topic_id, 0] = None
        shape = {
            "election_type": int(ElectionType.UNCLEAN),
            "topic_partitions": [{"topic": "t", "partitions": [0]}],
            "timeout": 10_000,
        }
        answer = await asked(s, ApiKey.ELECT_LEADERS, 2, shape)
        [told] = answer.replica_election_results[0].partition_result
        assert told.error_code == ErrorCode.NONE
        assert (state(s).leader, counts(s).unclean) == (3, 1)
        s.network.heal()
        await s.converged()
        assert (sum(event.count for event in s.cluster.events.filter(kind="loss")), model.permitted_losses) == (1, 1)

    ran(scenario, min_isr=1)
