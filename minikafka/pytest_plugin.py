"""The pytest plugin: the fixtures with Kafka clusters, and the options of simulated tests.

If minikafka is installed, every pytest run imports this module. So it imports only pytest; the
first test that needs a cluster imports the rest.
"""

from __future__ import annotations

import inspect
import sys
from argparse import ArgumentTypeError
from collections.abc import (
    AsyncIterator,
    Callable,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import contextmanager
from importlib.machinery import PathFinder
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

import pytest

if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.sync import Cluster

__all__ = [
    "async_kafka",
    "kafka",
    "kafka_session",
    "kafka_session_options",
    "pytest_addoption",
    "pytest_collection_modifyitems",
    "pytest_configure",
    "pytest_fixture_setup",
    "pytest_pyfunc_call",
    "pytest_runtest_makereport",
]

T = TypeVar("T")

_MARKER = (
    "kafka(brokers=3, config=None, topics=None, racks=None, seed=None, transport='memory', "
    "version=None, import_from=None, security=None, users=None, schema_registry=False)"
)
_MARKER_HELP = (
    "options of the cluster in the fixture `kafka`; topics is {name: partitions} or [name, ...]"
)


class _UnchangedModules:
    """Finds the modules of this package before pytest's own finder does.

    pytest rewrites the assert statements of every module in a distribution that has a plugin.
    For this package that takes longer than its import and a first cluster together.
    """

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        """Find a module of this package as Python does without pytest; None for any other."""
        return PathFinder.find_spec(name, path) if name.startswith("minikafka.") else None


sys.meta_path.insert(0, _UnchangedModules)


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker `kafka`."""
    config.addinivalue_line("markers", f"{_MARKER}: {_MARKER_HELP}")
    has_settings = config.getoption("kafka_command_config") is not None
    if has_settings and not config.getoption("kafka_bootstrap"):
        raise pytest.UsageError("--kafka-command-config needs --kafka-bootstrap HOST:PORT")


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options for an existing Kafka cluster and for simulated tests."""
    _add_cluster_options(parser.getgroup("kafka", "Kafka clusters in tests (minikafka)"))
    group = parser.getgroup("minikafka", "simulated Kafka clusters (minikafka.sim)")
    group.addoption("--sim-seed", type=int, metavar="N", help="run only this seed")
    group.addoption(
        "--sim-seeds",
        type=_count,
        metavar="N",
        help="number of seeds per test, instead of the test's own number",
    )
    group.addoption(
        "--sim-jobs",
        type=_count,
        metavar="N",
        help="seeds to run in parallel; default: one per core",
    )
    group.addoption(
        "--sim-in-process",
        action="store_true",
        help="run one seed (--sim-seed, otherwise the first) in the pytest process, for a debugger",
    )
    group.addoption(
        "--sim-shrink",
        action="store_true",
        help="after a failure, find the few faults that it needs; Ctrl-C ends the search",
    )
    group.addoption(
        "--sim-shrink-seconds",
        type=_count,
        default=60,
        metavar="N",
        help="time for --sim-shrink; default: 60",
    )
    group.addoption(
        "--sim-write",
        type=_new_file,
        metavar="FILE",
        help="write a test with only these faults; includes --sim-shrink",
    )
    group.addoption(
        "--sim-timeline",
        type=_count,
        metavar="LINES",
        help="show the last requests, responses and faults of a failed seed",
    )
    group.addoption(
        "--sim-picture",
        type=_new_file,
        metavar="FILE.html",
        help="draw the run of the failed seed, or of --sim-seed",
    )


def _add_cluster_options(group: pytest.OptionGroup) -> None:
    group.addoption(
        "--kafka-bootstrap",
        metavar="HOST:PORT",
        help="run the tests on this Kafka cluster; those that need a fault are skipped",
    )
    group.addoption(
        "--kafka-command-config",
        type=_client_settings,
        metavar="FILE",
        help="properties file with the settings of a Java client, if --kafka-bootstrap needs TLS "
        "or SASL",
    )


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise ArgumentTypeError(f"must be a whole number of at least 1, not {text!r}")
    return int(text)


def _client_settings(text: str) -> dict[str, str]:
    """Read, validate and return the client settings in a properties file."""
    from minikafka.cluster.client.client_security import ClientSecurity
    from minikafka.core.base.properties import parse_properties

    try:
        settings = parse_properties(Path(text).read_bytes())
        ClientSecurity(settings)
    except OSError as error:
        raise ArgumentTypeError(f"cannot read {text}: {error.strerror}") from error
    except (ImportError, ValueError) as error:
        raise ArgumentTypeError(f"{text}: {error}") from error
    return settings


def _new_file(text: str) -> str:
    """Check the file before the runs, not after them."""
    if Path(text).is_dir() or not Path(text).parent.is_dir():
        raise ArgumentTypeError(f"must be a file in an existing directory, not {text!r}")
    return text


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run a test made by `minikafka.sim.test` with the command line's options."""
    simulation: Any = getattr(pyfuncitem.obj, "simulation", None)
    if not hasattr(simulation, "check_in_process"):
        return None
    option = pyfuncitem.config.getoption
    if option("sim_in_process"):
        simulation.check_in_process(
            seed=option("sim_seed"),
            test_id=pyfuncitem.nodeid,
            timeline_lines=option("sim_timeline") or 0,
        )
        return True
    problem = None
    shrinks = option("sim_shrink") or option("sim_write")
    try:
        simulation.check(
            seed=option("sim_seed"),
            seeds=option("sim_seeds"),
            jobs=option("sim_jobs"),
            test_id=pyfuncitem.nodeid,
            timeline_lines=option("sim_timeline") or 0,
            shrink_s=option("sim_shrink_seconds") if shrinks else None,
            write_to=option("sim_write"),
            picture_file=option("sim_picture"),
        )
    except AssertionError as error:
        problem = str(error)
    if problem is not None:
        # The message has the details; a traceback of the runner would hide it.
        pytest.fail(problem, pytrace=False)
    return True


# --- options of the marker -----------------------------------------------------------------


def _invalid(problem: str) -> BaseException:
    # Without a traceback: the cause is in the test's marker.
    return pytest.fail.Exception(f"invalid pytest.mark.kafka: {problem}", pytrace=False)


def _marked(node: pytest.Item) -> tuple[dict[str, Any], dict[str, int]]:
    """Return the options of the cluster, and the partitions of the topics to create."""
    options: dict[str, Any] = {}
    for marker in node.iter_markers("kafka"):
        if marker.args:
            raise _invalid("it takes keyword arguments only, for example brokers=1")
        options = {**marker.kwargs, **options}
    topics = _topics(options.pop("topics", None))
    _check_names(options)
    return options, topics


def _check_names(options: Iterable[str]) -> None:
    # A test run without a cluster must not import one.
    from difflib import get_close_matches

    from minikafka.cluster.sync import Cluster

    known = [*inspect.signature(Cluster).parameters, "topics"]
    for name in options:
        if name not in known:
            nearest = get_close_matches(name, known, n=1)
            fix = f"did you mean {nearest[0]!r}?" if nearest else f"it has {', '.join(known)}"
            raise _invalid(f"there is no option {name!r}: {fix}")


def _topics(given: object) -> dict[str, int]:
    if given is None:
        return {}
    if isinstance(given, (list, tuple)) and not any(isinstance(name, tuple) for name in given):
        return {str(name): 1 for name in given}
    if not isinstance(given, Mapping):
        raise _invalid(f"topics must be {{name: partitions}} or [name, ...], not {given!r}")
    for name, partitions in given.items():
        if not isinstance(partitions, int) or isinstance(partitions, bool) or partitions < 1:
            raise _invalid(
                f"topics[{name!r}] must be a number of partitions, not {partitions!r}"
            )
    return {str(name): partitions for name, partitions in given.items()}


def _made(kind: Callable[..., T], options: Mapping[str, Any]) -> T:
    """Return a cluster that is not started yet."""
    try:
        return kind(**options)
    except (TypeError, ValueError) as error:
        raise _invalid(str(error)) from None


def _create_topics(cluster: Any, topics: Mapping[str, int]) -> None:
    for name, partitions in topics.items():
        with _creating(name):
            cluster.create_topic(name, partitions=partitions)


@contextmanager
def _creating(topic: str) -> Iterator[None]:
    """Let a test fail without a traceback if the cluster refuses a topic of its marker."""
    from minikafka.core.base.errors import KafkaError

    try:
        yield
    except KafkaError as error:
        raise _invalid(f"cannot create the topic {topic!r}: {error}") from None


# --- an existing cluster -------------------------------------------------------------------


def _existing(config: pytest.Config, options: Mapping[str, Any]) -> Any:
    """Return the cluster of `--kafka-bootstrap`, or None; skip a test that it cannot run."""
    servers, settings = (
        config.getoption(f"kafka_{name}") for name in ("bootstrap", "command_config")
    )
    if servers is None:
        return None
    from minikafka.cluster.remote.existing_cluster import ExistingCluster

    def refuse(name: str) -> NoReturn:
        pytest.skip(f"`{name}` needs a cluster of minikafka, and this is {servers}")

    with ExistingCluster(servers, refuse, settings) as found:
        brokers = len(found.brokers)
        if options.get("brokers", 1) > brokers:
            pytest.skip(
                f"the test needs {options['brokers']} brokers, and {servers} has {brokers}"
            )
        if options.get("racks") is not None:
            pytest.skip(f"the test sets the racks of brokers, and this is {servers}")
        if options.get("import_from") is not None:
            pytest.skip(f"the test imports topics, and this is {servers}")
        difference = found.config_difference(options.get("config") or {})
        if difference is not None:
            pytest.skip(f"the test needs {difference}")
    return ExistingCluster(servers, refuse, settings)


@contextmanager
def _cleaned(cluster: Any, *, restored: bool = False) -> Iterator[None]:
    """Undo the changes of a test: on an existing cluster always, otherwise if `restored`."""
    if hasattr(type(cluster), "cleaned"):
        with cluster.cleaned():
            yield
        return
    snapshot = cluster.snapshot() if restored else None
    try:
        yield
    finally:
        if snapshot is not None:
            cluster.restore(snapshot)


# --- the fixtures --------------------------------------------------------------------------


def _cluster_class() -> type[Cluster]:
    """Import `Cluster` without garbage collections, which would take a fifth of the time."""
    import gc

    was_enabled = gc.isenabled()
    gc.disable()
    try:
        from minikafka.cluster.sync import Cluster
    finally:
        if was_enabled:
            gc.enable()
    return Cluster


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new `minikafka.Cluster` for each test, with three brokers.

    `@pytest.mark.kafka(brokers=..., config=..., topics=...)` sets its options. An option on the
    test overrides the same option on its class, and that overrides the module's.
    """
    options, topics = _marked(request.node)
    made = _existing(request.config, options) or _made(_cluster_class(), options)
    with made as cluster, _reported(request.node, cluster), _cleaned(cluster):
        _create_topics(cluster, topics)
        yield cluster


def _new_async_kafka() -> Callable[[pytest.FixtureRequest], AsyncIterator[AsyncCluster]]:
    async def async_kafka(request: pytest.FixtureRequest) -> AsyncIterator[AsyncCluster]:
        """A new `minikafka.AsyncCluster` for each `async def` test, in the event loop of the test.

        The marker `kafka` sets its options, as for the fixture `kafka`. The test runs with
        pytest-asyncio or with the pytest plugin of anyio.
        """
        import asyncio

        from minikafka.cluster.cluster import AsyncCluster

        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pytest.skip("async_kafka needs asyncio, and this test runs on another event loop")
        options, topics = _marked(request.node)
        existing = _existing(request.config, options)
        if existing is not None:
            from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster

            with existing, _reported(request.node, existing), _cleaned(existing):
                _create_topics(existing, topics)
                yield AsyncExistingCluster(existing)  # type: ignore[misc]  # its methods are the same
            return
        async with _made(AsyncCluster, options) as cluster:
            with _reported(request.node, cluster):
                for name, partitions in topics.items():
                    with _creating(name):
                        await cluster.create_topic(name, partitions=partitions)
                yield cluster

    return async_kafka


_async_kafka = _new_async_kafka()
async_kafka = pytest.fixture(_async_kafka)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_fixture_setup(
    fixturedef: Any, request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Let the plugin that runs the test run `async_kafka`, too."""
    if fixturedef.argname == "async_kafka" and fixturedef.func.__module__ == __name__:
        # Both plugins look at this function: pytest-asyncio in strict mode runs only functions
        # that its decorator has marked, and anyio must get one that is not marked.
        fixturedef.func = _function_for(request)
    return (yield)


def _function_for(request: pytest.FixtureRequest) -> Callable[..., Any]:
    test = getattr(request.node, "obj", None)
    if not (inspect.iscoroutinefunction(test) or hasattr(test, "hypothesis")):
        pytest.fail(
            "async_kafka is for `async def` tests: use the fixture kafka", pytrace=False
        )
    if "anyio_backend" in request.fixturenames:
        return _async_kafka
    if not request.config.pluginmanager.hasplugin("asyncio"):
        message = "async_kafka needs pytest-asyncio, or the marker pytest.mark.anyio"
        pytest.fail(message, pytrace=False)
    import pytest_asyncio

    # The cluster has to run in the test's own loop, which may live longer than the test.
    marker = request.node.get_closest_marker("asyncio")
    given = {} if marker is None else marker.kwargs
    scope = given.get("loop_scope", given.get("scope"))
    function = _new_async_kafka()
    pytest_asyncio.fixture(
        function,
        loop_scope=scope or request.config.getini("asyncio_default_test_loop_scope"),
    )
    return function


@pytest.fixture(scope="session")
def kafka_session_options() -> Mapping[str, Any]:
    """The options of the cluster in `kafka_session`: override this fixture in a conftest.py."""
    return {}


@pytest.fixture(scope="session")
def kafka_session(
    request: pytest.FixtureRequest, kafka_session_options: Mapping[str, Any]
) -> Iterator[Cluster]:
    """One `minikafka.Cluster` for all tests. Each test leaves it as it was before the test.

    Fixtures of the session, a module or a class may use it, too. Their changes stay for all
    their tests. Of the marker `kafka`, only `topics` applies to tests with this cluster.
    """
    options = dict(kafka_session_options)
    topics = _topics(options.pop("topics", None))
    _check_names(options)
    with (
        _existing(request.config, options) or _made(_cluster_class(), options) as cluster,
        _cleaned(cluster),
    ):
        _create_topics(cluster, topics)
        yield cluster


@pytest.fixture
def _kafka_session_state(
    request: pytest.FixtureRequest, kafka_session: Cluster
) -> Iterator[None]:
    """Restore the cluster of the session after a test."""
    options, topics = _marked(request.node)
    if options and "kafka" not in request.fixturenames:
        raise _invalid(
            f"{', '.join(options)} cannot be set for a test with kafka_session: override the "
            "fixture kafka_session_options"
        )
    with _cleaned(kafka_session, restored=True), _reported(request.node, kafka_session):
        _create_topics(kafka_session, topics)
        yield


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Restore the cluster of `kafka_session` after each test that uses it, even indirectly."""
    for item in items:
        names: list[str] = getattr(item, "fixturenames", [])
        if "kafka_session" in names:
            # After the fixtures of the session and the module, before those of the test.
            names.insert(_first_of_test(item), "_kafka_session_state")


def _first_of_test(item: Any) -> int:
    known = item._fixtureinfo.name2fixturedefs
    for position, name in enumerate(item.fixturenames):
        if name in known and known[name][-1].scope == "function":
            return position
    return len(item.fixturenames)


# --- the report of a failure -----------------------------------------------------------------

_CLUSTERS = pytest.StashKey[list[Any]]()


@contextmanager
def _reported(node: pytest.Item, cluster: Any) -> Iterator[None]:
    """Include the cluster in the report if the test fails meanwhile."""
    clusters = node.stash.setdefault(_CLUSTERS, [])
    clusters.append(cluster)
    try:
        yield
    finally:
        clusters.remove(cluster)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the state of the test's cluster to the report of a failure."""
    report = yield
    if report.failed:
        for cluster in item.stash.get(_CLUSTERS, ()):
            report.sections.append(("Kafka cluster", _described(cluster)))
    return report


def _described(cluster: Any) -> str:
    from minikafka.cluster.waits.failure_report import failure_report

    try:
        is_existing = hasattr(type(cluster), "cleaned")
        return str(cluster.summary()) if is_existing else failure_report(cluster)
    except Exception as error:  # noqa: BLE001 - the failure of the test must be shown anyway
        return f"the state of the cluster is unknown: {error}"
