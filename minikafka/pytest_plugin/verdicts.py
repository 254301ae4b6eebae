"""Fails a test with a fault that never fired, or that wrote to an earlier test's cluster.

Every pytest run has these hooks, so they import nothing until a cluster exists.
"""

from __future__ import annotations

import sys
from collections.abc import Generator, Iterable, Sequence
from functools import partial
from typing import Any

import pytest

lazy from minikafka.cluster.faults.lasting_faults import DueFault
lazy from minikafka.cluster.internals import lasting_faults_of
lazy from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster
lazy from minikafka.pytest_plugin.cluster_lifetime import SESSION_OWNER
lazy from minikafka.pytest_plugin.failure_report import keep_state_for_teardown, watch_finalizers

_STRAY_ADVICE = (
    "The records did not reach this test's cluster. Create and close the client in each test, or use one cluster "
    "for all tests: the fixture kafka_session, or the setting kafka_env."
)


class Verdicts:
    """The hooks that judge a test after its own assertions have held."""

    def __init__(self) -> None:
        self._passed: list[pytest.Item] = []
        self._deselected: list[pytest.Item] = []
        self._of_fixtures: set[DueFault] = set()
        self._of_test: list[DueFault] = []
        self._watches_writes = False

    def pytest_deselected(self, items: Sequence[pytest.Item]) -> None:
        """Remember the tests that do not run, because they might have met a fixture's fault."""
        self._deselected += items

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Forget what has happened before this test."""
        _waive(self._new_unfired_faults(_shared_clusters(item.config)))
        self._of_test = []
        self._watches_writes = False
        _take_writers()

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_call(self, item: pytest.Item) -> None:
        """Fail a test that has a cluster, and has written to another. pytest skips this after an exception."""
        writers = _take_writers()
        if writers and _has_used_cluster(item):
            _fail_for_writers(writers)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
        """Note what to judge after the fixtures of a passed test, which can still fire or remove a fault."""
        yield
        if call.when == "call" and call.excinfo is None:
            self._passed.append(item)
            clusters = [cluster for cluster, _ in getattr(item, "_minikafka_clusters", ())]
            self._of_test = self._new_unfired_faults(clusters)
            if self._of_test:
                keep_state_for_teardown(item)
            lingering = sys.modules.get("minikafka.cluster.lingering")
            self._watches_writes = bool(lingering and lingering.lingering_clusters()) and _has_used_cluster(item)

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> None:
        """Fail a passed test for its unfired faults, and for what its fixtures have written at their end."""
        _fail_for_unfired(_waive(self._of_test))
        if self._watches_writes:
            # A fixture may flush its producer after the fixture of the same cluster has ended.
            _fail_for_writers([each for each in _take_writers() if each[1] not in (item.nodeid, SESSION_OWNER)])

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, request: pytest.FixtureRequest) -> Generator[None, Any]:
        """Watch the end of a fixture, and judge its faults then if it outlives a test."""
        if request.scope == "function":
            if getattr(request.node, "_minikafka_clusters", None):
                watch_finalizers(request)
            yield
            return
        faults: list[DueFault] = []
        # This runs after the fixture's own teardown, which is registered later.
        request.addfinalizer(partial(self._judge_fixture, request, faults, len(self._passed)))
        before = self._new_unfired_faults(_shared_clusters(request.config))
        yield
        faults += [fault for fault in self._new_unfired_faults(_shared_clusters(request.config)) if fault not in before]
        self._of_fixtures.update(faults)

    def _judge_fixture(self, request: pytest.FixtureRequest, faults: list[DueFault], first_passed: int) -> None:
        self._of_fixtures.difference_update(faults)
        problems = _waive(faults)
        if not problems or _has_uncollected_tests(request):
            return
        # Any test that has not passed in this process, and with this value of the fixture, might have met the fault.
        users = {
            item
            for item in (*request.session.items, *self._deselected)
            if request.fixturename in getattr(item, "fixturenames", ()) and request.node in item.listchain()
        }
        if users and users.issubset(self._passed[first_passed:]):
            _fail_for_unfired(problems, f"in the fixture {request.fixturename}, ")

    def _new_unfired_faults(self, clusters: Sequence[Any]) -> list[DueFault]:
        """Return the faults that still have to fire, and that no wider fixture has added."""
        if not clusters:
            return []
        own = (getattr(cluster, "_cluster", cluster) for cluster in clusters if not is_existing_cluster(cluster))
        faults = (fault for cluster in own for fault in lasting_faults_of(cluster).unfired())
        return [fault for fault in faults if fault not in self._of_fixtures]


def _shared_clusters(config: pytest.Config) -> list[Any]:
    cluster = getattr(config, "_minikafka_cluster", None)
    return [] if cluster is None else [cluster]


def _has_uncollected_tests(request: pytest.FixtureRequest) -> bool:
    """Return True if the command line may have left out tests of a fixture without deselecting them."""
    config = request.config
    spans_files = request.scope in ("package", "session")
    is_narrow = any("::" in argument or (spans_files and argument.endswith(".py")) for argument in config.args)
    return is_narrow or bool(config.getoption("lf", default=False))


def _has_used_cluster(item: pytest.Item) -> bool:
    return any(was_used() for _, was_used in getattr(item, "_minikafka_clusters", ()))


def _take_writers() -> list[tuple[str, str]]:
    lingering = sys.modules.get("minikafka.cluster.lingering")
    return [] if lingering is None else list(lingering.take_writers())


def _fail_for_writers(writers: Sequence[tuple[str, str]]) -> None:
    if writers:
        lines = [f"the client {name!r} wrote to the cluster of an earlier test, {owner}" for name, owner in writers]
        pytest.fail("\n".join([*lines, _STRAY_ADVICE]), pytrace=False)


def _waive(faults: Iterable[DueFault]) -> list[str]:
    """Keep the faults from counting against a later test, and return the messages of those that have not fired."""
    unfired = [fault for fault in faults if fault.must_fire]
    for fault in unfired:
        fault.must_fire = False
    return [fault.explain_unfired() for fault in unfired]


def _fail_for_unfired(problems: Sequence[str], place: str = "") -> None:
    if problems:
        pytest.fail("\n".join(place + problem for problem in problems), pytrace=False)
