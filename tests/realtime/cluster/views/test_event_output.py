"""Where the events of a cluster on sockets appear: its history, the log and stderr."""

import logging
import subprocess
import sys

import pytest

from minikafka import Cluster
from tests.support.logs import own_messages


def test_cluster_without_a_fault_logs_nothing_at_info(caplog):
    caplog.set_level(logging.INFO, "minikafka")
    with Cluster(topics=["orders"]) as cluster:
        snapshot = cluster.snapshot()
        cluster.produce("orders", b"x")
        cluster.create_topic("bills")
        cluster.delete_topic("orders")
        assert cluster.events.filter(kind="topic_deleted")
        cluster.restore(snapshot)
    assert own_messages(caplog) == []


def test_restore_clears_the_history_and_silences_the_log_again(caplog):
    caplog.set_level(logging.INFO, "minikafka.events")
    with Cluster(controllers=1, topics=["orders"]) as cluster:
        snapshot = cluster.snapshot()
        leader = cluster.leader("orders", 0)
        cluster.stop(leader)
        assert own_messages(caplog)[0] == f"broker {leader} began to shut down; it was the leader of orders-0"
        assert f"orders-0: broker {leader} left the ISR" in str(cluster.events)
        caplog.clear()
        cluster.restore(snapshot)
        assert str(cluster.events) == "no events"
        cluster.add_broker()
    assert own_messages(caplog) == []


def run_with_fault(*options):
    stop = [sys.executable, "-m", "minikafka", "stop", "3"]
    command = [sys.executable, "-m", "minikafka", "run", "--topic", "orders:6", *options, "--", *stop]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


@pytest.mark.long
def test_log_level_adds_events_to_stderr_and_leaves_stdout_alone():
    default = run_with_fault()
    info = run_with_fault("--log-level", "INFO")
    assert (default.returncode, default.stdout) == (info.returncode, info.stdout)
    assert "ISR" not in default.stderr
    assert "6 partitions of orders: broker 3 left the ISR (now 1,2): controlled shutdown" in info.stderr
    assert "was created" not in info.stderr


@pytest.mark.long
@pytest.mark.parametrize("command", [["up", "--port", "0"], ["broker", "--node-id", "1", "--voters", "1@127.0.0.1:0"]])
def test_unknown_log_level_is_rejected(command):
    arguments = [sys.executable, "-m", "minikafka", *command, "--log-level", "loud"]
    result = subprocess.run(arguments, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 2
    assert "--log-level must be 'debug', 'info', 'warning' or 'error', not 'loud'" in result.stderr
