"""Deleting stray logs of partitions that were reassigned."""

import uuid

from minikafka.broker.replicas.stray_logs import set_aside_stray_logs
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.storage import MemoryStorage
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

SEGMENT = f"{0:020}.log"


def test_stray_cleanup_deletes_only_log_files_of_unassigned_partitions() -> None:
    """The metadata log and a user's own files are kept."""
    storage, topic_id = MemoryStorage(), uuid.UUID(int=7)
    for name in ("t-0", "t-1", "t-0.bak", "backup/t-0", "t-0-copy-2"):
        claim_directory_for_topic(storage, name, topic_id)
        storage.append(f"{name}/{SEGMENT}", b"x")
    others = [f"__cluster_metadata-0/{SEGMENT}", "meta.properties", f"t-0/{SEGMENT}.bak", "t-0/7.log"]
    for name in others:
        storage.append(name, b"x")
    before = set(storage.list(""))
    assert set_aside_stray_logs(storage, ["t-1"], {topic_id: "t"}) == ["t-0"]
    assert before - set(storage.list("")) == {f"t-0/{SEGMENT}", "t-0/partition.metadata"}


def test_partition_reassigned_away_from_a_down_broker_can_be_reassigned_back() -> None:
    """The broker has read the log at its start, before it deleted the files."""

    async def scenario(simulation: Simulation) -> None:
        cluster = simulation.cluster
        await cluster.create_topic("t", config={"min.insync.replicas": 1})
        await cluster.reassign("t", 0, [1, 2], timeout=30)
        await cluster.client().produce("t", 0, [b"x"])
        simulation.broker(2).crash()
        await cluster.reassign("t", 0, [1, 3], timeout=30)
        simulation.broker(2).restart()
        await simulation.converged(60)
        await cluster.reassign("t", 0, [1, 2], timeout=30)
        assert cluster.describe("t", 0).isr == {1, 2}

    result = run(scenario, seed=1, keep_trace=False)
    assert result.error is None, result.text()
