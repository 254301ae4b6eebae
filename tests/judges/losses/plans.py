"""Draws the cluster, the topic and the producers of one seed."""

from dataclasses import dataclass
from random import Random

TOPIC = "orders"
PRODUCERS = ("acks=0", "acks=1", "acks=all", "idempotent", "transactional")


@dataclass(frozen=True)
class Plan:
    brokers: int
    replication_factor: int
    topic_config: dict
    broker_config: dict
    producers: tuple[str, ...]
    has_files: bool
    incidents: int

    @property
    def is_compacted(self):
        return self.topic_config["cleanup.policy"] == "compact"


def draw_plan(seed):
    draws = Random(f"plan {seed}")
    brokers = draws.choice((2, 3, 3, 4))
    factor = min(brokers, draws.choice((1, 2, 2, 3, 3)))
    has_files = draws.random() < 0.5
    topic_config = {
        "min.insync.replicas": draws.choice((1, 1, 2)),
        "unclean.leader.election.enable": draws.random() < 0.5,
        "cleanup.policy": "compact" if draws.random() < 0.15 else "delete",
        "segment.ms": draws.choice((3_000, 604_800_000)),
    }
    broker_config = {
        "log.cleaner.backoff.ms": 1_000,
        "transaction.state.log.min.isr": 1,
        "transaction.state.log.num.partitions": 1,
    }
    if has_files:
        broker_config["log.memory.max.bytes"] = draws.choice((2_000, 20_000, 128 << 20))
    producers = tuple(draws.sample(PRODUCERS, draws.randint(2, 3)))
    return Plan(brokers, factor, topic_config, broker_config, producers, has_files, draws.randint(2, 3))
