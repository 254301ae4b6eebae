"""A future result that calls its listener at once, without an event loop.

`asyncio.Future` calls back one turn of the loop later and costs several microseconds. Responses
to Produce and Fetch must leave in the same turn in which their condition becomes true.
"""

from collections.abc import Callable

from minikafka.core.base.errors import BrokerBug, KafkaError


class Deferred[T]:
    """One value or one error, and at most one listener."""

    __slots__ = ("_error", "_listener", "_value", "done")

    def __init__(self) -> None:
        self.done = False
        self._value: T | None = None
        self._error: BaseException | None = None
        self._listener: Callable[[Deferred[T]], None] | None = None

    def set_result(self, value: T) -> None:
        """Set the value, and call the listener before returning."""
        if self.done:
            raise BrokerBug("a deferred value can be set only once")
        self.done = True
        self._value = value
        if self._listener is not None:
            self._listener(self)

    def set_exception(self, error: BaseException) -> None:
        """Set the error that `result` raises, and call the listener."""
        if self.done:
            raise BrokerBug("a deferred value can be set only once")
        self.done = True
        self._error = error
        if self._listener is not None:
            self._listener(self)

    def on_done(self, listener: Callable[[Deferred[T]], None]) -> None:
        """Call `listener` when the result is set, or now if it already is."""
        if self._listener is not None:
            raise BrokerBug("a deferred value can have only one listener")
        self._listener = listener
        if self.done:
            listener(self)

    def result(self) -> T:
        """Return the value, or raise the error."""
        if not self.done:
            raise BrokerBug("the deferred value is not set yet")
        if self._error is not None:
            raise self._error
        return self._value  # type: ignore[return-value]  # set together with `done`


def map_deferred[T, U](
    deferred: Deferred[T], convert: Callable[[T], U], convert_error: Callable[[KafkaError], U] | None = None
) -> Deferred[U]:
    """Return the result of `convert` for the value of `deferred`, deferred as well.

    Errors are passed on; a KafkaError becomes the value that `convert_error` returns, if given.
    """
    later: Deferred[U] = Deferred()

    def forward_result(done: Deferred[T]) -> None:
        try:
            value = convert(done.result())
        except BaseException as error:  # noqa: BLE001 - passed on to the listener
            if convert_error is None or not isinstance(error, KafkaError):
                later.set_exception(error)
                return
            value = convert_error(error)
        later.set_result(value)

    deferred.on_done(forward_result)
    return later
