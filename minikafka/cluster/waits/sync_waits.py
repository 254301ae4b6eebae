"""The waits of `Cluster`, which block the caller's thread."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, TypeVar

from minikafka.cluster.loop_thread import LoopThread
from minikafka.cluster.waits.conditions import holds
from minikafka.cluster.waits.waiting import Attempts, waited_in_loop
from minikafka.cluster.waits.waits import WaitingCluster

if TYPE_CHECKING:
    from minikafka.cluster.partition_state import Record
    from minikafka.cluster.waits.group_view import Group

__all__ = ["SyncWaits"]

T = TypeVar("T")


class SyncWaits:
    """The methods of `Cluster` that wait, and those that show groups."""

    # Set by Cluster.
    _cluster: WaitingCluster
    _thread: LoopThread

    def group(self, name: str) -> Group:
        """Return a group: its state, members, assignment, committed offsets and lag."""
        return self._thread.call(self._cluster.group, name)

    def groups(self, coordinator: int | None = None, *, members: bool = True) -> list[Group]:
        """Return all groups, sorted by name; see `AsyncCluster.groups`."""
        return self._thread.call(self._cluster.groups, coordinator, members=members)

    def summary(self) -> str:
        """Return the topics and groups as text, in a few lines."""
        return self._thread.call(self._cluster.summary)

    def wait_until(self, predicate: Callable[[], object], timeout: float = 10.0) -> None:
        """Wait until `predicate()` returns true; see `AsyncCluster.wait_until`.

        It is called in the caller's thread, so it may use this cluster or a client.
        """
        countdown = self._thread.call(self._cluster._countdown, timeout)
        attempts = Attempts(holds(predicate), timeout, countdown.passed, self.summary)
        try:
            while not attempts.succeeded():
                self._thread.run(self._cluster.next_change(attempts.left_s))
        except TimeoutError as error:
            # Drop the inner frames, which would hide the test's own line.
            raise waited_in_loop(error).with_traceback(None) from None
        finally:
            if self._thread.running:
                self._thread.call(countdown.cancel)

    def wait_for_group(self, name: str, members: int = 1, timeout: float = 10.0) -> None:
        """Wait for members and a stable assignment; see `AsyncCluster.wait_for_group`."""
        self._wait(self._cluster.wait_for_group(name, members, timeout))

    def wait_consumed(self, name: str, timeout: float = 10.0) -> None:
        """Wait until a group has committed everything; see `AsyncCluster.wait_consumed`."""
        self._wait(self._cluster.wait_consumed(name, timeout))

    def wait_for_records(self, topic: str, count: int, timeout: float = 10.0) -> list[Record]:
        """Wait until a topic has `count` records; see `AsyncCluster.wait_for_records`."""
        return self._wait(self._cluster.wait_for_records(topic, count, timeout))

    def wait_in_sync(self, topic: str | None = None, timeout: float = 10.0) -> None:
        """Wait until all replicas are in the ISR; see `AsyncCluster.wait_in_sync`."""
        self._wait(self._cluster.wait_in_sync(topic, timeout))

    def _wait(self, wait: Coroutine[None, None, T]) -> T:
        try:
            return self._thread.run(wait)
        except TimeoutError as error:
            # Drop the inner frames, which would hide the test's own line.
            raise waited_in_loop(error).with_traceback(None) from None
