"""Reads the input of `minikafka produce` as it arrives."""

from __future__ import annotations

import asyncio
import codecs
import os
from collections.abc import AsyncIterator, Callable

from minikafka.harness.record_reader import split_into_lines_or_json_values
from minikafka.harness.user_files import FILE_BYTES_MAX, decode_text

_CHUNK_BYTES = 1 << 18


async def read_numbered_lines(
    file_descriptor: int, on_read: Callable[[int], None], *, is_json: bool
) -> AsyncIterator[list[tuple[int, bytes]]]:
    """Yield the lines that have arrived, with their numbers.

    Args:
        on_read: gets the size of each chunk.
        is_json: read a JSON document, or a text in UTF-16, to its end, and yield its values.
    """
    rest = b""
    next_number = 1
    chunks = read_chunks(file_descriptor)
    async for chunk in chunks:
        on_read(len(chunk))
        if next_number == 1:
            # Tools of Windows begin a file with a byte-order mark, which is no part of a record.
            chunk = (rest + chunk).removeprefix(codecs.BOM_UTF8)
            rest = b""
            if is_json and _starts_json_document(chunk):
                yield await _read_json_document(chunk, chunks)
                return
        lines, rest = split_lines(rest, chunk)
        yield list(enumerate(lines, next_number))
        next_number += len(lines)
    if rest:
        yield [(next_number, rest)]


def _starts_json_document(data: bytes) -> bool:
    first, line_end, _ = data.lstrip().partition(b"\n")
    if first.startswith((b"[", codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return True
    return bool(line_end) and not first.rstrip().endswith(b"}")


async def _read_json_document(
    start: bytes, chunks: AsyncIterator[bytes]
) -> list[tuple[int, bytes]]:
    data = bytearray(start)
    async for chunk in chunks:
        data += chunk
        if len(data) > FILE_BYTES_MAX:
            break
    text = decode_text(bytes(data), "the input", "--format json")
    return [
        (number, entry.encode())
        for number, entry in split_into_lines_or_json_values(text, "the input")
    ]


async def read_chunks(file_descriptor: int) -> AsyncIterator[bytes]:
    """Yield data as soon as it can be read, until the end; no thread, no blocked loop.

    The descriptor stays in blocking mode, because a terminal shares that mode with the shell.
    """
    while True:
        await _wait_until_readable(file_descriptor)
        chunk = os.read(file_descriptor, _CHUNK_BYTES)
        if not chunk:
            return
        yield chunk


async def _wait_until_readable(file_descriptor: int) -> None:
    loop = asyncio.get_running_loop()
    ready = asyncio.Event()
    try:
        loop.add_reader(file_descriptor, ready.set)
    except (OSError, NotImplementedError):
        # Selectors refuse regular files, which are always readable.
        return
    try:
        await ready.wait()
    finally:
        loop.remove_reader(file_descriptor)


def split_lines(rest: bytes, chunk: bytes) -> tuple[list[bytes], bytes]:
    """Return the complete lines of `rest + chunk` without line ends, and the remainder."""
    *lines, rest = (rest + chunk).split(b"\n")
    return [line.removesuffix(b"\r") for line in lines], rest
