"""The quota for creating and deleting partitions, in CreateTopics, DeleteTopics and CreatePartitions."""

import contextlib
from collections.abc import Iterator
from typing import Any

from tests.conformance.case import Script, case
from tests.conformance.cases.security import ALTER_QUOTAS, entity, settle
from tests.conformance.raw_client import CLIENT_ID

CREATE_TOPICS, DELETE_TOPICS, CREATE_PARTITIONS = 19, 20, 37
BURST = 11
"""Partitions that a client with a rate of one per second can change at once."""


@contextlib.contextmanager
def limited(s: Script) -> Iterator[None]:
    """Let the client change one partition per second."""
    # A throttle lasts BURST seconds on the cluster's clock, which stops while its process stalls.
    s.patience_s = 60.0

    def change(remove: bool) -> None:
        op = {"key": "controller_mutation_rate", "value": 1.0, "remove": remove}
        entry = {"entity": entity(client_id=CLIENT_ID), "ops": [op]}
        s.other(ALTER_QUOTAS, 1, entries=[entry], validate_only=False)
        settle(s)

    change(remove=False)
    try:
        yield
    finally:
        change(remove=True)


def ask(s: Script, label: str, **fields: Any) -> None:
    """Send a request, and record whether the client is throttled."""
    answer = s.ask(label, timeout=10_000, **fields)
    s.note(f"{label}: throttled", answer.throttle_time.total_seconds() > 1)


@case(CREATE_TOPICS, (5, 7))
def topics_above_the_quota(s: Script) -> None:
    with limited(s):
        for label, count in (("burst", 2 * BURST), ("next", 1), ("invalid", 0)):
            topic = {"name": s.name(f"-{label}"), "num_partitions": count}
            ask(s, label, topics=[{**topic, "replication_factor": 1}])


@case(CREATE_PARTITIONS, (2, 3))
def partitions_above_the_quota(s: Script) -> None:
    topic = s.create()
    with limited(s):
        for label, count in (("burst", 1 + 2 * BURST), ("next", 2 + 2 * BURST), ("fewer", 1)):
            grown = {"name": topic, "count": count, "assignments": None}
            ask(s, label, topics=[grown], validate_only=False)


@case(DELETE_TOPICS, (4, 5))
def deletions_above_the_quota(s: Script) -> None:
    first, second = s.create("-a", 2 * BURST), s.create("-b")
    with limited(s):
        for label, name in (("burst", first), ("next", second), ("unknown", s.name("-c"))):
            ask(s, label, topic_names=[name])
