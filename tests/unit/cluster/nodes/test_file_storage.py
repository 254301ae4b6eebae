"""What a storage of files adds to what every storage does (tests/unit/core/log/test_storage.py)."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from minikafka.cluster.nodes import file_storage
from minikafka.cluster.nodes.file_storage import FileStorage
from minikafka.cluster.nodes.open_files import DESCRIPTORS_MAX
from minikafka.core.base.errors import BrokerBug
from minikafka.core.log.checkpoint import read_checkpoint, write_checkpoint
from minikafka.core.log.damage.own_files import delete_log
from tests.house.tree import ROOT
from tests.support.builders import append, open_log

SEGMENT = "orders-0/00000000000000000000.log"


@pytest.fixture
def storage(tmp_path: Path) -> Iterator[FileStorage]:
    """A storage in an empty directory."""
    made = FileStorage(tmp_path)
    yield made
    made.close()


def reopened(storage: FileStorage, root: Path) -> FileStorage:
    """Return what another process would find."""
    storage.close()
    return FileStorage(root)


def test_storage_file_names_map_to_paths_below_the_root_directory(storage: FileStorage, tmp_path: Path) -> None:
    """Appended bytes are stored in an ordinary file of the same name."""
    storage.append(SEGMENT, b"abc")
    assert (tmp_path / SEGMENT).read_bytes() == b"abc"


@pytest.mark.parametrize("name", ["/tmp/x", "../x", "a/../../x"])
def test_storage_file_names_cannot_escape_the_root_directory(storage: FileStorage, name: str) -> None:
    """No name of a log says so; one that does is a bug."""
    with pytest.raises(BrokerBug):
        storage.append(name, b"x")


def test_reopened_storage_has_the_same_files_and_contents(storage: FileStorage, tmp_path: Path) -> None:
    """Names, sizes and content are those of the files."""
    storage.append("a-0/1", b"abcdef")
    storage.truncate("a-0/1", 4)
    storage.append("b-0/2", b"x")
    storage.delete("b-0/2")
    write_checkpoint(storage, "a-0/state", "7")
    again = reopened(storage, tmp_path)
    assert again.list("") == ["a-0/1", "a-0/state"]
    assert again.append("a-0/1", b"XY") == 4
    assert b"".join(again.read("a-0/1", 0, 100)) == b"abcdXY"
    assert read_checkpoint(again, "a-0/state") == "7"
    again.close()


def test_directory_is_removed_with_its_last_file(storage: FileStorage, tmp_path: Path) -> None:
    for name in ("a-0/1", "a-0/2"):
        storage.append(name, b"x")
    storage.delete("a-0/1")
    assert (tmp_path / "a-0").is_dir()
    storage.delete("a-0/2")
    assert list(tmp_path.iterdir()) == []
    storage.append("a-0/1", b"y")
    assert (tmp_path / "a-0/1").read_bytes() == b"y"


@pytest.mark.long
def test_storage_handles_more_files_than_its_descriptor_limit(storage: FileStorage) -> None:
    names = [f"t-{number}/1" for number in range(DESCRIPTORS_MAX + 5)]
    for name in names * 2:
        storage.append(name, b"ab")
    assert len(storage._descriptors) <= DESCRIPTORS_MAX
    assert all(storage.size(name) == 4 for name in names)
    assert all(b"".join(storage.read(name, 1, 2)) == b"ba" for name in names)


def test_failed_append_leaves_no_partial_data(storage: FileStorage, monkeypatch: pytest.MonkeyPatch) -> None:
    """A disk that is full in the middle of a batch does not keep half of it."""
    storage.append("a-0/1", b"whole")
    write = os.write

    def full(descriptor: int, data: memoryview) -> int:
        if len(data) < 4:
            raise OSError(28, "No space left on device")
        return write(descriptor, data[:2])

    monkeypatch.setattr(file_storage.os, "write", full)
    with pytest.raises(OSError, match="No space"):
        storage.append("a-0/1", b"batch")
    monkeypatch.undo()
    assert storage.append("a-0/1", b"!") == 5
    assert b"".join(storage.read("a-0/1", 0, 100)) == b"whole!"


def test_only_the_first_fsync_of_a_new_file_also_fsyncs_its_parent_directories(
    storage: FileStorage, monkeypatch: pytest.MonkeyPatch
) -> None:
    flushed: list[str] = []
    monkeypatch.setattr(file_storage, "fsync_directory", lambda path: flushed.append(path.name))
    storage.append("a-0/1", b"x")
    storage.fsync("a-0/1")
    assert flushed == ["a-0", storage._root.name]
    storage.append("a-0/1", b"y")
    storage.fsync("a-0/1")
    assert len(flushed) == 2


def test_deletion_of_many_logs_costs_one_later_flush(
    storage: FileStorage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for number in range(5):
        for name in ("00000000000000000000.log", "partition.metadata"):
            storage.append(f"orders-{number}/{name}", b"x")
    (tmp_path / "orders-4" / ".DS_Store").touch()
    flushed: list[Path] = []
    monkeypatch.setattr(file_storage, "fsync_directory", flushed.append)
    for number in range(5):
        delete_log(storage, f"orders-{number}")
    assert (storage.list(""), os.listdir(tmp_path), flushed) == ([], ["orders-4"], [tmp_path / "orders-4"])
    for _ in range(2):
        storage.check_log_directories_exist()
    assert flushed[1:] == [tmp_path]


def test_names_that_differ_only_in_case_stay_separate(storage: FileStorage, tmp_path: Path) -> None:
    """If the file system knows case, links give `orders-0` its other spellings."""
    names = ["Orders-0/1", "orders-0/1", "ORDERS-0/1", "aux.a-0/1"]
    storage.append(names[0], names[0].encode())
    aliases = {"orders-0": "Orders-0", "ORDERS-0": "Orders-0", "+ORDERS-0": "+orders-0"}
    links = [] if (tmp_path / "orders-0").exists() else [tmp_path / each for each in aliases]
    for link in links:
        link.symlink_to(aliases[link.name])
    for name in names[1:]:
        storage.append(name, name.encode())
    for link in links:
        link.unlink()
    with closing(reopened(storage, tmp_path)) as again:
        assert again.list("") == sorted(names)
        for name in names:
            assert b"".join(again.read(name, 0, 99)) == name.encode()
            again.delete(name)
    assert list(tmp_path.iterdir()) == []


WRITER = """
import sys
from pathlib import Path
from minikafka.cluster.nodes.file_storage import FileStorage
from tests.support.builders import append, open_log
log = open_log(FileStorage(Path(sys.argv[1])), segment_bytes=2_000)
while True:
    append(log, 3)
    print(log.log_end_offset, flush=True)
"""


@pytest.mark.long
def test_killed_process_loses_nothing_it_has_written(tmp_path: Path) -> None:
    """SIGKILL at any moment: the log opens again, whole, with all that was appended."""
    command = [sys.executable, "-c", WRITER, str(tmp_path)]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        for line in process.stdout:
            if int(line) >= 600:
                process.kill()
                break
        said = [int(line), *map(int, process.stdout.read().splitlines())]
    storage = FileStorage(tmp_path)
    log = open_log(storage, segment_bytes=2_000)
    log.check_invariants()
    assert log.log_end_offset >= said[-1]
    append(log, 1)
    storage.close()


def test_partially_written_batch_is_truncated_from_the_segment_when_the_log_is_reopened(
    storage: FileStorage, tmp_path: Path
) -> None:
    """A partly written batch is removed from the file when the log opens."""
    log = open_log(storage)
    append(log, 2)
    append(log, 2)
    whole = storage.size(SEGMENT)
    with (tmp_path / SEGMENT).open("ab") as file:
        file.write(bytes(log.concatenated_batch_bytes())[:70])
    again = open_log(reopened(storage, tmp_path))
    assert again.log_end_offset == 4
    assert (tmp_path / SEGMENT).stat().st_size == whole


def test_directory_with_a_file_of_another_program_is_not_deleted(storage: FileStorage, tmp_path: Path) -> None:
    """macOS puts `.DS_Store` into folders; deleting a topic must not fail because of it."""
    storage.append("orders-0/log", b"a")
    (tmp_path / "orders-0" / ".DS_Store").touch()
    storage.delete("orders-0/log")
    assert storage.list("") == []


@pytest.mark.parametrize("write", [FileStorage.append, write_checkpoint])
def test_file_created_by_another_program_is_not_overwritten(storage, tmp_path, write) -> None:
    (tmp_path / "late").write_bytes(b"of a user")
    with pytest.raises(FileExistsError, match="late has appeared"):
        write(storage, "late", b"x")
    assert (tmp_path / "late").read_bytes() == b"of a user"
