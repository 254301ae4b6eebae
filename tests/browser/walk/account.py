"""What the cluster must contain. It follows from the steps alone, because the API can be wrong too."""

from dataclasses import dataclass, field

FIRST_BROKERS = (1, 2, 3)
CONTROLLER = 4
"""The id of the dedicated controller, in the walks that have one."""
GROUP = "billing"
SEARCH = "parcel"
"""The text that the second tab follows. Not all records contain it."""


@dataclass
class Topic:
    """A topic.

    Attributes:
        records: the values in each partition, oldest first. Aborted records and markers are "".
        transaction: the id of the open transaction, which has written one record to partition 0.
        stable: the number of values in partition 0 before that transaction.
        has_offsets: the group has offsets in it.
    """

    replicas: int
    records: list[list[str]]
    config: dict[str, str] = field(default_factory=dict)
    transaction: str | None = None
    stable: int = 0
    has_offsets: bool = False

    @property
    def values(self) -> list[str]:
        return [*values for values in self.records]

    @property
    def readable(self) -> list[list[str]]:
        """The `records` without those behind the open transaction."""
        return [self.records[0][: self.stable], *self.records[1:]] if self.transaction else self.records


def first_topics() -> dict[str, Topic]:
    """Return the topics with which `up` starts."""
    return {"accounts": Topic(1, [[], [], []]), "orders": Topic(3, [[], []])}


@dataclass
class Account:
    """The state after a step.

    Attributes:
        cuts: each direction of a link that is cut, as (from, to).
        slow_links: the same for links with a delay.
        is_steady: the cluster must have a controller, and all replicas on running brokers must get in sync.
        followed: the topic in the second tab. It may have been deleted.
        last_broker: the highest id so far. The id of a retired broker is not used again.
        spare_brokers: those that were added after the last partition. They have no replicas, so they can be retired.
        controllers: the state of the dedicated controller; empty if the brokers are the voters.
        has_group: a reset has created the group.
        request_faults: the number of active rules. They only delay requests.
    """

    brokers: dict[int, str] = field(default_factory=lambda: dict.fromkeys(FIRST_BROKERS, "up"))
    topics: dict[str, Topic] = field(default_factory=first_topics)
    cuts: set[tuple[str, str]] = field(default_factory=set)
    slow_links: set[tuple[str, str]] = field(default_factory=set)
    is_steady: bool = True
    followed: str = "orders"
    last_broker: int = max(FIRST_BROKERS)
    spare_brokers: list[int] = field(default_factory=list)
    controllers: dict[int, str] = field(default_factory=dict)
    has_group: bool = False
    request_faults: int = 0

    @classmethod
    def first(cls, *, has_controller: bool) -> Account:
        """Return the state in which `up` starts."""
        return cls(controllers={CONTROLLER: "up"}, last_broker=CONTROLLER) if has_controller else cls()

    @property
    def nodes(self) -> dict[int, str]:
        return self.brokers | self.controllers

    def name_of(self, node: int) -> str:
        return f"{'controller' if node in self.controllers else 'broker'} {node}"

    def nodes_in(self, *states: str) -> list[int]:
        return [node for node, state in self.nodes.items() if state in states]

    def brokers_in(self, *states: str) -> list[int]:
        return [broker for broker, state in self.brokers.items() if state in states]

    @property
    def is_group_stored(self) -> bool:
        """False if the group has no offsets left, so that it ends with its coordinator."""
        return any(topic.has_offsets for topic in self.topics.values())

    @property
    def is_whole(self) -> bool:
        return not self.cuts and not self.nodes_in("down", "paused")

    @property
    def takes_changes(self) -> bool:
        """True if a change of a topic must succeed. It would wait for a paused broker."""
        return self.is_steady and not self.brokers_in("paused")

    def takes_records(self, name: str) -> bool:
        """Return True if each partition of a topic must have a leader."""
        return name in self.topics and self.takes_changes and (self.is_whole or self.topics[name].replicas > 1)

    def update_steadiness(self) -> None:
        """After worse than the failure of one broker, a partition may wait for any broker, until all are back."""
        lacks_one = (
            not self.cuts and len(self.nodes_in("down", "paused")) == len(self.brokers_in("down", "paused")) == 1
        )
        self.is_steady = self.is_whole or (self.is_steady and lacks_one)
