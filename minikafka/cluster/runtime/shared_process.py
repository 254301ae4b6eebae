"""Keeps the application's log handlers and finalizers away from the event loops that run brokers.

The first such loop of a process starts a log relay and a guard for garbage collections, and the last
one stops them. See docs/maintainers/design/0026-shared-process.md.
"""

from collections import Counter
from collections.abc import Callable

from minikafka.broker.own_tasks import is_own_loop
from minikafka.cluster.runtime.collection_guard import end_guarding_collections, guard_collections
from minikafka.cluster.runtime.log_relay import LogRelay
from minikafka.cluster.runtime.system_threads import call_in_thread, new_lock
from minikafka.core.base.logs import BrokerLogger
from minikafka.system import register_after_fork_in_child
from minikafka.unpatched import asyncio


class _SharedProcess:
    """The helpers of all clusters in this process."""

    def __init__(self) -> None:
        self.relay: LogRelay | None = None
        self._users: Counter[asyncio.AbstractEventLoop] = Counter()
        self._lock = new_lock()

    def protect(self, loop: asyncio.AbstractEventLoop) -> None:
        """Protect the brokers on a loop until `release`. Several clusters may share a loop."""
        with self._lock:
            if self.relay is None:
                guard_collections()
                self.relay = BrokerLogger.relay = LogRelay()
            self.relay.loops[loop] = True
            self._users[loop] += 1

    def release(self, loop: asyncio.AbstractEventLoop) -> None:
        """End one call of `protect`."""
        with self._lock:
            relay = self.relay
            if relay is None or loop not in self._users:
                return  # this is a forked process
            self._users[loop] -= 1
            if not self._users[loop]:
                del self._users[loop], relay.loops[loop]
            if self._users:
                return
            self.relay = BrokerLogger.relay = None
        # Without the lock, because a log handler may start a cluster.
        relay.close()
        end_guarding_collections()

    def silence(self, loop: asyncio.AbstractEventLoop) -> None:
        """Drop the log entries of a loop from now on."""
        assert self.relay is not None
        self.relay.loops[loop] = False

    def call_with_logging(self, function: Callable[[], object]) -> None:
        """Let the relay call a function that logs; call it at once if no cluster is running."""
        relay = self.relay
        if relay is None:
            function()
        else:
            relay.call(function)

    @property
    def log_count(self) -> int:
        """A number that changes when the relay gets an entry."""
        relay = self.relay
        return 0 if relay is None else relay.submitted

    def flush_logs(self) -> None:
        """Wait until the log handlers have had the entries so far, or one of them blocks."""
        relay = self.relay
        if relay is not None and relay.is_worth_waiting_for and not _is_own_loop():
            relay.flush()

    async def flush_logs_without_blocking(self) -> None:
        """Work like `flush_logs` while the loop continues, because a handler may need its brokers."""
        relay = self.relay
        if relay is not None and relay.is_worth_waiting_for and not _is_own_loop():
            await call_in_thread(asyncio.get_running_loop(), relay.flush)

    def forget_clusters_of_parent(self) -> None:
        """Undo all changes in a forked process, which has none of the threads."""
        if self.relay is not None:
            end_guarding_collections()
        BrokerLogger.relay = None
        self.__init__()  # type: ignore[misc]


def _is_own_loop() -> bool:
    """Return True on the loop of a `Cluster` or of a simulation, which never waits for a handler."""
    return is_own_loop(asyncio.running_loop_or_none())


SHARED_PROCESS = _SharedProcess()
register_after_fork_in_child(SHARED_PROCESS.forget_clusters_of_parent)
