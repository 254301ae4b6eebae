"""Drawn sequences of requests to Apache Kafka and to minikafka."""

from __future__ import annotations

import pytest

from tests.conformance.drawn.running import running_pairs
from tests.conformance.drawn.search import Search
from tests.conformance.kafka import missing_tools

__all__: list[str] = []

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.timeout(36_000),
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]


@pytest.mark.parametrize("brokers", [1, 3])
def test_drawn_sequences_are_answered_as_apache_kafka_does(
    brokers: int, pytestconfig: pytest.Config, drawn_tables: list[str]
) -> None:
    """Each response equals that of Apache Kafka, or the table of divergences says why not."""
    first, number = pytestconfig.getoption("seed"), pytestconfig.getoption("sequences")
    reports: list[str] = []
    with running_pairs(brokers, count=4) as pairs:
        count = Search(pairs, 30, reports.append).run(range(first, first + number))
    drawn_tables.append(f"{brokers} broker(s)\n{count.table()}")
    assert not count.different, "\n".join(reports)
