"""Planted bugs of followers and of responses to them: epochs, divergence, late responses."""

from typing import Any

from minikafka.broker.fetch import fetch_operation, fetch_targets
from minikafka.broker.replicas.replica_fetcher import FollowedPartition, ReplicaFetcher
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.replication.follower import PartitionFollower
from tests.trials.mutations.mutation import RESTLESS, Mutation, Patch, patch_by_wrapping, restless


@patch_by_wrapping(ReplicaManager, "_become_follower")
def _become_follower_that_truncates_to_watermark(original: Any, self: Any, partition: Any, state: Any) -> None:
    before = partition.follower
    original(self, partition, state)
    if partition.follower is not None and partition.follower is not before:
        partition.log.truncate_to(partition.log.high_watermark)


@patch_by_wrapping(EpochCache, "end_offset_for")
def _end_offset_for_that_echoes_requested_epoch(
    original: Any, self: Any, epoch: int, log_end_offset: int
) -> tuple[int, int]:
    known, end = original(self, epoch, log_end_offset)
    return (epoch if known >= 0 else known), end


@patch_by_wrapping(ReplicaManager, "get_leader_partition")
def _get_leader_partition_that_serves_any_epoch(
    original: Any, self: Any, topic: str, index: int, epoch: int = -1, **kw: Any
) -> Any:
    return original(self, topic, index, -1, **kw)


@patch_by_wrapping(fetch_targets, "find_partition")
def _find_partition_that_serves_any_epoch_in_sessions(
    original: Any, replicas: Any, target: Any, *, from_replica: bool
) -> Any:
    known = target.partition
    if known is not None and known.leader is not None and not known.deleted:
        return known
    return original(replicas, target, from_replica=from_replica)


@patch_by_wrapping(ReplicaFetcher, "_apply_partition_response")
def _apply_partition_response_that_advances_watermark_before_truncating(
    original: Any, self: Any, followed: Any, result: Any
) -> Any:
    follower = followed.partition.follower
    if follower is not None and result.diverging_epoch is not None and not result.error_code:
        log = follower.log
        log.advance_high_watermark(min(result.high_watermark, log.log_end_offset))
    return original(self, followed, result)


def _bug_that_accepts_stale_fetch_responses() -> list[Patch]:
    always = property(lambda self: 0, lambda self, number: None)
    return [(FollowedPartition, "valid_from", always)]


@patch_by_wrapping(PartitionFollower, "append_fetched_batches")
def _on_records_that_skips_a_batch(original: Any, self: Any, batches: Any, watermark: int, log_start: int) -> None:
    if len(batches) > 1:
        self.log.log_end_offset = batches[1].base_offset
        batches = batches[1:]
    original(self, batches, watermark, log_start)


@patch_by_wrapping(fetch_operation, "read_fetch_partition")
def _read_target_that_reads_past_watermark(original: Any, *args: Any, from_replica: bool, **kw: Any) -> Any:
    return original(*args, from_replica=True, **kw)


MUTATIONS: dict[str, Mutation] = {
    "M01": restless(
        "a new follower truncates its log to its own high watermark",
        ("R13", "R4", "lost-write"),
        _become_follower_that_truncates_to_watermark,
        ("flap", "kill", "slow_link"),
        ancestor="KIP-101",
        tier=1,
    ),
    "M02": Mutation(
        "a leader returns the end offset of an epoch without the epoch that it belongs to",
        ("R1", "R14", "R16", "R17", "inconsistent-offsets"),
        _end_offset_for_that_echoes_requested_epoch,
        ("kill", "isolate", "clean_restart"),
        ancestor="KIP-279",
        tier=1,
        # A follower truncates before it joins the ISR, so the bug needs an unclean election.
        config={
            **RESTLESS,
            "min.insync.replicas": 1,
            "default.replication.factor": 2,
            "unclean.leader.election.enable": "true",
            "unclean.leader.election.interval.ms": 500,
        },
        acks=1,
    ),
    "M04": restless(
        "a leader serves fetches of any leader epoch",
        ("R16", "R6", "R13"),
        _get_leader_partition_that_serves_any_epoch,
        ("late_follower",),
        ancestor="KIP-320",
        tier=1,
    ),
    "M05": Mutation(
        "a leader checks the leader epoch only in the first request of a fetch session",
        ("R16", "R6"),
        _find_partition_that_serves_any_epoch_in_sessions,
        ("late_follower",),
        ancestor="KAFKA-9338",
        config={**RESTLESS, "replica.fetch.wait.max.ms": 5_000, "replica.lag.time.max.ms": 10_000},
    ),
    "M14": Mutation(
        "a follower takes over the high watermark before it truncates its log",
        ("R2", "R7", "R19"),
        _apply_partition_response_that_advances_watermark_before_truncating,
        ("isolate", "flap", "pause"),
        ancestor="KAFKA-14704",
        acks=1,
        config={**RESTLESS, "min.insync.replicas": 1},
    ),
    "M15": Mutation(
        "a follower appends the response to an earlier fetch",
        ("R17", "R1", "R13"),
        _bug_that_accepts_stale_fetch_responses,
        ("late_answer",),
        ancestor="KAFKA-7786, KAFKA-13207",
        tier=1,
        config={**RESTLESS, "min.insync.replicas": 1},
        acks=1,
    ),
    "follower-skips-batch": Mutation(
        "a follower skips the first of several batches", ("R14", "R1"), _on_records_that_skips_a_batch
    ),
    "read-past-watermark": Mutation(
        "consumers receive records that are not committed", ("R16", "R19"), _read_target_that_reads_past_watermark
    ),
}
"""By id."""
