"""A connection that a broker closes is in `requests` and in the failure report, with its reason."""

import socket
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest
from kafka import KafkaProducer

from minikafka import Cluster
from minikafka.broker.requests.request_log import RecordedRequest
from minikafka.cluster.failure_report import failure_report
from minikafka.core.wire.versions import ApiKey


def frame(key: int, version: int, body: bytes = b"") -> bytes:
    """Return a request of the client `shop` with a header of version 1."""
    request = struct.pack(">hhih4s", key, version, 1, 4, b"shop") + body
    return struct.pack(">i", len(request)) + request


@contextmanager
def connected(cluster: Cluster) -> Iterator[socket.socket]:
    """Yield a connection to the only broker."""
    host, port = cluster.bootstrap_servers.split(":")
    with socket.create_connection((host, int(port))) as client:
        yield client


def send_until_closed(cluster: Cluster, data: bytes) -> None:
    """Send data, and wait until the broker has closed the connection."""
    with connected(cluster) as client, suppress(ConnectionResetError):
        client.sendall(data)
        while client.recv(65_536):
            pass


@pytest.mark.wide
@pytest.mark.parametrize(
    ("options", "data", "api", "reason"),
    [
        ({}, frame(ApiKey.CREATE_TOPICS, 1), "CreateTopics", 'serves v2 to v7; use another release of the client, or version="3.9"'),
        ({"version": "3.6"}, frame(ApiKey.CONSUMER_GROUP_HEARTBEAT, 0, b"\0"), "ConsumerGroupHeartbeat", "Kafka 3.6 serves no version"),
        ({}, frame(ApiKey.METADATA, 4, b"\xff"), "Metadata", "invalid request"),
        ({}, frame(999, 0), "", "api key 999"),
        ({}, b"GET / HTTP/1.1\r\n", "", "HTTP request"),
        ({"security": "ssl"}, frame(ApiKey.API_VERSIONS, 0), "", "expects TLS"),
        ({"security": "sasl_plaintext"}, frame(ApiKey.METADATA, 4), "Metadata", "during SASL handshake"),
    ],
)  # fmt: skip
def test_close_reason_is_in_the_request_history_and_only_once_in_the_failure_report(
    options: dict[str, str], data: bytes, api: str, reason: str
) -> None:
    """A client that connects again does not fill the report."""
    with Cluster(1, **options) as cluster:
        for _ in range(2):
            send_until_closed(cluster, data)
        assert len(cluster.requests) == 2
        last = cluster.requests[-1]
        assert (last.api, last.broker, last.request, last.response) == (api, 1, None, None)
        assert (last.topics, last.errors) == ((), ())
        assert reason in last.closed
        assert failure_report(cluster).count(reason) == 1


def test_request_on_an_expired_sasl_session_closes_the_connection() -> None:
    login = frame(ApiKey.SASL_HANDSHAKE, 1, b"\0\5PLAIN") + frame(
        ApiKey.SASL_AUTHENTICATE, 0, b"\0\0\0\x0b\0app\0secret"
    )
    config = {"connections.max.reauth.ms": 600_000}
    with Cluster(1, config, security="sasl_plaintext") as cluster, connected(cluster) as client:
        client.sendall(login)
        cluster.wait_until(lambda: cluster.requests.filter(api="SaslAuthenticate"), 120)
        cluster.clock.advance(hours=1)
        client.sendall(frame(ApiKey.METADATA, 0, b"\0\0\0\0"))
        (found,) = waited(cluster, "Metadata")
        assert repr(found) == (
            "<Metadata v0 from 'shop' to broker 1: closed the connection: "
            "its SASL session has expired; see connections.max.reauth.ms>"
        )


def test_connection_over_the_per_ip_limit_is_closed_and_recorded() -> None:
    with Cluster(1, {"max.connections.per.ip": 1}) as cluster, connected(cluster):
        send_until_closed(cluster, b"")
        assert "max.connections.per.ip" in cluster.requests[-1].closed


@pytest.mark.client
def test_rejected_acks_0_produce_appears_once_in_the_request_history() -> None:
    """With acks=0, the closed connection is the only sign of an error."""
    with Cluster(1) as cluster:
        cluster.create_topic("orders", config={"max.message.bytes": 100})
        producer = KafkaProducer(bootstrap_servers=cluster.bootstrap_servers, acks=0)
        producer.send("orders", bytes(200))
        producer.close()
        (found,) = waited(cluster, "Produce")
        assert (found.topics, found.response) == (("orders",), None)
        assert "acks=0 was rejected" in found.closed


def waited(cluster: Cluster, api: str) -> list[RecordedRequest]:
    """Wait for a request of an API, and return all of them."""
    cluster.wait_until(lambda: cluster.requests.filter(api=api), 120)
    return cluster.requests.filter(api=api)
