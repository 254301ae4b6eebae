"""Voters, dedicated controllers and `start` on the command line and in experiments."""

import json
import subprocess
import sys

import pytest

from minikafka.cli import main
from tests.support.processes import BrokerProcess, free_ports
from tests.support.running_up import running

pytestmark = pytest.mark.long

MINIKAFKA = [sys.executable, "-m", "minikafka"]


def test_start_leaves_a_node_running_whatever_its_state_was(capsys):
    with running("--controllers", "1") as up:

        def command(*words):
            return main([*words, "--http", up.url])

        for node in ("2", "4"):
            for earlier in ("stop", "crash", "pause", "start"):
                assert command(earlier, node) == command("start", node) == 0
                assert up.ask(f"/v1/brokers/{node}")["state"] == "up"
        assert command("restart", "2") == 1
        assert capsys.readouterr().err == "minikafka restart: INVALID_REQUEST: broker 2 is running; stop it first\n"
        assert command("crash", "4") == command("status") == 0
        shown = capsys.readouterr()
        assert "controller 4 state=down" in shown.out
        assert "(voter ids up: none; down: 4); start 1 more voter" in shown.err
        assert command("wait", "for-group", "billing", "--timeout", "0.1") == 1
        assert "down: 4" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("options", "role", "note"),
    [
        ([], "broker,controller", ""),
        (["--brokers", "3"], "broker,controller", "is 3 here and 5 in the configs"),
        ([], "broker", "--controllers 5"),
    ],
)
def test_cluster_keeps_the_configured_voters_or_names_the_difference(monkeypatch, options, role, note):
    voters = ",".join(f"{node}@localhost:{9190 + node}" for node in range(1, 6))
    monkeypatch.setenv("KAFKA_CONTROLLER_QUORUM_VOTERS", voters)
    monkeypatch.setenv("KAFKA_PROCESS_ROLES", role)
    run = [*MINIKAFKA, "run", "--from-env", "--port", "0", *options]
    done = subprocess.run([*run, "--", *MINIKAFKA, "remove-voter", "5"], capture_output=True, text=True, check=False)
    assert done.returncode == (1 if options else 0)
    assert note in done.stderr if note else not done.stderr


def test_controller_process_says_that_it_also_hosts_partitions():
    (port,) = free_ports(1)
    with BrokerProcess(1, f"1@127.0.0.1:{port}", "--config=process.roles=controller") as node:
        node.bootstrap()
        node.process.terminate()
        assert "broker.registration.enable=false" in node.process.stderr.read()


@pytest.mark.parametrize("has_processes", [False, pytest.param(True, marks=pytest.mark.nightly)])
def test_experiment_crashes_a_dedicated_controller(tmp_path, has_processes):
    result = tmp_path / "result.json"
    file = tmp_path / "experiment.toml"
    file.write_text(f"""
        seconds = 8
        cluster = {{ brokers = 2, controllers = 3, processes = {json.dumps(has_processes)} }}
        topics.orders = {{}}
        producers = [{{ topic = "orders", rate = 20 }}]
        faults = [{{ at = 1, do = "crash", broker = "controller", seconds = 4 }}]
    """)
    assert main(["bench", "run", str(file), "--json", str(result), *([] if has_processes else ["--virtual"])]) == 0
    (row,) = json.loads(result.read_text())["rows"]
    assert row["faults"][0]["brokers"][0] in (3, 4, 5)
    assert row["lost"] == 0
