"""How the invariant observer tracks logs across brokers."""

import pytest

from minikafka.sim.simulation import Simulation
from tests.support.rule_runs import broken, led


@pytest.mark.long
def test_empty_follower_replicating_a_compacted_log_violates_no_invariant() -> None:
    """A copy of a compacted log is valid even if the committed records were since abandoned."""

    async def scenario(s: Simulation) -> None:
        client = s.cluster.client()
        for _ in range(3):
            await client.produce("t", 0, [b"v"])
        log = led(s).log
        log.roll()
        await client.produce("t", 0, [b"behind"])
        follower = next(each for each in s.brokers if each.id != s.cluster.leader("t", 0))
        follower.crash("power")
        follower.replace_disk()
        sources = log.segments[:1]
        assert log.replace_compacted_segments(sources, sources[0].batches[-1:])
        s.invariants.model.get_or_create_partition(log).committed.clear()
        follower.restart()
        await s.converged()

    assert broken(scenario) is None
