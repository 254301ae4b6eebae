"""Stops an aiokafka consumer, also while a broker is down."""

import asyncio
from typing import Any

__all__ = ["stop_consumer"]


async def stop_consumer(consumer: Any) -> None:
    """Leave the group and close all connections.

    If a failed fetch waits for its retry, `stop` of aiokafka 0.15 cancels the fetch, raises its
    CancelledError, and leaves the other fetches and the connections open.
    """
    try:
        await consumer.stop()
    except asyncio.CancelledError:
        if asyncio.current_task().cancelling():
            raise
        fetches = list(consumer._fetcher._pending_tasks)
        for fetch in fetches:
            fetch.cancel()
        await asyncio.gather(*fetches, return_exceptions=True)
        await consumer._client.close()
