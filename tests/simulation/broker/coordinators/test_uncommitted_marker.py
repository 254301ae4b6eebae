"""The last stable offset of a restarted leader whose high watermark lies before a transaction's marker."""

import pytest

from minikafka import sim
from tests.support import uncommitted_marker
from tests.support.uncommitted_marker import CONFIG, TOPIC


@pytest.mark.parametrize("defaults", ["kafka", None])
def test_restarted_leader_forgets_an_uncommitted_marker(defaults):
    """tests/conformance/test_uncommitted_marker.py has Apache Kafka's answer."""

    async def scenario(s):
        async def restart(broker):
            await s.cluster.stop(broker)
            await s.cluster.restart(broker)

        return await uncommitted_marker.offsets_around_restart(s.bootstrap_servers, s.cluster.pause, restart)

    result = sim.run(scenario, seed=1, voters=1, defaults=defaults, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == ((0, 1), (1, 1))


def test_marker_that_was_committed_before_a_crash_stays_stable_above_the_stored_high_watermark():
    """The recovery point is newer than the stored high watermark."""

    async def scenario(s):
        producer = await uncommitted_marker.write_transactional_record(s.bootstrap_servers)
        await uncommitted_marker.commit(s.bootstrap_servers, producer)
        await s.cluster.wait_for_records(TOPIC, 1)
        await s.cluster.produce(TOPIC, bytes(200_000))
        replica = s.invariants.model.brokers[2].replicas.partition((TOPIC, 0))
        await s.wait_until(lambda: replica.log.high_watermark == 3)
        replica.log.save_recovery_point()
        s.broker(3).crash()
        s.broker(2).crash()
        await s.cluster.restart(2)
        await s.cluster.elect_leader(TOPIC, 0, unclean=True)
        return await uncommitted_marker.offsets_of_leader(s.bootstrap_servers)

    config = CONFIG | {"log.memory.max.bytes": 100_000, "replica.high.watermark.checkpoint.interval.ms": 2_900}
    result = sim.run(scenario, seed=1, voters=1, config=config, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == (1, 1)
