"""Tests of minikafka.core.log.storage: what every storage must do, and what memory adds."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.cluster.nodes.file_storage import FileStorage
from minikafka.core.base.errors import BrokerBug
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.core.log.storage import MemoryStorage, Storage


@pytest.fixture(params=["memory", "fail-stop", "files"])
def storage(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Storage]:
    """Provide each storage implementation in turn."""
    if request.param == "files":
        files = FileStorage(tmp_path)
        yield files
        files.close()
    elif request.param == "fail-stop":
        yield FailStopStorage(MemoryStorage(), pytest.fail)
    else:
        yield MemoryStorage()


def _read(storage: Storage, name: str, position: int = 0, size: int = 1_000) -> bytes:
    return b"".join(storage.read(name, position, size))


def test_append_returns_its_file_position(storage: Storage) -> None:
    assert storage.append("a/1", b"abc") == 0
    assert storage.append("a/1", b"") == 3
    assert storage.append("a/1", memoryview(b"de")) == 3
    assert storage.size("a/1") == 5
    assert _read(storage, "a/1") == b"abcde"


@pytest.mark.wide
@pytest.mark.parametrize("position", range(9))
@pytest.mark.parametrize("size", [0, 1, 3, 100])
def test_read_returns_any_byte_range(storage: Storage, position: int, size: int) -> None:
    for piece in (b"ab", b"cde", b"fgh"):
        storage.append("a/1", piece)
    assert _read(storage, "a/1", position, size) == b"abcdefgh"[position : position + size]


@pytest.mark.parametrize("size", range(9))
def test_append_continues_at_the_truncation_point(storage: Storage, size: int) -> None:
    for piece in (b"ab", b"cde", b"fgh"):
        storage.append("a/1", piece)
    storage.truncate("a/1", size)
    assert storage.append("a/1", b"XY") == size
    assert _read(storage, "a/1") == b"abcdefgh"[:size] + b"XY"


def test_truncation_cannot_grow_a_file(storage: Storage) -> None:
    storage.append("a/1", b"abc")
    with pytest.raises(BrokerBug):
        storage.truncate("a/1", 4)


def test_missing_file_is_empty(storage: Storage) -> None:
    assert storage.size("a/1") == 0
    assert storage.read("a/1", 0, 10) == []
    storage.delete("a/1")


def test_empty_append_creates_the_file(storage: Storage) -> None:
    storage.append("a/1", b"")
    assert storage.list("a/") == ["a/1"]


def test_rename_replaces_the_target_file(storage: Storage) -> None:
    storage.append("a/new", b"1")
    storage.append("a/old", b"2")
    storage.rename("a/new", "a/old")
    assert storage.list("a/") == ["a/old"]
    assert _read(storage, "a/old") == b"1"


def test_list_returns_sorted_names_with_the_prefix(storage: Storage) -> None:
    for name in ("t-1/b", "t-10/a", "t-1/a", "u"):
        storage.append(name, b"x")
    storage.delete("t-10/a")
    storage.append("t-10/c", b"x")
    assert storage.list("t-1/") == ["t-1/a", "t-1/b"]
    assert storage.list("t-1") == ["t-1/a", "t-1/b", "t-10/c"]
    assert storage.list("") == ["t-1/a", "t-1/b", "t-10/c", "u"]


def test_memory_storage_does_not_copy_appended_bytes() -> None:
    storage = MemoryStorage()
    data = bytearray(b"abc")
    storage.append("a/1", memoryview(data))
    assert storage.read("a/1", 1, 1)[0].obj is data


def test_power_loss_drops_bytes_that_were_not_fsynced() -> None:
    storage = MemoryStorage()
    storage.append("a/1", b"abc")
    storage.fsync("a/1")
    storage.append("a/1", b"de")
    storage.append("a/2", b"never fsynced")
    assert storage.durable_size("a/1") == 3
    storage.lose_unflushed()
    assert _read(storage, "a/1") == b"abc"
    assert storage.list("a/") == ["a/1"]


def test_power_loss_can_keep_a_prefix_of_the_unflushed_bytes() -> None:
    """A power loss in the middle of a write can leave some of it."""
    storage = MemoryStorage()
    storage.append("a/1", b"abc")
    storage.fsync("a/1")
    storage.append("a/1", b"defg")
    storage.lose_unflushed(lambda lost: 2)
    assert _read(storage, "a/1") == b"abcde"


def test_bytes_appended_after_truncation_are_not_durable() -> None:
    storage = MemoryStorage()
    storage.append("a/1", b"abcdef")
    storage.fsync("a/1")
    storage.truncate("a/1", 2)
    storage.append("a/1", b"XYZ")
    storage.lose_unflushed()
    assert _read(storage, "a/1") == b"ab"
