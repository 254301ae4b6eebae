"""What the clients have reported, and what the schedule has done to them."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple


@dataclass
class Send:
    """One call of a producer by the application. All of its copies in the log have its number in a header.

    Args:
        trouble: what the schedule did to the request; write_truth.py lists the words.
        place: the partition and the offset in the acknowledgement, if there was one.
    """

    number: int
    producer: Any
    key: str | None
    value: str
    trouble: str | None
    sent_s: float
    done_s: float | None = None
    place: tuple[int, int] | None = None
    error: str | None = None

    @property
    def is_done(self):
        return self.done_s is not None

    def __str__(self):
        result = self.error or self.place or "no result"
        return f"send {self.number} of {self.value} by {self.producer.name} ({self.trouble or 'no fault'}): {result}"


@dataclass
class TopicAccount:
    """The writes to one topic.

    Args:
        may_refuse: a fault, or a leader that is no longer one, may have refused a batch.
        grown_from: the number of partitions before the schedule added some.
        hashes: the hash functions with which producers chose partitions.
        aborted: the values that were written in aborted transactions.
    """

    name: str
    situation: str
    partitions: int
    sends: dict[int, Send] = field(default_factory=dict)
    may_refuse: bool = False
    grown_from: int | None = None
    hashes: set[str] = field(default_factory=set)
    aborted: set[str] = field(default_factory=set)


class Entry(NamedTuple):
    """One step in the life of a group.

    Args:
        action: "got", "commit", "seek", "reset" (by a tool), or how a member gave up its partitions: "killed",
            "stalled", "closed" or "resubscribed".
        detail: the value that the member got, a partition with an offset, or the end of each partition at that time.
    """

    member: Any
    action: str
    detail: Any


@dataclass
class GroupAccount:
    """The history of one group.

    Args:
        commit: how its members commit; "never" means only on order.
        members: by their ids in the group.
        commits_one_too_low: the application commits the offset of the last record that it has processed.
    """

    name: str
    topic: TopicAccount
    library: str
    commit: str
    isolation: str
    entries: list[Entry] = field(default_factory=list)
    members: dict[str, Any] = field(default_factory=dict)
    commits_one_too_low: bool = False

    def values(self, start=0):
        """Return the values that the members have got, from an entry on."""
        return [entry.detail for entry in self.entries[start:] if entry.action == "got"]
