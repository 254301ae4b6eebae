"""The storage format of the records of consumer, share and streams groups."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from msgspec import Struct

from minikafka.core.groups.assignable_topics import group_partitions_by_topic
from minikafka.core.wire.field_codecs import (
    ID,
    INT,
    LONG,
    STRING,
    FieldCodec,
    TaggedField,
    array_of,
    converting_codec,
    struct_of,
    tuple_of,
)
from minikafka.core.wire.primitives import INT16, encode_legacy_string
from minikafka.core.wire.record_reader import RecordReader

VERSION_0 = INT16.pack(0)


class StoredTarget(NamedTuple):
    """The group epoch of a target assignment, and the wall-clock time at which it was computed.

    The time is 0 if the next assignment need not wait for the assignment interval, and in records
    before Kafka 4.3 (KIP-1263).
    """

    epoch: int
    timestamp_ms: int = 0


class RecordOfGroup[T](Struct, frozen=True):
    """A record with one value per group. A value of None deletes it."""

    group_id: str
    value: T | None


class RecordOfMember[T](Struct, frozen=True):
    """A record with one value per member. A value of None deletes it."""

    group_id: str
    member_id: str
    value: T | None


class RecordLayout(NamedTuple):
    """The storage format of one class of records.

    The last field of the class is `value`; None deletes the entry. The key has the fields before
    it, which are strings.

    Attributes:
        kind: the number at the start of the key.
        codec: the codec of a value of version 0, starting after the version.
    """

    record: Any
    kind: int
    codec: FieldCodec

    def encode(self, record: Any) -> tuple[bytes, bytes | None]:
        """Return the key and the value of `record`."""
        names = [getattr(record, name) for name in self.record.__match_args__[:-1]]
        key = INT16.pack(self.kind) + b"".join(encode_legacy_string(name) for name in names)
        return key, None if record.value is None else VERSION_0 + self.codec.write(record.value)

    def decode(self, key: RecordReader, value: bytes | None) -> Any:
        """Return the record; `key` is read starting after the kind."""
        names = [key.read_string() for _ in self.record.__match_args__[:-1]]
        if value is None:
            return self.record(*names, None)
        reader = RecordReader(value)
        reader.read_version(0)
        return self.record(*names, self.codec.read(reader))


class PartitionsWithEpochs(NamedTuple):
    """The partition numbers of a topic or a subtopology, and the epoch in which each was assigned."""

    key: Any
    numbers: Sequence[int]
    epochs: Sequence[int] | None = None

    def epochs_by_partition(self) -> dict[int, int]:
        """Return the epoch of each number. Like Kafka, ignore epochs that do not fit them."""
        if self.epochs is None or len(self.epochs) != len(self.numbers):
            return {}
        return dict(zip(self.numbers, self.epochs, strict=True))


def partitions_with_epochs_codec(key: FieldCodec) -> FieldCodec:
    """Return the codec of an array of `PartitionsWithEpochs`."""
    epochs = TaggedField(0, array_of(INT, null_is_empty=True))
    return array_of(struct_of(PartitionsWithEpochs, key=key, numbers=array_of(INT), epochs=epochs))


STRINGS = array_of(STRING)
PARTITIONS = converting_codec(
    array_of(tuple_of(ID, array_of(INT))), lambda partitions: partitions.items(), group_partitions_by_topic
)
TARGET = converting_codec(tuple_of(PARTITIONS), lambda target: (target,), lambda fields: fields[0])
TARGET_EPOCH = struct_of(StoredTarget, epoch=INT, timestamp_ms=TaggedField(0, LONG, omitted=0))
