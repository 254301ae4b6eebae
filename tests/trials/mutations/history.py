"""Planted bugs that imitate bugs of Apache Kafka, and those that show the rules A1 to A3."""

from typing import Any

from msgspec.structs import replace

from minikafka.broker.apis import k02_list_offsets
from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.broker.replicas import record_deletion
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.groups.classic import membership
from minikafka.core.groups.committed_offsets import PendingOffsets
from minikafka.core.groups.records.group_records import GroupMetadata
from minikafka.core.groups.state.classic_group import ClassicGroupMember
from minikafka.core.log.compaction import Compaction
from minikafka.core.metadata import alter_partition
from minikafka.core.replication.follower import PartitionFollower
from minikafka.core.transactions.metadata import TransactionMetadata
from tests.trials.mutations.mutation import (
    Mutation,
    Patch,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
    transactional,
    with_groups,
)


@patch_by_wrapping(alter_partition, "_are_all_eligible_for_isr")
def _all_eligible_that_ignores_broker_epochs(original: Any, image: Any, new_isr: Any) -> Any:
    return original(image, tuple((broker, -1) for broker, _ in new_isr))


@patch_by_wrapping(ReplicaManager, "_become_leader")
def _become_leader_that_caches_epoch_only_at_first_append(original: Any, self: Any, partition: Any, state: Any) -> None:
    original(self, partition, state)
    partition.log.epochs.truncate_from_end(partition.log.log_end_offset)


@patch_by_replacing(Compaction, "_compact_marker")
def _compact_marker_that_compacts_markers_too_early(self: Any, batch: Any) -> Any:
    return None if batch.next_offset < self._log.log_end_offset else batch


def _bug_that_never_advances_follower_log_start() -> list[Patch]:
    def low_watermark_ignoring_followers(replicas: Any, partition: Any) -> int:
        return int(partition.log.log_start_offset)

    original = PartitionFollower.append_fetched_batches

    def append_fetched_records_ignoring_log_start(self: Any, batches: Any, high_watermark: int, log_start: int) -> None:
        original(self, batches, high_watermark, 0)

    return [
        (record_deletion, "low_watermark", low_watermark_ignoring_followers),
        (PartitionFollower, "append_fetched_batches", append_fetched_records_ignoring_log_start),
    ]


@patch_by_wrapping(PendingOffsets, "end_transaction")
def _end_transaction_that_commits_aborted_offsets(original: Any, self: Any, record: Any) -> Any:
    return original(self, replace(record, committed=True))


@patch_by_wrapping(membership, "_repeat_join_answer_or_rebalance")
def _rejoin_that_overlooks_new_subscriptions(original: Any, join: Any, member: Any) -> Any:
    member.protocols = join.command.protocols
    return original(join, member)


@patch_by_wrapping(TransactionMetadata, "with_partitions")
def _with_partitions_that_reuses_first_transaction_start_time(original: Any, self: Any, *arguments: Any) -> Any:
    after = original(self, *arguments)
    has_begun = self.start_timestamp_ms > 0
    return replace(after, start_timestamp_ms=self.start_timestamp_ms) if has_begun else after


@patch_by_wrapping(GroupCoordinatorRunner, "_decode_batch")
def _decode_batch_that_loads_no_tombstones(original: Any, self: Any, batch: Any) -> list[Any]:
    records = original(self, batch)
    return [record for record in records if not isinstance(record, GroupMetadata) or record.value]


@patch_by_wrapping(k02_list_offsets, "_find_by_timestamp")
def _find_by_timestamp_that_skips_exact_timestamp_match(original: Any, log: Any, timestamp: int) -> Any:
    return original(log, timestamp + 1 if timestamp > 0 else timestamp)


HISTORY_MUTATIONS: dict[str, Mutation] = {
    "stale-replica-joins": Mutation(
        "the controller accepts a replica in the ISR whose broker has registered again",
        ("C5", "R4"),
        _all_eligible_that_ignores_broker_epochs,
        ("late_wish",),
        ancestor="KIP-903",
        config={
            "broker.session.timeout.ms": 9_000,
            "broker.heartbeat.interval.ms": 500,
            "replica.lag.time.max.ms": 2_000,
        },
    ),
    "epoch-at-first-append": Mutation(
        "a new leader notes its epoch only with its first batch",
        ("R15",),
        _become_leader_that_caches_epoch_only_at_first_append,
        ("flap", "kill"),
        ancestor="KAFKA-7415",
    ),
    "marker-compacted-early": Mutation(
        "compaction removes a marker while records of its transaction remain",
        ("T6", "T7", "P4", "A1", "R21"),
        _compact_marker_that_compacts_markers_too_early,
        ancestor="KIP-98",
        profile="admin",
    ),
    "deleted-records-return": Mutation(
        "DeleteRecords moves the log start offset of the leader alone",
        ("A1",),
        _bug_that_never_advances_follower_log_start,
        ancestor="KIP-107",
        profile="admin",
    ),
    "log-start-returns": Mutation(
        "a new leader serves the records that DeleteRecords has removed",
        ("R22",),
        _bug_that_never_advances_follower_log_start,
        ("kill", "controlled_restart"),
        ancestor="KIP-107",
        profile="upkeep",
    ),
    "subscription-overlooked": Mutation(
        "a member of a classic group changes its subscription without a rebalance",
        ("G16",),
        _rejoin_that_overlooks_new_subscriptions,
        profile="admin",
    ),
    "aborted-offsets-count": transactional(
        "the offsets of an aborted transaction become the committed ones",
        ("G4",),
        _end_transaction_that_commits_aborted_offsets,
        ancestor="KIP-98",
    ),
    "waiting-member-expires": with_groups(
        "the session of a member expires while it waits for the response to its JoinGroup",
        ("G6",),
        patch_to_return(ClassicGroupMember, "has_satisfied_heartbeat", False),
        ("mute_leader",),
        ancestor="KIP-62",
    ),
    "transaction-times-out-early": Mutation(
        "the timeout of a transaction counts from the start of the producer's first one",
        ("A2",),
        _with_partitions_that_reuses_first_transaction_start_time,
        ancestor="definition of transaction.timeout.ms",
        profile="admin",
    ),
    "deleted-group-returns": Mutation(
        "a new coordinator overlooks the deletion of a classic group",
        ("A1",),
        _decode_batch_that_loads_no_tombstones,
        ancestor="KIP-229",
        profile="admin",
    ),
    "offset-after-the-time": Mutation(
        "ListOffsets skips the record that has exactly the requested time",
        ("A3",),
        _find_by_timestamp_that_skips_exact_timestamp_match,
        ancestor="KIP-79",
        profile="admin",
    ),
}
"""By id."""
