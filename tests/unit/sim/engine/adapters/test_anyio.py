"""The functions that anyio would run in worker threads run inline, and only inside a run."""

import asyncio
import contextvars
import queue
import subprocess
import sys
import threading
from typing import Annotated

import anyio
import pytest
from anyio import from_thread
from anyio.to_thread import run_sync

from minikafka import sim
from minikafka.sim.engine.sim_errors import Leak
from minikafka.sim.engine.virtual_run import simulate


def inline(function, *args):
    return simulate(lambda: run_sync(function, *args), seed=1)


def test_function_runs_in_the_thread_of_the_run_and_takes_no_time():
    outcome = inline(threading.get_ident)
    assert (outcome.error, outcome.value, outcome.virtual_s) == (None, threading.get_ident(), 0)


def test_exception_reaches_the_caller():
    assert isinstance(inline(int, "x").error, ValueError)


def test_function_gets_a_copy_of_the_context():
    user = contextvars.ContextVar("user")

    async def main():
        user.set("ada")
        return (await run_sync(user.set, "bob")).old_value, user.get()

    assert simulate(main, seed=1).value == ("ada", "ada")


@pytest.mark.parametrize("function", [asyncio.get_running_loop, asyncio.get_event_loop])
def test_function_sees_no_event_loop_as_in_a_thread(function):
    assert type(inline(function).error) is RuntimeError


def test_function_can_call_back_into_the_loop_without_waiting():
    async def main():
        event = asyncio.Event()

        def work():
            from_thread.check_cancelled()
            from_thread.run_sync(event.set)
            return from_thread.run_sync(asyncio.get_running_loop)

        return await run_sync(work) is asyncio.get_running_loop(), event.is_set()

    assert simulate(main, seed=1).value == (True, True)


def test_function_can_report_a_situation():
    assert inline(sim.sometimes, True, "a def route").situations == {"a def route": True}


async def do_nothing():
    pass


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize(
    "wait",
    [
        lambda loop: from_thread.run(do_nothing),
        lambda loop: asyncio.run_coroutine_threadsafe(do_nothing(), loop).result(30),
        lambda loop: queue.Queue().get(),
        lambda loop: asyncio.run(do_nothing()),
    ],
    ids=["from_thread.run", "run_coroutine_threadsafe", "queue", "asyncio.run"],
)
def test_function_that_would_block_ends_the_run_and_is_named(wait):
    async def main():
        with pytest.raises(Leak):
            await run_sync(wait, asyncio.get_running_loop())

    error = simulate(main, seed=1).error
    assert isinstance(error, Leak)
    assert "a plain `def` function" in str(error)
    assert __file__ in str(error)


def test_debugger_can_wait_at_a_breakpoint_in_the_function():
    pause = eval("lambda event: event.wait(0.001)", {"__name__": "pydevd"})
    outcome = inline(pause, threading.Event())
    assert (outcome.error, outcome.value) == (None, False)


def test_function_waits_for_a_token_of_its_limiter():
    async def main():
        limiter = anyio.CapacityLimiter(1)
        limiter.acquire_on_behalf_of_nowait("other")
        loop = asyncio.get_running_loop()
        loop.call_later(5, limiter.release_on_behalf_of, "other")
        return round(await run_sync(loop.time, limiter=limiter)), limiter.borrowed_tokens

    assert simulate(main, seed=1).value == (5, 0)


def test_function_is_not_called_in_a_cancelled_scope():
    async def main():
        calls = []
        with anyio.CancelScope() as scope:
            scope.cancel()
            await run_sync(calls.append, 1)
        return calls, scope.cancelled_caught

    assert simulate(main, seed=1).value == ([], True)


def test_crashed_host_keeps_no_token_from_other_hosts():
    async def work():
        while True:
            await run_sync(int)

    async def main():
        anyio.to_thread.current_default_thread_limiter().total_tokens = 1
        for number in range(20):
            host = asyncio.get_running_loop().network.host(f"shop-{number}")
            host.spawn(work())
            for _ in range(number):
                await asyncio.sleep(0)
            host.crash()
        return await run_sync(int, "7")

    assert simulate(main, seed=1).value == 7


@pytest.mark.slow
def test_fastapi_runs_def_routes_dependencies_and_background_tasks():
    httpx = pytest.importorskip("httpx")
    fastapi = pytest.importorskip("fastapi")
    app = fastapi.FastAPI()
    steps = []

    def session():
        yield "session"
        steps.append("closed")

    @app.get("/")
    def route(opened: Annotated[str, fastapi.Depends(session)], tasks: fastapi.BackgroundTasks):
        tasks.add_task(steps.append, "mailed")
        return opened

    async def main():
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost") as client:
            return (await client.get("/")).json()

    first, second = (simulate(main, seed=1) for _ in range(2))
    assert (first.error, first.value, first.hash) == (None, "session", second.hash)
    assert sorted(steps) == ["closed", "closed", "mailed", "mailed"]


LATE_IMPORT = """
import asyncio, sys, threading
from concurrent.futures import ThreadPoolExecutor
from minikafka.sim.engine.virtual_run import simulate

async def is_inline():
    from anyio.to_thread import run_sync
    return await run_sync(threading.get_ident) == threading.get_ident()

async def main():
    return await is_inline(), pool.submit(lambda: asyncio.run(is_inline())).result()

finders = list(sys.meta_path)
with ThreadPoolExecutor(1) as pool:
    pool.submit(int).result()
    simulate(lambda: asyncio.sleep(1), seed=1)
    assert "anyio" not in sys.modules
    print(simulate(main, seed=1).value, asyncio.run(is_inline()), simulate(main, seed=1).value)
assert sys.meta_path == finders
backend = sys.modules["anyio._backends._asyncio"]
assert type(backend.__loader__).__name__ == "SourceFileLoader"
assert isinstance(vars(backend.AsyncIOBackend)["run_sync_in_worker_thread"], classmethod)
"""


@pytest.mark.realtime
def test_anyio_that_a_run_imports_is_inline_only_in_the_thread_of_a_run():
    done = subprocess.run([sys.executable, "-c", LATE_IMPORT], capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("(True, False) False (True, False)\n", "")
