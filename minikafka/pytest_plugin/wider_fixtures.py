"""Protects the data of fixtures that outlive a test from the reset of the shared cluster."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import pytest

from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster

if TYPE_CHECKING:
    from minikafka.cluster.initial_topics import Topics
    from minikafka.cluster.open_services import OpenService
    from minikafka.cluster.sync import Cluster


class WiderScopedFixtures:
    """Keeps the data and the services of session, module and class fixtures that are set up during a test.

    That happens if a test, or one of its fixtures, calls `request.getfixturevalue`.
    """

    def __init__(self) -> None:
        self._resets: Any = None
        self._is_setting_up = False
        self._end_keeping: Callable[[], None] | None = None
        self._marked: Iterable[str] = ()
        self._maybe_kept: set[str] = set()
        self._kept_services: list[OpenService] = []

    @contextmanager
    def track_running_test(self, resets: Any, marker_topics: Iterable[str]) -> Iterator[None]:
        """Note that a test runs, which has created these topics of its marker. Its services end with it."""
        self._resets = resets
        self._marked = marker_topics
        if self._is_setting_up:  # the fixture itself has asked for the cluster
            self._end_keeping = resets.begin_exempting_changes_from_cleanup()
        from minikafka.pytest_plugin.services import close_services_of_test

        try:
            with close_services_of_test() as self._kept_services:
                yield
        finally:
            self._resets = None

    @contextmanager
    def exempt_fixture_changes_from_cleanup(self) -> Iterator[None]:
        """Exempt the changes of a fixture from the reset after the running test."""
        if self._is_setting_up:
            yield
            return
        self._end_keeping = None if self._resets is None else self._resets.begin_exempting_changes_from_cleanup()
        self._is_setting_up = True
        services_before = _open_services()
        try:
            yield
        finally:
            self._is_setting_up = False
            self._kept_services += [service for service in _open_services() if service not in services_before]
            if self._end_keeping is not None:
                self._end_keeping()
                self._maybe_kept.update(self._marked)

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
