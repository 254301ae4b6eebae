"""Reads and validates the options of `pytest.mark.kafka`."""

import inspect
from collections.abc import Iterable
from typing import Any
lazy import difflib

import pytest

lazy from minikafka.cluster import initial_topics
lazy from minikafka.cluster.initial_topics import Topics
lazy from minikafka.cluster.sync import Cluster

_PROBLEM = "_minikafka_problem"


def invalid_marker_error(problem: str) -> BaseException:
    """Return the failure of a test whose marker is invalid."""
    # Without a traceback: the cause is in the test's marker.
    error = pytest.fail.Exception(f"invalid pytest.mark.kafka: {problem}", pytrace=False)
    vars(error)[_PROBLEM] = problem
    return error


def problem_of(error: BaseException) -> str:
    """Return the text of an error for options that may come from elsewhere than a marker."""
    return str(vars(error).get(_PROBLEM, error))


def read_marker_options_and_topics(node: pytest.Item) -> tuple[dict[str, Any], Topics]:
    """Return the options of the cluster, and the topics to create."""
    options: dict[str, Any] = {}
    for marker in node.iter_markers("kafka"):
        if marker.args:
            raise invalid_marker_error("it takes keyword arguments only, for example brokers=1")
        options = {**marker.kwargs, **options}
    topics = parse_topics(options.pop("topics", None))
    check_option_names(options)
    return options, topics


def check_option_names(options: Iterable[str]) -> None:
    """Fail the test if `Cluster` lacks one of the options, and suggest the nearest name."""
    known = list(inspect.signature(Cluster).parameters)
    for name in options:
        if name not in known:
            nearest = difflib.get_close_matches(name, known, n=1)
            fix = f"did you mean {nearest[0]!r}?" if nearest else f"it has {', '.join(known)}"
            raise invalid_marker_error(f"there is no option {name!r}: {fix}")


def parse_topics(marker_topics: object) -> Topics:
    """Return the topics that the option `topics` describes."""
    try:
        return initial_topics.parse_topics(marker_topics)
    except ValueError as error:
        raise invalid_marker_error(str(error)) from None
