"""Experiments behave like Kafka, or their result names the difference."""

import json
import re

import pytest

from minikafka.cli import main
from tests.house.tree import ROOT

pytest.importorskip("aiokafka")

LOAD = """
[topics.orders]
replication_factor = 2
brokers = [2, 1]
[[producers]]
topic = "orders"
rate = 2
"""
GROUP = 'consumers = [{ topic = "orders", group = "billing" }]'
SEPARATE = "cluster.brokers = 2\ncluster.controllers = 1"
FILES = {
    "shortcuts": 'cluster.config."shortcuts.enable" = true',
    "configs-without-effect": 'cluster.config."num.replica.fetchers" = 4',
    "internal-topic-replicas": f"cluster.brokers = 2\n{GROUP}",
    "older-releases": 'cluster.version = "3.6"\nfaults = [{ do = "stop", broker = 2 }]',
    "client-quotas": 'faults = [{ do = "set_quotas", client_id = "producer-1", request_percentage = 5 }]',
    "waking-broker": 'faults = [{ at = 1, do = "pause", broker = "leader of orders-0", seconds = 16 }]',
    "shutdown-without-controller": f"""{SEPARATE}
        faults = [{{ at = 1, do = "crash", broker = 3 }}, {{ at = 2, do = "stop", broker = 1 }}]
    """,
    "short-heartbeats": """
        cluster.config = { "broker.heartbeat.interval.ms" = 300, "broker.session.grace.ms" = 1 }
        faults = [{ do = "set_link", a = 1, b = 2, latency = 0.2 }]
    """,
    "empty-disk-elected": f"""{SEPARATE}
        cluster.config."unclean.leader.election.enable" = true
        faults = [
            {{ at = 1, do = "stop", broker = 1 }},
            {{ at = 6, do = "stop", broker = 2 }},
            {{ at = 11, do = "replace_disk", broker = 1 }},
            {{ at = 12, do = "restart", broker = 1 }},
        ]
    """,
}


def run(tmp_path, text):
    file, results = tmp_path / "a.toml", tmp_path / "a.json"
    file.write_text(f"seconds = 20\n{text}\n{LOAD}")
    assert main(["bench", "run", str(file), "--virtual", f"--json={results}"]) == 0
    [row] = json.loads(results.read_text())["rows"]
    return row


def named_differences(row):
    return re.findall(r"can differ here \(([\w-]+)\)", " ".join(row["notes"]))


@pytest.mark.long
@pytest.mark.parametrize("name", FILES)
def test_result_names_the_difference_that_the_run_met(tmp_path, name):
    assert named_differences(run(tmp_path, FILES[name])) == [name]
    assert f"(#{name})" in (ROOT / "docs" / "divergence.md").read_text("utf-8")


def test_ordinary_restart_meets_no_difference(tmp_path):
    row = run(tmp_path, f'{GROUP}\nfaults = [{{ do = "stop", broker = 2, seconds = 5 }}]')
    assert named_differences(row) == []


def test_file_can_shorten_one_timeout_without_those_that_depend_on_it(tmp_path):
    config = '"broker.session.timeout.ms" = 900, "group.consumer.heartbeat.interval.ms" = 500'
    assert run(tmp_path, f"cluster.config = {{ {config} }}")["isr_min"] == 2
