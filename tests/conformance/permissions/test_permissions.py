"""Users with and without permissions get the same responses from both servers."""

from collections.abc import Iterator

import pytest

from tests.conformance.compare import differences, explanation
from tests.conformance.kafka import missing_tools
from tests.conformance.permissions.permitted import Run, Server, all_runs
from tests.conformance.permissions.pinned import codes_in, pinned_codes
from tests.conformance.permissions.servers import apache_kafka, minikafka

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
PINNED = pinned_codes()


@pytest.fixture(scope="module")
def kafka() -> Iterator[Server]:
    """One broker of Apache Kafka for all runs."""
    with apache_kafka() as server:
        yield server


@pytest.fixture(scope="module")
def subject() -> Iterator[Server]:
    """One broker of minikafka for all runs."""
    with minikafka() as server:
        yield server


@pytest.mark.parametrize("run", all_runs(), ids=str)
def test_authorization_responses_match_apache_kafka(run: Run, kafka: Server, subject: Server) -> None:
    """The whole responses are compared. `test_pinned.py` has the error codes."""
    expected = run.answers(kafka)
    found = differences(str(run), expected, run.answers(subject))
    unexplained = [each for each in found if explanation(each) is None]
    assert not unexplained, "\n".join(map(str, unexplained))
    assert codes_in(expected) == PINNED[str(run)]
