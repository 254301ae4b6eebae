"""One line names the settings of a built-in experiment that are not defaults."""

import pytest

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.file.changed_settings import describe_changed_settings
from minikafka.bench.file.sweep import parse_and_expand_sweep

for library in ("aiokafka", "confluent_kafka", "kafka"):
    pytest.importorskip(library)

FAILOVER = "followers lag by 150 ms, min.insync.replicas=2"


@pytest.mark.parametrize(
    ("name", "changes", "settings"),
    [
        ("failover", {}, FAILOVER),
        ("failover", {"faults.lag.latency": 0, "sweep.cluster.config.min.insync.replicas": [1, 2]}, None),
        ("failover", {"sweep.fault": ["kill", "pause"]}, f"{FAILOVER}, request.timeout.ms=3000 (with pause)"),
        ("failover", {"fault": "pause", "client": "confluent-kafka"}, f"{FAILOVER}, socket.timeout.ms=3000"),
        ("failover", {"fault": "pause", "client": "kafka-python"}, f"{FAILOVER}, enable.idempotence=false"),
        (
            "failover",
            {"sweep.fault": ["kill", "pause"], "sweep.client": ["aiokafka", "kafka-python"], "idempotence": "off"},
            f"{FAILOVER}, request.timeout.ms=3000 (in some rows)",
        ),
        ("unclean", {}, "brokers=4, replica.lag.time.max.ms=2000, acks=all, request.timeout.ms=3000"),
        ("rolling-restart", {}, None),
        ("rolling-restart", {"producers.config.acks": "1"}, None),
        ("rebalance", {}, None),
        ("commit-frequency", {}, "group.instance.id=(the client id)"),
    ],
)
def test_line_has_the_settings_that_no_column_shows(name, changes, settings):
    file = built_in_experiment_files()[name]
    lines = describe_changed_settings(parse_and_expand_sweep(file.read_text("utf-8"), file, changes))
    assert [line.text for line in lines] == ([f"Not defaults: {settings}."] if settings else [])
