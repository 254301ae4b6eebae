"""The tasks that members of a streams group get, and the records of that."""

from random import Random

import pytest
from msgspec.structs import replace

from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import JoinAnswer, JoinGroup
from minikafka.core.groups.records.streams_group_records import (
    StreamsAssignment,
    StreamsGroupEpoch,
    StreamsGroupTopology,
    StreamsMemberMetadata,
    StreamsTargetAssignment,
    StreamsTargetEpoch,
    Topology,
)
from minikafka.core.groups.streams.internal_topics import StatusCode
from tests.unit.core.groups.desk import protocols
from tests.unit.core.groups.streams_desk import COUNTING, StreamsDesk, StreamsThread, tasks

ALL = tasks("0_0", "0_1", "1_0", "1_1")


def test_the_first_member_gets_all_tasks() -> None:
    """Its heartbeat writes the records in Kafka's order; the group begins at epoch 2."""
    desk = StreamsDesk()
    thread = desk.thread("a")
    assert (thread.epoch, thread.owned.active, desk.state()) == (2, ALL, "Stable")
    assert [type(record) for record in desk.log] == [
        StreamsMemberMetadata,
        StreamsGroupTopology,
        StreamsGroupEpoch,
        StreamsTargetAssignment,
        StreamsTargetEpoch,
        StreamsAssignment,
    ]
    written = len(desk.log)
    assert thread.beat().assigned is None
    assert len(desk.log) == written


def test_a_second_member_gets_tasks_after_the_first_revoked_them() -> None:
    """No task is active at both; `check_invariants` compares them after each heartbeat."""
    desk = StreamsDesk()
    first = desk.thread("a")
    second = desk.thread("b")
    assert (second.owned.active, desk.state()) == (frozenset(), "Reconciling")
    first.beat()
    assert len(first.owned.active) == 2
    assert second.beat().assigned is None
    first.beat()
    second.beat()
    assert first.owned.active | second.owned.active == ALL
    assert desk.state() == "Stable"


def test_tasks_are_not_assigned_until_internal_topics_exist() -> None:
    """The response has the topics to create, with as many partitions as there are tasks."""
    desk = StreamsDesk(ready=False)
    desk.topics(t=3)
    thread = StreamsThread(desk, "a", "a")
    answer = thread.join()
    assert thread.statuses == (StatusCode.MISSING_INTERNAL_TOPICS,)
    assert [(each.name, each.partitions) for each in answer.missing] == [("counts", 3), ("words", 3)]
    assert (thread.owned.active, desk.state()) == (frozenset(), "NotReady")
    desk.topics(t=3, words=3, counts=3)
    thread.beat()
    assert (len(thread.owned.active), thread.statuses, desk.state()) == (6, (), "Stable")


def test_missing_source_topic_revokes_all_tasks_until_it_returns() -> None:
    desk = StreamsDesk()
    thread = desk.thread("a")
    desk.topics(words=2, counts=2)
    thread.beat()
    thread.beat()
    assert thread.statuses == (StatusCode.MISSING_SOURCE_TOPICS,)
    assert (thread.owned.active, desk.state()) == (frozenset(), "NotReady")
    desk.topics(t=2, words=2, counts=2)
    thread.beat()
    assert thread.owned.active == ALL


def test_first_assignment_waits_for_the_initial_delay() -> None:
    desk = StreamsDesk(initial_delay_ms=3_000)
    first, second = desk.thread("a"), desk.thread("b")
    assert first.statuses == second.statuses == (StatusCode.ASSIGNMENT_DELAYED,)
    assert (first.epoch, first.owned.active) == (1, frozenset())
    first.beat()
    desk.advance(3_000)
    first.beat()
    second.beat()
    assert len(first.owned.active) == len(second.owned.active) == 2


def test_new_assignment_waits_for_the_assignment_interval() -> None:
    desk = StreamsDesk(assignment_interval_ms=1_000)
    first, second = desk.thread("a"), desk.thread("b")
    assert second.statuses == (StatusCode.ASSIGNMENT_DELAYED,)
    desk.advance(1_000)
    desk.settle_streams(first, second)
    assert len(second.owned.active) == 2


def test_standby_task_is_assigned_to_a_different_process_than_its_active_task() -> None:
    """Only the tasks with state have them."""
    desk = StreamsDesk(standby_replicas=1)
    threads = [desk.thread("a1", "a"), desk.thread("a2", "a"), desk.thread("b")]
    desk.settle_streams(*threads)
    copies = [*thread.owned.standby for thread in threads]
    assert sorted(copies) == sorted(tasks("1_0", "1_1"))
    for process in ("a", "b"):
        held = [
            task
            for thread in threads
            if thread.process_id == process
            for task in (*thread.owned.active, *thread.owned.standby)
        ]
        assert len(held) == len(set(held))


def test_tasks_of_an_expired_member_are_reassigned() -> None:
    desk = StreamsDesk()
    first, second = desk.thread("a"), desk.thread("b")
    first.beat()
    desk.advance(44_000)
    second.beat()
    desk.advance(2_000)
    second.beat()
    assert (second.owned.active, list(desk.streams().members)) == (ALL, ["b"])


def test_the_last_member_leaves_an_empty_group() -> None:
    """A new coordinator reads the same from the log, and the group can be deleted."""
    desk = StreamsDesk()
    desk.thread("a").leave()
    assert desk.state() == "Empty"
    desk.fail_over()
    assert desk.state() == "Empty"
    [(_, error)] = desk.carry_out(desk.coordinator.delete_groups(("g",)))
    assert error is ErrorCode.NONE
    assert desk.coordinator.list_groups() == ()


def test_static_member_keeps_its_tasks_when_it_rejoins_after_a_temporary_leave() -> None:
    """It can leave with epoch -2 and return with another member id."""
    desk = StreamsDesk()
    first = desk.thread("a", "p", instance_id="i")
    other = desk.thread("b")
    desk.settle_streams(first, other)
    had = first.owned.active
    assert desk.refused(StreamsThread(desk, "c", "p", fields=first.fields).joining()) is (
        ErrorCode.UNRELEASED_INSTANCE_ID
    )
    first.leave(-2)
    epoch = desk.streams().epoch
    back = desk.thread("c", "p", instance_id="i")
    assert (back.owned.active, desk.streams().epoch) == (had, epoch)
    assert desk.refused(first.command(first.epoch)) is ErrorCode.FENCED_INSTANCE_ID


def test_old_instance_id_becomes_free_when_its_member_rejoins_with_a_new_instance_id() -> None:
    desk = StreamsDesk()
    desk.thread("a", instance_id="old")
    desk.thread("a", instance_id="new").leave()
    assert desk.streams().static_members == {}
    assert desk.thread("b", instance_id="old").epoch > 0


def test_one_member_can_request_shutdown_of_the_streams_application() -> None:
    """All members get the status, until the group is empty."""
    desk = StreamsDesk()
    first, second = desk.thread("a"), desk.thread("b")
    first.beat(shuts_down=True)
    second.beat()
    assert StatusCode.SHUTDOWN_APPLICATION in second.statuses
    first.leave()
    second.leave()
    desk.thread("c")
    assert desk.streams().shutdown_member_id is None


def test_heartbeat_returns_partitions_by_endpoint_only_if_the_endpoint_epoch_is_stale() -> None:
    desk = StreamsDesk()
    thread = desk.thread("a", endpoint=("host", 80))
    answer = thread.beat(endpoint_epoch=-1)
    assert answer.endpoints is not None
    [shown] = answer.endpoints
    assert shown.endpoint == ("host", 80)
    assert list(shown.active) == [("t", (0, 1)), ("words", (0, 1))]
    assert thread.beat(endpoint_epoch=answer.endpoint_epoch).endpoints is None


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"rebalance_timeout_ms": -1}, ErrorCode.INVALID_REQUEST),
        ({"topology": None}, ErrorCode.INVALID_REQUEST),
        ({"owned": None}, ErrorCode.INVALID_REQUEST),
        ({"instance_id": " "}, ErrorCode.INVALID_REQUEST),
        ({"topology": Topology(0)}, ErrorCode.INVALID_REQUEST),
        ({"topology": replace(COUNTING, epoch=1)}, ErrorCode.INVALID_REQUEST),
    ],
)
def test_invalid_join_gets_invalid_request(fields: dict[str, object], error: ErrorCode) -> None:
    """The last two would change the topology of the group."""
    desk = StreamsDesk()
    desk.thread("a")
    assert desk.refused(StreamsThread(desk, "b", "b").joining(**fields)) is error


def test_only_the_current_and_previous_member_epochs_are_accepted() -> None:
    """The previous epoch is valid for a member that did not get the last response."""
    desk = StreamsDesk()
    first = desk.thread("a")
    desk.thread("b")
    assert desk.refused(first.command(first.epoch + 5)) is ErrorCode.FENCED_MEMBER_EPOCH
    assert desk.refused(first.command(1)) is ErrorCode.FENCED_MEMBER_EPOCH
    before = first.epoch
    first.beat()
    first.beat()
    assert first.epoch > before
    assert desk.refused(first.command(before)) is ErrorCode.NONE
    assert desk.refused(StreamsThread(desk, "x", "x").command(3)) is ErrorCode.UNKNOWN_MEMBER_ID


def test_old_epoch_commit_is_accepted_only_for_tasks_owned_since_then() -> None:
    desk = StreamsDesk()
    first = desk.thread("a")
    joined = first.epoch
    second = desk.thread("b")
    desk.settle_streams(first, second)
    kept = ("0", 0) in first.owned.active
    mine, other = (first, second) if kept else (second, first)
    since = desk.streams().members[mine.member_id].assigned.active
    assert desk.commit_as(mine.member_id, mine.epoch, 1) is ErrorCode.NONE
    assert desk.commit_as(mine.member_id, mine.epoch + 1, 1) is ErrorCode.STALE_MEMBER_EPOCH
    expected = ErrorCode.NONE if since["0", 0] <= joined else ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as(mine.member_id, joined, 2) is expected
    assert desk.commit_as(other.member_id, joined, 3) is ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as("", -1, 4) is ErrorCode.UNKNOWN_MEMBER_ID


def test_classic_member_can_join_a_streams_group_only_once_it_is_empty() -> None:
    """A group with members keeps its type."""
    desk = StreamsDesk()

    def join_classic() -> JoinAnswer | None:
        answer: Deferred[JoinAnswer] = Deferred()
        command = JoinGroup("g", "", None, "c", "/h", 10_000, 10_000, "consumer", protocols("range"))
        desk.carry_out(desk.coordinator.join_group(command, answer, desk.now))
        return answer.result() if answer.done else None

    thread = desk.thread("a")
    refused = join_classic()
    assert refused is not None
    assert refused.error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    thread.leave()
    assert join_classic() is None
    assert desk.refused(thread.joining()) is ErrorCode.GROUP_ID_NOT_FOUND


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(20))
def test_every_task_is_eventually_assigned_after_random_joins_leaves_and_failovers(seed: int) -> None:
    """All tasks get assigned despite joins, leaves, expired sessions and failovers.

    No task is active at two members; `check_invariants` verifies that after each heartbeat.
    """
    draws = Random(seed)
    desk = StreamsDesk(standby_replicas=draws.randrange(3), initial_delay_ms=500)
    threads: dict[str, StreamsThread] = {}
    for step in range(80):
        kind = draws.random()
        if kind < 0.1 or not threads:
            name = f"m{step}"
            threads[name] = desk.thread(name, draws.choice("pqr"))
        elif kind < 0.14:
            threads.pop(draws.choice(sorted(threads))).leave()
        elif kind < 0.18:
            del threads[draws.choice(sorted(threads))]
        elif kind < 0.22:
            desk.fail_over()
        elif kind < 0.3:
            desk.advance(draws.randrange(5_000))
        else:
            threads[draws.choice(sorted(threads))].beat()
        held = [*thread.owned.active for thread in threads.values()]
        assert len(held) == len(set(held))
        for thread in threads.values():
            thread.beat()
    last = threads or {"last": desk.thread("last")}
    for _ in range(12):
        desk.advance(5_000)
        for thread in last.values():
            thread.beat()
    desk.settle_streams(*last.values())
    found = [*thread.owned.active for thread in last.values()]
    assert sorted(found) == sorted(ALL)
