"""Draws the cluster, the topic and the groups of one seed."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

TOPIC = "orders"
SOCKET_LIBRARIES = ("confluent-classic", "confluent-consumer", "kafka-python", "java-classic", "java-consumer")
"""A library and, after the dash, its `group.protocol`."""


@dataclass(frozen=True)
class GroupPlan:
    """How the consumers of a group are set up.

    Args:
        name: empty for a reader without a group, which only matters as a namesake.
        ids: the `client.id` is that of the "group", of each "member", or the library's "default".
        commit: after "each" poll, in a "transaction", "auto" or "never".
        fetch_bytes: 1 limits a fetch to one batch.
    """

    name: str
    ids: str
    reset: str
    commit: str
    assigns: bool
    isolation: str
    fetch_bytes: int


@dataclass(frozen=True)
class Plan:
    library: str
    brokers: int
    partitions: int
    is_compacted: bool
    has_transactions: bool
    groups: tuple[GroupPlan, ...]
    steps: int

    @property
    def has_default_ids(self):
        return self.groups[0].ids == "default"


def draw_plan(seed, library="aiokafka"):
    draws = Random(f"plan {seed}")
    is_simulated = library == "aiokafka"
    ids = draws.choice(("group", "member", "default", "default"))
    names = ["billing", "shipping", "audit"][: draws.choice((1, 1, 2, 3) if is_simulated else (1, 1, 2))]
    groups = []
    for name in names:
        commit = draws.choice(("each", "each", "auto", "auto", "transaction" if is_simulated else "each", "never"))
        assigns = commit != "never" and draws.random() < 0.25
        isolation = draws.choice(("read_committed", "read_uncommitted"))
        reset = draws.choice(("earliest", "latest"))
        groups.append(GroupPlan(name, ids, reset, commit, assigns, isolation, draws.choice((1, 1 << 20))))
    if draws.random() < 0.2:
        groups.append(GroupPlan("", ids, draws.choice(("earliest", "latest")), "never", True, isolation, 1 << 20))
    return Plan(
        library=library,
        brokers=3 if draws.random() < 0.25 else 1,
        partitions=draws.randint(1, 2),
        is_compacted=draws.random() < 0.2,
        has_transactions=draws.random() < 0.3,
        groups=tuple(groups),
        steps=draws.randint(8, 14),
    )
