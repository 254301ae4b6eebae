"""Offers the method of one class as a method of another, with its types and its docstring.

`AsyncCluster` takes its methods from its parts, and `Cluster` takes them from `AsyncCluster`. So
each signature is written once.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar, overload

from minikafka.cluster.polling import waited_in_loop
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.core.base.arguments import is_async

P = ParamSpec("P")
T = TypeVar("T")


def of_part(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """Return a method that calls `method` on a part: `self._parts` has them by class name."""
    part = method.__qualname__.partition(".")[0]

    def returns(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return method(self._parts[part], *args, **kwargs)

    return _like(method, returns)


def of_broker(
    method: Callable[Concatenate[Any, int, P], T],
) -> Callable[Concatenate[Any, P], T]:
    """Return a method of a broker's handle that calls the cluster's `method` with `self.id`."""

    def returns(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        # Look the method up by name, because a subclass of the cluster may override it.
        return getattr(self._cluster, method.__name__)(self.id, *args, **kwargs)

    forwarded = _like(method, returns)
    signature = inspect.signature(method)
    parameters = [each for each in signature.parameters.values() if each.name != "broker"]
    vars(forwarded)["__signature__"] = signature.replace(parameters=parameters)
    return forwarded


def _like(method: Callable[..., Any], returns: Callable[..., Any]) -> Callable[..., Any]:
    """Return `returns` with the name and the docstring of `method`, and async if `method` is."""

    async def waits(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        return await returns(self, *args, **kwargs)

    return wraps(method)(waits if is_async(method) else returns)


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
    name = method.__name__
    waits = is_async(method)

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
