"""Turns the damage in a segment's file into holes, and replaces parts of such a file.

Damaged bytes are durable in a file beside the log before they leave the log, and every valid batch
stays.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from minikafka.core.base.ids import NO_LEADER_EPOCH, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.damage.damage_scan import Damage, FileLocation, SegmentFileBounds, find_damage
from minikafka.core.log.damage.holes import HOLE_OFFSETS_MAX, hole_file_name, placeholder_batches
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.segment import REPLACEMENT_SUFFIX
from minikafka.core.log.storage import Storage, copy_bytes
from minikafka.core.records.batch import Batch

logger = BrokerLogger(__name__)


class Splice(NamedTuple):
    """The batches that replace the bytes between two positions of a file."""

    position: int
    end: int
    batches: Iterable[Batch]


def replace_damage_with_placeholders(
    storage: Storage, name: str, first: FileLocation, expected: SegmentFileBounds
) -> bool:
    """Replace the damaged parts of a file by placeholders; return False if there are none.

    Raises:
        DamagedFile: the file cannot belong to this log.
    """
    damaged_parts = list(find_damage(storage, name, first, expected))
    for damage in damaged_parts:
        _save_damaged_bytes(storage, name, damage)
    if damaged_parts:
        parts = [
            Splice(damage.first.position, damage.after.position, _placeholder_batches(damage, expected))
            for damage in damaged_parts
        ]
        replace_file_parts(storage, name, parts)
    return bool(damaged_parts)


def replace_file_parts(storage: Storage, name: str, parts: Iterable[Splice], new_name: str = "") -> None:
    """Replace parts of a segment's file, in one step; delete its offset and time indexes.

    Args:
        parts: the parts to replace, in the order of their positions.
        new_name: the new name of the file, if it changes.
    """
    replacement = name + REPLACEMENT_SUFFIX
    storage.delete(replacement)
    position = 0
    for part in parts:
        copy_bytes(storage, name, position, part.position, replacement)
        for batch in part.batches:
            storage.append(replacement, batch.view)
        position = part.end
    copy_bytes(storage, name, position, storage.size(name), replacement)
    storage.fsync(replacement)
    for suffix in (".index", ".timeindex"):
        storage.delete(name.removesuffix(".log") + suffix)
    if new_name not in ("", name):
        storage.delete(name)
    storage.rename(replacement, new_name or name)


def back_up_removed_bytes(storage: Storage, name: str, position: int, end: int, offset: Offset) -> str:
    """Copy bytes that belong to no offset into a file beside the log; return its name.

    Args:
        offset: the offset of the log at this place.
    """
    kept = f"{name.rpartition('/')[0]}/{offset:020d}.cut"
    copy_bytes(storage, name, position, end, kept)
    storage.fsync(kept)
    return kept


def _save_damaged_bytes(storage: Storage, name: str, damage: Damage) -> None:
    (position, start, _), (end_position, end, _) = damage
    log_name = name.rpartition("/")[0]
    if end - start > HOLE_OFFSETS_MAX:
        reason = f"ends at offset {start}, and the log continues at offset {end}"
        raise DamagedFile(name, reason, f"Move the files of other logs out of {log_name}.")
    if start == end:
        kept = back_up_removed_bytes(storage, name, position, end_position, start)
        logger.warning("%s has bytes of no batch at byte %d: moved to %s", name, position, kept)
        return
    kept = hole_file_name(log_name, start, end)
    if storage.size(kept) <= end_position - position:  # or an earlier damage has left more
        storage.delete(kept)
        copy_bytes(storage, name, position, end_position, kept)
        storage.fsync(kept)
    logger.warning(
        "%s is %s at byte %d: offsets %d to %d are unreadable. "
        "This broker keeps the rest of the log, and asks the other replicas for a copy.",
        name,
        "damaged" if position < end_position else "incomplete",
        position,
        start,
        end - 1,
    )


def _placeholder_batches(damage: Damage, expected: SegmentFileBounds) -> Iterator[Batch]:
    """Return the batches for the offsets of a damaged part.

    Offsets of an unknown epoch get the epoch of the batch after them. A copy from that epoch is
    certainly right, because one leader has written both.
    """
    first, after = damage
    is_last = after.epoch == NO_LEADER_EPOCH
    known = expected.epochs.entries
    epochs = EpochCache([entry for entry in known if entry[1] < expected.epochs_below])
    unknown_from = max(first.offset, expected.epochs_below)
    if not is_last and unknown_from < after.offset and after.epoch > epochs.latest_epoch:
        epochs.assign_epoch_start(after.epoch, unknown_from)
    return placeholder_batches(first.offset, after.offset, epochs, max(first.epoch, 0))
