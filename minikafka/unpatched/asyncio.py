"""The parts of asyncio that the brokers use.

`mock.patch("shop.asyncio.sleep")` replaces an attribute of the package `asyncio` for the whole
process. The submodule that defines the function keeps the original.
"""

from asyncio.base_events import BaseEventLoop, Server
from asyncio.events import AbstractEventLoop, TimerHandle, _get_running_loop, get_running_loop
from asyncio.exceptions import CancelledError, IncompleteReadError
from asyncio.futures import Future, wrap_future
from asyncio.locks import Event, Lock
from asyncio.protocols import BaseProtocol, BufferedProtocol, Protocol
from asyncio.queues import Queue
from asyncio.runners import Runner
from asyncio.streams import StreamReader, StreamWriter, open_connection
from asyncio.tasks import Task, _unregister_task, create_task, gather, run_coroutine_threadsafe, sleep
from asyncio.timeouts import timeout
from asyncio.transports import BaseTransport, Transport, WriteTransport

__all__ = [
    "AbstractEventLoop",
    "BaseEventLoop",
    "BaseProtocol",
    "BaseTransport",
    "BufferedProtocol",
    "CancelledError",
    "Event",
    "Future",
    "IncompleteReadError",
    "Lock",
    "Protocol",
    "Queue",
    "Runner",
    "Server",
    "StreamReader",
    "StreamWriter",
    "Task",
    "TimerHandle",
    "Transport",
    "WriteTransport",
    "create_task",
    "gather",
    "get_running_loop",
    "open_connection",
    "run_coroutine_threadsafe",
    "running_loop_or_none",
    "sleep",
    "timeout",
    "unregister_task",
    "wrap_future",
]

running_loop_or_none = _get_running_loop
unregister_task = _unregister_task
