"""The group coordinator of one `__consumer_offsets` partition: loading, writing and resigning."""

import asyncio

import pytest

from minikafka.broker.coordinators.coordinator_runner import append_error_to_coordinator_error
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.broker.partition import Partition
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit, PartitionResult
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.state.group_limits import GroupLimits
from minikafka.core.records.record_parser import decode_records
from tests.support.broker_stub import BrokerStub
from tests.support.group_stub import coordinating, joining


def commit(stub: BrokerStub, offset: int, group_id: str = "g") -> Deferred[tuple[PartitionResult, ...]]:
    """Commit an offset of t-0 for a group."""
    command = CommitOffsets(group_id, -1, "", None, (OffsetToCommit("t", 0, offset),))
    return stub.groups.run_write_operation("g", lambda groups, now: groups.commit_offsets(command, now))


def committed(stub: BrokerStub) -> int | None:
    """Return what OffsetFetch would show."""
    found = (
        stub.groups.runner_for("g").run_read_operation(lambda groups: groups.committed_offsets_of("g")).get(("t", 0))
    )
    return None if found is None else found.offset


def hosted(stub: BrokerStub) -> Partition:
    """Return the replica that holds group g."""
    return stub.hosted(OFFSETS_TOPIC)


def error_of(deferred: Deferred[object]) -> ErrorCode:
    """Return what a value failed with."""
    with pytest.raises(KafkaError) as caught:
        deferred.result()
    return caught.value.code


async def test_commit_is_answered_when_all_in_sync_replicas_have_it() -> None:
    """As a produce with acks=all: until then nobody sees it (G4)."""
    stub = await coordinating(replicas=(1, 2, 3))
    answer = commit(stub, 5)
    assert (answer.done, committed(stub)) == (False, None)
    stub.followed(OFFSETS_TOPIC)
    assert answer.result() == (PartitionResult("t", 0, ErrorCode.NONE),)
    assert committed(stub) == 5
    stub.close()


async def test_offsets_of_one_commit_are_written_in_one_batch() -> None:
    """This makes the commit atomic."""
    stub = await coordinating()
    offsets = tuple(OffsetToCommit("t", index, 1) for index in (0, 1))
    command = CommitOffsets("g", -1, "", None, offsets)
    stub.groups.run_write_operation("g", lambda groups, now: groups.commit_offsets(command, now))
    [batch] = hosted(stub).log.batches()
    records = decode_records(batch)
    stub.close()
    assert len(records) == 2
    assert {each.timestamp_ms for each in records} == {stub.clock.wall_ms()}


async def test_offset_commits_and_reads_awaiting_replication_are_answered_in_arrival_order() -> None:
    """Reads are answered in log order too, because they may have seen uncommitted state."""
    stub = await coordinating(replicas=(1, 2))
    order: list[str] = []
    commit(stub, 5).on_done(lambda done: order.append("first"))
    stub.groups.runner_for("g").read_after_pending_writes(lambda groups: None).on_done(
        lambda done: order.append("reader")
    )
    commit(stub, 6).on_done(lambda done: order.append("second"))
    assert order == []
    stub.followed(OFFSETS_TOPIC)
    stub.close()
    assert order == ["first", "reader", "second"]


async def test_require_stable_offset_read_waits_until_pending_commits_are_replicated() -> None:
    """This implements `require_stable` (KIP-447)."""
    stub = await coordinating(replicas=(1, 2))
    commit(stub, 5)
    stable = stub.groups.runner_for("g").read_after_pending_writes(
        lambda groups: groups.committed_offsets_of("g")["t", 0].offset
    )
    assert (stable.done, committed(stub)) == (False, None)
    stub.followed(OFFSETS_TOPIC)
    stub.close()
    assert stable.result() == 5


async def test_commit_under_min_isr_gets_coordinator_not_available() -> None:
    stub = await coordinating(replicas=(1, 2), **{"min.insync.replicas": 2})
    stub.fence(2)
    assert error_of(commit(stub, 5)) == ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert hosted(stub).log.log_end_offset == 0
    assert stub.groups.runner_for("g").run_read_operation(lambda groups: groups.classic_group("g")) is None
    stub.close()


@pytest.mark.realtime
async def test_timed_out_offset_commit_fails_but_takes_effect_once_it_is_replicated() -> None:
    """offsets.commit.timeout.ms; an indefinite failure, like any of acks=all."""
    stub = await coordinating(replicas=(1, 2), **{"offsets.commit.timeout.ms": 10})
    answer = commit(stub, 5)
    stub.clock.advance(10)
    await asyncio.sleep(0.02)
    assert error_of(answer) == ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert committed(stub) is None
    stub.followed(OFFSETS_TOPIC)
    stub.close()
    assert committed(stub) == 5


async def test_pending_requests_get_not_coordinator_when_leadership_is_lost() -> None:
    stub = await coordinating(replicas=(1, 2), **{"group.initial.rebalance.delay.ms": 60_000})
    waiting = joining(stub, 3)
    await asyncio.sleep(0)
    answer = commit(stub, 5, "h")
    partition = stub.groups.runner_for("g")
    stub.fence(1)
    assert error_of(answer) == ErrorCode.NOT_COORDINATOR
    assert (await waiting).error_code.value == ErrorCode.NOT_COORDINATOR
    assert partition.closed
    with pytest.raises(KafkaError, match="NOT_COORDINATOR"):
        stub.groups.runner_for("g")
    stub.close()


def again(stub: BrokerStub) -> GroupCoordinatorRunner:
    """Let the partition be loaded as by a new leader, from the same log."""
    partition = hosted(stub)
    assert partition.leader is not None
    partition.leader.tenure = object()
    stub.groups.on_partition_role_change(partition)
    return stub.groups.runner_for("g")


async def test_new_coordinator_loads_the_latest_committed_offset() -> None:
    stub = await coordinating()
    for offset in (5, 9, 7):
        commit(stub, offset)
    assert not again(stub).loading
    assert committed(stub) == 7
    stub.close()


async def test_new_coordinator_shows_an_offset_only_when_it_is_replicated() -> None:
    """Its high watermark may lag behind what the old leader has answered."""
    stub = await coordinating(replicas=(1, 2))
    commit(stub, 5)
    fresh = again(stub)
    assert not fresh.loading
    assert committed(stub) is None
    stub.followed(OFFSETS_TOPIC)
    assert committed(stub) == 5
    stub.close()


async def test_isr_change_does_not_reload_the_coordinator() -> None:
    stub = await coordinating(replicas=(1, 2))
    before = stub.groups.runner_for("g")
    stub.fence(2)
    assert stub.groups.runner_for("g") is before
    assert commit(stub, 5).done, "a sole in-sync replica commits at once"
    stub.close()


@pytest.mark.realtime
async def test_join_completes_after_the_initial_rebalance_delay_without_further_requests() -> None:
    stub = await coordinating(**{"group.initial.rebalance.delay.ms": 5})
    waiting = joining(stub, 3)
    await asyncio.sleep(0)
    assert not waiting.done()
    stub.clock.advance(5)
    assert (await waiting).generation_id == 1
    stub.close()


@pytest.mark.parametrize(
    ("code", "want"),
    [
        (ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.COORDINATOR_NOT_AVAILABLE),
        (ErrorCode.REQUEST_TIMED_OUT, ErrorCode.COORDINATOR_NOT_AVAILABLE),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR),
        (ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NOT_COORDINATOR),
        (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.UNKNOWN_SERVER_ERROR),
        (ErrorCode.ILLEGAL_GENERATION, ErrorCode.ILLEGAL_GENERATION),
    ],
)
def test_offsets_log_append_errors_are_mapped_to_coordinator_error_codes(code: ErrorCode, want: ErrorCode) -> None:
    """A consumer knows nothing of the partition behind its group."""
    assert append_error_to_coordinator_error(code) == want


class Looking:
    """An observer that records its calls."""

    def __init__(self) -> None:
        self.heard: list[object] = []

    def on_group_command_accepted(self, groups: object, command: object, now: object) -> None:
        """Record a command."""
        self.heard.append(command)

    def on_group_state_changed(self, groups: object, decision: object, answer: object) -> None:
        """Record a decision, or progress of the log."""
        self.heard.append("decided" if decision is not None else "heard from the log")


async def test_observer_is_notified_of_an_accepted_offset_commit_but_not_of_a_rejected_one() -> None:
    stub = await coordinating(replicas=(1, 2))
    looking = Looking()
    partition = hosted(stub)
    watched = GroupCoordinatorRunner(
        partition,
        GroupCoordinator(GroupLimits.from_config(stub.config), stub.seeds),
        stub.replicas,
        commit_timeout_ms=5_000,
        observer=looking,  # type: ignore[arg-type]
    )
    command = CommitOffsets("g", -1, "", None, (OffsetToCommit("t", 0, 5),))
    watched.run_write_operation(lambda groups, now: groups.commit_offsets(command, now))
    late = CommitOffsets("g", 3, "a", None, (OffsetToCommit("t", 0, 5),))
    with pytest.raises(KafkaError):
        watched.run_write_operation(lambda groups, now: groups.commit_offsets(late, now))
    stub.followed(OFFSETS_TOPIC)
    watched.close()
    stub.close()
    assert looking.heard == ["heard from the log", command, "decided", "heard from the log"]
