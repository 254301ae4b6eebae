"""Runs long work on the event loop of the brokers without stopping them."""

from minikafka.core.base.steps import Steps
from minikafka.unpatched import asyncio


async def run_in_turns[T](steps: Steps[T]) -> T:
    """Do each step in a turn of the event loop of its own, and return the result."""
    while True:
        try:
            next(steps)
        except StopIteration as done:
            result: T = done.value
            return result
        await asyncio.sleep(0)
