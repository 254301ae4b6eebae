"""Adds the state of a test's clusters to the report of its failure."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from minikafka.cluster.open_services import before_kill
from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster

_LEFTOVERS_MAX = 5
_STATES = "_minikafka_states"
"""The attribute of an error with the states of the clusters, by `id`, before it ended the block of a service."""


@contextmanager
def report_cluster_state_on_failure(
    node: pytest.Item, cluster: Any, was_used: Callable[[], object] = lambda: True
) -> Iterator[None]:
    """Include the cluster in the report if the test fails meanwhile."""

    def record_state(error: BaseException) -> None:
        # The error carries the state, so it is gone if the test catches the error. The innermost block comes first.
        states = vars(error).setdefault(_STATES, {})
        if was_used() and id(cluster) not in states:
            states[id(cluster)] = _describe_cluster(cluster)

    before_kill.append(record_state)
    clusters = vars(node).setdefault("_minikafka_clusters", [])
    clusters.append((cluster, was_used))
    try:
        yield
    finally:
        clusters.remove((cluster, was_used))
        before_kill.remove(record_state)


def add_cluster_sections(item: pytest.Item, report: pytest.TestReport, error: BaseException | None) -> None:
    """Add a section to the report for each cluster that the test has used."""
    # The session's cluster is registered first, but the test's own cluster matters most.
    registered = reversed(getattr(item, "_minikafka_clusters", ()))
    used = [cluster for cluster, was_used in registered if was_used()]
    earlier = _states_before_kill(error)
    states = [earlier.get(id(cluster)) or _describe_cluster(cluster) for cluster in used]
    states = _without_state_in_error(states, report)
    for index, (cluster, state) in enumerate(zip(used, states, strict=True)):
        heading = f"Another Kafka cluster, at {cluster.bootstrap_servers}" if index else "Kafka cluster"
        report.sections.append((heading, state))
    if used and (leftovers := _describe_clients_of_earlier_tests()):
        report.sections.append(("Kafka clients that earlier tests have left open", leftovers))


def _states_before_kill(error: BaseException | None) -> dict[int, str]:
    """Return the states that an error carries, also if `asyncio.timeout` or a task group has wrapped it."""
    errors = [] if error is None else [error]
    for each in errors:
        if _STATES in vars(each):
            return dict(vars(each)[_STATES])
        wrapped = each.exceptions if isinstance(each, BaseExceptionGroup) else [each.__cause__]
        errors += [inner for inner in wrapped if inner is not None and inner not in errors]
    return {}


def _without_state_in_error(states: list[str], report: pytest.TestReport) -> list[str]:
    """Shorten the state of the cluster whose wait has timed out to what the error does not show."""
    from minikafka.cluster.reports.summary import without_shown_lines

    error = report.longreprtext
    if "TimeoutError: timed out after" not in error or not states:
        return states
    shown = {line.removeprefix("E ").strip() for line in error.splitlines()}
    shortened = [without_shown_lines(state, shown) for state in states]
    waited = max(range(len(states)), key=lambda index: len(states[index]) - len(shortened[index]))
    if shortened[waited] != states[waited]:
        states[waited] = f"besides the state in the error above:\n{shortened[waited] or 'nothing has changed'}"
    return states


def _describe_clients_of_earlier_tests() -> str:
    """Name them, because an application that keeps its client still writes to the first test's cluster."""
    from minikafka.cluster.lingering import lingering_clusters
    from minikafka.cluster.reports.summary import truncate_lines
    from minikafka.core.base.words import escape_control_characters

    lines = [
        f"{', '.join(map(repr, cluster.client_ids))}: still connected to the cluster of {cluster.owner}"
        for cluster in reversed(lingering_clusters())
        if cluster.client_ids
    ]
    return "\n".join(map(escape_control_characters, truncate_lines(lines, _LEFTOVERS_MAX)))


def _describe_seed(cluster: Any) -> str:
    from minikafka.cluster.internals import seed_of
    from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of

    seed = seed_of(async_cluster_and_thread_of(cluster)[0] if isinstance(cluster, Cluster) else cluster)
    return f"seed: {seed!r}"


def _describe_cluster(cluster: Any) -> str:
    from minikafka.cluster.reports.summary import failure_report

    try:
        return (
            str(cluster.summary())
            if is_existing_cluster(cluster)
            else failure_report(cluster, [_describe_seed(cluster)])
        )
    except Exception as error:  # noqa: BLE001 - the failure of the test must be shown anyway
        return f"the state of the cluster is unknown: {error}"
