"""Planted bugs in the handling of damaged files, and of the files of users."""

from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

from minikafka.broker.replicas import log_repair, replica_manager, stray_logs
from minikafka.core.log import segments
from minikafka.core.log.checking import mended_start
from minikafka.core.log.stored_logs import StoredLogs
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping


def _bug_that_truncates_damaged_logs() -> list[Patch]:
    return [(mended_start, "replace_damage_with_placeholders", lambda *arguments: False)]


def _bug_that_overlooks_offset_gaps_in_logs() -> list[Patch]:
    return [(segments, "read_holes", lambda storage, name: ())]


@patch_by_wrapping(StoredLogs, "_try_load_log")
def _try_load_log_that_counts_damage_as_unclean(original: Any, self: Any, storage: Any, name: str, *more: Any) -> Any:
    return original(self, storage, name, *more) and not self._segments[name].holes


@patch_by_wrapping(stray_logs, "set_aside_stray_logs")
def _bug_that_deletes_whole_directories(original: Any, storage: Any, hosted: Any, topic_names: Any, now_ms: int) -> Any:
    def list_all_directories_as_logs(storage: Any) -> list[str]:
        return list(dict.fromkeys(name.rpartition("/")[0] for name in storage.list("")))

    def delete_all_files_in_log_directory(storage: Any, log_name: str, now_ms: int) -> None:
        for name in storage.list(f"{log_name}/"):
            storage.delete(name)

    with patch.multiple(
        stray_logs,
        log_names=list_all_directories_as_logs,
        set_directory_aside=delete_all_files_in_log_directory,
        belongs_to_other_partition=lambda *arguments: False,
    ):
        return original(storage, hosted, {}, now_ms)


def _bug_that_skips_log_verification() -> list[Patch]:
    def mark_log_verified_without_reading(log: Any) -> Iterator[int]:
        log.unverified_below = 0
        yield 0

    def ignore_damage(self: Any, damage: Any) -> None:
        """Leave the file as it is."""

    return [
        (log_repair, "verify_and_repair", mark_log_verified_without_reading),
        (log_repair.LogRepair, "on_damage", ignore_damage),
    ]


DAMAGE_MUTATIONS: dict[str, Mutation] = {
    "truncation-destroys": Mutation(
        "a follower deletes the records that it truncates",
        ("S8",),
        lambda: [(segments, "set_aside_file_tails", lambda *arguments: "")],
        ("isolate", "kill"),
    ),
    "backup-leads": Mutation(
        "a broker leads with the logs of an old backup",
        ("S9",),
        lambda: [(replica_manager, "has_all_committed_records", lambda *arguments: True)],
        ("old_backup",),
        profile="disks",
        config={"min.insync.replicas": 1},
    ),
    "damage-cut": Mutation(
        "a starting broker cuts its log at a damaged batch",
        ("S6", "R3"),
        _bug_that_truncates_damaged_logs,
        ("damage_after_all_stop", "changed_log", "short_log"),
        ancestor="Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018",
        profile="disks",
        config={"min.insync.replicas": 1},
    ),
    "damage-unnoticed": Mutation(
        "a broker takes the empty batches of a hole for its records",
        ("R1", "R14"),
        _bug_that_overlooks_offset_gaps_in_logs,
        ("changed_log", "short_log", "missing_segment"),
    ),
    "damage-unclean": Mutation(
        "a broker with one damaged log leaves the ELR of all its partitions",
        ("S6",),
        _try_load_log_that_counts_damage_as_unclean,
        ("changed_log", "short_log", "missing_segment"),
        ancestor="KIP-966",
    ),
    "backup-deleted": Mutation(
        "a starting broker deletes a user's copy of a log",
        ("S7",),
        _bug_that_deletes_whole_directories,
        ("copied_log",),
        profile="disks",
    ),
    "damage-stays": Mutation(
        "a running broker neither looks for damage nor repairs it",
        ("L12", "L4"),
        _bug_that_skips_log_verification,
        ("changed_log",),
        profile="files",
    ),
}
"""By id."""
