"""Offers the method of one class as a method of another, with its types and its docstring.

`AsyncCluster` takes its methods from its parts, and `Cluster` takes them from `AsyncCluster`. So
each signature is written once.
"""

import inspect
import re
from annotationlib import Format
from collections.abc import Callable, Coroutine
from contextvars import ContextVar
from functools import wraps
from typing import Any, Concatenate, cast, overload

from minikafka.cluster.polling import ServiceFailed, add_blocked_loop_hint, hide_frames_of_failed_wait, is_failed_wait
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.runtime.shared_process import SHARED_PROCESS
from minikafka.core.base.arguments import is_async

__tracebackhide__ = hide_frames_of_failed_wait


is_background_observer: ContextVar[bool] = ContextVar("is_background_observer", default=False)
"""True in a task that reads the cluster periodically. It must not end races at random moments."""


def delegate_to_component[**P, T](method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """Return a method that calls `method` on a part: `self._parts` has them by class name."""
    part = method.__qualname__.partition(".")[0]

    def forward(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return method(self._parts[part], *args, **kwargs)

    return cluster_method(_copy_method_metadata(method, forward))


def cluster_method[F: Callable[..., Any]](method: F) -> F:
    """Return a method of `AsyncCluster` with what all of them have in common.

    Its log records have reached the handlers when it returns. It shows the current state, so no
    client may see a former one afterwards.
    """

    def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        log_count = SHARED_PROCESS.log_count
        _end_races(self)
        try:
            return method(self, *args, **kwargs)
        except TypeError as error:
            _name_called_class(error, method, self, args, kwargs)
            raise
        finally:
            if SHARED_PROCESS.log_count != log_count:  # this blocks the brokers, so only for its own records
                SHARED_PROCESS.flush_logs()

    async def call_async(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        _end_races(self)
        try:
            result = await method(self, *args, **kwargs)
        except Exception as error:  # a cancellation must not wait
            await SHARED_PROCESS.flush_logs_without_blocking()
            if is_failed_wait(error):
                error.__traceback__ = None  # the inner frames would hide the test's own line
            raise
        _end_races(self)  # those that began during a wait
        await SHARED_PROCESS.flush_logs_without_blocking()
        return result

    return cast("F", wraps(method)(call_async if is_async(method) else call))


def _name_called_class(
    error: TypeError, method: Callable[..., Any], called: object, args: tuple[Any, ...], kwargs: dict[str, Any]
) -> None:
    """Correct Python's error for wrong arguments, which names the class that implements the method."""
    try:
        inspect.signature(method).bind(called, *args, **kwargs)
    except TypeError:  # otherwise the error is about another call, for example in a predicate
        error.args = (re.sub(r"^\w+(?=\.\w+\(\))", type(called).__name__, str(error)),)


def _end_races(cluster: Any) -> None:
    brokers = vars(cluster).get("_brokers")  # a `Cluster` runs some methods itself, which show no state
    if brokers is not None and brokers.races is not None and not is_background_observer.get():
        brokers.races.end()


def forward_with_broker_id[**P, T](method: Callable[Concatenate[Any, int, P], T]) -> Callable[Concatenate[Any, P], T]:
    """Return a method of a broker's handle that calls the cluster's `method` with `self.id`."""

    def forward(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        try:
            # Look the method up by name, because a subclass of the cluster may override it.
            return getattr(self._cluster, method.__name__)(self.id, *args, **kwargs)
        except TypeError as error:
            _name_called_class(error, forwarded, self, args, kwargs)
            raise

    forwarded = _copy_method_metadata(method, forward)
    signature = inspect.signature(method, annotation_format=Format.FORWARDREF)
    parameters = [parameter for parameter in signature.parameters.values() if parameter.name != "broker"]
    vars(forwarded)["__signature__"] = signature.replace(parameters=parameters)
    return forwarded


def _copy_method_metadata(method: Callable[..., Any], forward: Callable[..., Any]) -> Callable[..., Any]:
    """Return `forward` with the name and the docstring of `method`, and async if `method` is."""

    async def forward_async(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        try:
            return await forward(self, *args, **kwargs)
        except TypeError as error:
            _name_called_class(error, forward_async, self, args, kwargs)
            raise

    return wraps(method)(forward_async if is_async(method) else forward)


def refuse_client_method(cluster: object, name: str) -> None:
    """Raise an AttributeError with the fix if `name` is a method that only the cluster's client has."""
    if name in ("fetch", "init_producer_id", "list_offsets", "call"):
        message = f"{type(cluster).__name__} has no attribute {name!r}: use cluster.client().{name}(...)"
        raise AttributeError(message)


class Blocking:
    """Wraps an object that lives on the event loop of another thread; see `as_blocking_method`."""

    def __init__(self, wrapped: Any, thread: LoopThread) -> None:
        self._wrapped = wrapped
        self._thread = thread


@overload
def as_blocking_method[**P, T](
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Any, P], T]: ...
@overload
def as_blocking_method[**P, T](method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]: ...
def as_blocking_method(method: Callable[..., Any]) -> Callable[..., Any]:
    """Return a method of a `Blocking` that runs `method` in the loop, and waits for its result."""
    name = method.__name__
    is_coroutine = is_async(method)

    @wraps(method)
    def call_in_loop(self: Blocking, /, *args: Any, **kwargs: Any) -> Any:
        bound = getattr(self._wrapped, name)
        try:
            if not is_coroutine:
                return self._thread.call(bound, *args, **kwargs)
            return self._thread.run(bound(*args, **kwargs))
        except TypeError as error:
            _name_called_class(error, method, self, args, kwargs)
            raise
        except TimeoutError as error:
            # Drop the inner frames, which would hide the test's own line.
            raise add_blocked_loop_hint(error).with_traceback(None) from None
        except ServiceFailed as error:
            raise error.with_traceback(None) from None

    return call_in_loop
