"""Draws the cluster, the topic and the groups of one seed."""

from dataclasses import dataclass, replace
from random import Random

from tests.support import line_consumers

TOPIC = "orders"
WITH_PROTOCOL = ("confluent-classic", "confluent-consumer", "java-classic", "java-consumer")
"""A library and, after the dash, its `group.protocol`."""
SOCKET_LIBRARIES = (*WITH_PROTOCOL, "kafka-python", *line_consumers.LIBRARIES)
_TOGETHER_STREAM = 273
"""With this number, the seeds that the gate keeps for their bugs draw no groups that start together."""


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
    """The cluster, the topic and the groups.

    Args:
        starts_together: all groups start at the same moment, at first and in some later steps.
    """

    library: str
    brokers: int
    partitions: int
    is_compacted: bool
    has_transactions: bool
    groups: tuple[GroupPlan, ...]
    steps: int
    starts_together: bool = False

    @property
    def abilities(self):
        return line_consumers.abilities_of(self.library)

    @property
    def has_default_ids(self):
        return self.groups[0].ids == "default"


def draw_plan(seed, library="aiokafka"):
    plan = _draw_basic_plan(seed, library)
    draws = Random(f"together {_TOGETHER_STREAM} {seed}")
    if draws.random() < 0.6 and plan.has_default_ids:
        plan = _with_namesakes(draws, plan)
    return _within_abilities(plan)


def _with_namesakes(draws, plan):
    """Make sure that an `earliest` and a `latest` group start together."""
    first, *others = plan.groups
    if not others or not others[0].name:
        commit = draws.choice(("each", "auto", "auto", "never"))
        others.insert(0, replace(first, name="shipping", commit=commit, assigns=False))
    others[0] = replace(others[0], reset="latest" if first.reset == "earliest" else "earliest")
    return replace(plan, groups=(first, *others), starts_together=True)


def _within_abilities(plan):
    can = plan.abilities
    groups = tuple(
        replace(group, assigns=group.assigns and (can.assigns_in_group or not group.name))
        for group in plan.groups
        if group.name or can.reads_without_group
    )
    return replace(plan, groups=groups, has_transactions=plan.has_transactions and can.knows_transactions)


def _draw_basic_plan(seed, library):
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
