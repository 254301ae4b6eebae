"""The two servers as fixtures, the chosen cases as tests, and the count at the end."""

from collections.abc import Iterator

import pytest

from tests.conformance.kafka import missing_tools
from tests.conformance.oracle import Oracle, Subject
from tests.conformance.tally import Tally

_TALLY = pytest.StashKey[Tally]()
_DRAWN = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the number of drawn sequences and the first seed."""
    group = parser.getgroup("conformance")
    group.addoption("--sequences", type=int, default=40, help="drawn sequences per cluster")
    group.addoption("--java-producers", type=int, default=20, help="over slow links")
    group.addoption("--seed", type=int, default=1, help="of the first drawn sequence")


def pytest_configure(config: pytest.Config) -> None:
    """Give the session its tally."""
    config.stash[_TALLY] = Tally()
    config.stash[_DRAWN] = []


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Put the test that counts behind those that it counts."""
    items.sort(key=lambda item: item.name == "test_every_listed_divergence_still_occurs")


@pytest.fixture(scope="session")
def tally(pytestconfig: pytest.Config) -> Tally:
    """What the comparison has found so far."""
    return pytestconfig.stash[_TALLY]


@pytest.fixture(scope="session")
def drawn_tables(pytestconfig: pytest.Config) -> list[str]:
    """What the drawn sequences have shown, a table for each cluster."""
    return pytestconfig.stash[_DRAWN]


@pytest.fixture(scope="session")
def oracle(tally: Tally) -> Iterator[Oracle]:
    """Apache Kafka; the test is skipped by name where it cannot be run."""
    lacking = missing_tools()
    if lacking is not None:
        tally.skipped_for = lacking
        pytest.skip(f"{lacking} is not installed")
    with Oracle() as kafka:
        yield kafka


@pytest.fixture(scope="session")
def subject() -> Iterator[Subject]:
    """One minikafka broker with every default."""
    with Subject() as minikafka:
        yield minikafka


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Say how many cases were equal, explained, different and skipped."""
    for table in config.stash[_DRAWN]:
        terminalreporter.write_line(table)
    line = config.stash[_TALLY].line()
    if line:
        terminalreporter.write_line(line)
