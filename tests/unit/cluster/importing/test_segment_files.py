"""The files that a broker leaves when it is killed during a compaction."""

from pathlib import Path

from minikafka.cluster.importing import segment_files as module
from minikafka.cluster.importing.segment_files import file_content, segment_files
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord


def write(folder: Path, name: str, *offsets: int) -> None:
    """Write a file with a batch of one record at each offset."""
    record = DecodedRecord(0, 0, None, b"")
    batches = [build_batch([record], base_offset=offset).view for offset in offsets]
    (folder / name).write_bytes(b"".join(batches))


def names(folder: Path) -> list[str]:
    """Return the chosen files, and check that their offsets rise."""
    found = segment_files(folder)
    assert [each.base_offset for each in found] == sorted({each.base_offset for each in found})
    return [each.path.name for each in found]


def test_import_reads_a_finished_compactions_output_instead_of_its_source_segments(tmp_path: Path) -> None:
    """The segments up to the last offset of the `.swap` files are old."""
    for offset in (0, 10, 20):
        write(tmp_path, f"{offset}.log", offset, offset + 9)
    write(tmp_path, "0.log.swap", 3, 19)
    assert names(tmp_path) == ["0.log.swap", "20.log"]


def test_import_ignores_the_files_of_an_unfinished_compaction(tmp_path: Path) -> None:
    """With a `.cleaned` file, the `.swap` files from its offset on are incomplete, too."""
    for offset in (0, 10, 20):
        write(tmp_path, f"{offset}.log", offset, offset + 9)
    write(tmp_path, "10.log.cleaned", 13)
    assert names(tmp_path) == ["0.log", "10.log", "20.log"]
    write(tmp_path, "10.log.swap", 10)
    assert names(tmp_path) == ["0.log", "10.log", "20.log"]
    write(tmp_path, "0.log.swap", 0, 9)
    assert names(tmp_path) == ["0.log.swap", "10.log", "20.log"]


def test_large_segment_is_memory_mapped(tmp_path: Path) -> None:
    content = b"records".ljust(module.MAPPED_FROM_BYTES)
    (tmp_path / "0.log").write_bytes(content)
    mapped = file_content(tmp_path / "0.log")
    assert type(mapped.obj).__name__ == "mmap"
    assert bytes(mapped) == content
