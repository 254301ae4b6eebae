"""Compares minikafka with Apache Kafka through the integration tests of client libraries.

python -m tools.client_suites kafka-python PATH
python -m tools.client_suites librdkafka PATH

PATH is a checkout of the library. docs/maintainers/testing.md describes how to prepare it.
"""

import argparse
import json
import os
import re
import signal
import subprocess
import sys
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple, override

from tests.conformance.kafka import KAFKA_VERSION, ApacheKafka, KafkaFailedError, fetch_jars, missing_tools
from tests.support.processes import free_ports
from tools.release_check.record import current_commit

__all__ = ["KafkaPython", "Librdkafka", "Suite", "differences", "main", "recorded", "run_test"]

ROOT = Path(__file__).resolve().parent.parent
RECORD = ROOT / "docs" / "reference" / "coverage.json"
SIDES = ("kafka", "minikafka")
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
"""Both suites have tests of ACLs. Kafka's controllers need a right to reach each other."""
FAILED_ON_KAFKA_SHARE_MAX = 0.2
"""Tests that cannot reach any broker fail on both sides, which must not count as agreement."""
JAVA = ("-Xms256m", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


class Setup(NamedTuple):
    """A cluster as some tests of a suite expect it, and the names of these tests."""

    name: str
    brokers: int
    config: Mapping[str, str]
    tests: tuple[str, ...]
    first_id: int = 1


class Command(NamedTuple):
    """A process that runs one test."""

    arguments: list[str]
    folder: Path
    environment: Mapping[str, str]


class Suite(ABC):
    """The integration tests of one client library.

    Args:
        checkout: folder with the sources of the library.
    """

    def __init__(self, checkout: Path) -> None:
        self.checkout = checkout

    @abstractmethod
    def problem(self) -> str | None:
        """Return what is missing in the checkout and how to get it, or None."""

    @abstractmethod
    def version(self) -> str:
        """Return the version of the library."""

    @abstractmethod
    def setups(self) -> list[Setup]:
        """Return the clusters that the tests need. Tests that need no broker are left out."""

    @abstractmethod
    def command(self, setup: Setup, test: str, servers: str, scratch: Path) -> Command:
        """Return the process that runs one test against the brokers at `servers`."""

    @abstractmethod
    def outcome(self, test: str, status: int, output: str) -> str:
        """Return "passed", "failed" or "skipped" for a test that has ended by itself."""


class KafkaPython(Suite):
    """kafka-python: pytest runs each test with the client of the checkout."""

    @override
    def problem(self) -> str | None:
        """Return what is missing in the checkout and how to get it, or None."""
        if (self.checkout / "test" / "integration" / "fixtures.py").exists():
            if (self.checkout / "test" / "service.py").exists():
                return None
            return f"{self.checkout} has no test/service.py: use a git checkout, not the archive of PyPI"
        return f"{self.checkout} has no test/integration: name a git checkout of kafka-python"

    @override
    def version(self) -> str:
        """Return the version of the library."""
        text = (self.checkout / "kafka" / "version.py").read_text("utf-8")
        found = re.search(r"['\"](.+)['\"]", text)
        return found[1] if found else ""

    @override
    def setups(self) -> list[Setup]:
        """Return one broker with id 0, as the fixtures of the suite start it."""
        files = [f"test/integration/test_{name}_integration.py" for name in ("admin", "consumer", "producer")]
        command = self._pytest("--collect-only", "-q", *files)
        listed = subprocess.run(
            command.arguments, cwd=command.folder, env=command.environment, capture_output=True, text=True, check=False
        )
        tests = tuple(line for line in listed.stdout.splitlines() if "::" in line)
        if not tests:
            raise RuntimeError(f"pytest finds no tests:\n{listed.stdout}{listed.stderr}")
        config = {
            **AUTHORIZER,
            "num.partitions": "4",
            "default.replication.factor": "1",
            "offsets.topic.num.partitions": "2",
            "group.min.session.timeout.ms": "1000",
        }
        return [Setup("", 1, config, tests, first_id=0)]

    @override
    def command(self, setup: Setup, test: str, servers: str, scratch: Path) -> Command:
        """Return pytest with one test."""
        return self._pytest("-q", test, servers=servers)

    @override
    def outcome(self, test: str, status: int, output: str) -> str:
        """Return the outcome of a test; pytest also ends with 0 if the test is skipped."""
        if status != 0:
            return "failed"
        return "passed" if re.search(r"\b1 passed", output) else "skipped"

    def _pytest(self, *arguments: str, servers: str = "") -> Command:
        environment = {
            **os.environ,
            "KAFKA_VERSION": KAFKA_VERSION,
            "KAFKA_URI": f"kafka://{servers}",
            # The fixtures ask for a folder, but start nothing if KAFKA_URI is set.
            "KAFKA_ROOT": str(self.checkout),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }
        command = [sys.executable, "-m", "pytest", "-o", "addopts=", *arguments]
        return Command(command, self.checkout, environment)


class Librdkafka(Suite):
    """librdkafka: its program `tests/test-runner`, in quick mode."""

    group_protocol = "classic"

    @property
    def report(self) -> Path:
        """The last test's report. It is in the runner's working directory, as the runner truncates long paths."""
        return self.checkout / "tests" / f"report-{self.group_protocol}.json"

    @override
    def problem(self) -> str | None:
        """Return what is missing in the checkout and how to get it, or None."""
        if not (self.checkout / "tests" / "test.c").exists():
            return f"{self.checkout} has no tests/test.c: name a checkout of librdkafka"
        if not (self.checkout / "tests" / "test-runner").exists():
            return f"{self.checkout}/tests has no test-runner: build it as README.md in that folder describes"
        return None

    @override
    def version(self) -> str:
        """Return the version of the library, from its header: 0x020f00ff is 2.15.0."""
        text = (self.checkout / "src" / "rdkafka.h").read_text("utf-8")
        found = re.search(r"#define RD_KAFKA_VERSION\s+0x(..)(..)(..)", text)
        return ".".join(str(int(part, 16)) for part in found.groups()) if found else ""

    @override
    def setups(self) -> list[Setup]:
        """Return three brokers in three racks, once for each scenario of the suite."""
        text = (self.checkout / "tests" / "test.c").read_text("utf-8")
        table = text[text.index("struct test tests[]") :].partition("{NULL}")[0]
        found: dict[str, list[str]] = {"default": [], "noautocreate": []}
        for entry in table.split("_TEST(")[1:]:
            name = entry.partition(",")[0].strip()
            # Mock clusters are part of the library: no broker of ours takes part.
            unfit = re.search(r"TEST_F_(LOCAL|MANUAL|KNOWN_ISSUE)", entry) or "_mock" in name
            if not unfit:
                found["noautocreate" if "noautocreate" in entry else "default"].append(name)
        config = {
            **AUTHORIZER,
            "num.partitions": "4",
            "default.replication.factor": "3",
            "replica.selector.class": ("org.apache.kafka.common.replica.RackAwareReplicaSelector"),
            "group.share.min.record.lock.duration.ms": "1000",
        }
        return [
            Setup(
                scenario, 3, {**config, "auto.create.topics.enable": str(scenario == "default").lower()}, tuple(tests)
            )
            for scenario, tests in found.items()
            if tests
        ]

    @override
    def command(self, setup: Setup, test: str, servers: str, scratch: Path) -> Command:
        """Return the test runner with one test."""
        conf = scratch / "test.conf"
        conf.write_text(f"bootstrap.servers={servers}\nbroker.address.family=v4\ntest.timeout.multiplier=2\n")
        self.report.unlink(missing_ok=True)
        environment = {
            **os.environ,
            "TESTS": test,
            "TEST_KAFKA_VERSION": KAFKA_VERSION,
            "TEST_REPORT": self.report.name,
            "RDKAFKA_TEST_CONF": str(conf),
            "BROKERS": servers,
            "KAFKA_PATH": str(_kafka_folder(scratch)),
            "LD_LIBRARY_PATH": "../src:../src-cpp",
            "TEST_CONSUMER_GROUP_PROTOCOL": self.group_protocol,
        }
        arguments = ["./test-runner", "-L", "-K", "-Q", "-p1", "-s", setup.name]
        return Command(arguments, self.checkout / "tests", environment)

    @override
    def outcome(self, test: str, status: int, output: str) -> str:
        """Return the outcome from the report. A runner that dies writes none."""
        try:
            report = json.loads(self.report.read_text(errors="replace"))
        except OSError, ValueError:
            return "failed"
        state = str(report["tests"].get(test, {}).get("state", "failed")).lower()
        return state if state in ("passed", "skipped") else "failed"


class LibrdkafkaConsumerProtocol(Librdkafka):
    """The same tests with `group.protocol=consumer` (KIP-848)."""

    group_protocol = "consumer"


def _kafka_folder(scratch: Path) -> Path:
    """Return a folder with the scripts and libraries of Kafka that tests use."""
    jars = fetch_jars(artifact="kafka-tools")
    (scratch / "libs").unlink(missing_ok=True)
    (scratch / "libs").symlink_to(jars)
    (scratch / "bin").mkdir(exist_ok=True)
    java = f'java -XX:TieredStopAtLevel=1 -cp "{jars}/*:$CLASSPATH"'
    for script, program in (
        ("kafka-run-class.sh", ""),
        ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
        ("kafka-acls.sh", "org.apache.kafka.tools.AclCommand"),
    ):
        path = scratch / "bin" / script
        path.write_text(f'#!/bin/sh\nexec {java} {program} "$@"\n')
        path.chmod(0o755)
    return scratch


SUITES: dict[str, type[Suite]] = {
    "kafka-python": KafkaPython,
    "librdkafka": Librdkafka,
    "librdkafka-consumer-protocol": LibrdkafkaConsumerProtocol,
}


def run_test(command: Command, limit_s: float, log: Path) -> int | None:
    """Run a process to its end; return its status, or None if it took longer than the limit."""
    with log.open("wb") as output:
        process = subprocess.Popen(
            command.arguments,
            cwd=command.folder,
            env=command.environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        try:
            return process.wait(timeout=limit_s)
        except subprocess.TimeoutExpired:
            return None
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


@contextmanager
def running(side: str, setup: Setup) -> Iterator[str]:
    """Run a cluster and yield the addresses of its brokers."""
    racks = [f"RACK{setup.first_id + at}" for at in range(setup.brokers)]
    if side == "kafka":
        kafka = ApacheKafka(setup.brokers, dict(setup.config), JAVA, first_id=setup.first_id, racks=racks)
        with kafka:
            yield kafka.bootstrap_servers
        return
    ids = range(setup.first_id, setup.first_id + setup.brokers)
    voters = ",".join(f"{broker}@127.0.0.1:{port}" for broker, port in zip(ids, free_ports(setup.brokers), strict=True))
    # Not `Cluster`: its clock goes slower on a busy machine, and the tests wait for sessions to end.
    with ExitStack() as stack:
        processes = []
        for broker, rack in zip(ids, racks, strict=True):
            command = [sys.executable, "-m", "minikafka", "broker", "--node-id", str(broker)]
            command += ["--voters", voters, "--listen", "127.0.0.1:0"]
            for name, value in {**setup.config, "broker.rack": rack}.items():
                command += ["--config", f"{name}={value}"]
            process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            processes.append(stack.enter_context(process))
            stack.callback(process.kill)
        yield ",".join(_address(process) for process in processes)


def _address(process: subprocess.Popen[str]) -> str:
    """Return the address for clients, which a broker prints when it is ready."""
    assert process.stdout is not None
    for line in process.stdout:
        name, _, address = line.strip().partition("=")
        if name == "bootstrap.servers":
            return address
    raise RuntimeError(f"minikafka broker ended with status {process.wait()}")


def differences(results: Mapping[str, Any]) -> list[str]:
    """Return the tests that pass on Apache Kafka, and on minikafka do not."""
    here = results.get("minikafka", {})
    return [
        test
        for test, outcome in results.get("kafka", {}).items()
        if outcome == "passed" and here.get(test, "passed") != "passed"
    ]


def recorded(results: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry of docs/reference/coverage.json, which counts the tests that ran on both sides."""
    ran = [
        (outcome, results["minikafka"][test])
        for test, outcome in results["kafka"].items()
        if outcome != "skipped" and test in results["minikafka"]
    ]
    return {
        "version": results["version"],
        "tests": len(ran),
        "kafka": sum(outcome == "passed" for outcome, _ in ran),
        "both": sum(pair == ("passed", "passed") for pair in ran),
        "differences": [test.rpartition("::")[2] for test in differences(results)],
    }


def run_suite(suite: Suite, options: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Run the chosen tests on the chosen sides; return their results with those of earlier runs."""
    stored = folder / "results.json"
    results: dict[str, Any] = json.loads(stored.read_text()) if stored.exists() else {}
    results["version"] = suite.version()
    again = set(differences(results))
    chosen = [
        (
            setup,
            [
                test
                for test in setup.tests
                if any(part in test for part in options.tests or [""]) and (test in again or not options.differing)
            ],
        )
        for setup in suite.setups()
    ]
    if not any(tests for _, tests in chosen):
        raise RuntimeError("no test is chosen: change --tests, or leave out --differing")
    for setup, tests in chosen:
        for side in options.on or SIDES:
            passed = {test for test, outcome in results.get(side, {}).items() if outcome == "passed"}
            due = [test for test in tests if not (options.resume and test in passed)]
            if not due:
                continue
            logs = folder / side
            logs.mkdir(parents=True, exist_ok=True)
            with running(side, setup) as servers:
                for test in due:
                    log = logs / (re.sub(r"\W+", "_", test.rpartition("::")[2]) + ".log")
                    command = suite.command(setup, test, servers, folder)
                    status = run_test(command, options.limit, log)
                    outcome = "failed"
                    if status is not None:
                        output = log.read_text(errors="replace")
                        outcome = suite.outcome(test, status, output)
                    print(f"{side:9} {outcome:7} {test}", flush=True)
                    results.setdefault(side, {})[test] = outcome
                    stored.write_text(json.dumps(results, indent=1) + "\n")
    return results


def _parse_options(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="client_suites", description=__doc__)
    parser.add_argument("suite", choices=SUITES)
    parser.add_argument("checkout", type=Path, help="folder with the sources of the library")
    parser.add_argument("--tests", nargs="+", metavar="PART", help="parts of names of tests")
    parser.add_argument("--on", nargs="+", choices=SIDES, help="default: both, in turn")
    parser.add_argument("--differing", action="store_true", help="only tests that passed on Apache Kafka alone")
    parser.add_argument("--resume", action="store_true", help="on each side, skip the tests that have passed")
    parser.add_argument("--limit", type=float, default=300, help="seconds for one test")
    parser.add_argument("--record", action="store_true", help="write the counts to docs/reference/coverage.json")
    parser.add_argument("--results", type=Path, default=ROOT / "build" / "client-suites")
    return parser.parse_args(arguments)


def main(arguments: list[str]) -> int:
    """Run a suite; return 1 if a test passes on Apache Kafka only, and 2 if it cannot run."""
    options = _parse_options(arguments)
    suite = SUITES[options.suite](options.checkout.resolve())
    lacking = missing_tools()
    problem = suite.problem() or (lacking and f"{lacking} is not installed")
    if problem:
        print(f"client_suites: {problem}", file=sys.stderr)
        return 2
    folder = options.results.resolve() / options.suite
    folder.mkdir(parents=True, exist_ok=True)
    try:
        results = run_suite(suite, options, folder)
    except (KafkaFailedError, RuntimeError) as error:
        print(f"client_suites: {str(error)[-2000:]}", file=sys.stderr)
        return 2
    on_kafka = Counter(results.get("kafka", {}).values())
    if on_kafka["failed"] > FAILED_ON_KAFKA_SHARE_MAX * on_kafka.total():
        problem = f"{on_kafka['failed']} of {on_kafka.total()} tests fail on Apache Kafka, too many for a comparison"
        print(f"client_suites: {problem}: look for the cause in {folder / 'kafka'}", file=sys.stderr)
        return 2
    if options.record and not results.keys() >= set(SIDES):
        print("client_suites: --record needs results of both: leave out --on", file=sys.stderr)
        return 2
    if options.record:
        known = json.loads(RECORD.read_text("utf-8"))
        known.setdefault("suites", {})[options.suite] = {"commit": current_commit(), **recorded(results)}
        RECORD.write_text(json.dumps(known, indent=1) + "\n", "utf-8")
    found = differences(results)
    for test in found:
        print(f"passes on Apache Kafka only: {test}")
    print(f"{len(found)} differences in {on_kafka['passed']} tests that pass on Apache Kafka")
    print(f"the output of each test is in {folder}")
    return 1 if found else 0


if __name__ == "__main__":
    # So that the brokers end, too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main(sys.argv[1:]))
