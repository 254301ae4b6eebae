"""Planted bugs of the metadata quorum."""

from collections.abc import Mapping
from typing import Any
from unittest.mock import patch

from msgspec.structs import replace

from minikafka.broker.quorum.applied_metadata import AppliedMetadata, SnapshotKeeper
from minikafka.core.config.keys import ConfigInput
from minikafka.core.metadata import snapshot
from minikafka.core.quorum import commit, election, machine
from minikafka.core.quorum.commit import CommitTracker, majority_end_offset
from minikafka.core.quorum.leading import Leadership
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.voters import Voter
from tests.trials.mutations.mutation import (
    ELECTING,
    Mutation,
    Patch,
    Proxy,
    UnflushedLog,
    hasty,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
)

SNAPSHOTS: Mapping[str, ConfigInput] = {
    "metadata.log.max.record.bytes.between.snapshots": 200,
    "metadata.max.retention.bytes": 1,
}
"""Configs that cause frequent snapshots, and delete the log below them early."""


@patch_by_wrapping(QuorumMachine, "_save_election_state")
def _bug_that_does_not_persist_votes(original: Any, self: Any, state: Any) -> None:
    if state.voted_id >= 0 > state.leader_id and state.voted_id != self.node_id:
        self.state = state
    else:
        original(self, state)


@patch_by_replacing(CommitTracker, "compute_high_watermark")
def _high_watermark_that_commits_records_of_older_epochs(self: Any, current: int) -> int:
    return max(current, majority_end_offset(self._durable_end_offsets, self.voters))


@patch_by_wrapping(QuorumMachine, "on_fetch_response")
def _on_fetch_response_that_fetches_before_flushing(original: Any, self: Any, **fields: Any) -> Any:
    with patch.object(self, "log", UnflushedLog(self.log)):
        return original(self, **fields)


@patch_by_wrapping(QuorumMachine, "_resign")
def _resign_that_ignores_check_quorum_timeout(original: Any, self: Any, now_ms: int) -> None:
    until_ms = self.leadership.check_quorum_deadline_ms()
    if until_ms is None or now_ms < until_ms:
        original(self, now_ms)  # a shutdown or removal, not a quorum timeout


@patch_by_replacing(commit, "majority_count")
def _majority_count_that_is_one_too_small(voters: Any) -> int:
    return max(1, len(voters) // 2)


@patch_by_wrapping(snapshot, "image_records")
def _image_records_that_omit_topic_configs(original: Any, image: Any) -> Any:
    return original(replace(image, configs={}))


@patch_by_wrapping(machine, "may_grant_vote")
def _may_grant_vote_that_grants_pre_vote_despite_live_leader(original: Any, request: Any, **known: Any) -> Any:
    return original(request, **{**known, "heard_leader": False})


@patch_by_wrapping(AppliedMetadata, "apply_committed")
def _apply_committed_that_applies_uncommitted_metadata(original: Any, self: Any) -> None:
    committed = Proxy(self._log, high_watermark=self._log.log_end_offset)
    with patch.object(self, "_log", committed):
        original(self)


@patch_by_wrapping(QuorumMachine, "start")
def _start_that_keeps_leading_after_restart(original: Any, self: Any, now_ms: int, now_timestamp_ms: int = -1) -> Any:
    if self.state.leader_id != self.node_id or len(self.voters) == 1:
        return original(self, now_ms, now_timestamp_ms)
    self.role = Role.LEADER
    self._become_leader([self.node_id], now_ms, now_timestamp_ms)
    return self.take_effects()


@patch_by_replacing(Voter, "has_identity")
def _bug_that_matches_voters_without_directory_id(self: Any, node_id: int, directory_id: Any) -> bool:
    same: bool = self.voter_id == node_id
    return same


def _bug_that_truncates_committed_records() -> list[Patch]:
    def truncation_offset_ignoring_watermark(log: Any, epoch: int, end_offset: int) -> int:
        own_epoch, own_end = log.epochs.end_offset_for(epoch, log.log_end_offset)
        target: int = min(own_end, end_offset) if own_epoch == epoch else max(own_end, 0)
        return target

    return [
        # Only a voter that has lost its log can lead without all committed records.
        *_bug_that_matches_voters_without_directory_id(),
        (machine, "follower_truncation_offset", truncation_offset_ignoring_watermark),
    ]


def _bug_that_changes_voters_too_early() -> list[Patch]:
    def accept_any_change(*args: Any) -> None:
        """Accept every change of the voters."""

    return [
        (machine, "check_ready_for_voter_change", accept_any_change),
        (machine, "check_voter_change_allowed", accept_any_change),
    ]


@patch_by_wrapping(SnapshotKeeper, "_write_snapshot")
def _write_that_overstates_snapshot_offset(original: Any, self: Any, image: Any, timestamp_ms: int) -> None:
    original(self, replace(image, offset=image.offset + 1), timestamp_ms)


@patch_by_wrapping(QuorumMachine, "apply_retention")
def _clean_that_deletes_snapshot_at_log_start(
    original: Any, self: Any, max_bytes: int, max_age_ms: int, now_timestamp_ms: int
) -> None:
    before = self.log.log_start_offset
    original(self, max_bytes, max_age_ms, now_timestamp_ms)
    if self.log.log_start_offset > before:
        self.snapshots.delete(self.snapshots.earliest)


QUORUM_MUTATIONS: dict[str, Mutation] = {
    "M81": hasty(
        "a node sends its vote before it stores it",
        ("K7", "K1"),
        _bug_that_does_not_persist_votes,
        ELECTING,
        ancestor="Raft, 5.2",
        tier=1,
    ),
    "M82": hasty(
        "a node votes for a candidate whose log is behind",
        ("K8", "R3"),
        patch_to_return(election, "is_candidate_log_up_to_date", True),
        ELECTING,
        ancestor="Raft, 5.4.1",
        tier=1,
    ),
    "M83": hasty(
        "a leader commits a record of an older epoch by counting replicas",
        ("K6", "R3"),
        _high_watermark_that_commits_records_of_older_epochs,
        ELECTING,
        ancestor="KAFKA-12619",
        tier=1,
    ),
    "M85": Mutation(
        "a voter fetches the next records before the last ones are durable",
        ("K6", "R3"),
        _on_fetch_response_that_fetches_before_flushing,
        ("power_loss",),
        ancestor="KAFKA-13884, KAFKA-17332",
        tier=1,
    ),
    "M89": Mutation(
        "a leader continues without fetches from a majority",
        ("K15",),
        _resign_that_ignores_check_quorum_timeout,
        ("isolate",),
        ancestor="KAFKA-15489",
    ),
    "no-check-quorum": Mutation(
        "a leader has no deadline for the fetches of a majority",
        ("K15",),
        patch_to_return(Leadership, "check_quorum_deadline_ms", None),
        ("isolate",),
        ancestor="KAFKA-15489",
    ),
    "small-majority": Mutation(
        "a majority of the voters is one too small",
        ("K6",),
        _majority_count_that_is_one_too_small,
        ("isolate",),
        ancestor="Raft, 5.3",
    ),
    "M90": hasty(
        "a follower with a live leader grants a pre-vote",
        ("K12",),
        _may_grant_vote_that_grants_pre_vote_despite_live_leader,
        ("isolate", "partition", "slow_link"),
        ancestor="KIP-996, KAFKA-17641",
    ),
    "M92": Mutation(
        "a broker applies metadata that is not committed",
        ("C8",),
        _apply_committed_that_applies_uncommitted_metadata,
        ("isolate", "kill"),
        ancestor="KIP-500",
    ),
    "restarted-leader": hasty(
        "a restarted leader continues to lead in the same epoch",
        ("K10", "R1"),
        _start_that_keeps_leading_after_restart,
        ("kill", "power_loss"),
        ancestor="KAFKA-10527",
    ),
    "M86": hasty(
        "a follower truncates committed records for a leader that lacks them after a disk replacement",
        ("R13", "R3", "R2", "K7"),
        _bug_that_truncates_committed_records,
        ("replaced_disk", "kill", "isolate"),
        ancestor="KAFKA-12460",
    ),
    "M88": hasty(
        "a voter change starts before the last change, or any record of the epoch, is committed",
        ("K13",),
        _bug_that_changes_voters_too_early,
        ("changed_voters", "isolate", "kill"),
        ancestor="KIP-853; Raft, single-server changes",
        tier=1,
        profile="swarm",
    ),
    "M93": hasty(
        "a voter is identified by its id alone, whatever its disk",
        ("K7", "K6", "K1", "R3", "R2"),
        _bug_that_matches_voters_without_directory_id,
        ("replaced_disk", "kill", "isolate"),
        ancestor="KIP-853",
    ),
    "snapshot-offset": Mutation(
        "the name of a snapshot has an offset that is too high by one",
        ("K14", "R1", "R14"),
        _write_that_overstates_snapshot_offset,
        ("kill",),
        ancestor="KAFKA-14618",
        config=SNAPSHOTS,
    ),
    "snapshot-without-configs": Mutation(
        "a snapshot lacks the configs of topics and brokers",
        ("K14",),
        _image_records_that_omit_topic_configs,
        ("kill",),
        ancestor="KIP-630",
        config=SNAPSHOTS,
    ),
    "snapshot-start": Mutation(
        "a node deletes the snapshot that its log starts with",
        ("K14",),
        _clean_that_deletes_snapshot_at_log_start,
        ("kill",),
        ancestor="KIP-630",
        config=SNAPSHOTS,
    ),
}
"""Planted bugs of this kind, by id."""
