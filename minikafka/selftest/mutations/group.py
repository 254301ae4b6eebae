"""Planted bugs of group coordinators and of their log.

`consumer_group` has those of the consumer protocol, such as M80: a partition is
assigned before its previous owner has given it up. The coordinator of the classic protocol does
not track what members give up, so `late-member-stays` is its counterpart here.
"""

from __future__ import annotations

from typing import Any
from unittest.mock import patch

from msgspec.structs import replace

from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.core.base.decisions import NOTHING
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups import committed_offsets
from minikafka.core.groups.classic import membership, rebalance, syncing
from minikafka.core.groups.group_commands import SyncAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.core.log.partition_log import PartitionLog
from minikafka.selftest.mutations.mutation import (
    Mutation,
    Patch,
    replacing,
    returning,
    with_groups,
    wrapping,
)


@wrapping(GroupCoordinator, "_replay_group")
def _loads_generation_0(real: Any, self: Any, record: Any) -> None:
    real(self, record)
    group = self.group(record.group_id)
    if group is not None:
        group.generation_id = 0


@wrapping(committed_offsets, "commit_offsets")
def _lets_any_generation_commit(real: Any, table: Any, command: Any, now: Any) -> Any:
    group = table.groups.get(command.group_id)
    wanted = command
    if group is not None and group.members and command.generation_id >= 0:
        known = command.member_id in group.members
        member_id = command.member_id if known else next(iter(group.members))
        wanted = replace(
            command,
            member_id=member_id,
            group_instance_id=None,
            generation_id=group.generation_id,
        )
    return real(table, wanted, now)


@wrapping(GroupCoordinatorRunner, "_load")
def _replays_log_backwards(real: Any, self: Any) -> None:
    forwards = PartitionLog.batches
    with patch.object(PartitionLog, "batches", lambda log: reversed(list(forwards(log)))):
        real(self)


def _hands_out_former_assignments() -> list[Patch]:
    real = syncing.sync_group

    def sync_group(table: Any, command: Any, answer: Any, now: Any) -> Any:
        group = table.groups.get(command.group_id)
        leader = None if group is None else group.members.get(group.leader)
        if (
            leader is None
            or group.state is not GroupState.COMPLETING_REBALANCE
            or group.leader == command.member_id
            or command.generation_id != group.generation_id
            or not leader.assignment
        ):
            return real(table, command, answer, now)
        group.pending_syncs.pop(command.member_id, None)
        answer.set(
            SyncAnswer(
                ErrorCode.NONE, group.protocol_type, group.protocol_name, leader.assignment
            )
        )
        return NOTHING

    return [
        (syncing, "sync_group", sync_group),
        (rebalance, "reset_assignment", rebalance.send_assignment),
    ]


@wrapping(rebalance, "complete_join_phase", membership)
def _keeps_members_that_did_not_rejoin(real: Any, table: Any, group: Any, now: Any) -> Any:
    late = [member for member in group.members.values() if member.awaiting_join is None]
    decision = real(table, group, now)
    for member in late:
        group.members.setdefault(member.member_id, member)
    return decision


@wrapping(ClassicGroup, "replace_static")
def _keeps_replaced_static_member(
    real: Any, self: Any, instance_id: str, old_id: str, new_id: str
) -> Any:
    old = self.members[old_id]
    new = real(self, instance_id, old_id, new_id)
    self.members[old_id] = old
    return new


@replacing(committed_offsets, "expired_offsets")
def _lets_offsets_of_members_expire(table: Any, known: Any, group: Any, now: Any) -> Any:
    mine = known.of_group(group.group_id)
    gone = tuple(
        OffsetCommitted(group.group_id, topic, partition, None)
        for (topic, partition), value in mine.items()
        if now.timestamp_ms - value.commit_timestamp_ms >= table.limits.offsets_retention_ms
    )
    return gone, len(gone) == len(mine)


@wrapping(rebalance, "build_join_answer", membership)
def _sends_leader_partial_member_list(real: Any, group: Any, member_id: str) -> Any:
    answer = real(group, member_id)
    return replace(answer, members=answer.members[:1])


@wrapping(GroupCoordinatorRunner, "_append_or_wait")
def _applies_records_before_append(real: Any, self: Any, decision: Any, answer: Any) -> None:
    if decision.on_commit is None:
        self.coordinator.commit(decision.records)
    real(self, decision, answer)


@wrapping(GroupCoordinatorRunner, "_wait_for_commit")
def answers_before_committing(
    real: Any, self: Any, decision: Any, end_offset: int, answer: Any
) -> None:
    """Respond before the records of a decision are committed."""
    if decision.records:
        answer.set(decision.result)
        answer = Deferred()
    real(self, decision, end_offset, answer)


@wrapping(GroupCoordinatorRunner, "_append_or_wait")
def _serves_reads_from_uncommitted_state(
    real: Any, self: Any, decision: Any, answer: Any
) -> None:
    if decision.records:
        real(self, decision, answer)
    else:
        answer.set(decision.result)


GROUP_MUTATIONS: dict[str, Mutation] = {
    "M73": with_groups(
        "a new coordinator starts with generation 0",
        ("G1",),
        _loads_generation_0,
        ("coordinator_kill",),
        ancestor="KIP-62",
        tier=1,
    ),
    "M74": with_groups(
        "the coordinator accepts a commit with any generation",
        ("G3",),
        _lets_any_generation_commit,
        ("member_pause",),
        ancestor="KAFKA-9823",
        tier=1,
    ),
    "M76": with_groups(
        "a coordinator keeps the first record of each key when it loads its log",
        ("G4", "G1"),
        _replays_log_backwards,
        ("coordinator_kill",),
        ancestor="KAFKA-5600, KAFKA-8069",
        tier=1,
    ),
    "M78": with_groups(
        "a member that syncs late receives the previous assignment of the leader",
        ("G2",),
        _hands_out_former_assignments,
        ("member_kill",),
        ancestor="KIP-62",
    ),
    "M79": with_groups(
        "a member that never sends SyncGroup stays in the group",
        ("L7",),
        returning(rebalance, "_schedule_sync_timeout", None),
        ("mute_leader",),
        ancestor="KAFKA-12890",
    ),
    "late-member-stays": with_groups(
        "a member that does not rejoin in time stays in the group with its partitions",
        ("G5",),
        _keeps_members_that_did_not_rejoin,
        ("member_pause", "member_kill"),
        ancestor="KIP-62",
    ),
    "heartbeat-unheard": with_groups(
        "heartbeats do not extend a session",
        ("G6",),
        returning(syncing, "schedule_heartbeat_timeout", None, committed_offsets),
        ("member_pause",),
        ancestor="KIP-62",
    ),
    "replaced-member-stays": with_groups(
        "the previous member with an instance id stays in the group",
        ("G7",),
        _keeps_replaced_static_member,
        ("member_kill",),
        ancestor="KIP-345",
    ),
    "offsets-expire": with_groups(
        "offsets expire although members consume the topic",
        ("G8",),
        _lets_offsets_of_members_expire,
        ("clock_skew",),
        ancestor="KAFKA-13636, KIP-211",
        config={
            "offsets.retention.minutes": 1,
            "offsets.retention.check.interval.ms": 1_000,
        },
    ),
    "leader-hears-of-one": with_groups(
        "the leader of a group receives only one member",
        ("G9",),
        _sends_leader_partial_member_list,
        ancestor="KIP-62",
    ),
    "offset-before-log": with_groups(
        "a coordinator returns an offset before it is in the log",
        ("G4",),
        _applies_records_before_append,
        ("coordinator_kill", "coordinator_cut"),
        ancestor="KIP-848",
    ),
    "commit-unawaited": with_groups(
        "a coordinator responds to a commit when it has appended it",
        ("G4",),
        answers_before_committing,
        ancestor="definition of acks=all",
    ),
    "heartbeat-unawaited": with_groups(
        "a coordinator responds at once if it has nothing to append, with uncommitted state",
        ("G4",),
        _serves_reads_from_uncommitted_state,
        ancestor="KIP-848",
    ),
}
"""By id."""
