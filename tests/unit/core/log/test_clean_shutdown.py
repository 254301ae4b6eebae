"""The record of a clean shutdown."""

from __future__ import annotations

import pytest

from minikafka.core.log.clean_shutdown import (
    LogExtent,
    forget_clean_shutdown,
    read_clean_shutdown,
    write_clean_shutdown,
)
from minikafka.core.log.storage import MemoryStorage

NAME = ".kafka_cleanshutdown"
LOGS = {"orders-0": LogExtent(3, 4, 500, 2**32 - 1)}


def test_record_is_durable_until_it_is_deleted() -> None:
    """KIP-966: after the next start, the record must not come back."""
    storage = MemoryStorage()
    write_clean_shutdown(storage, 17, LOGS)
    storage.lose_unflushed()
    record = read_clean_shutdown(storage)
    assert record is not None
    assert (record.broker_epoch, record.logs) == (17, LOGS)
    forget_clean_shutdown(storage)
    storage.lose_unflushed()
    assert read_clean_shutdown(storage) is None
    assert storage.list("") == []


def test_record_of_the_first_release_is_read() -> None:
    """Release 0.1.0 wrote no logs."""
    storage = MemoryStorage()
    storage.append(NAME, b'{"version": 0, "brokerEpoch": 5}')
    record = read_clean_shutdown(storage)
    assert record is not None
    assert (record.broker_epoch, record.logs) == (5, {})


@pytest.mark.parametrize(
    "text",
    [b"?", b"\xff", b"{}", b'{"version": 9, "brokerEpoch": 1}', b'{"version": 0}', b"[]"],
)
def test_unreadable_record_counts_as_unclean(text: bytes) -> None:
    """A broker that cannot prove a clean shutdown had an unclean one."""
    storage = MemoryStorage()
    storage.append(NAME, text)
    assert read_clean_shutdown(storage) is None
