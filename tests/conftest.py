"""What every test gets: a shuffled order, seeded Hypothesis, patient waits, and a clean-up after its module.

pytest-asyncio runs `async def` tests, pytest-timeout ends hangs, and pytest-xdist shares a run among
processes. Their settings are in pyproject.toml.
"""

import asyncio
import gc
import logging
import os
import random
import signal
import sys
from collections.abc import AsyncIterator, Awaitable, Generator, Iterator
from pathlib import Path
from unittest import mock

import hypothesis
import pytest
import pytest_asyncio
from hypothesis.internal.conjecture import providers

from minikafka import Cluster
from minikafka.cluster.lingering import close_lingering_clusters, lingering_clusters
from minikafka.cluster.polling import Condition
from minikafka.cluster.waits.waits import Waits
from minikafka.core.wire import shapes

if "tests.support" not in sys.modules:  # it is, in the projects that tests of this file run
    pytest.register_assert_rewrite("tests.support")

from tests.support.hidden_tasks import hidden_tasks
from tests.support.patience import PATIENCE_S
from tests.support.process import HAS_PROC, open_sockets

# Dozens of tests start Python again. Without stored bytecode (PYTHONDONTWRITEBYTECODE) each of
# those processes compiles the whole package, which is most of its time. git ignores the files.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)


# A shell starts a background job with SIGINT ignored, and the programs that tests interrupt would
# inherit that.
if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)
# nohup does the same with SIGHUP. A handler that does nothing protects this process, and is not inherited.
if sys.platform != "win32" and signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
    signal.signal(signal.SIGHUP, lambda number, frame: None)

# Dask samples the stacks of its threads a hundred times a second, which costs more than the tests.
os.environ["DASK_DISTRIBUTED__WORKER__PROFILE__ENABLED"] = "False"

shapes.CHECKS_RESPONSES = True

LOGGERS = [logging.getLogger(name) for name in ("minikafka", "aiokafka", "kafka", "asyncio")]

# The gate must give the same answer twice: examples come from a fixed seed. The long nightly
# search draws new ones: --hypothesis-profile=search. Neither has a limit on the wall clock,
# which a busy machine would exceed.
PATIENT = hypothesis.settings(deadline=None, suppress_health_check=[hypothesis.HealthCheck.too_slow])
hypothesis.settings.register_profile("gate", PATIENT, derandomize=True, max_examples=25)
hypothesis.settings.register_profile("search", PATIENT, derandomize=False, max_examples=5_000)
hypothesis.settings.load_profile("gate")

# Hypothesis also draws constants from the modules that are loaded, so examples would depend on the
# tests that ran before in the same process. No public setting turns this off.
if hasattr(providers, "_get_local_constants"):
    providers._get_local_constants = lambda: providers._local_constants


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the seed of the order in which tests run."""
    parser.getgroup("minikafka's own tests").addoption(
        "--order-seed", default="1", help="seed of the test order; 'off' keeps the file order"
    )


def pytest_report_header(config: pytest.Config) -> str:
    """Print the seed, so that an order can be repeated."""
    return f"test order: --order-seed={config.getoption('order_seed')}"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection() -> Generator[None, object, object]:
    """Collect tests without garbage collections, which would look at all of them again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Let each worker of xdist import the files of a folder in an order of its own.

    Most of the first collection is spent on rewriting assertions, and the result is cached on disk.
    In the same order, all workers would rewrite the same file at once; this way they share the work.
    """
    report = yield
    worker = getattr(collector.config, "workerinput", {}).get("workerid")
    if worker and isinstance(collector, pytest.Directory):
        random.Random(worker).shuffle(report.result)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None, object, object]:
    """Shuffle the modules, and the tests in each: no test may depend on the one before it."""
    seed = config.getoption("order_seed")
    if hasattr(config, "workerinput"):
        items.sort(key=lambda item: item.path)  # xdist needs the same order in all workers
    if seed != "off":
        by_path: dict[Path, list[pytest.Item]] = {}
        for item in items:
            by_path.setdefault(item.path, []).append(item)
        modules, generator = list(by_path.values()), random.Random(seed)
        generator.shuffle(modules)
        for module in modules:
            generator.shuffle(module)
        items[:] = [*module for module in modules]
    return (yield)


@pytest.fixture(autouse=True, scope="module")
def _module_cleans_up_after_itself() -> Iterator[None]:
    """Free the garbage of a module and close its lingering clusters, so that neither disturbs another module.

    Older objects stay out of the collections. Thousands of collected tests would make each take half a second.
    A simulation brings those objects back. After one, only an open socket is worth a collection.
    """
    if lingering_clusters():  # of the examples, which do not use this file
        _free_clients_and_close_their_clusters()
    earlier_sockets = open_sockets() if HAS_PROC else set()
    gc.freeze()
    with mock.patch("gc.unfreeze", wraps=gc.unfreeze) as unfreeze:  # `get_freeze_count` visits every object
        yield
    may_have_left_a_socket = not HAS_PROC or bool(lingering_clusters() or open_sockets() - earlier_sockets)
    if may_have_left_a_socket or not unfreeze.called:
        _free_clients_and_close_their_clusters()
    gc.unfreeze()


def _free_clients_and_close_their_clusters() -> None:
    gc.collect()  # first, because a consumer that is freed needs its cluster
    close_lingering_clusters()


@pytest.fixture(autouse=True, scope="module")
def _waits_in_real_time_are_patient() -> Iterator[None]:
    """Give a wait without a timeout the suite's patience, because a busy machine can reach the default of 10 s.

    Waits in virtual time keep the default. So do the cluster's own steps, the recipes and all other processes.
    """
    wait_in_loop, wait_in_thread = Waits._wait_for, Cluster._wait_in_this_thread

    def patient_in_loop(waits: Waits, condition: Condition, timeout: float | None, *more: float) -> Awaitable[None]:
        is_patient = timeout is None and not waits._brokers.is_simulated
        return wait_in_loop(waits, condition, PATIENCE_S if is_patient else timeout, *more)

    def patient_in_thread(cluster: Cluster, condition: Condition, timeout: float | None) -> None:
        __tracebackhide__ = True
        wait_in_thread(cluster, condition, PATIENCE_S if timeout is None else timeout)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Waits, "_wait_for", patient_in_loop)
        patch.setattr(Cluster, "_wait_in_this_thread", patient_in_thread)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    """Restore the log levels that a trial sets, so that later tests see the messages they expect."""
    levels = [logger.level for logger in LOGGERS]
    try:
        return (yield)
    finally:
        for logger, level in zip(LOGGERS, levels, strict=True):
            if logger.level != level:
                logger.setLevel(level)


@pytest.fixture
def pytester(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> pytest.Pytester:
    """Return a pytester whose runs in this process keep the libraries that they import.

    pytester restores `sys.modules` after a run. A module that is imported on first use would then
    be imported twice, and its exceptions would no longer match.
    """
    from _pytest import pytester as plugin

    libraries = (str(Path(__file__).parents[1] / "minikafka"), sys.prefix, sys.base_prefix)

    def is_library(name: str) -> bool:
        return (getattr(sys.modules[name], "__file__", None) or "").startswith(libraries)

    snapshot = plugin.SysModulesSnapshot
    monkeypatch.setattr(plugin, "SysModulesSnapshot", lambda preserve: snapshot(is_library))
    found: pytest.Pytester = request.getfixturevalue("pytester")
    return found


@pytest.fixture(autouse=True)
def history_errors() -> Iterator[list[logging.LogRecord]]:
    """Fail a test in which the history of clients has logged an error, because no client notices that."""
    records: list[logging.LogRecord] = []
    logger = logging.getLogger("minikafka.broker.clients.guard")

    def keep(record: logging.LogRecord) -> bool:
        records.append(record)
        return True

    logger.addFilter(keep)
    yield records
    logger.removeFilter(keep)
    if records:
        raise AssertionError(records[0].getMessage()) from records[0].exc_info[1]


@pytest.fixture(autouse=True)
def _excused_garbage_stays_with_its_test(request: pytest.FixtureRequest) -> Iterator[None]:
    """Collect garbage while a test's own filter for warnings applies. Later, it would fail another test."""
    yield
    if any(marker.name == "filterwarnings" for marker in request.node.own_markers):
        gc.collect()


@pytest.fixture(autouse=True)
def _async_tests_are_checked(request: pytest.FixtureRequest) -> None:
    """Set the check up before the fixtures of an `async def` test, so that it ends after them."""
    if pytest_asyncio.is_async_test(request.node):
        request.getfixturevalue("_no_task_is_left")


@pytest.fixture
async def _no_task_is_left() -> AsyncIterator[None]:
    """Fail if a task is still running after the test and its fixtures."""
    yield
    for _ in range(20):  # closing transports need a few turns of the loop
        leftovers = {*asyncio.all_tasks(), *hidden_tasks(asyncio.get_running_loop())} - {asyncio.current_task()}
        if not leftovers:
            return
        await asyncio.sleep(0)
    names = sorted(str(task.get_coro()) for task in leftovers)
    pytest.fail(f"tasks left behind: {names}", pytrace=False)
