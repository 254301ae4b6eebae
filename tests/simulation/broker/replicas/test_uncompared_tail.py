"""A follower whose records the leader has deleted must not bring them into the ISR."""

import pytest

from minikafka.sim.scenario import run


@pytest.mark.wide
@pytest.mark.parametrize("unreplicated", [1, 2, 3], ids=["below", "at", "above"])
def test_diverged_former_leader_rejoins_the_isr_after_delete_records_on_the_new_leader(unreplicated):
    """The simulator's invariants compare the logs when the leader expands the ISR."""

    async def scenario(s):
        cluster = s.cluster
        await cluster.create_topic("t", replication_factor=2, config={"min.insync.replicas": 1})
        await cluster.reassign("t", 0, [2, 3])
        await cluster.move_leader("t", 0, 2)
        await cluster.produce("t", [b"common"])
        cluster.network.partition(2, 3)
        for _ in range(unreplicated):
            await cluster.client().produce("t", 0, [b"only on broker 2"], acks=1)
        s.broker(2).crash()
        await s.sleep(15)
        cluster.network.heal()
        await cluster.produce("t", [b"only on broker 3"] * 2)
        topic = {"name": "t", "partitions": [{"partition_index": 0, "offset": 3}]}
        await cluster.client().call(3, "DeleteRecords", 2, {"topics": [topic], "timeout": 1000})
        await cluster.restart(2)
        await s.sleep(5)
        return cluster.isr("t", 0)

    result = run(scenario, seed=1, voters=1, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == {2, 3}
