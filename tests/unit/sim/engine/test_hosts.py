"""Machines that die, stall and come back."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Any, cast

import pytest

from minikafka.sim.engine.loop import EPOCH_NS, SimLoop
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.engine.virtual_run import simulate


def value(main: Callable[[SimLoop], Awaitable[Any]], seed: int = 1) -> Any:
    """Return what a run returns, or raise what it raises."""

    async def entry() -> Any:
        return await main(cast("SimLoop", asyncio.get_running_loop()))

    outcome = simulate(entry, seed=seed)
    if outcome.error is not None:
        raise outcome.error
    return outcome.value


@pytest.mark.parametrize("mode", ["kill", "power"])
def test_crashed_process_runs_no_finally_blocks(mode: Any) -> None:
    async def main(loop: SimLoop) -> list[str]:
        log: list[str] = []

        async def work() -> None:
            try:
                while True:
                    log.append("tick")
                    await asyncio.sleep(1)
            finally:
                log.append("finally")

        host = loop.network.host("h")
        host.spawn(work())
        await asyncio.sleep(2.5)
        host.crash(mode)
        await asyncio.sleep(10)
        return list(log)

    assert value(main) == ["tick"] * 3


def test_host_restart_runs_the_program_as_a_new_incarnation() -> None:
    async def main(loop: SimLoop) -> list[int]:
        host = loop.network.host("h")
        numbers: list[int] = []

        async def boot() -> None:
            numbers.append(host.incarnation.number)
            await asyncio.sleep(100)

        host.start(boot)
        await asyncio.sleep(1)
        host.crash()
        host.restart()
        await asyncio.sleep(1)
        return numbers

    assert value(main) == [1, 2]


def test_restarting_a_running_host_is_rejected() -> None:
    async def main(loop: SimLoop) -> None:
        loop.network.host("h").restart()

    with pytest.raises(SimError, match="h is up"):
        value(main)


def test_timers_due_during_a_pause_fire_when_it_ends() -> None:
    async def main(loop: SimLoop) -> list[float]:
        host = loop.network.host("h")
        ticks: list[float] = []

        async def work() -> None:
            for delay in (1, 2, 3):
                loop.call_later(delay, lambda: ticks.append(loop.time()))
            await asyncio.sleep(100)

        host.spawn(work())
        await asyncio.sleep(0.5)
        host.pause(10)
        await asyncio.sleep(20)
        return ticks

    assert value(main) == pytest.approx([10.5] * 3, abs=0.01)


def test_indefinitely_paused_host_continues_on_resume() -> None:
    async def main(loop: SimLoop) -> float:
        host = loop.network.host("h")

        async def work() -> float:
            await asyncio.sleep(1)
            return loop.time()

        task = host.spawn(work())
        await asyncio.sleep(0.5)
        host.pause()
        await asyncio.sleep(49.5)
        assert not task.done()
        host.resume()
        return await task

    assert value(main) == pytest.approx(50, abs=0.01)


def test_clock_skew_moves_only_the_wall_clock_of_one_host() -> None:
    async def main(loop: SimLoop) -> tuple[float, float, float]:
        host = loop.network.host("h")
        host.clock_skew(90)

        async def read() -> tuple[float, float]:
            return time.time(), time.monotonic()

        wall, monotonic = await host.spawn(read())
        return wall - EPOCH_NS / 1e9, monotonic, time.time() - EPOCH_NS / 1e9

    wall, monotonic, driver = value(main)
    assert wall == pytest.approx(90, abs=0.01)
    assert monotonic == pytest.approx(0, abs=0.01)
    assert driver == pytest.approx(0, abs=0.01)


def test_tasks_die_with_the_host_that_created_them() -> None:
    """A host's tasks die with the host, even if they wait for another host's future."""

    async def main(loop: SimLoop) -> list[str]:
        host = loop.network.host("h")
        log: list[str] = []
        shared = loop.create_future()

        async def inner() -> None:
            await shared
            log.append("inner")

        async def work() -> None:
            asyncio.create_task(inner()).add_done_callback(lambda _: log.append("done"))
            await asyncio.sleep(100)

        host.spawn(work())
        await asyncio.sleep(1)
        host.crash()
        shared.set_result(None)
        await asyncio.sleep(1)
        return log

    assert value(main) == []


def test_crash_hooks_run_once_per_crash() -> None:
    """Crashing a host that is already down does not call the hooks again."""

    async def main(loop: SimLoop) -> int:
        host = loop.network.host("h")
        heard: list[None] = []
        host.on_crash.append(lambda: heard.append(None))
        host.crash()
        host.crash("power")
        return len(heard)

    assert value(main) == 1


def test_signal_handlers_do_not_survive_a_restart() -> None:
    async def main(loop: SimLoop) -> list[object]:
        log: list[object] = []

        async def install() -> None:
            here = loop.running_incarnation
            loop.add_signal_handler(15, lambda: log.append(loop.running_incarnation is here))

        host = loop.network.host("h")
        await host.spawn(install())
        log.append(host.signal(2))
        log.append(host.signal(15))
        await asyncio.sleep(1)
        host.crash()
        host.restart()
        log.append(host.signal(15))
        return log

    assert value(main) == [False, True, True, False]
