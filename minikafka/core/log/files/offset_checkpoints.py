"""The checkpoint files, which have one entry in each line.

`leader-epoch-checkpoint` has the leader epochs of a log with their start offsets. The other files
are in the log directory and have an offset for each partition: the high watermark
(`replication-offset-checkpoint`), the offset below which everything is flushed
(`recovery-point-offset-checkpoint`), and the log start offset if it is not the base offset of the
first segment (`log-start-offset-checkpoint`).

The first line is the version, which is 0, and the second one the number of entries. An empty file
has no entries. Counterparts: CheckpointFile, OffsetCheckpointFile, LeaderEpochCheckpointFile.
"""

from collections.abc import Iterable, Mapping

from minikafka.core.base.ids import LeaderEpoch, Offset, TopicPartition
from minikafka.core.log.files.unreadable_file import UnreadableFile

_VERSION = "0"
_HEAD_LINES = 2


def encode_offset_checkpoint(offsets: Mapping[TopicPartition, Offset]) -> str:
    """Return the content of a file with an offset for each partition."""
    return _encode(f"{topic} {number} {offset}" for (topic, number), offset in offsets.items())


def decode_offset_checkpoint(text: str, name: str) -> dict[TopicPartition, Offset]:
    """Return the offsets by partition.

    Raises:
        UnreadableFile: a line is wrong or missing.
    """
    offsets: dict[TopicPartition, Offset] = {}
    for number, fields in _parse_entries(text, name):
        match fields:
            case topic, partition, offset if partition.isdecimal() and offset.isdecimal():
                offsets[TopicPartition(topic, int(partition))] = int(offset)
            case _:
                raise _malformed_line_error(name, number, fields, "a topic, a partition and an offset")
    return offsets


def encode_epoch_checkpoint(epochs: Iterable[tuple[LeaderEpoch, Offset]]) -> str:
    """Return the content of `leader-epoch-checkpoint`, from epochs and their start offsets."""
    return _encode(f"{epoch} {start_offset}" for epoch, start_offset in epochs)


def decode_epoch_checkpoint(text: str, name: str) -> list[tuple[LeaderEpoch, Offset]]:
    """Return the leader epochs and their start offsets.

    Raises:
        UnreadableFile: a line is wrong or missing.
    """
    epochs: list[tuple[LeaderEpoch, Offset]] = []
    for number, fields in _parse_entries(text, name):
        match fields:
            case epoch, start_offset if epoch.isdecimal() and start_offset.isdecimal():
                epochs.append((int(epoch), int(start_offset)))
            case _:
                raise _malformed_line_error(name, number, fields, "an epoch and an offset")
    return epochs


def _encode(entries: Iterable[str]) -> str:
    lines = list(entries)
    return "".join(f"{line}\n" for line in (_VERSION, len(lines), *lines))


def _parse_entries(text: str, name: str) -> list[tuple[int, list[str]]]:
    """Return the number and the fields of each line with an entry."""
    lines = text.splitlines()
    if not lines:
        return []
    if lines[0] != _VERSION:
        raise UnreadableFile(name, f"is damaged: line 1 must be {_VERSION}, not {lines[0]!r}")
    count = lines[1] if len(lines) > 1 else "0"
    if count != str(len(lines[_HEAD_LINES:])):
        reason = f"is damaged: it has {len(lines[_HEAD_LINES:])} entries, but should have {count}"
        raise UnreadableFile(name, reason)
    return [(number, line.split()) for number, line in enumerate(lines[_HEAD_LINES:], start=_HEAD_LINES + 1)]


def _malformed_line_error(name: str, line_number: int, fields: list[str], expected_format: str) -> UnreadableFile:
    line = " ".join(fields)
    return UnreadableFile(name, f"is damaged: line {line_number} must have {expected_format}, not {line!r}")
