"""The states that hold up a client on its way to one partition, and their words. Pure."""

from typing import Literal, NamedTuple, override

from minikafka.bench.run.pause_states import State
from minikafka.core.base.ids import TopicPartition

type Role = Literal["leader", "transaction-leader", "result-leader", "group-coordinator", "transaction-coordinator"]
"""What the leader of a partition is to a client. The second and the third lead a further partition that it needs."""
type HoldUpKind = Literal[
    "unavailable",
    "unreachable",
    "stale-fetches",
    "stale-writes",
    "stale-requests",
    "slow-link",
    "slow-follower",
    "silent-leader",
    "dead-connection",
    "reconnecting",
    "refused",
    "recovering-link",
    "recovering-follower",
    "not-switched",
]

_ROLES = frozendict[Role, tuple[str, str]](
    {
        "leader": ("leader", ""),
        "transaction-leader": ("leader of {partition}", "the transaction also needed {partition}, where "),
        "result-leader": ("leader of {partition}", "its results needed {partition}, where "),
        "group-coordinator": ("group coordinator", "the group coordinator needed {partition}, where "),
        "transaction-coordinator": (
            "transaction coordinator",
            "the transaction coordinator needed {partition}, where ",
        ),
    }
)
"""The noun for each role, and the words that lead to a clause about the state of its partition."""
_REPLACED = "broker {broker} had been replaced as the {role}, but still accepted"
_NOT_SWITCHED = "{client} had not switched to the new {role}, broker {broker}"
_UNRECOVERED = "had been repaired, but their connection had not recovered yet"
_CLAUSES = frozendict[HoldUpKind, str](
    {
        "unavailable": "{where}{causes}",
        "unreachable": "{client} could not reach the {role}, broker {broker}{faults}",
        "stale-fetches": _REPLACED + " fetches",
        "stale-writes": _REPLACED + " writes",
        "stale-requests": _REPLACED + " requests",
        "slow-link": "{client} reached the {role}, broker {broker}, over a slow link{faults}",
        "slow-follower": "{where}the leader waited for broker {broker} over a slow link{faults}",
        "silent-leader": _NOT_SWITCHED + ", because its requests to broker {other} had to time out first{faults}",
        "dead-connection": "{client} waited on a dead connection until its timeout{faults}",
        "reconnecting": "{client} had to connect again{faults}",
        "refused": "{client} could not open a connection to the {role}, broker {broker}{faults}",
        "recovering-link": "the link between {client} and broker {broker} " + _UNRECOVERED,
        "recovering-follower": "{where}the link between broker {broker} and broker {other} " + _UNRECOVERED,
        "not-switched": _NOT_SWITCHED + "{faults}",
    }
)
_OF_ALL_CLIENTS = (
    "unavailable",
    "stale-fetches",
    "stale-writes",
    "stale-requests",
    "slow-follower",
    "recovering-follower",
)
_OF_ANY_BROKER = ("dead-connection", "reconnecting")


class HoldUp(NamedTuple):
    """A state in which a client cannot go on. As a string, it is a clause.

    Attributes:
        broker: the broker that the client or the partition's leader needs.
        causes: the faults that explain the state. For `unavailable`, the state of the partition.
        other: a second broker: the former leader, or a follower.
    """

    kind: HoldUpKind
    client: str | None
    partition: TopicPartition
    role: Role
    broker: int
    causes: tuple[str | State, ...]
    other: int = -1

    @property
    def about(self) -> tuple[object, ...]:
        """What tells the state from others of its kind. A client's own partition does not."""
        partition = None if self.role == "leader" else self.partition
        client = None if self.kind in _OF_ALL_CLIENTS else self.client
        broker = None if self.kind in _OF_ANY_BROKER else self.broker
        return self.role, partition, client, broker, self.other, *self.causes

    def without_brokers(self) -> HoldUp:
        """Return the state of an unavailable partition as it would be if its faults had hit other brokers."""
        return self._replace(
            causes=tuple(each.without_brokers() if isinstance(each, State) else each for each in self.causes)
        )

    @override
    def __str__(self) -> str:
        role, where = (words.format(partition=self.partition) for words in _ROLES[self.role])
        causes = "; ".join(map(str, self.causes))
        fields = {"role": role, "where": where, "causes": causes, "faults": causes and f" ({causes})"}
        return _CLAUSES[self.kind].format(client=self.client, broker=self.broker, other=self.other, **fields)
