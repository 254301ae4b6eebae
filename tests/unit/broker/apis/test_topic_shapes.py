"""What several answers have in common: the controller shown, absent topics, operations."""

from __future__ import annotations

import pytest

from minikafka.broker.apis.topic_shapes import absent_topic_code, shown_controller, topic_shape
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import ErrorCode
from tests.support.broker_stub import BrokerStub, code


@pytest.mark.parametrize(
    ("fenced", "controller_id", "want"),
    [((), 2, 2), ((2,), 2, 1), ((1,), None, 2), ((), None, 1), ((1, 2, 3), 1, -1)],
)
async def test_controller_shown_is_a_live_broker(
    fenced: tuple[int, ...], controller_id: int | None, want: int
) -> None:
    """Java's admin client needs an address it knows of, whoever the controller is (trap 10)."""
    stub = BrokerStub()
    for broker_id in fenced:
        stub.fence(broker_id)
    stub.close()
    assert shown_controller(stub.image, controller_id) == want


async def outside() -> BrokerStub:
    """Return a broker that a client asks over EXTERNAL, which broker 2 lacks."""
    stub = BrokerStub()
    await stub.create("t", [[1, 2], [2, 1]])
    for broker_id in (1, 3):
        inner = AdvertisedListener("PLAINTEXT", f"host{broker_id}", 9000 + broker_id)
        stub.join(broker_id, inner, AdvertisedListener("EXTERNAL", "localhost", broker_id))
    stub.listener = "EXTERNAL"
    return stub


@pytest.mark.parametrize(
    ("version", "want"),
    [(5, ErrorCode.LEADER_NOT_AVAILABLE), (6, ErrorCode.LISTENER_NOT_FOUND)],
)
async def test_partition_led_by_a_broker_without_the_listener(
    version: int, want: ErrorCode
) -> None:
    """The client gets no address of this broker, so it gets no leader (KIP-103)."""
    stub = await outside()
    shown = await stub.ask(3, version, topics=[{"name": "t"}])
    described = await stub.ask(75, 0, topics=[{"name": "t"}], cursor=None)
    cluster = await stub.ask(60, 0)
    stub.close()
    for brokers in (shown.brokers, cluster.brokers):
        assert [(each.host, each.port) for each in brokers] == [
            ("localhost", 1),
            ("localhost", 3),
        ]
    first, second = shown.topics[0].partitions
    assert (code(first), first.leader_id, first.offline_replicas) == (0, 1, (2,))
    assert (code(second), second.leader_id, second.isr_nodes) == (want, -1, (2, 1))
    assert [each.leader_id for each in described.topics[0].partitions] == [1, -1]


@pytest.mark.parametrize(
    ("listener", "want"), [("", "host2"), ("PLAINTEXT", "host2"), ("X", None)]
)
async def test_coordinator_has_the_listener(listener: str, want: str | None) -> None:
    """A client that cannot reach the coordinator asks again."""
    stub = BrokerStub()
    await stub.create("__consumer_offsets", [[2]])
    stub.listener = listener
    answer = await stub.ask(10, 3, key="g")
    stub.close()
    expected = (0, want) if want else (ErrorCode.COORDINATOR_NOT_AVAILABLE, "")
    assert (code(answer), answer.host) == expected


@pytest.mark.parametrize(
    ("name", "want"),
    [
        ("t", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        ("a b", ErrorCode.INVALID_TOPIC_EXCEPTION),
        ("", ErrorCode.INVALID_TOPIC_EXCEPTION),
        ("x" * 250, ErrorCode.INVALID_TOPIC_EXCEPTION),
    ],
)
def test_absent_topic_may_come_or_never(name: str, want: ErrorCode) -> None:
    """A client waits for the one, and gives up on the other."""
    assert absent_topic_code(name) == want


@pytest.mark.parametrize(
    ("name", "want"), [("__consumer_offsets", True), ("t", False), (None, False)]
)
def test_internal_topics_are_marked(name: str | None, want: bool) -> None:
    """Consumers leave marked topics out of a pattern (trap 14)."""
    assert topic_shape(name, None, ErrorCode.NONE)["is_internal"] is want
