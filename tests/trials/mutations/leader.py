"""Planted bugs of leaders: high watermark, changes of the ISR, responses."""

from typing import Any

from minikafka.broker.apis import k02_list_offsets
from minikafka.broker.pending_acks import PendingAck
from minikafka.broker.quorum.metadata_leader import MetadataLeader
from minikafka.broker.replicas.isr_changes import AlterPartitionManager
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.replication import leader
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.progress import FollowerProgress
from tests.trials.mutations.mutation import (
    RESTLESS,
    Mutation,
    Patch,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
    restless,
)


@patch_by_replacing(leader, "may_join_isr")
def _may_join_isr_that_ignores_epoch_start(end: int, watermark: int, start: int) -> bool:
    return end >= 0 and end >= watermark


@patch_by_replacing(leader, "may_join_isr")
def _may_join_isr_that_ignores_watermark(end: int, watermark: int, start: int) -> bool:
    return end >= 0 and end >= start


@patch_by_replacing(PartitionLeader, "_holds_back_high_watermark")
def _holds_back_high_watermark_that_ignores_pending_isr(self: Any, replica: int, progress: Any, now_ms: int) -> bool:
    return replica in self.isr


def _bug_that_advances_watermark_on_majority() -> list[Patch]:
    def advance_watermark_to_majority_offset(self: Any, now_ms: int) -> bool:
        ends = [self.log.log_end_offset]
        ends += [progress.log_end_offset for progress in self.progress.values()]
        lowest = sorted(ends, reverse=True)[len(ends) // 2]
        if lowest <= self.log.high_watermark:
            return False
        moved: bool = self.log.advance_high_watermark(lowest)
        return moved

    assert "maybe_advance_high_watermark" in MetadataLeader.__dict__, "it has its own rule"
    return [(PartitionLeader, "maybe_advance_high_watermark", advance_watermark_to_majority_offset)]


@patch_by_replacing(PartitionLeader, "maybe_advance_high_watermark")
def _maybe_advance_high_watermark_that_advances_watermark_under_min_isr(self: Any, now_ms: int) -> bool:
    log = self.log
    lowest = log.log_end_offset
    for replica, progress in self.progress.items():
        end = progress.log_end_offset
        if end < lowest and self._holds_back_high_watermark(replica, progress, now_ms):
            lowest = end
    moved: bool = lowest > log.high_watermark and log.advance_high_watermark(lowest)
    return moved


@patch_by_wrapping(PartitionLeader, "append")
def _append_that_writes_under_min_isr(
    original: Any, self: Any, batch: Any, acks: int, now_timestamp_ms: int, *origin: Any
) -> Any:
    return original(self, batch, 1, now_timestamp_ms, *origin)


@patch_by_wrapping(AlterPartitionManager, "maybe_request_change")
def _maybe_request_change_that_shrinks_isr_without_controller(original: Any, self: Any, partition: Any) -> None:
    original(self, partition)
    leader = partition.leader
    if leader is not None and leader.pending_isr is not None:
        leader.isr = tuple(member for member in leader.isr if member in leader.pending_isr)


@patch_by_wrapping(ReplicaManager, "_become_follower")
def _become_follower_that_keeps_leading_when_deposed(original: Any, self: Any, partition: Any, state: Any) -> None:
    if partition.leader is None:
        original(self, partition, state)


@patch_by_replacing(AlterPartitionManager, "_on_failure")
def _on_failure_that_never_retries_alter_partition(self: Any, change: Any, code: Any) -> None:
    """Leave the ISR change pending, regardless of the controller's response."""


@patch_by_replacing(leader, "is_caught_up")
def _is_caught_up_that_evicts_idle_followers_from_isr(
    end: int, leader_end: int, caught_up: int, now: int, lag_max: int
) -> bool:
    return now - caught_up <= lag_max


@patch_by_wrapping(FollowerProgress, "on_fetch")
def _on_fetch_that_keeps_lagging_followers_in_isr(
    original: Any, self: Any, offset: int, start: int, end: int, epoch: int, now_ms: int
) -> Any:
    moved = original(self, offset, start, end, epoch, now_ms)
    self.last_caught_up_ms = now_ms
    return moved


MUTATIONS: dict[str, Mutation] = {
    "M06": restless(
        "a follower joins the ISR at the high watermark, even below the start of the epoch",
        ("R9", "R4", "lost-write"),
        _may_join_isr_that_ignores_epoch_start,
        ("flap", "late_fetch", "kill"),
        ancestor="KAFKA-7128",
        tier=1,
    ),
    "M07": Mutation(
        "a follower joins the ISR at the start of the epoch, even below the high watermark",
        ("R9", "R4"),
        _may_join_isr_that_ignores_watermark,
        ("slow_link", "narrow_link", "isolate"),
        ancestor="Vanlightly, Kafka replication, ISR expansion",
        config={"min.insync.replicas": 1},
    ),
    "M10": Mutation(
        "the high watermark waits for the recorded ISR, not for the requested one",
        ("R4", "R5", "R6", "lost-write"),
        _holds_back_high_watermark_that_ignores_pending_isr,
        ("late_controller", "kill", "isolate"),
        ancestor="KIP-497",
        tier=1,
        config={**RESTLESS, "replica.lag.time.max.ms": 2_000},
    ),
    "M11": Mutation(
        "the high watermark waits for a majority, as in Raft",
        ("R4", "R6", "lost-write"),
        _bug_that_advances_watermark_on_majority,
        ("slow_link", "isolate"),
        ancestor="Raft's rule instead of the ISR's",
        tier=1,
    ),
    "M12": Mutation(
        "the high watermark moves while the ISR is smaller than min.insync.replicas",
        ("R6", "R19"),
        _maybe_advance_high_watermark_that_advances_watermark_under_min_isr,
        ("isolate", "kill"),
        ancestor="KAFKA-15583",
        tier=1,
        config={"min.insync.replicas": 2},
        acks=1,
    ),
    "M16": Mutation(
        "the leader responds to acks=all when it has appended the batch",
        ("R11",),
        patch_to_return(PendingAck, "is_complete", True),
        ancestor="definition of acks=all",
        tier=1,
    ),
    "M18": Mutation(
        "the leader does not check min.insync.replicas before the append",
        ("R12",),
        _append_that_writes_under_min_isr,
        ("isolate", "kill"),
        ancestor="definition of min.insync.replicas",
        tier=1,
        config={"min.insync.replicas": 3},
    ),
    "M19": Mutation(
        "a leader removes members from its ISR before the controller does",
        ("R10", "R4", "R5", "lost-write"),
        _maybe_request_change_that_shrinks_isr_without_controller,
        ("isolate", "partition"),
        ancestor="Jepsen on Kafka 0.8 (2013)",
        tier=1,
        config={"min.insync.replicas": 1},
    ),
    "M20": restless(
        "a deposed leader continues to lead",
        ("W3", "R8", "R1", "R2"),
        _become_follower_that_keeps_leading_when_deposed,
        ("pause", "flap"),
        ancestor="KIP-320",
        acks=1,
    ),
    "M33": Mutation(
        "a requested ISR that was refused or lost stays in flight for ever",
        ("L4",),
        _on_failure_that_never_retries_alter_partition,
        ("lost_wish",),
        ancestor="KAFKA-12751",
        patience_s=45.0,  # a lost fetch takes replica.socket.timeout.ms, even without the bug
        config={"replica.lag.time.max.ms": 2_000, "broker.session.timeout.ms": 9_000},
    ),
    "M34": Mutation(
        "a leader removes a member at the end of the log from the ISR, because it did not fetch",
        ("R10",),
        _is_caught_up_that_evicts_idle_followers_from_isr,
        ("isolate", "pause", "partition"),
        ancestor="KAFKA-7152",
        config={"broker.session.timeout.ms": 18_000, "replica.lag.time.max.ms": 2_000},
    ),
    "M35": Mutation(
        "a member that fetches counts as caught up, however far it is behind",
        ("R10",),
        _on_fetch_that_keeps_lagging_followers_in_isr,
        ("narrow_link", "slow_link"),
        ancestor="KIP-16",
        config={"replica.lag.time.max.ms": 2_000},
    ),
    "M42": restless(
        "a new leader returns its high watermark as the latest offset before it has the true one",
        ("R8",),
        patch_to_return(k02_list_offsets, "_high_watermark_may_be_stale", False),
        ("flap", "kill", "slow_link"),
        ancestor="KIP-207",
    ),
}
"""By id; the numbers are those of the project's list of planted bugs."""
