"""FailoverCluster: the connections of a command, which outlast a broker that has gone silent.

A broker that is paused or has lost power closes no connection, so only time reveals it. A slow
broker looks the same, and must not be given up early. Three rules serve both:

- A request that any broker can answer also goes to the next one after a moment. The first response counts,
  except for the lookups of `SurveyedCluster`, which all brokers get.
- A request to one broker is given up as soon as the other brokers no longer list it.
- A request that may be repeated gets a third of the timeout, and two thirds once that was too little.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, NoReturn, override

from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.client.errors import RETRY_S, ConnectionClosed, NoResponse, RequestNotSent
from minikafka.cluster.remote.surveyed_cluster import LOOKUPS, SurveyedCluster
from minikafka.core.base.errors import ConnectionLost
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.client.client_security import ClientSecurity

_HEAD_START_S = 0.5
"""How long a broker has before the next one is asked, too."""
_DOUBT_S = 1.0
"""How long a request waits before the client checks that its broker is still listed."""
_FIRST_BOOTSTRAP_ID = -2
"""Bootstrap addresses count down from this id, because -1 stands for no broker."""
_BOOTSTRAP_RETRIES = 3
"""A listener with another security protocol closes every connection, but a lost response only one."""
_NOT_REPEATABLE = (ApiKey.CREATE_TOPICS, ApiKey.DELETE_TOPICS, ApiKey.CREATE_PARTITIONS, ApiKey.DELETE_GROUPS)


class FailoverCluster(SurveyedCluster):
    """A `SurveyedCluster` whose callers have time left to retry with another broker."""

    def __init__(
        self, bootstrap: list[tuple[str, int]], timeout_s: float, security: ClientSecurity | None = None
    ) -> None:
        super().__init__(bootstrap, timeout_s / 3, security)
        self._whole_timeout_s = timeout_s
        self._last_responder: int | None = None
        self._next_check_s = 0.0

    @override
    async def send_admin_request(
        self, broker_id: int | None, key: ApiKey, shape: Shape, max_version: int | None
    ) -> Any:
        """Send a request of an `AdminClient`. A change goes to a single broker, which has proved to be alive."""
        if broker_id is None and key is ApiKey.INIT_PRODUCER_ID:
            return await self._request_from_first_broker(key, shape)
        if broker_id is None and key not in LOOKUPS:
            # Since KIP-590, every broker forwards to the controller, unless it is cut off.
            return await self.request(await self.find_live_broker(), key, shape, max_version)
        return await super().send_admin_request(broker_id, key, shape, max_version)

    async def find_live_broker(self) -> int:
        """Return a broker that is not known to be cut off and accepts a connection, if possible the controller."""
        try:
            await self.describe_topics([])
            broker_id, _ = await self._first_to_succeed(self._connection, self._controller_or_any_broker())
        except ConnectionLost as error:
            raise RequestNotSent(str(error)) from error
        return broker_id

    @override
    async def request(
        self,
        broker_id: int,
        key: ApiKey,
        request: object,
        max_version: int | None = None,
        *,
        version: int | None = None,
    ) -> Any:
        """Send a request as `RemoteCluster.request` does; raise `RequestNotSent` if it has not left the client."""
        try:
            known = self._connections.get(broker_id)
            if known is None or known.was_closed_by_broker or known.is_closed:
                try:
                    await self._while_listed(broker_id, partial(self._connection, broker_id))
                except ConnectionLost as error:
                    if isinstance(error, NoResponse):
                        self._lengthen_attempts()
                    raise RequestNotSent(str(error)) from error
            send = partial(super().request, broker_id, key, request, max_version, version=version)
            return await self._while_listed(broker_id, send)
        except NoResponse:
            self._lengthen_attempts()
            raise

    @override
    def _response_timeout_s(self, key: ApiKey, request: Any) -> float:
        # To give up on a request that cannot be repeated would only leave its outcome unknown.
        is_final = key in _NOT_REPEATABLE or (key is ApiKey.PRODUCE and request.acks != -1)
        return self._whole_timeout_s if is_final else self._timeout_s

    def _lengthen_attempts(self) -> None:
        self._timeout_s = self._whole_timeout_s * 2 / 3

    @override
    def _address(self, broker_id: int) -> tuple[str, int]:
        if broker_id <= _FIRST_BOOTSTRAP_ID:
            return self._bootstrap[_FIRST_BOOTSTRAP_ID - broker_id]
        return super()._address(broker_id)

    async def _while_listed[T](self, broker_id: int, step: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Return the result of a step; raise `ConnectionLost` once its broker has been fenced."""
        finished: asyncio.Queue[asyncio.Task[T]] = asyncio.Queue(2)
        tasks: list[asyncio.Task[T]] = [
            asyncio.create_task(step()),
            asyncio.create_task(self._fail_once_fenced(broker_id)),
        ]
        for task in tasks:
            task.add_done_callback(finished.put_nowait)
        try:
            return (await finished.get()).result()
        finally:
            await _stop_tasks(tasks)

    async def _fail_once_fenced(self, broker_id: int) -> NoReturn:
        now = asyncio.get_running_loop().time
        await asyncio.sleep(_DOUBT_S)
        while True:
            if now() >= self._next_check_s:  # one check serves all waiting requests
                self._next_check_s = now() + _HEAD_START_S
                with suppress(ConnectionLost):
                    await self.describe_topics([])
            if broker_id >= 0 and self.brokers and broker_id not in self.brokers:
                raise ConnectionLost(f"broker {broker_id} does not answer, and has left the cluster")
            await asyncio.sleep(_HEAD_START_S)

    @override
    async def _request_from_first_broker(self, key: ApiKey, shape: Shape) -> Any:
        async def ask(broker_id: int) -> Any:
            # Once the brokers are known, the callers retry.
            for _ in range(0 if self.brokers else _BOOTSTRAP_RETRIES):
                with suppress(ConnectionClosed):
                    return await self._request_and_note_time(broker_id, key, shape)
                await asyncio.sleep(RETRY_S)
            return await self._request_and_note_time(broker_id, key, shape)

        # A broker that is cut off cannot get new producer ids.
        preferred = self._last_responder if key in LOOKUPS else self._controller_or_any_broker()
        self._last_responder, answer = await self._first_to_succeed(ask, preferred)
        return answer

    @override
    async def _connection(self, broker_id: int) -> ClientConnection:
        """Return the connection to a broker, which may be the one that was opened to a bootstrap server."""
        if broker_id >= 0 and broker_id not in self._connections and self._address(broker_id) in self._bootstrap:
            first = _FIRST_BOOTSTRAP_ID - self._bootstrap.index(self._address(broker_id))
            if first in self._connections:
                self._connections[broker_id] = self._connections.pop(first)
        return await super()._connection(broker_id)

    async def _first_to_succeed[T](
        self, step: Callable[[int], Coroutine[Any, Any, T]], preferred: int | None
    ) -> tuple[int, T]:
        """Return the first broker for which a step succeeds, and the result."""
        known = [*sorted(self.brokers), *(_FIRST_BOOTSTRAP_ID - index for index in range(len(self._bootstrap)))]
        known.sort(key=lambda broker_id: (not self._may_wait(broker_id), broker_id != preferred))
        now = asyncio.get_running_loop().time

        async def try_broker(broker_id: int) -> T:
            if broker_id >= 0 and broker_id not in self.brokers:  # it was fenced before its turn
                raise ConnectionLost(f"broker {broker_id} has left the cluster")
            address, began = self._address(broker_id), now()
            try:
                return await step(broker_id)
            except asyncio.CancelledError:
                self._note_silence(address, min(now() - began, _HEAD_START_S))  # the lookups wait that much less
                raise

        try:
            return await _race(try_broker, known)
        except NoResponse:
            self._lengthen_attempts()
            return await _race(try_broker, known)


async def _race[T](step: Callable[[int], Coroutine[Any, Any, T]], brokers: Sequence[int]) -> tuple[int, T]:
    """Start the step for one broker after another, and return the first result with its broker."""
    waiting = deque(brokers)
    running: dict[asyncio.Task[T], int] = {}
    finished: asyncio.Queue[asyncio.Task[T]] = asyncio.Queue(len(brokers))
    try:
        while True:
            if waiting:
                task = asyncio.create_task(step(waiting[0]))
                task.add_done_callback(finished.put_nowait)
                running[task] = waiting.popleft()
            try:
                async with asyncio.timeout(_HEAD_START_S if waiting else None):
                    task = await finished.get()
            except TimeoutError:
                continue
            try:
                return running.pop(task), task.result()
            except ConnectionLost:
                if not (waiting or running):
                    raise
    finally:
        await _stop_tasks(running)


async def _stop_tasks(tasks: Collection[asyncio.Task[Any]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
