"""Users get the error codes that Apache Kafka has returned."""

from collections.abc import Iterator

import pytest

from tests.conformance.permissions.permitted import Run, Server, all_runs
from tests.conformance.permissions.pinned import codes_in, pinned_codes
from tests.conformance.permissions.servers import minikafka

pytestmark = pytest.mark.realtime

PINNED = pinned_codes()
RUNS = [
    # The user may do all but one thing, which shows what is refused and what is not.
    run if is_newest and run.kind == "denied" else pytest.param(run, marks=pytest.mark.nightly)
    for run in all_runs()
    for is_newest in [run.version == max(run.case.versions)]
]


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    """One broker for all runs."""
    with minikafka() as found:
        yield found


@pytest.mark.long
@pytest.mark.parametrize("run", RUNS, ids=str)
def test_authorization_error_codes_match_those_recorded_from_apache_kafka(run: Run, server: Server) -> None:
    """`test_permissions.py` compares the whole responses."""
    assert codes_in(run.answers(server)) == PINNED[str(run)]


def test_every_permission_case_has_recorded_error_codes() -> None:
    """`pinned.py` writes the file."""
    assert list(PINNED) == [str(run) for run in all_runs()]
