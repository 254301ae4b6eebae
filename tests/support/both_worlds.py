"""Runs one test body on sockets and in virtual time."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import AsyncCluster, sim

Body = Callable[[AsyncCluster], Awaitable[Any]]


def on_sockets(body: Body, **options: Any) -> Any:
    """Return the result of the body for a cluster on sockets."""

    async def main() -> Any:
        async with AsyncCluster(**options) as cluster:
            return await body(cluster)

    return asyncio.run(main())


def simulated(body: Body, **options: Any) -> Any:
    """Return the result of the body, which runs on the simulated host `shop`."""

    async def scenario(s: sim.Simulation) -> Any:
        return await s.host("shop").spawn(_awaited(body, s.cluster))

    result = sim.run(scenario, seed=1, **options)
    if result.error is not None:
        raise result.error
    return result.value


async def _awaited(body: Body, cluster: AsyncCluster) -> Any:
    return await body(cluster)


in_both = pytest.mark.parametrize("run", [on_sockets, simulated])
"""Gives a test the argument `run`."""


@asynccontextmanager
async def producing(servers: str, **options: Any) -> AsyncIterator[AIOKafkaProducer]:
    """Yield a started producer with the client id `shop`, which retries."""
    producer = AIOKafkaProducer(bootstrap_servers=servers, client_id="shop", enable_idempotence=True, **options)
    try:
        await producer.start()
        yield producer
    finally:
        await producer.stop()
