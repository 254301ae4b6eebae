"""The file that marks a log whose files contradict the last shutdown or the controller.

Such a log may lack records anywhere. A follower therefore copies it again from the start, and a
leader first catches up with the other replicas. The mark stays until then, also across a restart.
"""

from __future__ import annotations

from minikafka.core.log.checkpoint import write_checkpoint
from minikafka.core.log.storage import Storage


def mark_file(log_name: str) -> str:
    """Return the name of the mark."""
    return f"{log_name}/missing-records"


def mark_missing_records(storage: Storage, log_name: str, reason: str) -> None:
    """Mark a log durably; `reason` is for a person who finds the file."""
    write_checkpoint(storage, mark_file(log_name), f"{log_name} {reason}\n")
