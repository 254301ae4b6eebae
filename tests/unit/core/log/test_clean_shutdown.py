"""The record of a clean shutdown."""

import pytest

from minikafka.core.log.clean_shutdown import (
    LogExtent,
    delete_clean_shutdown_file,
    read_clean_shutdown,
    write_clean_shutdown,
)
from minikafka.core.log.storage import MemoryStorage

NAME = ".kafka_cleanshutdown"
LOGS = {"orders-0": LogExtent(3, 4, 500, 2**32 - 1)}


def test_clean_shutdown_file_and_its_deletion_survive_a_power_loss() -> None:
    """KIP-966: after the next start, the record must not come back."""
    storage = MemoryStorage()
    write_clean_shutdown(storage, 17, LOGS)
    storage.lose_unflushed()
    record = read_clean_shutdown(storage)
    assert record is not None
    assert (record.broker_epoch, record.logs) == (17, LOGS)
    delete_clean_shutdown_file(storage)
    storage.lose_unflushed()
    assert read_clean_shutdown(storage) is None
    assert storage.list("") == []


def test_clean_shutdown_file_of_release_0_1_0_is_readable() -> None:
    storage = MemoryStorage()
    storage.append(NAME, b'{"version": 0, "brokerEpoch": 5}')
    record = read_clean_shutdown(storage)
    assert record is not None
    assert (record.broker_epoch, record.logs) == (5, {})


@pytest.mark.parametrize("text", [b"?", b"\xff", b"{}", b'{"version": 9, "brokerEpoch": 1}', b'{"version": 0}', b"[]"])
def test_unreadable_clean_shutdown_file_means_unclean_shutdown(text: bytes) -> None:
    storage = MemoryStorage()
    storage.append(NAME, text)
    assert read_clean_shutdown(storage) is None
