"""`tools/client_suites.py` names what is missing, chooses tests with a broker, and compares outcomes."""

import json
from argparse import Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tools import client_suites
from tools.client_suites import Command, Librdkafka, Setup, differences, main, recorded, run_suite, run_test

# Only a release needs the tool.
pytestmark = pytest.mark.nightly

RESULTS = {
    "version": "1.2",
    "kafka": {"a": "passed", "b": "passed", "c": "failed", "d": "skipped", "e": "passed"},
    "minikafka": {"a": "passed", "b": "failed", "c": "passed", "d": "skipped"},
}

TABLE = """
struct test tests[] = {
    {.name = "<MAIN>"},
    _TEST(0001_alone, TEST_F_LOCAL),
    _TEST(0002_plain, 0),
    _TEST(0003_older, 0, TEST_BRKVER(0, 11, 0, 0)),
    _TEST(0004_strict,
          0,
          TEST_BRKVER(0, 11, 0, 0),
          .scenario = "noautocreate"),
    _TEST(0005_own_mock, 0),
    {NULL}};
"""


@pytest.mark.parametrize(
    ("suite", "files", "advice"),
    [
        ("kafka-python", [], "name a git checkout of kafka-python"),
        ("kafka-python", ["test/integration/fixtures.py"], "not the archive of PyPI"),
        ("librdkafka", [], "name a checkout of librdkafka"),
        ("librdkafka", ["tests/test.c"], "build it as README.md"),
    ],
)
def test_incomplete_client_checkout_exits_with_2_and_suggests_a_fix(
    suite: str, files: list[str], advice: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """No server starts, and the exit status differs from that of a failed comparison."""
    for name in files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert main([suite, str(tmp_path), "--results", str(tmp_path / "results")]) == 2
    error = capsys.readouterr().err
    assert str(tmp_path) in error
    assert advice in error


def test_client_test_is_an_incompatibility_only_if_it_passes_on_kafka_and_fails_here() -> None:
    """A test that ran on one side only says nothing yet."""
    assert differences(RESULTS) == ["b"]


def test_coverage_counts_only_tests_that_ran_on_both_kafka_and_minikafka() -> None:
    counts = {"tests": 3, "kafka": 2, "both": 1}
    assert recorded(RESULTS) == {"version": "1.2", **counts, "differences": ["b"]}


def test_client_tests_that_need_no_broker_are_excluded(tmp_path: Path) -> None:
    """Each scenario has a cluster of its own."""
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests" / "test.c").write_text(TABLE)
    chosen = {setup.name: setup.tests for setup in Librdkafka(tmp_path).setups()}
    assert chosen == {"default": ("0002_plain", "0003_older"), "noautocreate": ("0004_strict",)}


def test_client_test_is_killed_at_its_time_limit(tmp_path: Path) -> None:
    log = tmp_path / "log"
    assert run_test(Command(["sleep", "600"], tmp_path, {}), 0.01, log) is None
    assert run_test(Command(["sh", "-c", "echo out; exit 3"], tmp_path, {}), 600, log) == 3
    assert log.read_text() == "out\n"


def test_librdkafka_suite_gets_its_group_protocol_from_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both runs have the same tests."""
    monkeypatch.setattr(client_suites, "fetch_jars", lambda artifact: tmp_path / artifact)
    setup = client_suites.Setup("default", 3, {}, ("0002_plain",))
    protocols = [
        client_suites.SUITES[name](tmp_path)
        .command(setup, "0002_plain", "127.0.0.1:9092", tmp_path)
        .environment["TEST_CONSUMER_GROUP_PROTOCOL"]
        for name in ("librdkafka", "librdkafka-consumer-protocol")
    ]
    assert protocols == ["classic", "consumer"]


class TwoTests(Librdkafka):
    """A suite whose second test fails on minikafka."""

    def version(self) -> str:
        """Return any version."""
        return "1"

    def setups(self) -> list[Setup]:
        """Return one cluster."""
        return [Setup("default", 3, {}, ("first", "second"))]

    def command(self, setup: Setup, test: str, servers: str, scratch: Path) -> Command:
        """Return a process that fails in this case."""
        status = int((test, servers) == ("second", "minikafka"))
        return Command(["sh", "-c", f"exit {status}"], scratch, {})

    def outcome(self, test: str, status: int, output: str) -> str:
        """Return the outcome by the status."""
        return "failed" if status else "passed"


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the list of clusters that were started."""
    started = []

    @contextmanager
    def running(side: str, setup: Setup) -> Iterator[str]:
        started.append(side)
        yield side

    monkeypatch.setattr(client_suites, "running", running)
    return started


def test_partial_suite_run_keeps_the_stored_results_of_other_tests(tmp_path: Path, servers: list[str]) -> None:
    """`--differing` chooses by the stored results."""
    suite = TwoTests(tmp_path)
    options = Namespace(tests=None, on=None, differing=False, resume=False, limit=600)
    assert differences(run_suite(suite, options, tmp_path)) == ["second"]
    options = Namespace(tests=None, on=["kafka"], differing=True, resume=False, limit=600)
    assert differences(run_suite(suite, options, tmp_path)) == ["second"]
    assert servers == ["kafka", "minikafka", "kafka"]
    stored = json.loads((tmp_path / "results.json").read_text())
    assert stored["minikafka"] == {"first": "passed", "second": "failed"}


def test_empty_test_selection_is_an_error(tmp_path: Path, servers: list[str]) -> None:
    """It would look like a run without differences."""
    options = Namespace(tests=["third"], on=None, differing=False, resume=False, limit=600)
    with pytest.raises(RuntimeError, match="no test is chosen"):
        run_suite(TwoTests(tmp_path), options, tmp_path)
    assert servers == []


def test_resumed_suite_runs_only_the_tests_that_have_not_passed(tmp_path, servers, capsys):
    options = Namespace(tests=None, on=None, differing=False, resume=True, limit=600)
    run_suite(TwoTests(tmp_path), options, tmp_path)
    capsys.readouterr()
    assert differences(run_suite(TwoTests(tmp_path), options, tmp_path)) == ["second"]
    assert capsys.readouterr().out.split() == ["minikafka", "failed", "second"]


def test_client_suite_exits_with_2_if_too_many_tests_fail_on_apache_kafka(tmp_path, servers, monkeypatch, capsys):
    monkeypatch.setitem(client_suites.SUITES, "librdkafka", TwoTests)
    monkeypatch.setattr(client_suites, "missing_tools", lambda: None)
    monkeypatch.setattr(TwoTests, "problem", lambda _: None)
    monkeypatch.setattr(TwoTests, "outcome", lambda *_: "failed")
    assert main(["librdkafka", str(tmp_path), "--results", str(tmp_path)]) == 2
    assert "2 of 2 tests fail on Apache Kafka" in capsys.readouterr().err
