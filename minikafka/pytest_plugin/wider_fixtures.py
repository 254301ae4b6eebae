"""Follows the set-up and the end of the fixtures that outlive a test, for the reset of the shared cluster."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster
lazy from minikafka.cluster.initial_topics import Topics
lazy from minikafka.cluster.open_services import OpenService
lazy from minikafka.cluster.sync import Cluster
lazy from minikafka.pytest_plugin.resets import ClusterResetter
lazy from minikafka.pytest_plugin.services import close_services_of_test


class WiderScopedFixtures:
    """Lets the changes and the services of session, package, module and class fixtures last as long as the fixture.

    Such a fixture is set up during a test if the test, or one of its fixtures, calls `request.getfixturevalue`.
    """

    def __init__(self) -> None:
        self._resetter: ClusterResetter | None = None
        self._pid = 0
        self._resets_of_test: Any = None
        self._setting_up: list[object] = []
        self._end_keeping: Callable[[], None] | None = None
        self._marked: Iterable[str] = ()
        self._maybe_kept: set[str] = set()
        self._kept_services: list[OpenService] = []

    def resets_for(self, cluster: Cluster) -> Any:
        """Return the object that undoes the changes of tests in a shared cluster, and follow that cluster."""
        if is_existing_cluster(cluster):
            return cluster
        if self._resetter is None or self._resetter.cluster is not cluster:
            self._resetter = ClusterResetter(cluster)
            self._pid = os.getpid()
        return self._resetter

    def forget_cluster(self) -> None:
        """Stop following the shared cluster, which is about to close."""
        self._resetter = None

    def _usable_resetter(self) -> ClusterResetter | None:
        return self._resetter if self._pid == os.getpid() else None  # a forked test cannot call the cluster

    @contextmanager
    def track_running_test(self, resets: Any, marker_topics: Iterable[str]) -> Iterator[None]:
        """Note that a test runs, which has created these topics of its marker. Its services end with it."""
        self._resets_of_test = resets
        self._marked = marker_topics
        self._attribute_next_changes()  # a fixture may have asked for the cluster by name
        try:
            with close_services_of_test() as self._kept_services:
                yield
        finally:
            self._resets_of_test = None
            self._marked = ()

    @contextmanager
    def keep_changes_until_fixture_ends(self, request: pytest.FixtureRequest) -> Iterator[None]:
        """Run the set-up of a fixture, and undo its changes after its teardown."""
        fixture = object()
        undo: list[Callable[[], None]] = []

        def before_teardown() -> None:
            if (resetter := self._usable_resetter()) is not None:
                undo.append(resetter.begin_teardown_of(fixture))

        def after_teardown() -> None:
            if undo and self._usable_resetter() is not None:
                undo.pop()()

        request.addfinalizer(after_teardown)  # pytest calls them in reverse order
        services_before = _open_services()
        self._setting_up.append(fixture)
        try:
            self._attribute_next_changes()
            yield
        finally:
            self._setting_up.pop()
            request.addfinalizer(before_teardown)
            if self._resets_of_test is not None:
                self._kept_services += [service for service in _open_services() if service not in services_before]
            self._attribute_next_changes()

    def _attribute_next_changes(self) -> None:
        """Let the changes from now on belong to the innermost fixture that is being set up, if there is one."""
        end_keeping, self._end_keeping = self._end_keeping, None
        if end_keeping is not None:
            end_keeping()
            self._maybe_kept.update(self._marked)
        if not self._setting_up:
            return
        if (resetter := self._usable_resetter()) is not None:
            self._end_keeping = resetter.begin_changes_of(self._setting_up[-1])
        elif self._resets_of_test is not None:
            self._end_keeping = self._resets_of_test.begin_exempting_changes_from_cleanup()

    def without_topics_kept_for_fixtures(self, cluster: Cluster, topics: Topics) -> Topics:
        """Leave out the topics of a marker that have stayed because a fixture wrote to them."""
        if self._maybe_kept.isdisjoint(topics) or is_existing_cluster(cluster):
            return topics
        self._maybe_kept.intersection_update(cluster.overview().topics)
        return {name: topics[name] for name in topics if name not in self._maybe_kept}


def _open_services() -> list[OpenService]:
    """Return them without an import, because this runs in projects that never start a cluster."""
    module = sys.modules.get("minikafka.cluster.open_services")
    return [] if module is None else list(module.open_services())


def wider_scoped_fixtures(config: pytest.Config) -> WiderScopedFixtures:
    """Return the tracker of this pytest run."""
    wider: WiderScopedFixtures = vars(config).setdefault("_minikafka_wider", WiderScopedFixtures())
    return wider
