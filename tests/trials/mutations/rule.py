"""Planted bugs that break the rules in module docstrings ("Rules of this file").

Each breaks one rule that no other planted bug breaks. tests/ablations/rules.py maps rules to
bugs.
"""

from typing import Any
from unittest.mock import patch

from msgspec.structs import replace

from minikafka.broker.replicas import isr_changes
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.metadata import image_builder, leadership
from minikafka.core.metadata.metadata_records import PartitionChanged
from minikafka.core.quorum import machine
from minikafka.core.quorum.commit import CommitTracker, majority_count
from minikafka.core.quorum.leading import Leadership
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.state_store import ElectionState
from tests.trials.mutations.mutation import (
    ELECTING,
    RESTLESS,
    Mutation,
    Patch,
    UnflushedLog,
    hasty,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
    restless,
)


def _bug_that_keeps_the_partition_epoch() -> list[Patch]:
    original = leadership._partition_change_record
    apply = image_builder._APPLY[PartitionChanged]

    def build_change_record_with_old_partition_epoch(
        topic_id: Any, number: int, old: Any, target: Any, new: Any
    ) -> Any:
        record = original(topic_id, number, old, target, new)
        if record is None or record.leader != old.leader:
            return record
        return replace(record, partition_epoch=old.partition_epoch)

    def apply_without_epoch_check(self: Any, record: Any) -> None:
        """Apply the record with its wrong epoch. The real check would crash the brokers."""
        partitions = self._topic_for_update(record.topic_id).partitions
        right = partitions[record.partition].partition_epoch + 1
        apply(self, replace(record, partition_epoch=right))
        taken = partitions[record.partition]
        partitions[record.partition] = replace(taken, partition_epoch=record.partition_epoch)

    table = {**image_builder._APPLY, PartitionChanged: apply_without_epoch_check}
    return [
        (leadership, "_partition_change_record", build_change_record_with_old_partition_epoch),
        (image_builder, "_APPLY", table),
    ]


@patch_by_wrapping(leadership, "_partition_change_record")
def _partition_change_record_that_leads_from_outside_its_isr(
    original: Any, topic_id: Any, number: int, old: Any, target: Any, new: Any
) -> Any:
    if new.leader in new.isr and len(new.isr) > 1 and new.leader != old.leader:
        new = new._replace(isr=tuple(replica for replica in new.isr if replica != new.leader))
    return original(topic_id, number, old, target, new)


@patch_by_wrapping(leadership, "_partition_change_record")
def _partition_change_record_that_adds_isr_member_to_elr(
    original: Any, topic_id: Any, number: int, old: Any, target: Any, new: Any
) -> Any:
    if new.elr and new.isr:
        new = new._replace(elr=tuple(sorted((*new.elr, new.isr[0]))))
    return original(topic_id, number, old, target, new)


@patch_by_wrapping(leadership, "eligible_leader_replicas")
def _eligible_leader_replicas_that_never_clears_elr(
    original: Any, partition: Any, isr: Any, min_isr: int, unclean_shutdown: Any = ()
) -> Any:
    return original(partition, isr, len(isr) + 1, unclean_shutdown)


@patch_by_wrapping(EpochCache, "end_offset_for")
def _end_offset_for_that_ends_every_epoch_at_the_log_end(
    original: Any, self: Any, epoch: int, log_end_offset: int
) -> tuple[int, int]:
    known, end = original(self, epoch, log_end_offset)
    return known, (log_end_offset if known >= 0 else end)


@patch_by_replacing(isr_changes.AlterPartitionManager, "_on_failure")
def _on_failure_that_drops_pending_isr_on_failure(self: Any, change: Any, code: Any) -> None:
    change.leader.pending_isr = None


@patch_by_wrapping(machine, "may_grant_vote")
def _may_grant_vote_that_votes_twice(original: Any, request: Any, **known: Any) -> Any:
    return original(request, **{**known, "state": replace(known["state"], voted_id=-1)})


def _bug_that_counts_observers_toward_majority() -> list[Patch]:
    original = Leadership.record_fetch

    def record_fetch_as_if_from_voter(self: Any, replica: Any, offset: int, *more: Any) -> None:
        original(self, replica, offset, *more)
        self.tracker.record_end_offset(replica[0], offset)

    def high_watermark_including_observers(self: Any, current: int) -> int:
        ends = sorted(self._durable_end_offsets.values(), reverse=True)
        needed = majority_count(self.voters)
        end = ends[needed - 1] if len(ends) >= needed else 0
        return max(current, end) if end > self.epoch_start_offset else current

    return [
        (Leadership, "record_fetch", record_fetch_as_if_from_voter),
        (CommitTracker, "compute_high_watermark", high_watermark_including_observers),
    ]


@patch_by_wrapping(QuorumMachine, "_save_election_state")
def _bug_that_does_not_persist_quorum_epoch(original: Any, self: Any, state: Any) -> None:
    if state.voted_id < 0:
        self.state = state
    else:
        original(self, state)


@patch_by_wrapping(QuorumMachine, "_update_leader_and_epoch")
def _on_leader_that_goes_back_to_an_older_epoch(
    original: Any, self: Any, leader_id: int, epoch: int, now_ms: int
) -> None:
    stranger = leader_id not in (-1, self.node_id)
    if epoch < self.epoch and stranger and self.role in (Role.FOLLOWER, Role.UNATTACHED):
        self.state = ElectionState(epoch, -1, leader_id)
        self._store.write(self.state)
        self._become_follower(now_ms)
    else:
        original(self, leader_id, epoch, now_ms)


@patch_by_wrapping(QuorumMachine, "on_vote_request")
def _on_vote_request_that_stores_pre_votes(original: Any, self: Any, request: Any, now_ms: int) -> Any:
    answer = original(self, request, now_ms)
    if answer.granted and request.pre_vote:
        self._save_election_state(ElectionState(self.epoch, voted_id=request.candidate_id))
    return answer


def _bug_that_counts_unflushed_leader_records() -> list[Patch]:
    append = QuorumMachine._append
    commit = QuorumMachine._maybe_advance_high_watermark

    class _LogReportedAsFlushed(UnflushedLog):
        """A log that is never flushed, but reports all records as durable."""

        @property
        def durable_end_offset(self) -> int:
            """The log end offset, even if records are not flushed."""
            return int(self.log_end_offset)

    def with_unflushed_log(original: Any) -> Any:
        def call_with_log_reported_as_flushed(self: Any, *arguments: Any) -> Any:
            with patch.object(self, "log", _LogReportedAsFlushed(self.log)):
                return original(self, *arguments)

        return call_with_log_reported_as_flushed

    return [
        (QuorumMachine, "_append", with_unflushed_log(append)),
        (QuorumMachine, "_maybe_advance_high_watermark", with_unflushed_log(commit)),
    ]


@patch_by_replacing(machine, "follower_truncation_offset")
def _truncation_target_that_truncates_whole_log_on_divergence(log: Any, epoch: int, end_offset: int) -> int:
    return int(log.log_start_offset)


RULE_MUTATIONS: dict[str, Mutation] = {
    "partition-epoch-stays": Mutation(
        "a change of the ISR keeps the partition epoch",
        ("C1",),
        _bug_that_keeps_the_partition_epoch,
        ("isolate", "kill"),
        ancestor="KIP-497",
    ),
    "leader-outside-isr": restless(
        "a new leader is not in its ISR",
        ("C2",),
        _partition_change_record_that_leads_from_outside_its_isr,
        ("kill", "flap"),
        ancestor="KIP-966",
    ),
    "elr-in-isr": Mutation(
        "a member that stays in the ISR is in the ELR too",
        ("C2",),
        _partition_change_record_that_adds_isr_member_to_elr,
        ("kill", "isolate"),
        ancestor="KIP-966",
        config={"min.insync.replicas": 3},
    ),
    "elr-stays": Mutation(
        "the ELR keeps its members although the ISR is large enough",
        ("C2",),
        _eligible_leader_replicas_that_never_clears_elr,
        ("kill", "isolate"),
        ancestor="KIP-966",
        config={"min.insync.replicas": 2},
    ),
    "epochs-outlive-truncation": restless(
        "the epoch cache keeps the epochs of truncated records",
        ("R15",),
        patch_to_return(EpochCache, "truncate_from_end", None),
        ("flap", "kill"),
        ancestor="KIP-101",
    ),
    "epoch-without-end": Mutation(
        "every epoch ends at the end of the log",
        ("R1", "R13", "R16", "R17", "R15"),
        _end_offset_for_that_ends_every_epoch_at_the_log_end,
        ("kill", "isolate", "flap"),
        ancestor="KIP-101",
        config={**RESTLESS, "min.insync.replicas": 1},
        acks=1,
    ),
    "wish-forgotten": Mutation(
        "a leader forgets a requested ISR if the response is lost",
        ("R5",),
        _on_failure_that_drops_pending_isr_on_failure,
        ("lost_wish",),
        ancestor="KIP-497",
        config={"replica.lag.time.max.ms": 1_000, "broker.session.timeout.ms": 9_000},
    ),
    "second-vote": hasty(
        "a node votes for several candidates in an epoch",
        ("K7", "K1"),
        _may_grant_vote_that_votes_twice,
        ELECTING,
        ancestor="Raft, 5.2",
    ),
    "observers-count": hasty(
        "observers count towards a majority",
        ("K6",),
        _bug_that_counts_observers_toward_majority,
        ELECTING,
        ancestor="KIP-595",
    ),
    "epoch-not-stored": hasty(
        "a node acts in an epoch that it has not stored",
        ("K9", "K7"),
        _bug_that_does_not_persist_quorum_epoch,
        ("kill", "isolate"),
        ancestor="KIP-595",
    ),
    "older-epoch": hasty(
        "a node returns to the epoch of a former leader",
        ("K9", "K1"),
        _on_leader_that_goes_back_to_an_older_epoch,
        ELECTING,
        ancestor="KIP-595",
    ),
    "stored-pre-vote": hasty(
        "a node stores a pre-vote like a vote",
        ("K12", "K7", "K1"),
        _on_vote_request_that_stores_pre_votes,
        ELECTING,
        ancestor="KIP-996",
    ),
    "leader-unflushed": Mutation(
        "the leader counts its records towards a majority before it has flushed them",
        ("K6", "R3"),
        _bug_that_counts_unflushed_leader_records,
        ("power_loss",),
        ancestor="KIP-595",
    ),
    "committed-cut": hasty(
        "a voter whose log diverges from the leader's drops its whole log",
        ("R13",),
        _truncation_target_that_truncates_whole_log_on_divergence,
        ELECTING,
        ancestor="KAFKA-12460",
    ),
}
"""By id."""
