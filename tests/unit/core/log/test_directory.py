"""A directory belongs to one topic id."""

from __future__ import annotations

from uuid import UUID

import pytest

from minikafka.core.log.checkpoint import DamagedFile, read_checkpoint
from minikafka.core.log.directory import claim_directory
from minikafka.core.log.storage import MemoryStorage

ONE, OTHER = UUID(int=1), UUID(int=2)
LOG = "orders-0"


def test_same_topic_finds_its_files_again() -> None:
    """A restart keeps what the topic has written."""
    storage = MemoryStorage()
    claim_directory(storage, LOG, ONE)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory(storage, LOG, ONE)
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7


def test_files_of_a_topic_of_the_same_name_are_deleted() -> None:
    """A topic made anew must not serve its namesake's records (KIP-516)."""
    storage = MemoryStorage()
    claim_directory(storage, LOG, ONE)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory(storage, LOG, OTHER)
    assert storage.list(f"{LOG}/") == [f"{LOG}/partition.metadata"]


def test_claim_outlasts_a_power_loss() -> None:
    """Whose the directory is, is durable before anything is written into it."""
    storage = MemoryStorage()
    claim_directory(storage, LOG, ONE)
    storage.lose_unflushed()
    before = storage.list(f"{LOG}/")
    claim_directory(storage, LOG, ONE)
    assert storage.list(f"{LOG}/") == before


@pytest.mark.parametrize("text", [b"?", b"version: 1\ntopic_id: 1", b"version: 0\ntopic_id: x"])
def test_unreadable_topic_id_deletes_nothing(text: bytes) -> None:
    """The records may be the right ones, so the user has to decide."""
    storage = MemoryStorage()
    storage.append(f"{LOG}/partition.metadata", text)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    with pytest.raises(
        DamagedFile, match=r"orders-0/partition\.metadata (is damaged|has version)"
    ):
        claim_directory(storage, LOG, ONE)
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7


def test_label_of_release_0_1_0_gets_the_format_of_kafka() -> None:
    """That release wrote the id in hexadecimal."""
    storage = MemoryStorage()
    storage.append(f"{LOG}/partition.metadata", f"version: 0\ntopic_id: {ONE}".encode())
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory(storage, LOG, ONE)
    assert read_checkpoint(storage, f"{LOG}/partition.metadata") == (
        "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\npartition: orders-0 4230660542"
    )
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7
