"""Reads the input of `minikafka produce` as it arrives."""

from __future__ import annotations

import asyncio
import codecs
import os
import select
import threading
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future

from minikafka.harness.record_reader import split_into_lines_or_json_values
from minikafka.harness.user_files import FILE_BYTES_MAX, InvalidInput, decode_text

_CHUNK_BYTES = 1 << 18


async def read_numbered_lines(
    file_descriptor: int, on_read: Callable[[int], None], *, is_json: bool
) -> AsyncIterator[list[tuple[int, bytes]]]:
    """Yield the lines that have arrived, with their numbers.

    Args:
        on_read: gets the size of each chunk.
        is_json: read a JSON document, or a text in UTF-16, to its end, and yield its values.

    Raises:
        InvalidInput: a line is too long, or the document is damaged.
    """
    pending = bytearray()
    next_number = 1
    chunks = read_chunks(file_descriptor)
    is_at_end = False
    while not is_at_end:
        chunk = await anext(chunks, b"")
        on_read(len(chunk))
        is_at_end = not chunk
        pending += chunk
        if len(pending) > FILE_BYTES_MAX:
            raise InvalidInput(f"line {next_number} has more than 256 MiB; write one record a line")
        # Searching only the new bytes keeps the time for a long line linear.
        if b"\n" not in chunk and not is_at_end:
            continue
        data = bytes(pending)
        if next_number == 1:
            # Tools of Windows begin a file with a byte-order mark, which is not part of a record.
            data = data.removeprefix(codecs.BOM_UTF8)
            if is_json and _starts_json_document(data):
                yield await _read_json_document(data, chunks)
                return
        *lines, rest = data.split(b"\n")
        pending = bytearray(rest)
        yield list(enumerate((line.removesuffix(b"\r") for line in lines), next_number))
        next_number += len(lines)
    if pending:
        yield [(next_number, bytes(pending))]


def _starts_json_document(data: bytes) -> bool:
    first, line_end, _ = data.lstrip().partition(b"\n")
    if first.startswith((b"[", codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return True
    return bool(line_end) and not first.rstrip().endswith(b"}")


async def _read_json_document(start: bytes, chunks: AsyncIterator[bytes]) -> list[tuple[int, bytes]]:
    data = bytearray(start)
    async for chunk in chunks:
        data += chunk
        if len(data) > FILE_BYTES_MAX:
            break
    text = decode_text(bytes(data), "the input", "--format json")
    return [(number, entry.encode()) for number, entry in split_into_lines_or_json_values(text, "the input")]


async def read_chunks(file_descriptor: int) -> AsyncIterator[bytes]:
    """Yield data as soon as it can be read, until the end.

    A thread reads, because no event loop can watch every kind of input: epoll refuses files, and
    the kqueue of macOS never reports the end of a file or a named pipe. Unlike the thread of an
    executor, a daemon thread does not keep the command from exiting after Ctrl-C.
    """
    while True:
        result: Future[bytes] = Future()
        result.set_running_or_notify_cancel()
        threading.Thread(target=_read_chunk, args=(file_descriptor, result), daemon=True).start()
        chunk = await asyncio.wrap_future(result)
        if not chunk:
            return
        yield chunk


def _read_chunk(file_descriptor: int, result: Future[bytes]) -> None:
    try:
        while not result.done():
            try:
                result.set_result(os.read(file_descriptor, _CHUNK_BYTES))
            except BlockingIOError:  # the parent process has made the input non-blocking
                select.select([file_descriptor], [], [])
    except Exception as error:  # noqa: BLE001 - `read_chunks` raises it
        result.set_exception(error)
