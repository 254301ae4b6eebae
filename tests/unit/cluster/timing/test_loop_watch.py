"""A call that blocks the event loop of the brokers is named, and a frozen loop stops no timer."""

import asyncio
import time
from collections.abc import Callable
from unittest import mock

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.timing import loop_watch
from minikafka.cluster.timing.cluster_clock import sleep_on_timers
from minikafka.cluster.timing.loop_watch import LoopWatch
from tests.support.process import no_thread_left

pytestmark = pytest.mark.realtime


def block_until(condition: Callable[[], object]) -> None:
    """Block as a client does."""
    while not condition():
        time.sleep(0.1)


@pytest.mark.long  # the log names a call after 10 s
async def test_call_that_blocks_the_event_loop_is_named_in_summary_and_wait_timeout(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The log has it, too, because the call may never return."""
    with no_thread_left():
        async with AsyncCluster(1) as cluster:
            block_until(lambda: "time.sleep(0.1)" in caplog.text)
            assert "the event loop of the brokers was blocked" in cluster.summary()
            with pytest.raises(TimeoutError, match=r"by test_loop_watch.py:\d+: time.sleep"):
                await cluster.wait_until(lambda: False, timeout=0)


def test_blocking_call_is_reported_even_while_the_event_loop_is_not_running() -> None:
    """The loop does not run during a synchronous fixture that uses `async_kafka`."""
    loop = asyncio.SelectorEventLoop()
    watch = LoopWatch(loop)
    block_until(lambda: "time.sleep(0.1)" in (watch.describe_longest_blocking_call() or ""))
    watch.close()
    loop.close()
    assert "needs the fixture `kafka`" in watch.describe_longest_blocking_call()


@pytest.mark.long
def test_event_loop_stall_in_a_library_callback_is_not_blamed_on_the_test() -> None:
    """The line that runs the loop is not the cause."""
    loop = asyncio.SelectorEventLoop()
    made: list[LoopWatch] = []
    loop.call_soon(lambda: made.append(LoopWatch(loop)))
    loop.call_soon(time.sleep, 2 * loop_watch.BLOCKED_S)
    loop.call_soon(loop.stop)
    loop.run_forever()
    made[0].close()
    loop.close()
    assert "run_forever" not in (made[0].describe_longest_blocking_call() or "")


def test_cluster_timers_fire_while_time_monotonic_is_mocked_and_afterwards() -> None:
    """The time of the loop jumps ahead, stands still, and jumps back."""

    async def run() -> float:
        watch = LoopWatch(asyncio.get_running_loop())
        began = watch.time.time()
        with mock.patch("time.monotonic", return_value=1e10):
            await sleep_on_timers(watch.time, 0.01)
            later = asyncio.Event()
            watch.time.call_later(0.01, later.set)
        await later.wait()
        watch.close()
        return watch.time.time() - began

    with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
        assert 0.02 <= runner.run(run()) < 1_000
