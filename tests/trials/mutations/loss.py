"""Planted bugs that a permitted loss could hide, on the same replica or another partition."""

from typing import Any

from minikafka.core.log import recovery, segments
from minikafka.core.replication.progress import FollowerProgress
from tests.trials.mutations.mutation import Mutation, patch_by_wrapping, transactional
from tests.trials.mutations.transaction_coordinator import bug_that_accepts_late_end_txn


@patch_by_wrapping(segments, "load_segments")
def _load_segments_that_drops_torn_files(original: Any, storage: Any, log_name: str, *more: Any) -> Any:
    loaded, lost = original(storage, log_name, *more)
    internal = log_name.startswith("__cluster_metadata")
    if internal or not lost or not loaded or lost[0].file != loaded[-1].name:
        return loaded, lost
    torn = loaded.pop()
    size = storage.size(lost[0].file)
    whole = recovery.DiscardedTail(torn.name, 0, size, torn.base_offset, is_torn=True)
    return loaded, [whole, *lost[1:]]


@patch_by_wrapping(FollowerProgress, "on_fetch")
def _on_fetch_that_never_lowers_follower_end_offset(original: Any, self: Any, fetch_offset: int, *more: int) -> Any:
    return original(self, max(fetch_offset, self.log_end_offset), *more)


LOSS_MUTATIONS: dict[str, Mutation] = {
    "torn-file-dropped": Mutation(
        "recovery deletes a whole file whose last batch is torn",
        ("S3", "R4"),
        _load_segments_that_drops_torn_files,
        ("power_loss",),
        ancestor="KAFKA-10471",
    ),
    "lost-tail-counts": Mutation(
        "a leader counts what a follower had before it lost the end of its log",
        ("R6", "R9", "R4"),
        _on_fetch_that_never_lowers_follower_end_offset,
        ("power_loss",),
        ancestor="KIP-903",
    ),
    "late-end-amid-losses": transactional(
        "a late EndTxn ends the next transaction, while another topic has lost records",
        ("atomicity", "read-committed", "T2", "T3", "T5"),
        bug_that_accepts_late_end_txn,
        ("application_pause", "unclean_topic"),
        ancestor="KAFKA-17754, KIP-890",
    ),
}
"""By id."""
