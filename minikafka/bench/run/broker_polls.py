"""Repeats a request on each broker separately, so that a silent broker delays no other."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import AbstractAsyncContextManager, suppress

from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.core.base.errors import KafkaError


class BrokerPolls:
    """One task with its own connection for each broker. The brokers take turns.

    Args:
        poll: asks one broker.
        turn_s: returns the time between the requests to two successive brokers.
    """

    def __init__(
        self,
        open_client: Callable[[], AbstractAsyncContextManager[RemoteCluster]],
        poll: Callable[[RemoteCluster, int], Awaitable[None]],
        turn_s: Callable[[], float],
    ) -> None:
        self._open_client = open_client
        self._poll = poll
        self._turn_s = turn_s
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._changed = asyncio.Event()

    async def follow(self, brokers: Iterable[int], reconnect: Collection[int] = ()) -> None:
        """Poll these brokers from now on, beginning at once.

        Args:
            reconnect: brokers whose connection may be dead. The others keep theirs, because a
                fault may allow no new one.
        """
        await self._cancel([broker for broker in reconnect if broker in self._tasks])
        for broker in brokers:
            if broker not in self._tasks:
                self._tasks[broker] = asyncio.create_task(self._poll_forever(broker))
        self._changed.set()
        self._changed = asyncio.Event()

    async def close(self) -> None:
        """Stop polling."""
        await self._cancel(list(self._tasks))

    async def _cancel(self, brokers: Iterable[int]) -> None:
        tasks = [self._tasks.pop(broker) for broker in brokers]
        for task in tasks:
            task.cancel()
        for ended in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(ended, Exception):
                raise ended

    async def _poll_forever(self, broker: int) -> None:
        time = asyncio.get_running_loop().time
        async with self._open_client() as client:
            while True:
                with suppress(KafkaError, OSError):
                    await self._poll(client, broker)
                turn_s = self._turn_s()
                round_s = turn_s * len(self._tasks)
                own_turn_s = turn_s * sum(other < broker for other in self._tasks)
                # The least wait keeps a timer that is early from causing a second request.
                least_s = turn_s / 10
                with suppress(TimeoutError):
                    async with asyncio.timeout(least_s + (own_turn_s - time() - least_s) % round_s):
                        await self._changed.wait()
