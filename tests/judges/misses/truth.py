"""Derives what a group has missed, and why, from its consumers' accounts and the steps of the schedule."""

from collections import defaultdict
from dataclasses import dataclass
from math import inf

DELETIONS = ("retention", "delete-records")


@dataclass(eq=False)
class Written:
    """An acknowledged record outside an aborted transaction.

    Attributes:
        fate: why it has left the log: one of `DELETIONS`, "compaction", "truncation" or "recreated".
    """

    value: bytes
    partition: int
    offset: int
    fate: str = ""

    def __str__(self):
        return f"{self.value.decode()} at {self.partition}:{self.offset}" + (f" ({self.fate})" if self.fate else "")


class GroupTruth:
    """The truth about one group, which `observe` brings up to date whenever its consumers are at rest.

    Attributes:
        members: the consumers that are running.
        consumed: the records that a consumer has received, and that were committed in its lifetime.
        missed: the records that no consumer has received, and that the group has passed or cannot read any more.
        causes: the reasons for which a record may be listed now. A record without one must not be listed.
        prefetchable: the records that a seek has passed after its consumer had begun to fetch the partition.
    """

    def __init__(self, plan, written):
        self.plan = plan
        self.members = []
        self.consumed = set()
        self.missed = set()
        self.causes = defaultdict(set)
        self.prefetchable = set()
        self.committed = {}
        self.positions = {}
        self.has_begun = False
        self._written = written
        self._all_members = []
        self._closed = []
        self._committers = set()
        self._missed_by = {}
        self._log_starts = {}
        self._partitions = set()
        self._deleted = set()
        self._start_reasons = defaultdict(lambda: {"latest"})
        self._reuses = []
        self._has_rebalanced = False
        self._may_be_ahead = {}

    @property
    def received(self):
        return set().union(*(member.received for member in self._all_members))

    def owner(self, partition):
        return next((member for member in self.members if partition in member.positions), None)

    def is_miss_of_a_stranger(self, record):
        """Return True if a consumer has missed it that has neither joined the group nor committed for it."""
        member = self._missed_by.get(record)
        return self.plan.assigns and member not in self._committers and (member is not None or not self._committers)

    def note_start(self, member):
        self.members.append(member)
        self._all_members.append(member)
        self.has_begun = self._has_rebalanced = True

    def note_end(self, member, *, was_killed):
        self.members.remove(member)
        self._closed += [] if was_killed else [member]
        self._has_rebalanced = True

    def note_rebalance(self):
        self._has_rebalanced = True

    def note_jump(self, reason, partition, start, end):
        """Note that the group passes these offsets. A record that it has missed before keeps its reason."""
        for record in self._open_records(partition):
            if start <= record.offset < end:
                self.causes[record].add(reason)

    def note_seek(self, partition, start, end):
        self.note_jump("seek", partition, start, end)
        passed = (record for record in self._written if record.partition == partition and start <= record.offset < end)
        self.prefetchable.update(passed)

    def note_jump_from_commit(self, reason, partition, end):
        """Note a reset, or a seek at a start. Without a commit, it passes the missed records once more."""
        if partition not in self.committed:
            self._reopen(partition)
        start = self.committed.get(partition, 0)
        self.note_jump(reason, partition, start, end)
        # Without a membership, a new consumer with the same id looks like the former one after a reconnection.
        if reason == "seek" and self.plan.assigns and self.plan.ids != "member" and self._all_members:
            self.note_seek(partition, start, end)

    def note_new_partition(self, partition):
        self._has_rebalanced = True
        if self.has_begun:
            # A group that assigns its partitions, or that has never run, may not have shown that it reads the topic.
            self._start_reasons[partition] = {"new-partition"} | (set() if self._partitions else {"latest"})

    def note_expiry(self):
        for reasons in self._start_reasons.values():
            reasons.add("latest")
        for partition in self.committed:
            self._reopen(partition)
            self._start_reasons[partition] = {"expired"}
        self.committed = {}

    def note_removal(self, record):
        if record.fate == "recreated":
            self.causes.pop(record, None)
        elif record.fate in DELETIONS and self.has_begun and record not in self.consumed:
            committed = self.committed.get(record.partition)
            would_return = self.plan.reset == "earliest" if committed is None else committed <= record.offset
            if record not in self.missed or would_return:
                self.causes[record].add(record.fate)
            if record.partition in self._partitions:
                self._deleted.add(record)

    def note_reuse(self, reason, partition):
        """Note that the log has become shorter, so that the group's offsets may cover records yet to be written."""
        self._has_rebalanced = True
        end = max(self.positions.get(partition, 0), self.committed.get(partition, 0))
        self._reuses.append((reason, partition, end, len(self._written)))
        self._may_be_ahead[partition] = reason
        if reason == "recreated":
            self.committed.pop(partition, None)
            self._partitions.discard(partition)
            self._start_reasons[partition] &= {"new-partition"}
            self._start_reasons[partition] |= {"latest", "recreated"} if self.has_begun else {"latest"}

    def observe(self, committed, log_starts):
        """Take the present commits and positions, and explain how they follow from the former ones."""
        for partition, log_start in log_starts.items():
            self._explain_automatic_jumps(partition, log_start)
        if committed.items() - self.committed.items():
            self._committers.update(self.members, self._closed)
        self.committed, self._log_starts = committed, log_starts
        self.positions = {key: end for member in self.members for key, end in member.positions.items() if end >= 0}
        self._partitions.update(committed, *(member.positions for member in self.members))
        for partition in self.positions:
            self._start_reasons[partition].add("latest")  # only its first start makes a partition new
        accounts = set().union(*(member.received for member in (*self.members, *self._closed)))
        received = self.received
        for record in self._written:
            is_current = record.fate in ("", "compaction", *DELETIONS) and self.plan.commit != "never"
            if is_current and record.value in accounts and record.offset < self._confirmed_end(record.partition):
                self.consumed.add(record)
            if record in self.consumed or not (record.fate or self._may_have_passed(record)):
                self.causes.pop(record, None)
        self.missed = {record for record in self._written if record.value not in received and self._is_behind(record)}
        for record in self.missed:
            self._missed_by.setdefault(record, self.owner(record.partition))
        self._closed.clear()
        self._has_rebalanced = False

    def has_outlived(self, partition, offset):
        """Return True if the group had reached this offset in a deleted topic, so that its commit has two meanings."""
        return any(each[:2] == ("recreated", partition) and offset <= each[2] for each in self._reuses)

    def _confirmed_end(self, partition):
        """A consumer can commit its position in a deleted topic once more. That confirms no record of the new one."""
        committed = self.committed.get(partition, 0)
        is_former = any(each[:3] == ("recreated", partition, committed) for each in self._reuses)
        return 0 if is_former and self.positions.get(partition, 0) < committed else committed

    def _reopen(self, partition):
        """Without an offset, the next start decides again which of the stored records the group misses."""
        self.missed = {record for record in self.missed if record.partition != partition or record.fate}

    def _open_records(self, partition):
        return [
            record
            for record in self._written
            if record.partition == partition and not record.fate and record not in self.missed
        ]

    def _explain_automatic_jumps(self, partition, log_start):
        for reason, number, end, first in self._reuses:
            for record in set(self._open_records(partition)).intersection(self._written[first:]):
                if number == partition and record.offset < end:
                    self.causes[record].add(reason)
        owner = self.owner(partition)
        if self.plan.reset == "earliest" or owner is None:
            return
        position, committed = self.positions.get(partition), self.committed.get(partition)
        starts = self._has_rebalanced or position is None
        reasons = set()
        if starts and committed is None:
            self._reopen(partition)
            reasons |= self._start_reasons[partition]
        if any(offset is not None and offset < log_start for offset in (position, committed if starts else None)):
            reasons.add("out-of-range")
        if partition in self._may_be_ahead:
            reasons |= {"out-of-range", self._may_be_ahead[partition]}
            if not owner.is_busy and (committed or 0) <= owner.positions[partition]:
                del self._may_be_ahead[partition]
        for reason in reasons:
            self.note_jump(reason, partition, 0, inf)

    def _may_have_passed(self, record):
        """A busy consumer can jump in the background, and a stopped group without a commit has no position."""
        owner, committed = self.owner(record.partition), self.committed.get(record.partition)
        if owner is None:
            resets_again = self.plan.reset == "latest" and (committed or 0) < self._log_starts[record.partition]
            return committed is None or record.offset < committed or resets_again
        return owner.is_busy or record.offset < max(owner.positions[record.partition], committed or 0)

    def _is_behind(self, record):
        if record.fate:
            return record.fate in DELETIONS and (record in self._deleted or record in self.missed)
        if record.partition in self.positions:
            return record.offset < self.positions[record.partition]
        if record.partition in self.committed:
            # An offset from before a truncation has no effect until a consumer starts, which may notice that.
            is_reused = self.causes[record] == {"truncation"} and record not in self.missed
            return record.offset < self.committed[record.partition] and not is_reused
        return self.plan.reset == "latest" and record in self.missed
