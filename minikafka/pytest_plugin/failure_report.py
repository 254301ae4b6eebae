"""Adds the state of a test's clusters and services to the report of its failure."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

import pytest

from minikafka.cluster.open_services import before_kill, forget_closed_services
from minikafka.core.base.words import escape_control_characters, truncate_lines
from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster
from minikafka.pytest_plugin.services import describe_services
lazy from minikafka.cluster.failure_report import failure_report, without_shown_lines
lazy from minikafka.cluster.internals import seed_of
lazy from minikafka.cluster.lingering import lingering_clusters
lazy from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of

_LEFTOVERS_MAX = 5
_STATES = "_minikafka_states"
"""The attribute of an error with the states of the clusters, by `id`, before it ended the block of a service."""
_HAS_FAILED = "_minikafka_has_failed"
_BEFORE_TEARDOWN = "_minikafka_states_before_teardown"
"""The attribute of a test with the heading and state of each cluster, for a teardown that is reported after its end."""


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


def add_sections(item: pytest.Item, report: pytest.TestReport, error: BaseException | None) -> None:
    """Add the services and the clusters of a test to the report of its first failure."""
    is_teardown = report.when == "teardown"
    if report.when == "setup":  # a plugin may run a test again
        vars(item)[_HAS_FAILED], vars(item)[_BEFORE_TEARDOWN] = False, []
    if report.failed and not (is_teardown and vars(item).get(_HAS_FAILED, False)):
        vars(item)[_HAS_FAILED] = True
        shown = report.longreprtext
        clusters = (is_teardown and vars(item).get(_BEFORE_TEARDOWN, [])) or _describe_clusters(item, error)
        states = _without_state_in_error([state for _, state in clusters], shown)
        sections = [*describe_services(shown), *zip((heading for heading, _ in clusters), states, strict=True)]
        if clusters and (leftovers := _describe_clients_of_earlier_tests()):
            sections.append(("Kafka clients that earlier tests have left open", leftovers))
        for heading, text in sections:
            _append_to_error(report, heading, text)
    if is_teardown:
        forget_closed_services()


def _append_to_error(report: pytest.TestReport, heading: str, text: str) -> None:
    """Make a section part of the error, because pytest leaves `report.sections` out of a JUnit file."""
    if (add_section := getattr(report.longrepr, "addsection", None)) is not None:
        add_section(heading, text)
    else:  # an error without a traceback, such as a strict xfail that passes
        report.longrepr = f"{report.longreprtext}\n{f' {heading} ':-^80}\n{text}"


def keep_state_for_teardown(item: pytest.Item, error: BaseException | None = None) -> None:
    """Describe the clusters while they still run, because the teardown of the test is likely to fail."""
    if not vars(item).get(_HAS_FAILED, False):
        vars(item)[_BEFORE_TEARDOWN] = _describe_clusters(item, error)


def watch_finalizers(request: pytest.FixtureRequest) -> None:
    """Keep the state of the test's clusters if the teardown of a fixture fails.

    pytest has no hook between that failure and the end of the clusters, and describing them after every test would be
    too slow. It registers the code after a fixture's `yield` with this method too.
    """
    add_finalizer = request.addfinalizer

    def run(finalizer: Callable[[], object]) -> None:
        __tracebackhide__ = True
        try:
            finalizer()
        except (Exception, pytest.fail.Exception) as error:
            keep_state_for_teardown(request.node, error)
            raise

    vars(request)["addfinalizer"] = lambda finalizer: add_finalizer(partial(run, finalizer))


def _describe_clusters(item: pytest.Item, error: BaseException | None) -> list[tuple[str, str]]:
    """Return a heading and the state for each cluster that the test has used."""
    # The session's cluster is registered first, but the test's own cluster matters most.
    registered = reversed(getattr(item, "_minikafka_clusters", ()))
    used = [cluster for cluster, was_used in registered if was_used()]
    earlier = _states_before_kill(error)
    return [
        (
            f"Another Kafka cluster, at {cluster.bootstrap_servers}" if index else "Kafka cluster",
            earlier.get(id(cluster)) or _describe_cluster(cluster),
        )
        for index, cluster in enumerate(used)
    ]


def _states_before_kill(error: BaseException | None) -> dict[int, str]:
    """Return the states that an error carries, also if `asyncio.timeout` or a task group has wrapped it."""
    errors = [] if error is None else [error]
    for each in errors:
        if _STATES in vars(each):
            return dict(vars(each)[_STATES])
        wrapped = each.exceptions if isinstance(each, BaseExceptionGroup) else [each.__cause__]
        errors += [inner for inner in wrapped if inner is not None and inner not in errors]
    return {}


def _without_state_in_error(states: list[str], error: str) -> list[str]:
    """Shorten the state of the cluster whose wait has timed out to what the error does not show."""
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
    lines = [
        f"{', '.join(map(repr, cluster.client_ids))}: still connected to the cluster of {cluster.owner}"
        for cluster in reversed(lingering_clusters())
        if cluster.client_ids
    ]
    return "\n".join(map(escape_control_characters, truncate_lines(lines, _LEFTOVERS_MAX)))


def _describe_seed(cluster: Any) -> str:
    seed = seed_of(async_cluster_and_thread_of(cluster)[0] if isinstance(cluster, Cluster) else cluster)
    return f"seed: {seed!r}"


def _describe_cluster(cluster: Any) -> str:
    try:
        return (
            str(cluster.summary())
            if is_existing_cluster(cluster)
            else failure_report(cluster, [_describe_seed(cluster)])
        )
    except Exception as error:  # noqa: BLE001 - the failure of the test must be shown anyway
        return f"the state of the cluster is unknown: {error}"
