"""When brokers check retention by themselves, in virtual time."""

from minikafka import sim


@sim.test(seeds=1, brokers=1, topics={"orders": 1})
async def test_first_retention_check_runs_after_the_initial_task_delay(s: sim.Simulation) -> None:
    await s.cluster.create_topic("brief", config={"retention.ms": 1000})
    client = s.cluster.client()
    await client.produce("brief", 0, [b"old"])
    await s.sleep(25)
    assert len(s.cluster.records("brief")) == 1
    await s.sleep(10)
    assert s.cluster.records("brief") == []
    await client.produce("brief", 0, [b"old"])
    await s.sleep(200)
    assert len(s.cluster.records("brief")) == 1
