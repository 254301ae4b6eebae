"""Futures and tasks whose hash is a number from their loop instead of an address.

Sets of futures, such as the results of `asyncio.wait`, iterate in the order of hashes.
Addresses differ between processes, these numbers do not. A future gets its number when its hash
is first needed, because most futures are never in a set.
"""

import asyncio
from typing import Any, override


class _Numbered:
    _number = 0  # not assigned yet: a loop counts from 1
    owner: str | None = None  # the host that is to blame if no code retrieves the exception

    @override
    def __hash__(self) -> int:
        number = self._number
        if not number:
            number = self._number = self.get_loop().next_serial_number()  # type: ignore[attr-defined]
        return number


class SimFuture(_Numbered, asyncio.Future[Any]):
    """A future numbered by its loop."""

    @override
    def set_exception(self, exception: type | BaseException, /) -> None:
        """Let the future fail, and store on which host."""
        self.owner = self.get_loop().running_incarnation.host.name  # type: ignore[attr-defined]
        super().set_exception(exception)


class SimTask(_Numbered, asyncio.Task[Any]):
    """A task numbered by its loop.

    Attributes:
        keep_in: for a task that the scenario has started, its host's `cancelled_dead_tasks`.
    """

    keep_in: dict[int, SimTask] | None = None

    @override
    def cancel(self, msg: Any = None) -> bool:
        """Cancel the task, unless it has ended."""
        # asyncio would mark the exception as retrieved, so a test's clean-up would hide its dead program.
        if self.keep_in is not None and self._log_traceback:
            self.keep_in[id(self)] = self
            return False
        return super().cancel(msg)
