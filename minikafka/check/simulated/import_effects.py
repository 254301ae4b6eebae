"""Lets the import after a restart start threads and listeners, as the first import did before the run.

The threads are real, and stay outside of the simulation. If they did not run, the application would
block on a full log queue, or on the result of a thread pool.
"""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

_start_thread = threading.Thread.start
_bind = socket.socket.bind
_listen = socket.socket.listen
_LOOPBACK = {socket.AF_INET: "127.0.0.1", socket.AF_INET6: "::1"}


@contextmanager
def allow_threads_and_listeners(on_thread: Callable[[], None]) -> Iterator[None]:
    """Allow both during the block, although a run refuses them. Call `on_thread` for each new thread."""

    def start_thread(thread: threading.Thread) -> None:
        on_thread()
        thread.daemon = True  # the run's process must not wait for it
        _start_thread(thread)

    replacements = [
        (threading.Thread, "start", start_thread),
        (socket.socket, "bind", _bind_to_free_port),
        (socket.socket, "listen", _listen),
    ]
    with ExitStack() as undo:
        for owner, name, replacement in replacements:
            undo.callback(setattr, owner, name, getattr(owner, name))
            setattr(owner, name, replacement)
        yield


def _bind_to_free_port(listener: socket.socket, address: Any) -> None:
    """Avoid the requested port, which the first import still holds."""
    _bind(listener, (_LOOPBACK[listener.family], 0) if listener.family in _LOOPBACK else address)
