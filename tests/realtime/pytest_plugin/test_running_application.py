"""Many tests against one application that keeps running: each gets exactly its own records."""

import shutil
import sys
from pathlib import Path

import pytest

from tests.conformance.kafka import fetch_jars, missing_tools
from tests.house.tree import ROOT
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client

CLIENTS = ("confluent-kafka", "kafka-python", "aiokafka", "kafkajs", "java")
SUITE = """
import subprocess
import pytest

@pytest.fixture(scope="module")
def application(kafka_session):
    kafka_session.create_topic("orders", partitions=2)
    kafka_session.create_topic("invoices")
    command = [each.replace("SERVERS", kafka_session.bootstrap_servers) for each in COMMAND]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, text=True, **pipes) as process:
        try:
            if START == "ready":
                kafka_session.wait_for_group("billing", timeout=PATIENCE_S)
            yield process.stdout
            process.stdin.close()
            assert (process.wait(PATIENCE_S), process.stdout.read()) == (0, "")
        finally:
            process.kill()

@pytest.mark.parametrize("turn", range(TESTS))
def test_orders(kafka_session, application, turn):
    kafka = kafka_session
    assert kafka.records("orders") == kafka.records("invoices") == []
    if START != "ready" and turn == 0:
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
    own = [f"{turn}-{number}" for number in range(1 + turn % 3)]
    for number, order in enumerate(own):
        kafka.produce("orders", order, partition=number % 2)
    invoices = kafka.wait_for_records("invoices", len(own), timeout=PATIENCE_S)
    assert sorted(each.value.decode() for each in invoices) == own
    assert sorted(application.readline().strip() for _ in own) == own
    if "crashes" in START and turn % 2:
        kafka.crash(1 + turn % 3)
"""


def command_of(client: str, folder: Path) -> list[str]:
    """Return the command that starts the application, without its arguments."""
    if client == "java":
        if missing_tools() is not None:
            pytest.skip(f"{missing_tools()} is missing")
        options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{fetch_jars()}/*"]
        return ["java", *options, str(ROOT / "tests/conformance/Relay.java")]
    if client == "kafkajs":
        modules = ROOT / "build/node/node_modules"
        if not (shutil.which("node") and (modules / "kafkajs").exists()):
            pytest.skip("kafkajs is not installed: make clients installs it")
        (folder / "node_modules").symlink_to(modules)
        return ["node", str(shutil.copy(ROOT / "tests/support/node/relay.mjs", folder))]
    return [sys.executable, str(ROOT / "tests/support/relay_app.py"), client]


def run_suite(pytester: pytest.Pytester, words: str, tests: int, start: str) -> None:
    """Run the tests against an application: its client, `auto.offset.reset` and settings."""
    client, *arguments = words.split()
    command = [*command_of(client, pytester.path), "SERVERS", *arguments]
    given = {"COMMAND": command, "TESTS": tests, "START": start, "PATIENCE_S": PATIENCE_S}
    pytester.makepyfile("".join(f"{name} = {each!r}\n" for name, each in given.items()) + SUITE)
    pytester.runpytest_inprocess("-x", "-pno:asyncio", "--tb=short", "--show-capture=stderr").assert_outcomes(
        passed=tests
    )


@pytest.mark.long
@pytest.mark.parametrize(("words", "start"), [("aiokafka latest", "late"), ("confluent-kafka latest", "ready")])
def test_three_tests_sharing_an_application_see_only_their_own_records(
    pytester: pytest.Pytester, words: str, start: str
) -> None:
    """The fixture waits for the application, or the first test does."""
    run_suite(pytester, words, 3, start)


OTHERS = (
    "confluent-kafka latest group.protocol=consumer",
    "java latest group.protocol=consumer",
    "java latest transactional.id=billing",
)


@pytest.mark.nightly
@pytest.mark.parametrize(
    "words", [*(f"{each} {reset}" for each in CLIENTS for reset in ("latest", "earliest")), *OTHERS]
)
def test_twenty_tests_sharing_an_application_see_only_their_own_records(pytester: pytest.Pytester, words: str) -> None:
    run_suite(pytester, words, 20, "ready")


@pytest.mark.nightly
@pytest.mark.parametrize("words", [*(f"{each} latest" for each in CLIENTS), *OTHERS])
def test_shared_application_survives_a_late_start_and_broker_crashes(pytester: pytest.Pytester, words: str) -> None:
    """The application joins in the first test, and every second test leaves a broker down."""
    run_suite(pytester, words, 7, "late, with crashes")
