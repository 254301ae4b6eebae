"""Offers the method of one class as a method of another, with its types and its docstring.

`AsyncCluster` takes its methods from its parts, and `Cluster` takes them from `AsyncCluster`. So
each signature is written once.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar, overload

from minikafka.cluster.loop_thread import LoopThread
from minikafka.cluster.waiting import waited_in_loop
from minikafka.core.base.arguments import is_async

__all__ = ["Blocking", "blocking", "of_part"]

P = ParamSpec("P")
T = TypeVar("T")


def of_part(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """Return a method that calls `method` on a part: `self._parts` has them by class name."""
    part = method.__qualname__.partition(".")[0]

    def returns(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return method(self._parts[part], *args, **kwargs)

    async def waits(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return await returns(self, *args, **kwargs)

    forwarded: Callable[..., Any] = waits if is_async(method) else returns
    return wraps(method)(forwarded)


class Blocking:
    """Wraps an object that lives on the event loop of another thread; see `blocking`."""

    def __init__(self, wrapped: Any, thread: LoopThread) -> None:
        self._wrapped = wrapped
        self._thread = thread


@overload
def blocking(
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Any, P], T]: ...
@overload
def blocking(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]: ...
def blocking(method: Callable[..., Any]) -> Callable[..., Any]:
    """Return a method of a `Blocking` that runs `method` in the loop, and waits for its result."""
    name, waits = method.__name__, is_async(method)

    @wraps(method)
    def call(self: Blocking, /, *args: Any, **kwargs: Any) -> Any:
        bound = getattr(self._wrapped, name)
        if not waits:
            return self._thread.call(bound, *args, **kwargs)
        try:
            return self._thread.run(bound(*args, **kwargs))
        except TimeoutError as error:
            # Drop the inner frames, which would hide the test's own line.
            raise waited_in_loop(error).with_traceback(None) from None

    return call
