"""The JUnit file of pytest has what the terminal shows about a failed test."""

import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

PYTEST = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-pminikafka", "--tb=short", "-rN"]
TESTS = """
import sys
import pytest
from minikafka import sim

pytestmark = pytest.mark.kafka(brokers=1, topics={"orders": 1})
PROGRAM = [sys.executable, "-uc", "import time; print('ready', 'to bill'); time.sleep(600)"]

@pytest.fixture
def service(kafka):
    with kafka.service(PROGRAM) as service:
        kafka.wait_until(lambda: "bill" in service.output, 300)
        yield service

@pytest.fixture
def broken_setup(service):
    raise ValueError("no database")

@pytest.fixture
def broken_teardown(service):
    yield
    raise ValueError("no database")

def test_assertion(service):
    assert 1 == 2

def test_wait(kafka, service):
    kafka.wait_until(lambda: False, 0.01)

def test_setup(broken_setup):
    pass

def test_teardown(broken_teardown):
    pass

def test_assertion_and_teardown(broken_teardown):
    assert 1 == 2

def test_unfired_fault(kafka, service):
    kafka.fail_next("Produce", "NOT_ENOUGH_REPLICAS")

@pytest.mark.xfail(strict=True)
def test_without_traceback(service):
    pass

def test_passes(service):
    pass

@sim.test(seeds=1, brokers=1, topics={"invoices": 1})
async def test_simulated(s):
    assert 1 == 2
"""


@pytest.mark.long
@pytest.mark.parametrize("options", [[], ["-pxdist.plugin", "-n1"]], ids=["one process", "xdist"])
def test_each_failed_test_has_the_cluster_the_seed_and_the_output_once(tmp_path: Path, options: list[str]) -> None:
    (tmp_path / "test_it.py").write_text(TESTS, "utf-8")
    command = [*PYTEST, *options, "--junitxml=junit.xml"]
    terminal = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    texts: dict[str, str] = {}
    for case in ElementTree.parse(tmp_path / "junit.xml").iter("testcase"):
        name = case.attrib["name"]
        texts[name] = texts.get(name, "") + "".join(case.itertext())
    assert texts.pop("test_passes") == ""
    simulated = texts.pop("test_simulated")
    assert simulated.count("--sim-seed") == terminal.count("--sim-seed") == 1
    assert simulated.startswith("seed 0: ")
    assert len(texts) == 7
    for part in ("orders-0: leader=1", "seed: ", "ready to bill"):
        assert {name: text.count(part) for name, text in texts.items()} == dict.fromkeys(texts, 1), terminal
        assert terminal.count(part) == len(texts), terminal
