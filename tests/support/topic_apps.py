"""Applications that lose results only because of the settings of the topic that they create."""

from aiokafka.admin import AIOKafkaAdminClient, NewTopic

from tests.support.correct_apps import commits_after

__all__ = ["allows_unclean_elections", "has_one_replica", "needs_one_in_sync", "needs_two_in_sync"]

_MIN_ISR = "min.insync.replicas"


async def _work(bootstrap: str, replicas: int, **configs: str) -> None:
    admin = AIOKafkaAdminClient(bootstrap_servers=bootstrap)
    await admin.start()
    try:
        topic = NewTopic("invoices", 1, replicas, topic_configs=configs)
        await admin.create_topics(new_topics=[topic])
    finally:
        await admin.close()
    await commits_after(bootstrap)


async def has_one_replica(bootstrap: str) -> None:
    """Mistake: replication factor 1."""
    await _work(bootstrap, 1)


async def needs_one_in_sync(bootstrap: str) -> None:
    """Mistake: `min.insync.replicas=1`."""
    await _work(bootstrap, 3, **{_MIN_ISR: "1"})


async def allows_unclean_elections(bootstrap: str) -> None:
    """Mistake: unclean elections."""
    configs = {_MIN_ISR: "2", "unclean.leader.election.enable": "true"}
    await _work(bootstrap, 3, **configs)


async def needs_two_in_sync(bootstrap: str) -> None:
    """No mistake."""
    await _work(bootstrap, 3, **{_MIN_ISR: "2"})
