"""Compares the end of each wait with what the service received and committed.

The rules here are the promises of the waits. They use nothing that the brokers know about clients.
"""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from tests.judges.waits.generated_test import RECOVERY_S, Call, History, Run, Written
from tests.judges.waits.plans import NEW_TOPIC, OUTPUT, Partition
from tests.judges.waits.services import AUTO_COMMIT_MS, PAUSED, Note

EXCEPTIONS = {
    "just stopped": "The service stopped without closing its sockets, and its last fetch is still waiting.",
    "stopped amid work": "The service stopped without closing its sockets, and may have fetched records left.",
    "fetches for nobody": "librdkafka goes on fetching after the application has stopped polling.",
    "moves after fetching": "aiokafka fetches while a slow listener runs, which then seeks or pauses.",
    "namesake": "Another consumer of the topic has the client id of the service, and one of them has joined no group.",
    "seeking namesake": "The service seeks at its start, so it asks for no offset, while a namesake's group starts.",
    "refused": "The answer depends on which of two namesakes' connections is the service's, and the wait says so.",
    "undiscovered topic": "A member of a classic group has not yet noticed a new topic that matches its pattern.",
    "not begun": "A process has not begun to read, so its partitions, isolation level and rebalance are unknown.",
    "own offsets": "With assign() and a seek, only a commit under its client id ties a process to a group's topic.",
    "no commit yet": "A process with assign() that has never committed adds no topic once it has closed.",
    "no group": "A service with assign() has committed nothing, so its group does not exist.",
}
"""The cases in which the brokers cannot know the truth. The docstrings of the waits name them, too."""

FETCH_WAIT_S = 0.5
"""The default of `fetch.max.wait.ms` in all libraries."""


class Verdict(NamedTuple):
    """The judgement of one call.

    Args:
        fault: "early", "needless" for a timeout or a delay although the promise held, or "" if the call was right.
        kind: the circumstances of a fault, by which faults are counted, or the reason why a timeout is permitted.
        exception: a key of `EXCEPTIONS` if one applies.
    """

    step: int
    wait: str
    outcome: str
    fault: str = ""
    kind: str = ""
    exception: str = ""
    details: str = ""

    @property
    def is_wrong(self) -> bool:
        return bool(self.fault) and not self.exception


def judge(history: History) -> Iterator[Verdict]:
    """Yield the verdict on each call."""
    for call in history.calls:
        rules = _Consumed if call.wait == "wait_consumed" else _Ready
        yield Verdict(call.step, call.wait, call.outcome, *rules(history, call).verdict())


class _Rules:
    def __init__(self, history: History, call: Call) -> None:
        self.history = history
        self.plan = history.plan
        self.service = history.plan.service
        self.call = call
        self.run = call.run
        self.has_stopped = call.run.ended <= call.began
        self.notes = [note for note in history.notes if note.process in call.run.processes]

    def receipts(self, record: Written, notes: list[Note]) -> list[Note]:
        return [note for note in notes if note.kind == "received" and note.text == record.value]

    def reading_since(self) -> float:
        """Return a time from which on all members were reading; infinity if they were not when the wait ended."""
        # A later change can be the end of a rebalance that was under way.
        horizon = self.call.ended + self.service.listener_s + self.history.slack_s
        kinds = ("assigned", "revoked", "resumed")
        changes = [note for note in self.notes if note.kind in kinds and note.time < horizon]
        assigned = {note.process for note in changes if note.kind == "assigned"}
        if not assigned or (len(assigned) < len(self.run.processes) and self.service.library != "confluent-consumer"):
            return inf
        last = max(note.time for note in changes)
        return max(last + self.plan.lookup_s, self.history.fault_time + RECOVERY_S if self.had_fault else 0)

    @property
    def had_fault(self) -> bool:
        return self.history.fault_step < self.call.step

    def is_late(self, due: float) -> bool:
        """Return True if the wait timed out or went on, although its promise has held since `due`."""
        if self.call.outcome != "timed out":
            due = max(due, self.call.began)
        return self.call.ended > due + self.history.slack_s

    def moves_after_fetching(self) -> bool:
        service = self.service
        is_concurrent = service.library == "aiokafka" and service.selection != "assign" and service.listener_s > 0
        return is_concurrent and bool(service.seek or service.paused_s)

    def has_namesake(self, topic: str) -> bool:
        """Return True if the brokers may confuse the service with the bystander. They can tell members apart."""
        other = self.plan.bystander
        return (
            other is not None
            and topic in other.topics
            and "assign" in (other.selection, self.service.selection)
            and other.client_id in {member.client_id for member in self.plan.members}
        )

    def seeks_beside_a_starting_namesake(self, topic: str) -> bool:
        """Return True if either of two consumers may be the service, until a commit shows which one."""
        other, (first, second, *_) = self.plan.bystander, self.plan.steps
        is_at_once = {first.action, second.action} == {"start", "start_bystander"} and not first.seconds
        return (
            bool(self.service.seek)
            and (first.action == "start_together" or is_at_once)
            and other is not None
            and topic in other.topics
            and other.client_id in {member.client_id for member in self.plan.members}
        )

    def has_late_namesake_without_group(self, topic: str) -> bool:
        """Return True if nothing but its client id is known of a consumer that began with the service."""
        other = self.plan.bystander
        is_early = self.plan.steps[0].seconds > 0
        return self.has_namesake(topic) and other is not None and other.selection == "assign" and not is_early


class _Ready(_Rules):
    """The next record reaches the service, and the wait returns as soon as the service is reading."""

    def verdict(self) -> tuple[str, ...]:
        call = self.call
        if call.members is not None:
            return () if call.outcome == "timed out" else ("early", "other number of members")
        if self.has_stopped:
            if call.outcome == "timed out":
                return ()
            return "early", f"service ended by {self.run.ending}", self._excuse_for_stopped()
        lost = [probe for probe in call.probes if not self.receipts(probe, self.notes)]
        if lost and call.outcome != "timed out":
            return "early", self._circumstance(lost[0]), self._excuse_for_lost(lost[0]), f"lost {lost}"
        is_paused = self.service.paused_s == inf
        if not lost and not is_paused and self.is_late(self.reading_since()):
            kind = "after a fault" if self.had_fault else "service is reading"
            return "needless", kind, "", f"{call.outcome}: {call.message}"
        return ()

    def _circumstance(self, lost: Written) -> str:
        service = self.service
        if service.paused_s and lost.partition == PAUSED:
            return "paused partition"
        if service.listener_s > 5:
            return "slow listener"
        has_committed = lost.partition in self.plan.old_commits or self.run is not self.history.runs[0]
        return "old commit, or a restart" if has_committed else "no position yet"

    def _excuse_for_stopped(self) -> str:
        if self.run.ending != "cancel":
            return ""
        if self.service.library.startswith("confluent"):
            return "fetches for nobody"
        if self.call.began < self.run.ended + FETCH_WAIT_S + 0.1:
            return "just stopped"
        if self._may_have_records_left(self.run):
            return "stopped amid work"
        return "namesake" if all(map(self.has_late_namesake_without_group, self.service.topics)) else ""

    def _may_have_records_left(self, run: Run) -> bool:
        """Return True if one of the last two fetches of a cancelled run may have returned records."""
        notes = [note for note in self.history.notes if note.process in run.processes]
        for record in self.history.written:
            if record.time > run.ended + FETCH_WAIT_S or record.partition not in self.plan.partitions:
                continue
            receipts = self.receipts(record, notes)
            if not receipts and (record.step > run.step or self.service.reset == "earliest"):
                return True
            if any(note.time > run.ended - 2 * FETCH_WAIT_S for note in receipts):
                return True
        return False

    def _excuse_for_lost(self, lost: Written) -> str:
        if self.moves_after_fetching():
            return "moves after fetching"
        if self.has_late_namesake_without_group(lost.partition[0]):
            return "namesake"
        has_committed = any(note.kind == "committing" and note.time < self.call.ended for note in self.notes)
        if self.service.paused_s and self.seeks_beside_a_starting_namesake(lost.partition[0]) and not has_committed:
            return "seeking namesake"
        joined = {note.process for note in self.notes if note.time < self.call.ended}
        if (
            self.call.wait == "wait_for_reader"
            and self.service.selection != "assign"
            and len(joined) < len(self.run.processes)
        ):
            return "not begun"
        earlier = [run for run in self.history.runs if run.ending == "cancel" and run.ended <= self.run.started]
        if earlier and self.service.library.startswith("confluent"):
            return "fetches for nobody"
        if self.call.wait == "wait_for_reader" and any(map(self._may_have_records_left, earlier)):
            return "stopped amid work"
        return "just stopped" if earlier and self.call.began < earlier[-1].ended + FETCH_WAIT_S + 0.1 else ""


class _Consumed(_Rules):
    """The group has committed all that it is going to read, and the wait returns as soon as that is so."""

    def verdict(self) -> tuple[str, ...]:
        call = self.call
        if call.committed is None:
            return ()
        records = self._records_that_count()
        left = [record for record in records if not self._is_committed(record)]
        owed = [record for record in left if self._is_going_to_read(record)]
        if owed and call.outcome != "timed out":
            excuses = [self._excuse_for_early(record) for record in owed]
            record = owed[excuses.index(min(excuses))]
            return "early", self._circumstance(record), min(excuses), f"not committed: {record}; {call.committed}"
        if call.outcome != "timed out":
            if fault := self._compare_with_log(records):
                return fault
        elif self._may_fail(records):
            return "", "records that the service never received"
        if all(map(self._never_reads, left)) and self.is_late(self._done_since(records)):
            kind = "skipped records" if left else "all is committed"
            if not left and self.plan.topics_argument:
                kind = "other topics than those named"
            kind += ", service has stopped" if self.has_stopped else ""
            return "needless", kind, self._excuse_for_needless(left), f"{call.outcome}: {call.message}"
        return ()

    def _compare_with_log(self, records: list[Written]) -> tuple[str, ...]:
        """Check that a wait which has returned has left out only the records that a first start or a seek excuses."""
        for record in self._unread(records):
            if not self._counts(record.partition) or record.how == "aborted":
                continue
            excuse = "namesake" if any(map(self.has_namesake, self.service.topics)) else ""
            details = f"not read: {record}; {self.call.committed}"
            is_uncommitted = record.offset in self.call.uncommitted.get(record.partition, ())
            if not self._has_consumed() and not self.service.seek:
                return "early", "nothing was consumed", excuse, details
            if is_uncommitted and self._is_rewound and not self.service.seek:
                return "early", "rewound offsets", "", details
            if self._follows_first_start(record) and not self.service.seek:
                return "early", "skipped by a restart", excuse, details
        return ()

    def _may_fail(self, records: list[Written]) -> bool:
        """Return True if the rules permit a timeout, although the service has nothing left to read."""
        unread = [record for record in self._unread(records) if not self._is_invisible(record)]
        is_restart = self.run is not self.history.runs[0]
        return (bool(unread) and not self._has_consumed()) or (
            is_restart and any(record.step > self.history.runs[0].step for record in unread)
        )

    def _unread(self, records: list[Written]) -> list[Written]:
        """Return the records that the service has not received, and that no commit of the test has covered."""
        old_commits = {} if self._is_rewound else self.plan.old_commits
        return [
            record
            for record in records
            if record.offset >= old_commits.get(record.partition, 0) and not self.receipts(record, self.history.notes)
        ]

    def _has_consumed(self) -> bool:
        """Return True if a commit covers a record that the service has received."""
        assert self.call.committed is not None
        return any(
            note.kind == "received" and self.call.committed.get((note.topic, note.partition), 0) > note.offset
            for note in self.history.notes
        )

    def _follows_first_start(self, record: Written) -> bool:
        """Return True if the group was known to be reading before the record was written."""
        return record.partition in self.plan.partitions and any(
            call.wait == "wait_for_group" and call.outcome == "returned" and call.step < record.step
            for call in self.history.calls
        )

    def _counts(self, partition: Partition) -> bool:
        """Return True if a commit or a subscription has shown that the group reads a partition."""
        assert self.call.committed is not None
        if partition[0] not in (self.plan.topics_argument or partition[:1]):
            return False
        if partition in self.call.committed:
            return True
        notes = [note for note in self.history.notes if note.time < self.call.ended]
        if self.service.selection != "assign":
            return partition in self.plan.partitions and any(note.kind == "assigned" for note in notes)
        # Unless it seeks, a consumer asks for the offsets of all its partitions.
        return not self.service.seek and any(
            partition in member.partitions and process in self._committers()
            for process, member in zip(self.run.processes, self.plan.members, strict=True)
        )

    def _committers(self) -> set[int]:
        """Return the processes that have received a record which is now committed."""
        assert self.call.committed is not None
        return {
            note.process
            for note in self.notes
            if note.kind == "received" and self.call.committed.get((note.topic, note.partition), 0) > note.offset
            if note.time < self.call.ended
        }

    @property
    def _is_rewound(self) -> bool:
        return self.history.rewind_step < self.call.step

    def _records_that_count(self) -> list[Written]:
        """Return the acknowledged records, except those in or behind an open transaction."""
        records, blocked = [], set()
        for record in self.history.written:
            topic = record.partition[0]
            if record.how == "open":
                blocked.add(record.partition)
            is_named = topic in (self.plan.topics_argument or [topic])
            if record.step < self.call.step and record.partition not in blocked and is_named:
                records.append(record)
        return records

    def _is_committed(self, record: Written) -> bool:
        assert self.call.committed is not None
        if self.call.committed.get(record.partition, 0) <= record.offset:
            return False
        if self.service.commit == "auto" or self.plan.old_commits.get(record.partition, 0) > record.offset:
            return True  # the library commits without telling the service
        return any(
            note.kind == "committing" and (note.topic, note.partition) == record.partition
            for note in self.history.notes
            if note.offset >= record.offset and note.time <= self.call.ended
        )

    def _is_going_to_read(self, record: Written) -> bool:
        if self.receipts(record, self.notes):
            return True
        if not self.has_stopped or self._is_invisible(record):
            return False
        # A service that has stopped was going to read all that follows its position.
        has_position = self.reading_since() < self.run.ended and record.partition in self.plan.partitions
        return (has_position and not self._begins_at_end(record) and not self._is_paused(record)) or any(
            note.kind == "received" and (note.topic, note.partition) == record.partition
            for note in self.notes
            if note.offset < record.offset
        )

    def _is_paused(self, record: Written) -> bool:
        return bool(self.service.paused_s) and record.partition == PAUSED

    def _begins_at_end(self, record: Written) -> bool:
        if self.service.seek:
            return self.service.seek == "end"
        return self.service.reset == "latest" and record.partition not in self.plan.old_commits and not self._is_rewound

    def _is_invisible(self, record: Written) -> bool:
        is_foreign = record.partition not in self.plan.partitions and record.partition[0] != NEW_TOPIC
        return is_foreign or (record.how == "aborted" and self.service.isolation == "read_committed")

    def _never_reads(self, record: Written) -> bool:
        """Return True only if that is certain. For some records, either end of the wait is right."""
        if self._is_invisible(record):
            return True
        if self.receipts(record, self.history.notes) or self._is_paused(record):
            return False
        if self._is_rewound and self.has_stopped:
            return False  # the reset is for the next run
        assert self.call.committed is not None
        resumes = not self.service.seek and record.partition in self.call.committed
        return self._begins_at_end(record) and not resumes and record.step < self.run.step and not self._was_cut_short()

    def _was_cut_short(self) -> bool:
        """Return True if the service may have stopped before it had all its positions."""
        return self.has_stopped and self.reading_since() + 1 > self.run.ended

    def _done_since(self, records: list[Written]) -> float:
        if self.has_stopped:
            since = self.run.ended - self.history.slack_s  # nothing can change any more
            return max(since, self.history.fault_time + RECOVERY_S if self.had_fault else -inf)
        values = {record.value for record in records}
        handled = [
            note.time + AUTO_COMMIT_MS / 1000
            for note in self.notes
            if note.kind == "handled" and note.text in values and note.time < self.call.ended + self.history.slack_s
        ]
        return max([self.reading_since(), *handled])

    def _circumstance(self, record: Written) -> str:
        if record.how == "aborted":
            return "aborted record with read_uncommitted"
        if record.how == "acks=1" and self.had_fault:
            return "acks=1 after a fault"
        if record.partition[0] == NEW_TOPIC:
            return "new topic"
        return f"{self.service.selection}()"

    def _excuse_for_early(self, record: Written) -> str:
        service = self.service
        if record.partition[0] == NEW_TOPIC and service.library != "confluent-consumer":
            reads_it = any(note.topic == NEW_TOPIC and note.time < self.call.ended for note in self.notes)
            return "" if reads_it else "undiscovered topic"
        topic = record.partition[0]
        if excuse := self._excuse_by_namesake(record):
            return excuse
        if self.moves_after_fetching() and service.seek == "beginning":
            return "moves after fetching"
        if self._is_rewound and record.how != "aborted":
            return ""
        if not any(note.time < self.call.ended for note in self.notes):
            return "not begun"
        if self._is_untied(topic):
            return "own offsets"
        if service.selection == "assign" or record.how == "aborted":
            receipts = self.receipts(record, self.notes)
            # With assign(), the first record of another partition shows that the process has begun.
            has_begun = any(
                note.kind == "received" and note.process == receipts[0].process and note.time < self.call.ended
                for note in (self.notes if receipts else ())
                if record.how != "aborted" or (note.topic, note.partition) == record.partition
            )
            if not has_begun and not self.has_stopped:
                return "not begun"
        is_new_topic = all(partition[0] != topic for partition in self.call.committed or ())
        if service.selection == "assign" and is_new_topic and len(self._committers()) < len(self.run.processes):
            return "no commit yet" if self.has_stopped else ""
        return ""

    def _excuse_by_namesake(self, record: Written) -> str:
        topic = record.partition[0]
        if self.has_late_namesake_without_group(topic) or (record.how == "aborted" and self.has_namesake(topic)):
            return "namesake"
        return ""

    def _is_untied(self, topic: str) -> bool:
        """Return True if no request of some process has shown that it reads this topic for the group."""
        if self.service.selection != "assign" or not self.service.seek:
            return False
        assert self.call.committed is not None
        return (
            self.service.commit == "transaction"  # the producer has a client id of its own
            or len(self._committers()) < len(self.run.processes)
            or all(partition[0] != topic for partition in self.call.committed)
        )

    def _excuse_for_needless(self, left: list[Written]) -> str:
        other = self.plan.bystander
        has_shared_id = other is not None and other.client_id in {member.client_id for member in self.plan.members}
        if has_shared_id and self.call.outcome == "timed out" and "client.id of their own" in self.call.message:
            return "refused"
        if self.service.selection == "assign" and not self.call.committed:
            return "no group"
        left = [record for record in left if record.partition[0] != OUTPUT]
        if any(self._is_untied(record.partition[0]) for record in left):
            return "own offsets"
        if any(self.has_namesake(record.partition[0]) for record in left):
            return "namesake"
        return "moves after fetching" if left and self.moves_after_fetching() else ""
