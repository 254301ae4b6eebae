"""The share coordinator: storing share-partition state and fencing old writers."""

from uuid import UUID

import pytest

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.shares.share_coordinator import ShareCoordinator, WriteShareState
from minikafka.core.shares.share_state_records import (
    ShareKey,
    ShareRecord,
    ShareSnapshot,
    ShareUpdate,
    StoredShareState,
)
from minikafka.core.shares.state_batches import StateBatch

TOPIC = UUID(int=7)
KEY = ShareKey("g", TOPIC, 0)
NOW = Moment(0, 1_000)
ACKED = StateBatch(0, 4, 2, 1)


class Desk:
    """A coordinator whose decisions are in the log at once."""

    def __init__(self, updates_per_snapshot: int = 500) -> None:
        self.log: list[ShareRecord] = []
        self.machine = self._machine(updates_per_snapshot)

    def _machine(self, updates: int) -> ShareCoordinator:
        machine = ShareCoordinator(updates, lambda topic_id, partition: (topic_id, partition) == (TOPIC, 0))
        machine.on_loaded(NOW)
        return machine

    def do(self, decision: Decision[object]) -> object:
        """Write a decision's records, return its answer."""
        self.log += decision.records
        self.machine.replay(decision.records)
        self.machine.commit(decision.records)
        return decision.result

    def begin(self, state_epoch: int = 1, start: int = 0) -> None:
        """Initialize the share-partition."""
        self.do(self.machine.initialize_state(KEY, state_epoch, start, NOW))

    def write(self, *batches: StateBatch, leader: int = 0, state: int = 1, start: int = 0) -> None:
        """Write as a leader."""
        self.do(self.machine.write_state(WriteShareState(KEY, state, leader, start, batches), NOW))

    def read(self, leader: int = 0) -> StoredShareState:
        """Read as a leader."""
        found = self.do(self.machine.read_state(KEY, leader, NOW))
        assert isinstance(found, StoredShareState)
        return found

    def load(self) -> ShareCoordinator:
        """Return a coordinator that has the log, and nothing else."""
        machine = self._machine(500)
        machine.replay(self.log)
        return machine


def refusal(call: object) -> ErrorCode:
    """Return the code that a call is refused with."""
    assert callable(call)
    with pytest.raises(KafkaError) as caught:
        call()
    return caught.value.code


def test_read_returns_the_merged_state_of_all_writes() -> None:
    desk = Desk()
    desk.begin(start=3)
    assert desk.read().start_offset == 3
    desk.write(StateBatch(3, 4, 0, 1), start=3)
    desk.write(StateBatch(4, 6, 2, 1), start=4)
    found = desk.read()
    assert (found.start_offset, found.batches) == (4, (StateBatch(4, 6, 2, 1),))
    assert isinstance(desk.log[-1], ShareUpdate)


def test_reading_or_writing_uninitialized_share_state_gets_invalid_request() -> None:
    """Summary and delete requests succeed nevertheless (KIP-932)."""
    desk = Desk()
    assert refusal(desk.read) is ErrorCode.INVALID_REQUEST
    assert refusal(desk.write) is ErrorCode.INVALID_REQUEST
    assert desk.do(desk.machine.read_state_summary(KEY)) is None
    assert desk.machine.delete_state(KEY).records == ()


def test_read_with_a_newer_leader_epoch_fences_the_old_leader() -> None:
    desk = Desk()
    desk.begin()
    desk.read(leader=5)
    desk.read(leader=6)
    assert refusal(lambda: desk.write(ACKED, leader=5)) is ErrorCode.FENCED_LEADER_EPOCH
    assert refusal(lambda: desk.read(leader=5)) is ErrorCode.FENCED_LEADER_EPOCH
    desk.write(ACKED, leader=6)
    assert desk.read(leader=6).batches == (ACKED,)


def test_reinitialization_clears_state_and_fences_the_old_state_epoch() -> None:
    desk = Desk()
    desk.begin()
    desk.write(ACKED)
    desk.begin(state_epoch=2, start=9)
    assert refusal(lambda: desk.write(ACKED, state=1)) is ErrorCode.FENCED_STATE_EPOCH
    assert refusal(lambda: desk.begin(state_epoch=1)) is ErrorCode.FENCED_STATE_EPOCH
    assert (desk.read().start_offset, desk.read().batches) == (9, ())


def test_unknown_partitions_are_refused() -> None:
    desk = Desk()
    other = ShareKey("g", TOPIC, 1)
    unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert refusal(lambda: desk.machine.initialize_state(other, 0, 0, NOW)) is unknown
    assert refusal(lambda: desk.machine.read_state_summary(other)) is unknown
    negative = ShareKey("g", TOPIC, -1)
    assert refusal(lambda: desk.machine.delete_state(negative)) is ErrorCode.INVALID_REQUEST


def test_snapshot_is_written_after_the_configured_number_of_updates() -> None:
    desk = Desk(updates_per_snapshot=2)
    desk.begin()
    for offset in range(3):
        desk.write(StateBatch(offset, offset, 2, 1))
    last = desk.log[-1]
    assert isinstance(last, ShareSnapshot)
    assert last.value is not None
    assert (last.value.snapshot_epoch, last.value.batches) == (1, (StateBatch(0, 2, 2, 1),))


def test_replay_restores_share_state_and_leader_epoch() -> None:
    desk = Desk()
    desk.begin()
    desk.read(leader=5)
    desk.write(ACKED, leader=5)
    later = desk.load()
    assert later.read_state(KEY, 5, NOW) == desk.machine.read_state(KEY, 5, NOW)
    assert refusal(lambda: later.read_state(KEY, 4, NOW)) is ErrorCode.FENCED_LEADER_EPOCH


def test_share_state_is_removed_by_delete_request_or_topic_deletion() -> None:
    desk = Desk()
    desk.begin()
    desk.do(desk.machine.delete_state(KEY))
    assert desk.do(desk.machine.read_state_summary(KEY)) is None
    desk.begin()
    desk.do(desk.machine.on_topics_removed([TOPIC]))
    assert desk.load().read_state_summary(KEY).result is None


@pytest.mark.parametrize("updates_per_snapshot", [500, 0])
def test_share_state_write_with_an_older_start_offset_does_not_lower_the_stored_one(updates_per_snapshot: int) -> None:
    """The state below the start offset is already discarded."""
    desk = Desk(updates_per_snapshot)
    desk.begin()
    desk.write(ACKED, start=5)
    desk.write(StateBatch(2, 2, 0, 1), StateBatch(7, 7, 2, 1), start=2)
    for share in (desk.read(), desk.load()._shares[KEY]):
        assert (share.start_offset, share.batches) == (5, (StateBatch(7, 7, 2, 1),))
    desk.begin(state_epoch=2, start=0)
    assert desk.read().start_offset == 0
