"""`latency` in `[cluster]` is a property of the network, and no fault."""

from pathlib import Path

import pytest

from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.run.row_run import run_virtually

pytest.importorskip("aiokafka")

LOAD = """
[topics.orders]
brokers = [1, 2, 3]
[[producers]]
topic = "orders"
rate = 4
config = { acks = "all" }
"""
HEALED = """
seconds = 5
warm_up = 2
faults = [{ at = 0, do = "set_link", a = 1, b = "others", latency = 0.1, seconds = 0.5 }]
"""
MOVED = """
seconds = 8
warm_up = 5
faults = [{ do = "add_broker" }, { do = "reassign", topic = "orders", partition = 0, replicas = [1, 4] }]
"""


def parse(text):
    (row,) = parse_and_expand_sweep(text + LOAD, Path("a.toml"), {})
    return row.experiment


@pytest.mark.parametrize("latency", ["0.02", "[0.019, 0.021]"])
def test_cluster_latency_slows_writes_but_is_not_reported_as_a_fault(latency):
    row = run_virtually(parse(f"seconds = 2\ncluster.latency = {latency}"), lambda news: None)
    assert 38 < row.latency_ms.p50 < 90
    assert (row.faults, row.explanations) == ([], [])


@pytest.mark.parametrize("text", [HEALED, MOVED], ids=["after heal", "to a new broker"])
def test_cluster_latency_survives_heal_and_applies_to_a_new_broker(text):
    row = run_virtually(parse(f"cluster.latency = 0.02{text}"), lambda news: None)
    assert 38 < row.latency_ms.p50 < 90


@pytest.mark.parametrize(
    ("cluster", "message"),
    [
        ("latency = -1", "latency must be a number from 0"),
        ("latency = [2, 1]", "put the lower one first"),
        ("latency = 0.002, processes = true", "latency does not work with processes = true"),
        ('latency = 0.002, bootstrap_servers = "kafka.invalid:9092"', "cannot delay the links of a running cluster"),
    ],
)
def test_impossible_latency_is_refused_with_its_line(cluster, message):
    with pytest.raises(ValueError, match=f"a.toml, line 2: .*{message}"):
        parse(f"seconds = 1\ncluster = {{ {cluster} }}")
