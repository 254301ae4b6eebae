"""Typical mistakes of users get an error that helps, and what Kafka's clients accept works."""

from collections.abc import Iterator
from typing import Any

import pytest

from minikafka import Cluster, ErrorCode, KafkaError, SyncClient
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import SERVED, ApiKey


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """One broker with the topic `orders`."""
    with Cluster(brokers=1) as running:
        running.create_topic("orders")
        yield running


@pytest.fixture
def client(cluster: Cluster) -> SyncClient:
    """A client of the cluster."""
    return cluster.client()


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("retention.m", "; did you mean retention.ms?"),
        ("log.retention.hours", "; did you mean retention.ms?"),
        ("my.own", ""),
    ],
)
def test_unknown_topic_config_is_refused(cluster: Cluster, typed: str, hint: str) -> None:
    """The message is Kafka's own, with the nearest config."""
    with pytest.raises(KafkaError) as raised:
        cluster.create_topic("x", config={"cleanup.policy": "delete", typed: 1})
    assert raised.value.code is ErrorCode.INVALID_CONFIG
    assert raised.value.message == f"Unknown topic config name: {typed}{hint}"


def test_raw_request_with_a_wrongly_typed_field_raises_type_error_instead_of_hanging(client: SyncClient) -> None:
    """The call returns with an error, even if the broker cannot build a response."""
    version = SERVED[ApiKey.DELETE_TOPICS].max
    topics = [{"name": ["a", "b"], "topic_id": None}]
    request = build_request(ApiKey.DELETE_TOPICS, version, {"topics": topics, "timeout": 1})
    with pytest.raises(TypeError, match="unhashable"):
        client.call(1, ApiKey.DELETE_TOPICS, version, request)


@pytest.mark.parametrize("acks", ["all", " ALL ", "-1", "1", -1, 1])
def test_produce_accepts_kafkas_spellings_of_acks(client: SyncClient, acks: int | str) -> None:
    assert client.produce("orders", 0, [b"a"], acks=acks).base_offset >= 0


@pytest.mark.parametrize("acks", ["2", "", "none", True])
def test_invalid_acks_value_is_refused(client: SyncClient, acks: Any) -> None:
    with pytest.raises(ValueError, match=r"^acks must be 'all', -1, 0 or 1, not "):
        client.produce("orders", 0, [b"a"], acks=acks)


def test_isolation_level_is_case_insensitive(cluster: Cluster, client: SyncClient) -> None:
    level: Any = "READ_COMMITTED"
    client.produce("orders", 0, [b"a"])
    assert client.fetch("orders", 0, 0, isolation=level).records
    assert client.list_offsets("orders", 0, -2, isolation=level).offset == 0
    assert cluster.records("orders", isolation=level)
    level = "committed"
    with pytest.raises(ValueError, match=r"^isolation must be 'read_committed' or 'read_unc"):
        client.fetch("orders", 0, 0, isolation=level)
