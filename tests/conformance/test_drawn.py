"""Random request sequences, sent to both Apache Kafka and minikafka."""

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
def test_random_request_sequences_get_the_same_responses_as_from_apache_kafka(
    brokers: int, pytestconfig: pytest.Config, drawn_tables: list[str]
) -> None:
    first, number = pytestconfig.getoption("seed"), pytestconfig.getoption("sequences")
    reports: list[str] = []
    with running_pairs(brokers, count=4) as pairs:
        count = Search(pairs, 30, reports.append).run(range(first, first + number))
    drawn_tables.append(f"{brokers} broker(s)\n{count.table()}")
    assert not count.different, "\n".join(reports)
