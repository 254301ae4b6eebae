"""A directory belongs to one topic id."""

from uuid import UUID

import pytest

from minikafka.core.log.checkpoint import DamagedFile, read_checkpoint
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.storage import MemoryStorage

ONE, OTHER = UUID(int=1), UUID(int=2)
LOG = "orders-0"


def test_reopening_a_partition_directory_with_the_same_topic_id_keeps_its_files() -> None:
    storage = MemoryStorage()
    claim_directory_for_topic(storage, LOG, ONE)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory_for_topic(storage, LOG, ONE)
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7


def test_directory_with_another_topic_id_is_emptied() -> None:
    """A recreated topic must not serve the records of the deleted topic (KIP-516)."""
    storage = MemoryStorage()
    claim_directory_for_topic(storage, LOG, ONE)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory_for_topic(storage, LOG, OTHER)
    assert storage.list(f"{LOG}/") == [f"{LOG}/partition.metadata"]


def test_partition_metadata_file_survives_a_power_loss() -> None:
    storage = MemoryStorage()
    claim_directory_for_topic(storage, LOG, ONE)
    storage.lose_unflushed()
    before = storage.list(f"{LOG}/")
    claim_directory_for_topic(storage, LOG, ONE)
    assert storage.list(f"{LOG}/") == before


@pytest.mark.parametrize("text", [b"?", b"version: 1\ntopic_id: 1", b"version: 0\ntopic_id: x"])
def test_unreadable_partition_metadata_file_raises_and_leaves_the_segments_in_place(text: bytes) -> None:
    """The records may be the right ones, so the user has to decide."""
    storage = MemoryStorage()
    storage.append(f"{LOG}/partition.metadata", text)
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    with pytest.raises(DamagedFile, match=r"orders-0/partition\.metadata (is damaged|has version)"):
        claim_directory_for_topic(storage, LOG, ONE)
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7


def test_partition_metadata_of_release_0_1_0_is_converted_to_kafkas_format() -> None:
    """That release wrote the id in hexadecimal."""
    storage = MemoryStorage()
    storage.append(f"{LOG}/partition.metadata", f"version: 0\ntopic_id: {ONE}".encode())
    storage.append(f"{LOG}/00000000000000000000.log", b"records")
    claim_directory_for_topic(storage, LOG, ONE)
    assert read_checkpoint(storage, f"{LOG}/partition.metadata") == (
        "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\npartition: orders-0 4230660542"
    )
    assert storage.size(f"{LOG}/00000000000000000000.log") == 7
