"""Tests of minikafka.core.log.checkpoint."""

from minikafka.core.log.checkpoint import read_checkpoint, write_checkpoint
from minikafka.core.log.storage import MemoryStorage


def test_checkpoint_survives_a_power_loss() -> None:
    storage = MemoryStorage()
    assert read_checkpoint(storage, "a/state") is None
    for text in ("first", "2"):
        write_checkpoint(storage, "a/state", text)
        storage.lose_unflushed()
        assert read_checkpoint(storage, "a/state") == text
    assert storage.list("a/") == ["a/state"]


def test_power_loss_while_writing_a_new_checkpoint_keeps_the_old_one() -> None:
    """A half-written replacement is never read, and the next write passes it."""
    storage = MemoryStorage()
    write_checkpoint(storage, "a/state", "old")
    storage.append("a/state.tmp", b"ne")
    storage.fsync("a/state.tmp")
    storage.lose_unflushed()
    assert read_checkpoint(storage, "a/state") == "old"
    write_checkpoint(storage, "a/state", "new")
    assert read_checkpoint(storage, "a/state") == "new"
