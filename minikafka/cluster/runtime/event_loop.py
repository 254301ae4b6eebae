"""The event loop of `Cluster`, which does not depend on what a test does to its process.

It ignores the event loop policy, reads the machine's clock, and uses real sockets and threads.
"""

from asyncio.base_events import _ipaddr_info  # type: ignore[attr-defined]
from collections.abc import Callable
from concurrent.futures import Executor
from functools import partial
from typing import Any, override

from minikafka.broker.net.descriptors import report_lack_of_descriptors
from minikafka.cluster.runtime.seed_and_clock import monotonic_s
from minikafka.cluster.runtime.system_threads import call_in_thread, is_threading_patched, unpatched_stdlib_attribute
from minikafka.core.base.logs import call_logging
from minikafka.system import IS_WINDOWS, SystemLoop
from minikafka.unpatched import asyncio
from minikafka.unpatched.functions import with_globals
from minikafka.unpatched.sockets import socket

_METHODS_THAT_USE_SOCKET = ("_make_self_pipe", "_connect_sock", "_ensure_resolved", "getaddrinfo")
"""`listening.create_server` does the same for servers."""


class UnpatchedEventLoop(SystemLoop):
    """The default event loop of the system, with the machine's clock, sockets and threads."""

    def __init__(self) -> None:
        super().__init__(None if IS_WINDOWS else unpatched_stdlib_attribute("selectors", "DefaultSelector")())
        self.set_debug(False)  # with `-X dev`, asyncio would log to the application's handlers
        report_lack_of_descriptors(self)

    time = staticmethod(monotonic_s)

    @override
    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Log an error that nothing has handled, outside the brokers' thread."""
        call_logging(partial(super().default_exception_handler, context))

    @override
    def run_in_executor(  # type: ignore[override]  # without the types of the arguments
        self, executor: Executor | None, func: Callable[..., Any], *args: Any
    ) -> asyncio.Future[Any]:
        """Call a function in another thread, for which the end of the loop does not wait."""
        if executor is not None and not is_threading_patched():
            return super().run_in_executor(executor, func, *args)
        return call_in_thread(self, func, *args)


if not IS_WINDOWS:  # its loop works only with instances of `socket.socket`
    _REAL = {"socket": socket, "_ipaddr_info": with_globals(_ipaddr_info, socket=socket)}
    for _name in _METHODS_THAT_USE_SOCKET:
        setattr(UnpatchedEventLoop, _name, with_globals(getattr(SystemLoop, _name), **_REAL))
