"""Planted bugs of voter changes, and of the log and snapshots that store the voters.

Each breaks one rule that a module of `minikafka/core/quorum` states. KIP-630, KIP-853.
"""

from bisect import insort
from functools import partial
from typing import Any

from minikafka.broker.apis import k81_remove_raft_voter
from minikafka.core.quorum import machine
from minikafka.core.quorum.effects import HighWatermarkAdvanced
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotStore
from minikafka.core.quorum.voter_changes import check_ready_for_voter_change
from minikafka.core.quorum.voter_changes import remove_voter as real
from minikafka.core.quorum.voters import VoterHistory
from tests.trials.mutations.mutation import Mutation, Patch, hasty, patch_by_replacing, patch_to_return
from tests.trials.mutations.quorum import SNAPSHOTS


@patch_by_replacing(QuorumMachine, "_maybe_advance_high_watermark")
def _commit_that_keeps_leading_after_removal(self: Any, now_ms: int) -> None:
    tracker = self.leadership.tracker
    tracker.record_end_offset(self.node_id, self.log.durable_end_offset)
    watermark = tracker.compute_high_watermark(self.log.high_watermark)
    if self.log.advance_high_watermark(watermark):
        self._effects.append(HighWatermarkAdvanced(watermark))


@patch_by_replacing(QuorumMachine, "_append_as_follower")
def _append_as_follower_that_ignores_fetched_voter_records(self: Any, batches: Any) -> None:
    self.log.append_as_follower(batches)
    self.log.flush()


@patch_by_replacing(SnapshotStore, "write")
def _write_that_publishes_unflushed_snapshots(self: Any, snapshot: Any, data: bytes) -> None:
    if snapshot not in self._ids:
        self._storage.append(self._file_name(snapshot), data)
        insort(self._ids, snapshot)


def _bug_that_removes_two_voters_at_once() -> list[Patch]:
    def check_only_readiness_for_voter_change(
        history: Any, voters: Any, high_watermark: int, epoch_start_offset: int
    ) -> None:
        check_ready_for_voter_change(history, high_watermark, epoch_start_offset)

    def remove_two_voters(voters: Any, voter_id: int, directory_id: Any) -> Any:
        """Remove a second voter too, because a RemoveRaftVoter request can name only one."""
        left = real(voters, voter_id, directory_id)
        return left.without_voter(left.ids[-1]) if len(left) > 1 else left

    return [
        (machine, "check_voter_change_allowed", check_only_readiness_for_voter_change),
        (k81_remove_raft_voter, "remove_voter", remove_two_voters),
    ]


def _bug_that_uses_only_committed_voter_set() -> list[Patch]:
    def committed_voter_set(self: Any) -> Any:
        return self.history.voters_before(max(0, self.log.high_watermark))

    return [
        (QuorumMachine, "voter_set", property(committed_voter_set)),
        (QuorumMachine, "voters", property(lambda self: self.voter_set.ids)),
        (
            QuorumMachine,
            "is_voter",
            property(lambda self: self.voter_set.has_voter(self.node_id, self.directory_id)),
        ),
    ]


_changing = partial(hasty, kinds=("changed_voters", "isolate", "kill"), profile="swarm")

VOTER_MUTATIONS: dict[str, Mutation] = {
    "removed-leader": _changing(
        "a leader that has removed its own vote continues to lead",
        ("K16",),
        _commit_that_keeps_leading_after_removal,
        ancestor="KIP-853",
    ),
    "voters-passed-over": _changing(
        "a follower uses new voters only after its next start",
        ("K17", "K13"),
        _append_as_follower_that_ignores_fetched_voter_records,
        ancestor="KIP-853",
    ),
    "snapshot-unflushed": Mutation(
        "a snapshot gets its final name before it is durable",
        ("K14",),
        _write_that_publishes_unflushed_snapshots,
        ("power_loss",),
        ancestor="KIP-630",
        config=SNAPSHOTS,
    ),
    "two-votes": _changing(
        "two voters change at the same time",
        ("K13",),
        _bug_that_removes_two_voters_at_once,
        ancestor="Ongaro's thesis, 4.1",
    ),
    "committed-voters": _changing(
        "new voters count only when they are committed",
        ("K17", "K6", "R13"),
        _bug_that_uses_only_committed_voter_set,
        ancestor="KIP-853",
    ),
    "voters-outlive-truncation": _changing(
        "voters still count after the truncation of their record",
        ("K17",),
        patch_to_return(VoterHistory, "truncate", None),
        ancestor="KIP-853",
    ),
}
"""Planted bugs of this kind, by id."""
