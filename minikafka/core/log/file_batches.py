"""Finds the record batches in a file, a part of it at a time."""

from collections.abc import Iterator

from minikafka.core.base.errors import KafkaError
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import PREFIX_BYTES, Batch, check_crc, complete_batch_size_at

_PART_BYTES = 4 << 20


def read_batches_without_crc_check(
    storage: Storage, name: str, position: int, end: int, chunk_bytes: int = _PART_BYTES
) -> Iterator[Batch]:
    """Yield the batches from `position` to `end`, up to the first with an invalid length or magic.

    Each byte is read once. The checksums are not checked.

    Args:
        chunk_bytes: how much to read at a time; a larger batch is read whole.
    """
    rest = memoryview(b"")  # the beginning of a batch that continues in the next chunk
    while position < end:
        missing_bytes = _declared_batch_size(rest) - len(rest) if len(rest) >= PREFIX_BYTES else 0
        if missing_bytes > end - position:
            return
        pieces = storage.read(name, position, min(max(chunk_bytes, missing_bytes), end - position))
        if not any(pieces):
            return
        for piece in pieces:
            position += len(piece)
            # MemoryStorage returns whole batches, without a copy; other storages may split them.
            rest = piece if not rest else memoryview(bytes(rest) + piece)
            while rest:
                try:
                    size = complete_batch_size_at(rest, 0)
                except KafkaError:
                    return
                if size is None:
                    break
                batch = Batch(rest[:size])
                batch.detach_from_request_if_small()
                yield batch
                rest = rest[size:]


def read_valid_batches(
    storage: Storage, name: str, position: int = 0, chunk_bytes: int = _PART_BYTES
) -> Iterator[Batch]:
    """Yield the batches of a file from `position` up to the first that is torn or corrupt."""
    for batch in read_batches_without_crc_check(storage, name, position, storage.size(name), chunk_bytes):
        try:
            check_crc(batch)
        except KafkaError:
            return
        yield batch


def _declared_batch_size(header_bytes: memoryview) -> int:
    """Return the size that the first bytes of a batch state."""
    return PREFIX_BYTES + int.from_bytes(header_bytes[8:PREFIX_BYTES], signed=True)
