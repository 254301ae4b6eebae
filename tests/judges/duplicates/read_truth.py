"""Derives from a group's account which records it has processed again, and why."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple


class BackwardCommit(NamedTuple):
    member: Any
    partition: int
    before: int
    after: int

    @property
    def is_transactional(self):
        return self.member.commit == "ordered-transaction"


@dataclass
class Handover:
    """A member has given up its partitions, and the group has got records again that the member may have been sent.

    Args:
        cause: a kind of wording.py, or None if it is harmless or a broker cannot see it.
        again: the places that the group got afterwards, and that existed when the member gave up.
        twice: those of them that the member had processed.
        successors: the members that got them.
    """

    member: Any
    cause: str | None
    ends: dict[int, int]
    processed: set[tuple[int, int]]
    again: set[tuple[int, int]] = field(default_factory=set)
    twice: set[tuple[int, int]] = field(default_factory=set)
    successors: list[Any] = field(default_factory=list)


class GroupTruth:
    """What really happened to a group.

    Args:
        places: the partition and offset of each readable value.
    """

    def __init__(self, group, places):
        self.group = group
        self.handovers = []
        self.backward_commits = []
        self.has_read_aborted = not group.topic.aborted.isdisjoint(group.values())
        self._processed = {}
        self._committed = {}
        self._committers = set()
        for member, action, detail in group.entries:
            if action == "got":
                self._note_record(member, places.get(detail))
            elif action in ("commit", "reset"):
                self._note_commit(member, *detail)
            elif action != "seek":
                processed = self._processed.pop(member.name, set())
                self.handovers.append(Handover(member, self._cause_of(member, action), detail, processed))
        self.handovers = [each for each in self.handovers if each.again]

    def _note_record(self, member, place):
        if place is None:
            return
        self._processed.setdefault(member.name, set()).add(place)
        if member.commit not in ("never", "ordered-transaction"):
            self._committers.add(member.name)
        for handover in self.handovers:
            if place[1] < handover.ends[place[0]]:
                handover.again.add(place)
                handover.twice.update({place} & handover.processed)
                handover.successors.append(member)

    def _note_commit(self, member, partition, offset):
        if member is not None:
            self._committers.add(member.name)
            if offset < self._committed.get(partition, 0):
                self.backward_commits.append(BackwardCommit(member, partition, self._committed[partition], offset))
        else:
            self.handovers[-1].cause = "reset"
        self._committed[partition] = offset

    def _cause_of(self, member, action):
        if action == "killed":
            return "killed"
        if action == "stalled":
            # kafkajs has no max.poll.interval.ms. Its heartbeats stop, and that is all that a broker sees.
            return "silent" if self.group.library == "kafkajs" else "slow"
        if any(commit.member is member for commit in self.backward_commits):
            return "went back"
        if self.group.commits_one_too_low:
            return "one too low"
        return None if member.name in self._committers else "no commit"
