"""The text format of the metrics."""

import re

from minikafka.cluster.overview import BrokerState, Overview, TopicState
from minikafka.cluster.views.partition_state import PartitionState, ReplicaState
from minikafka.core.quotas.quota_manager import ClientRate
from minikafka.http.coordinator_queries import GroupBody, GroupOffsetBody
from minikafka.http.metrics import METRICS, Metrics

LINE = re.compile(r'([a-z_]+)(?:\{(?:[a-z]+="(?:[^"\\\n]|\\["\\n])*",?)*\})? (-?\d+)')


def text() -> str:
    """Return the metrics of a cluster with topics, groups and a broker that is down."""
    partition = PartitionState(
        topic="orders",
        partition=0,
        leader=None,
        leader_epoch=3,
        partition_epoch=4,
        replicas=(1, 2),
        isr=frozenset({2}),
        elr=(),
        replica_states={1: ReplicaState(1, 9, 8, 7)},
    )
    topic = TopicState("orders", "id", False, {}, (partition,), ({1: 321},))
    brokers = (BrokerState(1, "paused", True, "h", 9, None), BrokerState(2, "down", None, None, None, None))
    state = Overview("c", None, 7, brokers, {"orders": topic}, 0)
    offset = GroupOffsetBody("orders", 0, committed_offset=5, metadata=None, high_watermark=8, lag=3)
    group = GroupBody('a"b\\c\nd\ud800', "classic", "consumer", "Empty", 1, [], [offset])
    metrics = Metrics(state, [group], {("topics", 200): 2})
    metrics.add_partition(partition, topic.log_bytes[0])
    for name in ("produce_byte_rate", "fetch_byte_rate", "request_time"):
        metrics.add_client_quota_rate(1, ClientRate(name, "ann", "", 12.3))
    return b"".join(metrics.render_chunks()).decode()


def test_every_metrics_line_is_a_valid_prometheus_sample_or_comment() -> None:
    """A group id cannot add a line."""
    for line in text().splitlines():
        assert line.startswith("# ") or LINE.fullmatch(line), line


def test_every_metric_has_help_type_and_a_sample() -> None:
    """HELP and TYPE come once, before the samples."""
    names = re.findall(r"^# HELP (\S+)", text(), re.MULTILINE)
    assert names == list(METRICS) == re.findall(r"^# TYPE (\S+)", text(), re.MULTILINE)
    assert {match[1] for match in LINE.finditer(text()) if match} >= set(METRICS)


def test_metrics_reflect_the_cluster_state() -> None:
    lines = text().splitlines()
    for line in (
        "minikafka_controller -1",
        'minikafka_broker_up{broker="1"} 1',
        'minikafka_broker_paused{broker="1"} 1',
        'minikafka_broker_up{broker="2"} 0',
        'minikafka_partition_leader{topic="orders",partition="0"} -1',
        'minikafka_partition_in_sync_replicas{topic="orders",partition="0"} 1',
        'minikafka_high_watermark{topic="orders",partition="0",broker="1"} 8',
        'minikafka_log_size_bytes{topic="orders",partition="0",broker="1"} 321',
        'minikafka_group_lag{group="a\\"b\\\\c\\nd?",topic="orders",partition="0"} 3',
        'minikafka_http_requests_total{route="topics",status="200"} 2',
    ):
        assert line in lines
