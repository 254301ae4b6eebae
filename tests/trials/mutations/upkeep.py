"""Planted bugs of the periodic work of brokers: retention, compaction and expiry."""

from functools import partial
from typing import Any

from msgspec.structs import replace

from minikafka.broker.replicas.log_cleaner import LogCleaner
from minikafka.core.groups import committed_offsets
from minikafka.core.log import compaction, retention
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.shares.share_coordinator import ShareCoordinator
from minikafka.core.shares.share_state_records import ShareSnapshot
from minikafka.core.shares.state_batches import merge_state_batches
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_replacing, patch_by_wrapping, with_groups


@patch_by_replacing(committed_offsets, "_is_offset_expired")
def _is_offset_expired_that_expires_offsets_since_their_commit(
    group: Any, value: Any, timestamp_ms: int, retention_ms: int
) -> bool:
    return bool(timestamp_ms - value.commit_timestamp_ms >= retention_ms)


@patch_by_replacing(retention, "_is_segment_expired")
def _is_segment_expired_that_measures_age_from_the_first_record(
    segment: Any, config: Any, now_timestamp_ms: int, lead_ms: Any
) -> bool:
    if config.retention_ms < 0 or not segment.batches:
        return False
    first_ms = segment.batches[0].max_timestamp_ms
    return bool(0 <= first_ms < now_timestamp_ms - config.retention_ms)


@patch_by_wrapping(retention, "count_deletable_segments")
def _count_deletable_segments_that_deletes_one_segment_more(
    original: Any, segments: Any, config: Any, high_watermark: int, *more: Any
) -> Any:
    count = original(segments, config, high_watermark, *more)
    size = sum(segment.size for segment in segments[count:])
    if 0 <= config.retention_bytes < size and segments[count].next_offset <= high_watermark:
        return count + 1
    return count


@patch_by_replacing(ProducerStates, "remove_expired")
def _remove_expired_that_expires_producers_in_transactions(
    self: Any, now_timestamp_ms: int, expiration_ms: int
) -> None:
    last_ms = now_timestamp_ms - expiration_ms
    for producer_id, entry in tuple(self.entries.items()):
        if entry.last_timestamp_ms <= last_ms:
            del self.entries[producer_id]


@patch_by_wrapping(TransactionMetadata, "_transition_to")
def _transition_to_that_never_refreshes_last_update_time(
    original: Any, self: Any, timestamp_ms: int, state: Any, **changes: Any
) -> Any:
    if state is not TransactionState.EMPTY:
        timestamp_ms = self.last_update_timestamp_ms
    return original(self, timestamp_ms, state, **changes)


@patch_by_wrapping(compaction, "compact_batch")
def _compact_batch_that_drops_tombstones_at_once(
    original: Any, batch: Any, newest: Any, now_timestamp_ms: int, delete_retention_ms: int
) -> Any:
    return original(batch, newest, now_timestamp_ms, 0)


@patch_by_wrapping(ShareCoordinator, "_update_or_snapshot_record")
def _update_or_snapshot_record_that_snapshots_only_last_share_update(
    original: Any, self: Any, share: Any, command: Any, now: Any, leader_epoch: int
) -> Any:
    record = original(self, share, command, now, leader_epoch)
    if not isinstance(record, ShareSnapshot) or record.value is None:
        return record
    last = merge_state_batches((), command.batches, record.value.start_offset)
    return replace(record, value=replace(record.value, batches=last))


def _bug_that_expires_producers_once() -> list[Patch]:
    original = LogCleaner.expire_producers

    def expire_producers_on_first_call_only(self: Any) -> None:
        if self not in done:
            done.append(self)
            original(self)

    done: list[Any] = []
    return [(LogCleaner, "expire_producers", expire_producers_on_first_call_only)]


_upkeep = partial(Mutation, profile="upkeep")

UPKEEP_MUTATIONS: dict[str, Mutation] = {
    "offsets-expire-early": _upkeep(
        "the offsets of an empty group expire from their commit on, not from its end on",
        ("G8",),
        _is_offset_expired_that_expires_offsets_since_their_commit,
        ancestor="KIP-211",
    ),
    "retention-by-first-record": _upkeep(
        "retention.ms counts from the first record of a segment",
        ("S5",),
        _is_segment_expired_that_measures_age_from_the_first_record,
        ancestor="KIP-32",
    ),
    "retention-one-more": _upkeep(
        "retention.bytes deletes one segment too many",
        ("S5",),
        _count_deletable_segments_that_deletes_one_segment_more,
        ancestor="definition of retention.bytes",
    ),
    "producer-expires-in-transaction": _upkeep(
        "the state of a producer expires although it has an open transaction",
        ("P8", "T6", "T7", "L6"),
        _remove_expired_that_expires_producers_in_transactions,
        ancestor="KAFKA-14402",
    ),
    "transactional-id-expires-in-use": _upkeep(
        "only InitProducerId counts as a use of a transactional id",
        ("T14",),
        _transition_to_that_never_refreshes_last_update_time,
        ancestor="definition of transactional.id.expiration.ms",
    ),
    "tombstones-go-early": _upkeep(
        "compaction removes tombstones before delete.retention.ms is over",
        ("S4",),
        _compact_batch_that_drops_tombstones_at_once,
        ancestor="KAFKA-4545",
    ),
    "upkeep-once": _upkeep("a broker looks for silent producers only once", ("L11",), _bug_that_expires_producers_once),
    "share-snapshot-partial": with_groups(
        "a snapshot of share state contains only the latest change",
        ("G11", "G13", "G14"),
        _update_or_snapshot_record_that_snapshots_only_last_share_update,
        ancestor="KIP-932",
        protocol="share",
    ),
}
"""By id."""
