"""Tasks of a broker: none outlives it."""

import asyncio
from collections.abc import Generator

from minikafka.broker.background_work import BackgroundWork
from tests.support.hidden_tasks import hidden_tasks


async def test_stop_cancels_tasks_spawned_while_stopping() -> None:
    """For example, the end of a task can let another part of the broker start one."""
    work = BackgroundWork(asyncio.get_running_loop(), "broker 1")
    never = asyncio.Event()

    async def second() -> None:
        await never.wait()

    async def first() -> None:
        try:
            await never.wait()
        finally:
            work.spawn(second())

    work.spawn(first())
    work.spawn(asyncio.sleep(0))
    for _ in range(2):
        await asyncio.sleep(0)
    await work.stop()
    assert asyncio.all_tasks() == {asyncio.current_task()}
    assert hidden_tasks(asyncio.get_running_loop()) == []


async def test_requests_are_served_between_the_steps_of_periodic_work() -> None:
    """A check of thousands of partitions must not stop the broker."""
    work = BackgroundWork(asyncio.get_running_loop(), "broker 1")
    loop = asyncio.get_running_loop()
    done: list[str] = []
    all_done = asyncio.Event()

    def check() -> Generator[None]:
        for number in range(3):
            done.append(f"step {number}")
            loop.call_soon(done.append, "request")
            yield
        loop.call_soon(all_done.set)

    work.run_periodically("check", 1_000_000, check, 0)
    await all_done.wait()
    assert done == ["step 0", "request", "step 1", "request", "step 2", "request"]
    await work.stop()
