"""Reads the input of `minikafka produce` as it arrives."""

import asyncio
import os
import select
import threading
from concurrent.futures import Future

_CHUNK_BYTES = 1 << 18


def start_reading_chunk(file_descriptor: int) -> asyncio.Future[bytes]:
    """Return a future of the next data that can be read, which is empty at the end.

    A thread reads, because no event loop can watch every kind of input: epoll refuses files, and
    the kqueue of macOS never reports the end of a file or a named pipe. Unlike the thread of an
    executor, a daemon thread does not keep the command from exiting after Ctrl-C.
    """
    result: Future[bytes] = Future()
    result.set_running_or_notify_cancel()
    threading.Thread(target=_read_chunk, args=(file_descriptor, result), daemon=True).start()
    return asyncio.wrap_future(result)


def _read_chunk(file_descriptor: int, result: Future[bytes]) -> None:
    try:
        while not result.done():
            try:
                result.set_result(os.read(file_descriptor, _CHUNK_BYTES))
            except BlockingIOError:  # the parent process has made the input non-blocking
                select.select([file_descriptor], [], [])
    except Exception as error:  # noqa: BLE001 - the future raises it
        result.set_exception(error)
