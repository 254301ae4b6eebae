"""A run is isolated from real clocks, randomness, threads, sockets and processes."""

import asyncio
import datetime
import importlib
import os
import random
import secrets
import socket
import subprocess
import sys
import textwrap
import threading
import time
import types
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from minikafka.sim.engine.sim_errors import Leak
from minikafka.sim.engine.virtual_run import Outcome, simulate

EPOCH = datetime.datetime(2025, 1, 1, tzinfo=datetime.UTC)

OF_UNIX = pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows lacks the function")


def run(what: Callable[[], Any], *, forbidden: tuple[str, ...] = (), seed: int = 1) -> Outcome:
    """Run `what()` a second after the start of a run."""

    async def main() -> Any:
        await asyncio.sleep(1)
        return what()

    return simulate(main, seed=seed, forbidden=forbidden)


@pytest.mark.wide
@pytest.mark.parametrize(
    "clock",
    [
        lambda: time.time(),
        lambda: time.monotonic(),
        lambda: time.perf_counter(),
        lambda: time.time_ns() / 1e9,
        pytest.param(lambda: time.clock_gettime(time.CLOCK_REALTIME), marks=OF_UNIX),
        lambda: time.mktime(time.localtime()),
        lambda: datetime.datetime.now().timestamp(),
        lambda: datetime.datetime.now(datetime.UTC).timestamp(),
        lambda: time.mktime(time.strptime(time.ctime())),
    ],
)
def test_clocks_of_client_code_are_virtual(clock: Callable[[], float]) -> None:
    """Every clock shows the run's own time, and moves with it."""
    outcome = run(lambda: clock())
    since_epoch = outcome.value - EPOCH.timestamp() if outcome.value > 1e6 else outcome.value
    assert since_epoch == pytest.approx(1, abs=0.01)


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:.*utcnow:DeprecationWarning")
def test_current_date_comes_from_the_virtual_clock() -> None:
    outcome = run(lambda: (datetime.date.today(), datetime.datetime.utcnow().year))
    assert outcome.value == (datetime.date(2025, 1, 1), 2025)


@pytest.mark.wide
@pytest.mark.parametrize(
    "draw",
    [
        lambda: random.random(),
        lambda: random.choice(range(10**9)),
        lambda: random.Random().random(),
        lambda: os.urandom(16),
        lambda: str(uuid.uuid4()),
        lambda: str(uuid.uuid1()),
        lambda: secrets.token_hex(),
        lambda: random.SystemRandom().random(),
    ],
)
def test_randomness_in_client_code_comes_from_the_seed(draw: Callable[[], Any]) -> None:
    assert run(draw, seed=1).value == run(draw, seed=1).value
    assert run(draw, seed=1).value != run(draw, seed=2).value


def test_random_generator_created_before_a_run_is_seeded() -> None:
    """A generator that a library keeps from its import draws from the seed (aiohttp has one)."""
    kept = random.Random()
    sys.modules["imported_just_now"] = types.ModuleType("imported_just_now")
    try:
        assert run(kept.random, seed=1).value == run(kept.random, seed=1).value
    finally:
        del sys.modules["imported_just_now"]


@pytest.mark.long
def test_random_generator_imported_during_a_run_is_seeded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its later runs draw from the seed; generators that the run itself made are left alone."""
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "imported_in_a_run.py").write_text("import random\nGENERATOR = random.Random()\n", "utf-8")
    made: list[random.Random] = []

    def draw() -> float:
        made.append(random.Random(7))
        return float(importlib.import_module("imported_in_a_run").GENERATOR.random())

    try:
        run(draw)
        state = made[0].getstate()
        assert run(draw, seed=1).value == run(draw, seed=1).value
        assert run(lambda: made[0].getstate()).value == state
    finally:
        sys.modules.pop("imported_in_a_run", None)


@pytest.mark.long
def test_clocks_are_patched_in_modules_imported_between_runs() -> None:
    """The number of modules stays the same, so counting them would not find the new one."""
    names = ("first_to_come", "second_to_come")
    try:
        for name in names:
            sys.modules[name] = module = types.ModuleType(name)
            vars(module)["now"] = time.time
            assert run(lambda module=module: module.now()).value < EPOCH.timestamp() + 2
            assert vars(module)["now"] is time.time
            sys.modules.pop(names[0], None)
    finally:
        for name in names:
            sys.modules.pop(name, None)


def test_patched_clocks_and_randomness_are_restored_after_a_run() -> None:
    names = [(time, "time"), (time, "sleep"), (random, "random"), (os, "urandom")]
    names += [(datetime, "datetime"), (threading.Thread, "start"), (socket.socket, "connect")]
    before = [getattr(owner, name) for owner, name in names]
    state = random.getstate()
    run(random.random)
    assert [getattr(owner, name) for owner, name in names] == before
    assert random.getstate() == state


@pytest.mark.long
@pytest.mark.realtime
def test_module_imported_during_a_run_gets_real_clocks_afterwards(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The next ordinary test must not see the time of the run; a later run must see its own."""
    monkeypatch.syspath_prepend(tmp_path)
    twice = type(sys)("twice")  # a module with two names is patched twice
    twice.datetime = datetime.datetime
    for name in ("twice", "twice_again"):
        monkeypatch.setitem(sys.modules, name, twice)
    source = """
    import time
    from datetime import datetime
    from os import getpid
    from time import sleep, time as now

    def later(clock=time.time, pause=time.sleep, today=datetime.today):
        pause(0)
        return clock(), today().timestamp()
    """
    (tmp_path / "kept_its_clock.py").write_text(textwrap.dedent(source), "utf-8")
    try:
        run(lambda: importlib.import_module("kept_its_clock"))
        module = sys.modules["kept_its_clock"]
        kept = (module.now, module.sleep, module.datetime, module.getpid)
        assert kept == (time.time, time.sleep, datetime.datetime, os.getpid)
        before = time.time()
        assert min(module.later()) >= before - 0.001
        virtual = run(lambda: module.later(pause=id)).value
        assert max(virtual) == pytest.approx(EPOCH.timestamp() + 1, abs=0.01)
    finally:
        sys.modules.pop("kept_its_clock", None)


def _connect() -> None:
    with socket.socket() as real:
        real.connect(("127.0.0.1", 9))


@pytest.mark.parametrize(
    ("what", "words"),
    [
        (lambda: time.sleep(1), "time.sleep"),
        (lambda: threading.Thread(target=print).start(), "thread"),
        (_connect, "real socket"),
        (lambda: subprocess.Popen(["true"]), "process"),
        pytest.param(lambda: os.fork(), "fork", marks=OF_UNIX),
    ],
)
def test_nondeterministic_call_fails_the_run_and_names_its_line(what: Callable[[], Any], words: str) -> None:
    outcome = run(lambda: what())
    assert isinstance(outcome.error, Leak)
    assert words in str(outcome.error)
    assert "test_plugs.py:" in str(outcome.error)


@pytest.mark.wide
@pytest.mark.parametrize(
    "what",
    [
        lambda: time.time(),
        lambda: time.monotonic(),
        lambda: datetime.datetime.now(),
        lambda: time.gmtime(),
        lambda: random.random(),
        lambda: random.shuffle([]),
        lambda: random.Random(),
        lambda: os.urandom(1),
        lambda: uuid.uuid4(),
        lambda: uuid.uuid1(),
        lambda: secrets.token_hex(),
    ],
)
def test_real_clock_or_randomness_in_a_package_declared_deterministic_fails_the_run(what: Callable[[], Any]) -> None:
    """Broker code must use the clock and the random generator that it is given."""
    outcome = run(what, forbidden=(__name__,))
    assert isinstance(outcome.error, Leak)
    line = what.__code__.co_firstlineno
    assert f"test_plugs.py:{line} " in str(outcome.error)


def test_nondeterministic_call_fails_the_run_even_if_the_error_is_caught() -> None:
    reached: list[str] = []

    async def main() -> None:
        try:
            threading.Thread(target=print).start()
        except Exception:  # noqa: BLE001 - what careless code does
            reached.append("caught")
        await asyncio.sleep(1)
        reached.append("went on")

    outcome = simulate(main, seed=1)
    assert isinstance(outcome.error, Leak)
    assert reached == ["caught"]


def test_packages_not_declared_deterministic_may_call_time_functions() -> None:
    assert run(lambda: time.time(), forbidden=("minikafka",)).error is None
