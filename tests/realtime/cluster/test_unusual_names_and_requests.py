"""A cluster gives a true answer, or says that it has none."""

import socket
import struct

import pytest

from minikafka import Cluster
from minikafka.broker.apis import dispatch
from minikafka.core.base.errors import KafkaError
from tests.support.token_conversation import CONFIG, LONGEST_ANSWERS, LONGEST_CONFIG, USERS, longest_periods


def test_names_and_configs_can_be_subclasses() -> None:
    text = type("Text", (str,), {})
    number = type("Number", (int,), {})
    with Cluster(number(1), {text("log.cleanup.policy"): text("delete")}) as kafka:
        kafka.create_topic(text("orders"), partitions=number(2), config={text("cleanup.policy"): text("delete")})
        kafka.produce(text("orders"), text("tea"), headers={text("trace"): number(1)})
        assert [record.value for record in kafka.records("orders")] == [b"tea"]


@pytest.mark.long
def test_broker_without_a_quorum_does_not_deny_a_topic() -> None:
    with Cluster(3) as kafka:
        kafka.create_topic("orders")
        for broker in (1, 2, 3):
            kafka.crash(broker)
        kafka.restart(1)
        for partition in (None, 0):
            with pytest.raises(KafkaError, match=r"BROKER_NOT_AVAILABLE.*metadata"):
                kafka.records("orders", partition)
        kafka.restart(2)
        with pytest.raises(KafkaError, match="there is no topic"):
            kafka.records("invoices")


def test_connection_closes_if_a_late_response_cannot_be_built(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    with Cluster(1) as kafka:
        monkeypatch.setattr(dispatch, "encode_response", lambda *_: 1 / 0)
        host, port = kafka.bootstrap_servers.rsplit(":", 1)
        delete_topics = struct.pack(">hhihih1si", 20, 1, 1, 0, 1, 1, b"t", 1000)
        with socket.create_connection((host, int(port)), 30) as link:
            link.sendall(len(delete_topics).to_bytes(4) + delete_topics)
            assert link.recv(1) == b""
    assert "DELETE_TOPICS failed" in caplog.text


def test_tokens_take_the_longest_periods() -> None:
    with Cluster(1, CONFIG | LONGEST_CONFIG, security="sasl_plaintext", users=USERS) as kafka:
        assert longest_periods(kafka.bootstrap_servers) == LONGEST_ANSWERS
