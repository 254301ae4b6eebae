"""A share-partition against a table of single records: members, locks, failed writes, failovers."""

from dataclasses import dataclass

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from minikafka.core.base.errors import KafkaError
from minikafka.core.shares.acquisition import AcquireMode
from minikafka.core.shares.share_partition import RENEW, AcknowledgementBatch, ShareLimits, SharePartition, Transition
from minikafka.core.shares.state_batches import StateBatch, merge_state_batches

_LIMIT, _LOCK_MS = 3, 10
_members = st.sampled_from(["a", "b", "c"])
ACCEPT, RELEASE, REJECT = 1, 2, 3


@dataclass
class _Held:
    member: str
    until_ms: int


class SharePartitionMachine(RuleBasedStateMachine):
    """The log has batches with gaps between them; writes go to a persister, or are lost."""

    def __init__(self) -> None:
        super().__init__()
        self.now_ms = 0
        self.log: list[tuple[int, int]] = [(0, 3), (4, 4), (6, 9)]
        self.end = 10
        self.held: dict[int, _Held] = {}
        self.count: dict[int, int] = {}
        self.written: tuple[StateBatch, ...] = ()
        self.start = self.highest_start = 0
        self.accepted: set[int] = set()
        self.pending: tuple[Transition, list[tuple[int, int]], str] | None = None
        self.begin()

    def begin(self) -> None:
        limits = ShareLimits(_LIMIT, _LOCK_MS, 12, has_dead_letters=True)
        self.share = SharePartition(self.start, self.written, limits)
        self.dead = self.share.take_dead_letters()

    @rule(gap=st.integers(0, 2), size=st.integers(1, 4))
    def produce(self, gap: int, size: int) -> None:
        first = self.end + gap
        self.end = first + size
        self.log.append((first, self.end - 1))

    @rule(
        member=_members,
        records=st.integers(1, 6),
        size=st.integers(1, 4),
        from_start=st.booleans(),
        mode=st.sampled_from(AcquireMode),
    )
    def fetch(self, member: str, records: int, size: int, from_start: bool, mode: AcquireMode) -> None:
        if not self.share.can_acquire:
            return
        # What was read before the others' fetches begins where nothing is to be had any more.
        offset = self.share.start_offset if from_start else self.share.next_fetch_offset()
        batches = [each for each in self.log if each[1] >= offset][:3]
        got = self.share.acquire(
            member, offset, batches, max_records=records, batch_size=size, now_ms=self.now_ms, mode=mode
        )
        if mode is AcquireMode.RECORD_LIMIT:
            assert sum(last - first + 1 for first, last, _ in got) <= records
        for first, last, count in got:
            for at in range(first, last + 1):
                assert at not in self.held, "two members hold one record"
                assert at not in self.accepted, "what is acknowledged came again"
                assert 1 <= count <= _LIMIT
                self.held[at] = _Held(member, self.now_ms + _LOCK_MS)

    @precondition(lambda self: self.pending is None and self.held)
    @rule(data=st.data(), kind=st.sampled_from([ACCEPT, RELEASE, REJECT]), each=st.booleans())
    def acknowledge(self, data: st.DataObject, kind: int, each: bool) -> None:
        first = data.draw(st.sampled_from(sorted(self.held)))
        member = self.held[first].member
        last = first
        while last + 1 in self.held and self.held[last + 1].member == member:
            last += 1
        last = data.draw(st.integers(first, last))
        types = (kind,) * (last - first + 1) if each else (kind,)
        batch = AcknowledgementBatch(first, last, types)
        transition = self.share.acknowledge(member, [batch])
        self.pending = (transition, [(at, kind) for at in range(first, last + 1)], member)

    @precondition(lambda self: self.pending is None and self.held)
    @rule(data=st.data())
    def renew(self, data: st.DataObject) -> None:
        """The lock of one record begins again; nothing is written."""
        at = data.draw(st.sampled_from(sorted(self.held)))
        held = self.held[at]
        batch = AcknowledgementBatch(at, at, (RENEW,))
        assert self.share.acknowledge(held.member, [batch], self.now_ms).batches == []
        if at >= self.share.start_offset:
            held.until_ms = self.now_ms + _LOCK_MS

    @precondition(lambda self: self.dead)
    @rule()
    def bury(self) -> None:
        """The first dead letter was written."""
        letter = self.dead.pop(0)
        assert not self.accepted.intersection(range(letter.first, letter.last + 1))
        self._write(self.share.archive_dead_letters(letter))
        self.share.advance_start_offset()

    @precondition(lambda self: self.pending is None)
    @rule(member=_members)
    def leave(self, member: str) -> None:
        transition = self.share.release_acquired_records(member)
        mine = [at for at, held in self.held.items() if held.member == member]
        if transition.batches:
            self.pending = (transition, [(at, RELEASE) for at in mine], member)

    @precondition(lambda self: self.pending is not None)
    @rule(ok=st.booleans())
    def settle(self, ok: bool) -> None:
        assert self.pending is not None
        transition, said, _ = self.pending
        self.pending = None
        if ok:
            self._write(transition.batches)
            for at, kind in said:
                self.held.pop(at, None)
                if kind == ACCEPT:
                    self.accepted.add(at)
        self.share.complete_transition(transition, ok=ok)
        self.dead += self.share.take_dead_letters()

    @rule(member=_members, first=st.integers(0, 20), size=st.integers(0, 5))
    def lie(self, member: str, first: int, size: int) -> None:
        """A member cannot acknowledge a record that it has not acquired."""
        offsets = range(first, first + size + 1)
        if all(at in self.held and self.held[at].member == member for at in offsets):
            return
        try:
            batch = AcknowledgementBatch(first, first + size, (ACCEPT,))
            transition = self.share.acknowledge(member, [batch])
        except KafkaError:
            return
        mine = [at for at, held in self.held.items() if held.member == member]
        for each in transition.slices:
            assert all(at in mine for at in range(each.first, each.last + 1))
        self.share.complete_transition(transition, ok=False)

    @rule(ms=st.integers(1, 12))
    def wait(self, ms: int) -> None:
        self.now_ms += ms
        batches = self.share.release_expired_locks(self.now_ms)
        being_said = dict(self.pending[1]) if self.pending else {}
        late = [at for at, held in self.held.items() if held.until_ms <= self.now_ms and at not in being_said]
        back = sorted(at for each in batches for at in range(each.first, each.last + 1))
        assert back == sorted(at for at in late if at >= self.highest_start)
        for at in late:
            del self.held[at]
        self._write(batches)
        self.share.advance_start_offset()
        self.dead += self.share.take_dead_letters()

    @precondition(lambda self: self.pending is None)
    @rule()
    def fail_over(self) -> None:
        self.held.clear()
        self.begin()
        # A new leader begins with what was written last.
        self.highest_start = self.share.start_offset

    @rule(size=st.integers(1, 5))
    def delete_records(self, size: int) -> None:
        offset = min(self.end, self.share.start_offset + size)
        self.log = [each for each in self.log if each[1] >= offset]
        self.share.on_log_start_advanced(offset)
        if self.pending is None:
            self.held = {at: held for at, held in self.held.items() if at >= offset}

    def _write(self, batches: list[StateBatch]) -> None:
        self.start = max(self.start, self.share.start_offset)
        self.written = merge_state_batches(self.written, batches, self.start)

    @invariant()
    def holds(self) -> None:
        self.share.check_invariants()
        assert self.share.start_offset >= self.highest_start
        self.highest_start = self.share.start_offset


TestSharePartition = SharePartitionMachine.TestCase
