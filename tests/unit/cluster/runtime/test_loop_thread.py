"""A loop on a thread of its own: what is opened is closed, and no thread is left."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest

from minikafka.cluster.runtime.loop_thread import LoopThread
from tests.support.process import no_thread_left

pytestmark = pytest.mark.realtime


class Resource:
    """Notes on which thread it was opened and closed."""

    def __init__(self) -> None:
        self.opened_on: threading.Thread | None = None
        self.closed_on: threading.Thread | None = None
        self.failure: Exception | None = None

    async def open(self) -> None:
        """Open, or fail as told."""
        if self.failure is not None:
            raise self.failure
        self.opened_on = threading.current_thread()

    async def close(self) -> None:
        """Close."""
        self.closed_on = threading.current_thread()


@pytest.fixture(autouse=True)
def _each_test_ends_its_threads():
    with no_thread_left():
        yield


def test_resource_is_opened_and_closed_on_the_same_background_thread() -> None:
    """Whatever belongs to a loop is taken and given back on that loop."""
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    thread.close()
    assert resource.opened_on is resource.closed_on
    assert resource.opened_on is not threading.current_thread()


def test_call_runs_on_the_loop_and_returns_its_value() -> None:
    """A plain function is called where the loop runs; what it returns comes back."""
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    try:
        assert thread.call(threading.current_thread) is resource.opened_on
    finally:
        thread.close()


def test_error_of_a_call_is_raised_to_the_caller() -> None:
    """The caller gets the exception itself, and the loop lives on."""
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    try:
        with pytest.raises(ZeroDivisionError):
            thread.call(lambda: 1 // 0)
        assert thread.call(lambda: 1) == 1
    finally:
        thread.close()


def test_failure_to_open_is_raised_by_start_and_leaves_no_thread() -> None:
    """A cluster that cannot start is as if it had never been."""
    resource = Resource()
    resource.failure = OSError("port in use")
    thread = LoopThread(resource.open, resource.close)
    with pytest.raises(OSError, match="port in use"):
        thread.start()


def test_close_is_idempotent() -> None:
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    thread.close()
    resource.closed_on = None
    thread.close()
    assert resource.closed_on is None


def test_call_after_close_is_refused() -> None:
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    thread.close()
    with pytest.raises(RuntimeError, match="the cluster is closed"):
        thread.call(lambda: 1)


def test_call_from_the_loop_itself_is_refused() -> None:
    """Waiting for the loop on the loop would never end."""
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    try:
        with pytest.raises(RuntimeError, match="AsyncCluster"):
            thread.call(lambda: thread.call(asyncio.get_running_loop))
    finally:
        thread.close()


def test_closing_the_loop_thread_interrupts_another_threads_pending_call() -> None:
    """A thread that still waits for the cluster gets an error."""
    resource, begun = Resource(), threading.Event()
    thread = LoopThread(resource.open, resource.close)
    thread.start()

    async def wait() -> None:
        begun.set()
        await asyncio.Event().wait()

    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(thread.run, wait())
        begun.wait()
        thread.close()
        with pytest.raises(RuntimeError, match="the cluster is closed"):
            waiting.result()


@pytest.mark.long  # waits for the 30 s that users get
def test_close_times_out_if_the_loop_is_blocked() -> None:
    """The error names the blocking call, and the thread ends when that call returns."""
    resource, begun, free = Resource(), threading.Event(), threading.Event()
    thread = LoopThread(resource.open, resource.close)
    thread.start()
    running = thread.call(threading.current_thread)

    def block_the_loop() -> None:
        begun.set()
        free.wait()

    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(thread.call, block_the_loop)
        begun.wait()
        with pytest.raises(TimeoutError, match=r"(?s)did not close within .*block_the_loop"):
            thread.close()
        with pytest.raises(RuntimeError, match="the cluster is closed"):
            waiting.result()
    thread.close()
    free.set()
    running.join()
    assert resource.closed_on is running


def test_keyboard_interrupt_during_start_closes_the_resource_and_leaks_no_thread(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Ctrl-C comes before the loop runs."""
    resource = Resource()
    thread = LoopThread(resource.open, resource.close)
    monkeypatch.setattr(thread, "_opened", Mock(wait=Mock(side_effect=KeyboardInterrupt)))
    with pytest.raises(KeyboardInterrupt):
        thread.start()
    assert resource.closed_on is not None
