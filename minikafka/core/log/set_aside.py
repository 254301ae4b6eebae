"""Keeps the records that leave a log without having expired.

A record is destroyed only if it lies below the log start offset, if compaction has replaced it, or
if a user deletes its topic or moves its replica. Every other removal goes through this module, which
moves the batches to `set-aside/<topic>-<partition>/`. It also keeps the batches above the high
watermark: a follower's high watermark lags behind, and after a crash it is some seconds old.
A broker without files keeps nothing, because `minikafka recover` could not read it.

DIVERGENCE(set-aside): Kafka deletes the records that it truncates.

Rules of this file
    removed-records-are-kept: Records that have not expired are durable elsewhere before they leave
        a log.
"""

import re
from collections.abc import Iterable

from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.storage import MemoryStorage, Storage, copy_bytes

logger = BrokerLogger(__name__)

DIRECTORY = "set-aside"
KEPT_MS = 7 * 24 * 3_600_000
"""Kafka's default retention, which leaves an operator a week to notice a mistake."""
KEPT_BYTES_MAX = 10 << 30
"""For each broker: ten segments of the default size."""


def set_aside_file_tails(storage: Storage, log_name: str, parts: Iterable[tuple[str, int | None]], now_ms: int) -> str:
    """Keep the ends of files; return a sentence that says where they are, or "".

    Args:
        parts: each file, and the position from which it is copied; None moves the file.
    """
    if isinstance(storage, MemoryStorage):
        return ""
    directory = f"{DIRECTORY}/{log_name}/"
    number = first = len(storage.list(directory))
    for name, position in parts:
        if (position or 0) < (size := storage.size(name)):
            while storage.size(kept := f"{directory}{now_ms:013d}-{number:06d}.log"):
                number += 1
            number += 1
            if position is not None:
                copy_bytes(storage, name, position, size, kept)
                storage.fsync(kept)
            else:
                storage.fsync(name)
                storage.rename(name, kept)
    if number <= first:
        return ""
    return f" They are in {directory}, and `minikafka recover` prints them."


def parse_set_aside_timestamp_ms(name: str) -> int | None:
    """Return the time at which a file was set aside; None for any other file."""
    match = re.fullmatch(rf"{DIRECTORY}/[^/]+/([0-9]{{13}})-[0-9]{{6}}\.log", name)
    return None if match is None else int(match[1])


def delete_expired_set_aside_files(storage: Storage, now_ms: int) -> None:
    """Delete the files that are too old, and the oldest ones while all of them are too large."""
    dated = ((parse_set_aside_timestamp_ms(name), name) for name in storage.list(DIRECTORY))
    files = sorted((at_ms, name) for at_ms, name in dated if at_ms is not None)
    size = sum(storage.size(name) for _, name in files)
    for at_ms, name in files:
        if now_ms - at_ms > KEPT_MS or size > KEPT_BYTES_MAX:
            logger.warning("deleted %s: set-aside records are kept for 7 days, up to 10 GiB", name)
            size -= storage.size(name)
            storage.delete(name)
