"""Record batch v2 as a view of its bytes: header fields, framing, CRC, and the leader's changes.

`record_parser` reads the records. Counterpart:
org.apache.kafka.common.record.DefaultRecordBatch. KIP-98, KIP-32.

Layout (big endian; position in brackets): base offset i64 [0], batch length i32 [8], leader
epoch i32 [12], magic i8 [16], CRC-32C u32 [17], attributes i16 [21], last offset delta i32
[23], base timestamp i64 [27], max timestamp i64 [35], producer id i64 [43], producer epoch i16
[51], base sequence i32 [53], record count i32 [57], records [61]. The CRC covers [21] to the
end, so that the base offset and the leader epoch can change without a new CRC.
"""

import struct
from collections.abc import Callable
from importlib.machinery import PathFinder
from importlib.util import find_spec, module_from_spec
from typing import cast, override

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId

HEADER = struct.Struct(">qiibIhiqqqhii")
HEADER_BYTES = 61
PREFIX_BYTES = 12
"""The bytes that the batch length does not count: the base offset and the length itself."""
ATTRIBUTES_POSITION = 21
MAGIC_V2 = 2
SMALL_BYTES_MAX = 4096
"""Up to this size, a view and the request around it take a large part of a batch's memory."""

CODEC_MASK = 0x07
LOG_APPEND_TIME_BIT = 0x08
TRANSACTIONAL_BIT = 0x10
CONTROL_BIT = 0x20
DELETE_HORIZON_BIT = 0x40
"""The base timestamp is the time from which compaction removes tombstones (KAFKA-8522)."""

MAGIC_POSITION = 16
_CRC_POSITION = 17
_MAX_TIMESTAMP_POSITION = 35
# The smallest batch length of any format: format v0 with one empty record.
_LENGTH_MIN = 14

_PREFIX = struct.Struct(">qii")
_LENGTH = struct.Struct(">i")
_CRC = struct.Struct(">I")
_ATTRIBUTES = struct.Struct(">h")
_TIMESTAMP = struct.Struct(">q")

_unpack_header = HEADER.unpack_from
_pack_prefix = _PREFIX.pack_into
_unpack_length = _LENGTH.unpack_from


def _load_crc32c() -> Callable[[memoryview | bytes], int]:
    """Return the CRC-32C function from the extension module of the `crc32c` library.

    Importing the package itself would also load `importlib.metadata` and a command line, which
    delays the start of a cluster more than any module of minikafka.
    """
    package = find_spec("crc32c")
    search_path = None if package is None else package.submodule_search_locations
    spec = PathFinder.find_spec("crc32c._crc32c", search_path)
    if spec is None or spec.loader is None:  # another version of the library
        from crc32c import crc32c as whole  # noqa: PLC0415 - the name is taken

        return whole
    extension = module_from_spec(spec)
    spec.loader.exec_module(extension)
    return cast("Callable[[memoryview | bytes], int]", extension.crc32c)


crc32c = _load_crc32c()


class Batch(Struct, eq=False, gc=False):
    """One record batch: its bytes, and the fields of its header.

    Only `detach_from_request_if_small` copies the bytes: the storage, the other replicas in this
    process and the sockets share them. They must not change after `assign_offset_and_epoch`.
    A batch is in no reference cycle, so the garbage collector does not track it.

    Args:
        view: exactly one batch, format `B`; not validated here, but in `split_batches`.
    """

    view: memoryview | bytes
    base_offset: Offset = 0
    last_offset: Offset = 0  # inclusive
    leader_epoch: LeaderEpoch = 0
    crc: int = 0
    attributes: int = 0
    base_timestamp_ms: int = 0
    max_timestamp_ms: int = 0
    producer_id: ProducerId = 0
    producer_epoch: int = 0
    base_sequence: int = 0
    record_count: int = 0
    size: int = 0  # bytes of view

    def __post_init__(self) -> None:
        (
            base_offset,
            length,
            self.leader_epoch,
            _,
            self.crc,
            self.attributes,
            last_offset_delta,
            self.base_timestamp_ms,
            self.max_timestamp_ms,
            self.producer_id,
            self.producer_epoch,
            self.base_sequence,
            self.record_count,
        ) = _unpack_header(self.view)
        self.base_offset = base_offset
        self.last_offset = base_offset + last_offset_delta
        self.size = length + PREFIX_BYTES

    def detach_from_request_if_small(self) -> None:
        """Store a small, final batch as plain bytes, so that it does not keep its request alive."""
        view = self.view
        if self.size <= SMALL_BYTES_MAX and type(view) is memoryview:
            whole = view.obj
            is_whole = type(whole) is bytes and len(whole) == self.size
            self.view = cast("bytes", whole) if is_whole else view.tobytes()
            if self.last_offset == self.base_offset:
                # One record: share the objects of equal numbers.
                self.last_offset = self.base_offset
                if self.base_timestamp_ms == self.max_timestamp_ms:
                    self.base_timestamp_ms = self.max_timestamp_ms

    @property
    def next_offset(self) -> Offset:
        """The offset after the last one of this batch."""
        return self.last_offset + 1

    @property
    def codec(self) -> int:
        """The number of the compression codec; `compressors.Codec` names 0 to 4."""
        return self.attributes & CODEC_MASK

    @property
    def is_transactional(self) -> bool:
        """True if the batch is part of a transaction (KIP-98)."""
        return bool(self.attributes & TRANSACTIONAL_BIT)

    @property
    def is_control(self) -> bool:
        """True if brokers wrote the batch for themselves; clients do not deliver it."""
        return bool(self.attributes & CONTROL_BIT)

    @property
    def uses_log_append_time(self) -> bool:
        """True if all records have the timestamp `max_timestamp_ms` (KIP-32)."""
        return bool(self.attributes & LOG_APPEND_TIME_BIT)

    @property
    def delete_horizon_ms(self) -> int | None:
        """Wall-clock time from which compaction removes tombstones; None if not set yet."""
        return self.base_timestamp_ms if self.attributes & DELETE_HORIZON_BIT else None

    @override
    def __repr__(self) -> str:
        return f"Batch({self.base_offset}..{self.last_offset} e{self.leader_epoch} {self.size} B)"


def split_batches(records: memoryview) -> list[Batch]:
    """Return the batches in `records`, each as a view. Checks the framing, but not the CRC.

    Raises:
        KafkaError: CORRUPT_MESSAGE if a batch is incomplete or its length or magic is invalid;
            INVALID_RECORD for the message formats v0 and v1, which Kafka 4 no longer reads
            (KIP-724).
    """
    end = len(records)
    batches: list[Batch] = []
    position = 0
    while position < end:
        size = complete_batch_size_at(records, position)
        if size is None:
            message = f"the last record batch is incomplete: {end - position} bytes"
            raise KafkaError(ErrorCode.CORRUPT_MESSAGE, message)
        if size == end:
            return [Batch(records)]
        batches.append(Batch(records[position : position + size]))
        position += size
    return batches


def complete_batch_size_at(records: memoryview, position: int) -> int | None:
    """Return the size of the batch at `position`, or None if it is incomplete.

    Raises:
        KafkaError: as `split_batches`, if the bytes are not a v2 batch.
    """
    left = len(records) - position
    if left < PREFIX_BYTES:
        return None
    size: int = _unpack_length(records, position + 8)[0] + PREFIX_BYTES
    if HEADER_BYTES <= size <= left and records[position + MAGIC_POSITION] == MAGIC_V2:
        return size
    if size < PREFIX_BYTES + _LENGTH_MIN:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"record batch size {size} is too small")
    if left <= MAGIC_POSITION:
        return None
    magic = records[position + MAGIC_POSITION]
    if magic > MAGIC_V2:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"unknown magic {magic} in a record batch")
    if size > left:
        return None
    if magic < MAGIC_V2:
        message = f"message format v{magic} is not supported"
        raise KafkaError(ErrorCode.INVALID_RECORD, message)
    raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"record batch size {size} is too small")


def check_crc(batch: Batch) -> None:
    """Check the CRC of a batch.

    Raises:
        KafkaError: CORRUPT_MESSAGE.
    """
    if crc32c(batch.view[ATTRIBUTES_POSITION:]) != batch.crc:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"CRC-32C of {batch!r} does not match")


def assign_offset_and_epoch(
    batch: Batch, base_offset: Offset, leader_epoch: LeaderEpoch, log_append_time_ms: int | None = None
) -> None:
    """Write the offset and the leader epoch into the bytes of a batch.

    Args:
        batch: its view must be writable, and not in any log yet.
        base_offset: offset of its first record.
        leader_epoch: epoch of the leader that appends it.
        log_append_time_ms: wall-clock time, for a topic with LogAppendTime. It becomes the
            timestamp of all records, which needs a new CRC (KIP-32). None keeps the producer's
            timestamps.
    """
    _pack_prefix(batch.view, 0, base_offset, batch.size - PREFIX_BYTES, leader_epoch)
    batch.last_offset += base_offset - batch.base_offset
    batch.base_offset = base_offset
    batch.leader_epoch = leader_epoch
    if log_append_time_ms is not None:
        set_max_timestamp_and_type(batch, log_append_time_ms, log_append_time=True)


def set_max_timestamp_and_type(batch: Batch, max_timestamp_ms: int, *, log_append_time: bool) -> None:
    """Set the maximum timestamp and the timestamp type of a batch, with a new CRC.

    With `log_append_time` all records have the timestamp `max_timestamp_ms`; otherwise each has
    the producer's (KIP-32).
    """
    attributes = batch.attributes & ~LOG_APPEND_TIME_BIT
    batch.attributes = attributes | (LOG_APPEND_TIME_BIT if log_append_time else 0)
    batch.max_timestamp_ms = max_timestamp_ms
    _ATTRIBUTES.pack_into(batch.view, ATTRIBUTES_POSITION, batch.attributes)
    _TIMESTAMP.pack_into(batch.view, _MAX_TIMESTAMP_POSITION, max_timestamp_ms)
    batch.crc = crc32c(batch.view[ATTRIBUTES_POSITION:])
    _CRC.pack_into(batch.view, _CRC_POSITION, batch.crc)
