"""Planted bugs of group coordinators and of their log.

`consumer_group` has those of the consumer protocol, such as M80: a partition is
assigned before its previous owner has given it up. The coordinator of the classic protocol does
not track what members give up, so `late-member-stays` is its counterpart here.
"""

from typing import Any
from unittest.mock import patch

from msgspec.structs import replace

from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.core.base.decisions import NOTHING
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups import committed_offsets
from minikafka.core.groups.classic import rebalance, syncing
from minikafka.core.groups.group_commands import SyncAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.core.log.partition_log import PartitionLog
from tests.trials.mutations.mutation import (
    Mutation,
    Patch,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
    with_groups,
)


@patch_by_wrapping(GroupCoordinator, "_replay_group")
def _replay_group_that_loads_generation_0(original: Any, self: Any, record: Any) -> None:
    original(self, record)
    group = self.classic_group(record.group_id)
    if group is not None:
        group.generation_id = 0


@patch_by_wrapping(committed_offsets, "commit_offsets")
def _commit_offsets_that_lets_any_generation_commit(original: Any, table: Any, command: Any, now: Any) -> Any:
    group = table.groups.get(command.group_id)
    wanted = command
    if group is not None and group.members and command.generation_id >= 0:
        known = command.member_id in group.members
        member_id = command.member_id if known else next(iter(group.members))
        wanted = replace(command, member_id=member_id, group_instance_id=None, generation_id=group.generation_id)
    return original(table, wanted, now)


@patch_by_wrapping(GroupCoordinatorRunner, "_load_state_from_log")
def _load_that_replays_log_backwards(original: Any, self: Any) -> None:
    forwards = PartitionLog.batches
    with patch.object(PartitionLog, "batches", lambda log: reversed(list(forwards(log)))):
        original(self)


def _bug_that_hands_out_former_assignments() -> list[Patch]:
    original = syncing.sync_group

    def sync_group_with_former_assignment(table: Any, command: Any, answer: Any, now: Any) -> Any:
        group = table.groups.get(command.group_id)
        leader = None if group is None else group.members.get(group.leader)
        if (
            leader is None
            or group.state is not GroupState.COMPLETING_REBALANCE
            or group.leader == command.member_id
            or command.generation_id != group.generation_id
            or not leader.assignment
        ):
            return original(table, command, answer, now)
        group.pending_syncs.pop(command.member_id, None)
        answer.set_result(SyncAnswer(ErrorCode.NONE, group.protocol_type, group.protocol_name, leader.assignment))
        return NOTHING

    return [
        (syncing, "sync_group", sync_group_with_former_assignment),
        (rebalance, "reset_assignment_and_send_error", rebalance.send_assignment),
    ]


@patch_by_wrapping(rebalance, "complete_join_phase")
def _complete_join_phase_that_keeps_members_that_did_not_rejoin(original: Any, table: Any, group: Any, now: Any) -> Any:
    late = [member for member in group.members.values() if member.awaiting_join is None]
    decision = original(table, group, now)
    for member in late:
        group.members.setdefault(member.member_id, member)
    return decision


def _bug_that_ignores_heartbeats() -> list[Patch]:
    def without_extending_sessions(module: Any, name: str) -> list[Patch]:
        def call(original: Any, *arguments: Any) -> Any:
            with patch.object(module, "schedule_heartbeat_timeout", lambda *arguments: None):
                return original(*arguments)

        return patch_by_wrapping(module, name)(call)()

    # A commit counts as a heartbeat.
    return [
        *without_extending_sessions(syncing, "handle_heartbeat"),
        *without_extending_sessions(committed_offsets, "_check_may_commit"),
    ]


@patch_by_wrapping(ClassicGroup, "replace_static_member")
def _replace_static_that_keeps_replaced_static_member(
    original: Any, self: Any, instance_id: str, old_id: str, new_id: str
) -> Any:
    old = self.members[old_id]
    new = original(self, instance_id, old_id, new_id)
    self.members[old_id] = old
    return new


@patch_by_replacing(committed_offsets, "expired_offset_tombstones")
def _expired_offsets_that_lets_offsets_of_members_expire(table: Any, known: Any, group: Any, now: Any) -> Any:
    mine = known.offsets_of_group(group.group_id)
    gone = tuple(
        OffsetCommitted(group.group_id, topic, partition, None)
        for (topic, partition), value in mine.items()
        if now.timestamp_ms - value.commit_timestamp_ms >= table.limits.offsets_retention_ms
    )
    return gone, len(gone) == len(mine)


@patch_by_wrapping(rebalance, "build_join_answer")
def _build_join_answer_that_sends_leader_partial_member_list(original: Any, group: Any, member_id: str) -> Any:
    answer = original(group, member_id)
    return replace(answer, members=answer.members[:1])


@patch_by_wrapping(GroupCoordinatorRunner, "_append_and_answer_on_commit")
def _append_or_wait_that_applies_records_before_append(original: Any, self: Any, decision: Any, answer: Any) -> None:
    if decision.on_commit is None:
        self.coordinator.commit(decision.records)
    original(self, decision, answer)


@patch_by_wrapping(GroupCoordinatorRunner, "_wait_for_commit")
def wait_for_commit_that_answers_before_committing(
    original: Any, self: Any, decision: Any, end_offset: int, answer: Any
) -> None:
    """Respond before the records of a decision are committed."""
    if decision.records:
        answer.set_result(decision.result)
        answer = Deferred()
    original(self, decision, end_offset, answer)


@patch_by_wrapping(GroupCoordinatorRunner, "_append_and_answer_on_commit")
def _append_or_wait_that_serves_reads_from_uncommitted_state(
    original: Any, self: Any, decision: Any, answer: Any
) -> None:
    if decision.records:
        original(self, decision, answer)
    else:
        answer.set_result(decision.result)


GROUP_MUTATIONS: dict[str, Mutation] = {
    "M73": with_groups(
        "a new coordinator starts with generation 0",
        ("G1",),
        _replay_group_that_loads_generation_0,
        ("coordinator_kill",),
        ancestor="KIP-62",
        tier=1,
    ),
    "M74": with_groups(
        "the coordinator accepts a commit with any generation",
        ("G3",),
        _commit_offsets_that_lets_any_generation_commit,
        ("member_pause",),
        ancestor="KAFKA-9823",
        tier=1,
    ),
    "M76": with_groups(
        "a coordinator keeps the first record of each key when it loads its log",
        ("G4", "G1"),
        _load_that_replays_log_backwards,
        ("coordinator_kill",),
        ancestor="KAFKA-5600, KAFKA-8069",
        tier=1,
    ),
    "M78": with_groups(
        "a member that syncs late receives the previous assignment of the leader",
        ("G2",),
        _bug_that_hands_out_former_assignments,
        ("member_kill",),
        ancestor="KIP-62",
    ),
    "M79": with_groups(
        "a member that never sends SyncGroup stays in the group",
        ("L7",),
        patch_to_return(rebalance, "_schedule_sync_timeout", None),
        ("mute_leader",),
        ancestor="KAFKA-12890",
    ),
    "late-member-stays": with_groups(
        "a member that does not rejoin in time stays in the group with its partitions",
        ("G5",),
        _complete_join_phase_that_keeps_members_that_did_not_rejoin,
        ("member_pause", "member_kill"),
        ancestor="KIP-62",
    ),
    "heartbeat-unheard": with_groups(
        "heartbeats do not extend a session",
        ("G6",),
        _bug_that_ignores_heartbeats,
        ("member_pause",),
        ancestor="KIP-62",
    ),
    "replaced-member-stays": with_groups(
        "the previous member with an instance id stays in the group",
        ("G7",),
        _replace_static_that_keeps_replaced_static_member,
        ("member_kill",),
        ancestor="KIP-345",
    ),
    "offsets-expire": with_groups(
        "offsets expire although members consume the topic",
        ("G8",),
        _expired_offsets_that_lets_offsets_of_members_expire,
        ("clock_skew",),
        ancestor="KAFKA-13636, KIP-211",
        config={"offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 1_000},
    ),
    "leader-hears-of-one": with_groups(
        "the leader of a group receives only one member",
        ("G9",),
        _build_join_answer_that_sends_leader_partial_member_list,
        ancestor="KIP-62",
    ),
    "offset-before-log": with_groups(
        "a coordinator returns an offset before it is in the log",
        ("G4",),
        _append_or_wait_that_applies_records_before_append,
        ("coordinator_kill", "coordinator_cut"),
        ancestor="KIP-848",
    ),
    "commit-unawaited": with_groups(
        "a coordinator responds to a commit when it has appended it",
        ("G4",),
        wait_for_commit_that_answers_before_committing,
        ancestor="definition of acks=all",
    ),
    "heartbeat-unawaited": with_groups(
        "a coordinator responds at once if it has nothing to append, with uncommitted state",
        ("G4",),
        _append_or_wait_that_serves_reads_from_uncommitted_state,
        ancestor="KIP-848",
    ),
}
"""By id."""
