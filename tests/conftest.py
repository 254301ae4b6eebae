"""What every test gets: a time limit, `async def` tests, a shuffled order, quiet Hypothesis.

Small hooks instead of plugins: a fresh machine then needs pytest and nothing else. A run of
everything is shared by eight processes.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import gc
import inspect
import logging
import os
import random
import signal
import sys
import threading
import time
from collections.abc import Coroutine, Generator, Iterator
from pathlib import Path
from types import FrameType

import hypothesis
import pytest
from hypothesis.internal import reflection
from hypothesis.internal.conjecture import providers

pytest.register_assert_rewrite("tests.support")

from tests.support.fair_loop import FairLoop  # noqa: E402 - its asserts are rewritten, too
from tests.support.processor_times import ProcessorTimes  # noqa: E402
from tests.support.shared_run import by_module, run_shared  # noqa: E402

# `asyncio.run` looks here: the loops of tests and of the clusters in them do not take a busy
# machine for a dead broker.
# Windows keeps its own loop, which users have, and which alone can start processes.
if sys.platform != "win32":
    asyncio.events.new_event_loop = FairLoop

# Dozens of tests start Python anew. Where bytecode is not kept (PYTHONDONTWRITEBYTECODE) each of
# those processes compiles the whole package, which is most of its time; it is ignored by git.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# Four for each core they are meant for: most wait for sockets, timeouts and other processes.
PROCESSES = 8
# A run of fewer tests may not need the simulator in each process.
PREPARED_FROM = 1_000
# Folders and files in which each test has the same marker.
OF_ONE_MARKER = {
    "house": "house",
    "browser": "browser",
    "test_conformance.py": "conformance",
}
LOGGERS = [logging.getLogger(name) for name in ("minikafka", "aiokafka", "kafka")]
# Processor time, which other programs on the machine do not use up.
TIME_LIMIT_S = 20.0
CONFORMANCE_TIME_LIMIT_S = 120.0
# Wall-clock time, for a test that waits for what never comes; no load makes a test so slow.
HANG_S = 600.0

# The gate must give the same answer twice: examples come from a fixed seed. The long nightly
# search draws new ones: --hypothesis-profile=search.
hypothesis.settings.register_profile("gate", deadline=None, derandomize=True, max_examples=25)
hypothesis.settings.register_profile("search", deadline=None, max_examples=5_000)
hypothesis.settings.load_profile("gate")

# Hypothesis parses the source of a test again for each of its parameters.
if hasattr(reflection, "_clean_source"):
    reflection._clean_source = functools.cache(reflection._clean_source)
# It also draws constants that it finds in the modules loaded so far. To look for them takes seconds,
# and examples would depend on which tests ran before.
if hasattr(providers, "_get_local_constants"):
    providers._get_local_constants = lambda: providers._local_constants


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the seed of the order in which tests run, and the number of processes."""
    group = parser.getgroup("minikafka's own tests")
    group.addoption(
        "--order-seed", default="1", help="seed of the test order; 'off' keeps the file order"
    )
    group.addoption(
        "--processor-times",
        type=int,
        metavar="N",
        help="list the N tests and modules that use most processor time",
    )
    # `addoption` refuses short options in lower case, and `-n` is what everybody types.
    group._addoption(
        "-n", "--processes", type=int, help="processes that share the tests; 0 for none"
    )


def pytest_configure(config: pytest.Config) -> None:
    """Measure processor time if the option asks for it."""
    if config.option.processor_times:
        config.pluginmanager.register(ProcessorTimes(config.option.processor_times))


def pytest_report_header(config: pytest.Config) -> str:
    """Print the seed, so that an order can be had again."""
    return f"test order: --order-seed={config.getoption('order_seed')}"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection() -> Generator[None, object, object]:
    """Collect tests without garbage collections, which would look at all of them again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Ignore folders and files of which the run leaves out every test by its marker."""
    marker = OF_ONE_MARKER.get(collection_path.name)
    return (marker is not None and f"not {marker}" in config.option.markexpr) or None


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Generator[None, object, object]:
    """Shuffle the modules, and the tests in each: no test may lean on the one before it."""
    seed = config.getoption("order_seed")
    if seed == "off":
        return (yield)
    modules = by_module(items)
    generator = random.Random(seed)
    order = list(modules)
    generator.shuffle(order)
    for name in order:
        generator.shuffle(modules[name])
    items[:] = [item for name in order for item in modules[name]]
    return (yield)


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> bool | None:
    """Share a run of everything among processes."""
    processes = shared_by(session.config)
    if processes < 2 or session.testsfailed or session.config.option.collectonly:
        return None
    if len(session.items) >= PREPARED_FROM:
        prepare_simulator()
    run_shared(session, processes)
    return True


def prepare_simulator() -> None:
    """Import the simulator and build all schemas before the fork, so that no process repeats it."""
    from minikafka.core.wire.codec import preload
    from minikafka.sim.runner.template import current_template
    from minikafka.sim.scenario import prepare
    from tests.unit.core.wire.entities import ALL_VERSIONS

    current_template()  # this process imports the simulator at the same time
    prepare()
    preload(ALL_VERSIONS)


def shared_by(config: pytest.Config) -> int:
    """Return the number of processes that run the tests; 0 for the one that collects them.

    Whoever names files waits for one process only, and can use a debugger.
    """
    option = config.option
    if option.processes is not None:
        return int(option.processes)
    everything = config.args_source is pytest.Config.ArgsSource.TESTPATHS
    return PROCESSES if everything and not option.usepdb and hasattr(os, "fork") else 0


@pytest.fixture(autouse=True, scope="module")
def _older_objects_are_not_looked_through() -> Iterator[None]:
    """Keep what was there before a module out of the garbage collections of its tests.

    Thousands of collected tests make each collection take half a second, and many tests collect.
    Nothing goes unheard: garbage that is older is collected after the module.
    """
    gc.freeze()
    yield
    gc.unfreeze()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    """Restore the log levels that a trial sets, so that later tests see the messages they expect.

    A fixture for each test would take longer than many a test.
    """
    levels = [logger.level for logger in LOGGERS]
    try:
        return (yield)
    finally:
        for logger, level in zip(LOGGERS, levels, strict=True):
            if logger.level != level:
                logger.setLevel(level)


# --- the time limit -----------------------------------------------------------------------


def time_limit_s(item: pytest.Item) -> float:
    """Return the processor time of each phase of a test; its marker `time_limit` decides first."""
    marker = item.get_closest_marker("time_limit")
    if marker is not None:
        return float(marker.args[0])
    return CONFORMANCE_TIME_LIMIT_S if item.get_closest_marker("conformance") else TIME_LIMIT_S


@contextlib.contextmanager
def limited(item: pytest.Item) -> Iterator[None]:
    """Fail the test from a signal if it computes for too long, or hangs.

    The signal repeats each second: the first may land in a task of an event loop, which keeps
    the exception to itself.
    """
    if (
        not hasattr(signal, "setitimer")
        or threading.current_thread() is not threading.main_thread()
    ):
        yield
        return
    seconds = time_limit_s(item)
    computed, began = time.process_time(), time.monotonic()

    def on_alarm(signum: int, frame: FrameType | None) -> None:
        if time.process_time() - computed >= seconds:
            pytest.fail(f"computes for longer than {seconds:g} s")
        if time.monotonic() - began >= max(seconds, HANG_S):
            pytest.fail(f"hangs for {time.monotonic() - began:.0f} s")

    previous = signal.signal(signal.SIGALRM, on_alarm)
    signal.setitimer(signal.ITIMER_REAL, min(seconds, HANG_S), 1.0)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Generator[None, object, object]:
    """Limit the set-up of a test."""
    with limited(item):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, object, object]:
    """Limit the test itself."""
    with limited(item):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, object, object]:
    """Limit what comes after it."""
    with limited(item):
        return (yield)


# --- async tests --------------------------------------------------------------------------


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run an `async def` test on an event loop of its own."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    names = inspect.signature(pyfuncitem.obj).parameters
    arguments = {name: pyfuncitem.funcargs[name] for name in names}
    asyncio.run(run_without_leftovers(pyfuncitem.obj(**arguments)))
    return True


async def run_without_leftovers(test: Coroutine[object, object, object]) -> None:
    """Await the test; then no task may be left that nobody awaits."""
    await test
    for _ in range(20):  # closing transports need a few turns of the loop
        leftovers = asyncio.all_tasks() - {asyncio.current_task()}
        if not leftovers:
            return
        await asyncio.sleep(0)
    names = sorted(str(task.get_coro()) for task in leftovers)
    pytest.fail(f"tasks left behind: {names}")
