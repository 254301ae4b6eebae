"""The fixtures. Each imports the module that does its work when a test first needs it."""

from __future__ import annotations

import inspect
import os
import sys
from collections.abc import AsyncIterator, Callable, Generator, Iterator, Mapping
from contextlib import suppress
from types import ModuleType
from typing import Any

import pytest

from minikafka.pytest_plugin.names import fixture_value_if_set_up
from minikafka.pytest_plugin.options import has_kafka_env_setting
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.sync import Cluster
lazy from minikafka.pytest_plugin.cluster_per_test import async_cluster_for_test, cluster_for_test
lazy from minikafka.pytest_plugin.environment import get_or_start_cluster_for_kafka_env
lazy from minikafka.pytest_plugin.shared_cluster import isolate_test_in_shared_cluster, session_cluster
lazy from minikafka.pytest_plugin.wider_fixtures import wider_scoped_fixtures

_LOOP_SCOPES = ("function", "class", "module", "package", "session")
_SESSION_STATE = "_kafka_session_state"


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new `minikafka.Cluster` for each test, with three brokers.

    `@pytest.mark.kafka(brokers=..., config=..., topics=...)` sets its options. An option on the
    test overrides the same option on its class, and that overrides the module's. With the
    setting `kafka_env`, a test that sets only `topics` gets the cluster of that setting.
    """
    with cluster_for_test(request) as cluster:
        yield cluster


def _build_async_kafka_fixture() -> Callable[[pytest.FixtureRequest], AsyncIterator[AsyncCluster]]:
    """Return a new function for each fixture, because pytest-asyncio marks the function."""

    async def run_cluster(request: pytest.FixtureRequest) -> AsyncIterator[AsyncCluster]:
        async with async_cluster_for_test(request) as cluster:
            yield cluster

    return run_cluster


async_kafka_anyio = pytest.fixture(name="_async_kafka_anyio")(_build_async_kafka_fixture())


def add_asyncio_fixtures(config: pytest.Config) -> None:
    """Add a fixture of pytest-asyncio for each scope of event loops that its release has."""
    fixture = getattr(sys.modules.get("pytest_asyncio"), "fixture", None)
    if fixture is None or not config.pluginmanager.hasplugin("asyncio"):
        return
    has_scopes = "loop_scope" in inspect.signature(fixture).parameters
    plugin = ModuleType("minikafka-asyncio")
    for scope in _LOOP_SCOPES if has_scopes else _LOOP_SCOPES[:1]:
        name = f"_async_kafka_{scope}"
        options = {"loop_scope": scope} if has_scopes else {}
        setattr(plugin, name, fixture(name=name, **options)(_build_async_kafka_fixture()))
    config.pluginmanager.register(plugin)


@pytest.fixture
def async_kafka(request: pytest.FixtureRequest) -> AsyncCluster:
    """A new `minikafka.AsyncCluster` for each `async def` test, in the event loop of the test.

    The marker `kafka` sets its options, as for the fixture `kafka`. The test runs with
    pytest-asyncio or with the pytest plugin of anyio.
    """
    test = getattr(request.node, "obj", None)
    if not (inspect.iscoroutinefunction(test) or hasattr(test, "hypothesis")):
        pytest.fail("async_kafka is for `async def` tests: use the fixture kafka", pytrace=False)
    runner = "anyio" if "anyio_backend" in request.fixturenames else _loop_scope(request)
    cluster: AsyncCluster = request.getfixturevalue(f"_async_kafka_{runner}")
    return cluster


def _loop_scope(request: pytest.FixtureRequest) -> str:
    """Return the scope of the test's event loop, in which the cluster has to run."""
    plugins = request.config.pluginmanager
    if not plugins.hasplugin("asyncio"):
        message = "async_kafka needs pytest-asyncio, or the marker pytest.mark.anyio"
        pytest.fail(message, pytrace=False)
    marker = request.node.get_closest_marker("asyncio")
    given = {} if marker is None else marker.kwargs
    default = "function"
    with suppress(ValueError):  # before pytest-asyncio 0.26
        default = request.config.getini("asyncio_default_test_loop_scope")
    scope = str(given.get("loop_scope") or given.get("scope") or default)
    if not hasattr(plugins.get_plugin("minikafka-asyncio"), f"_async_kafka_{scope}"):
        message = f"async_kafka in a loop of the scope {scope!r} needs pytest-asyncio 0.24 or later"
        pytest.fail(message, pytrace=False)
    return scope


@pytest.fixture(scope="session")
def kafka_session_options() -> Mapping[str, Any]:
    """The arguments for the `kafka_session` cluster. Override this fixture in conftest.py."""
    return {}


@pytest.fixture(scope="session")
def kafka_session(request: pytest.FixtureRequest, kafka_session_options: Mapping[str, Any]) -> Iterator[Cluster]:
    """One `minikafka.Cluster` that all tests share. It is reset after each test.

    Session, module and class fixtures can also use it, and what they set up lasts until they end. With
    this fixture, `@pytest.mark.kafka` can only set `topics`.
    """
    if not has_kafka_env_setting(request.config):
        with session_cluster(request.config, kafka_session_options) as cluster:
            _isolate_test_that_asked_by_name(request)
            yield cluster
    elif kafka_session_options:
        message = "with kafka_env, move kafka_session_options to the setting kafka_options"
        pytest.fail(f"{message}: the cluster starts before any fixture", pytrace=False)
    else:
        yield get_or_start_cluster_for_kafka_env(request.config)


def _isolate_test_that_asked_by_name(request: pytest.FixtureRequest) -> None:
    """Isolate the running test if it has started the shared cluster with `request.getfixturevalue`."""
    test = request._pyfuncitem  # noqa: SLF001 - a session's request has no public way to its test
    if _SESSION_STATE not in test.fixturenames:
        test._request.getfixturevalue(_SESSION_STATE)  # noqa: SLF001 - of pytest


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Give a test the fixture `_kafka_session_state` if there is a shared cluster, or the test asks for one.

    An automatic fixture would also reach the tests of projects that never use Kafka.
    """
    test: Any = item
    if not hasattr(test, "_fixtureinfo") or _SESSION_STATE in test.fixturenames:
        return
    names = test.fixturenames
    if "kafka_session" in names or getattr(item.config, "_minikafka_cluster", None) is not None:
        # pytest has sorted the names by scope, and sets them up in this order.
        definitions = test._fixtureinfo.name2fixturedefs  # noqa: SLF001 - of pytest
        wider = [name for name in names if definitions.get(name) and definitions[name][-1].scope != "function"]
        position = names.index(wider[-1]) + 1 if wider else 0
        test.fixturenames = [*names[:position], _SESSION_STATE, *names[position:]]


@pytest.fixture(name=_SESSION_STATE)
def kafka_session_state(request: pytest.FixtureRequest) -> Iterator[None]:
    """Restore the cluster of the session after a test, which may ask for it at any time.

    pytest runs this after the fixtures of the session and the module, before those of the test.
    """
    config = request.config
    cluster = getattr(config, "_minikafka_cluster", None)
    # The project may have a fixture of its own with this name, with or without a cluster.
    requested = fixture_value_if_set_up(request, "kafka_session")
    if _is_cluster(requested) and not has_kafka_env_setting(config):
        cluster = requested
    elif getattr(config, "_minikafka_pid", None) not in (None, os.getpid()):
        cluster = None  # a forked test cannot call the cluster, and has not asked for it
    if cluster is None:
        yield
        return
    with isolate_test_in_shared_cluster(request, cluster):
        yield


def _is_cluster(value: object) -> bool:
    return any(base.__module__.startswith("minikafka.cluster.") for base in type(value).__mro__)


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, Any]:
    """Keep what a fixture with a wider scope than the test sets up in the shared cluster, until it ends."""
    if request.scope == "function" or fixturedef.func.__module__ == __name__:
        yield
        return
    wider = wider_scoped_fixtures(request.config)
    with wider.keep_changes_until_fixture_ends(request):
        outcome = yield
    is_override = fixturedef.argname == "kafka_session" and getattr(request.config, "_minikafka_cluster", None) is None
    if is_override and outcome.excinfo is None and _is_cluster(outcome.get_result()):
        wider.resets_for(outcome.get_result())
        request.addfinalizer(wider.forget_cluster)
