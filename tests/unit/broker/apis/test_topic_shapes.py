"""Fields shared by several responses: controller id, listeners and unknown topics."""

import pytest

from minikafka.broker.apis.topic_shapes import advertised_controller, build_topic_metadata, missing_topic_error_code
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


@pytest.mark.parametrize(
    ("fenced", "controller_id", "want"), [((), 2, 2), ((2,), 2, 1), ((1,), None, 2), ((), None, 1), ((1, 2, 3), 1, -1)]
)
async def test_controller_id_in_metadata_is_a_live_broker(
    fenced: tuple[int, ...], controller_id: int | None, want: int
) -> None:
    """Java's admin client needs a controller whose address it knows."""
    stub = BrokerStub()
    for broker_id in fenced:
        stub.fence(broker_id)
    stub.close()
    assert advertised_controller(stub.image, controller_id) == want


async def outside() -> BrokerStub:
    """Return a broker that a client asks over EXTERNAL, which broker 2 lacks."""
    stub = BrokerStub()
    await stub.create("t", [[1, 2], [2, 1]])
    for broker_id in (1, 3):
        inner = AdvertisedListener("PLAINTEXT", f"host{broker_id}", 9000 + broker_id)
        stub.join(broker_id, inner, AdvertisedListener("EXTERNAL", "localhost", broker_id))
    stub.listener = "EXTERNAL"
    return stub


@pytest.mark.parametrize(("version", "want"), [(5, ErrorCode.LEADER_NOT_AVAILABLE), (6, ErrorCode.LISTENER_NOT_FOUND)])
async def test_leader_without_the_clients_listener_is_reported_as_unavailable(version: int, want: ErrorCode) -> None:
    """The client gets no address of this broker, so it gets no leader (KIP-103)."""
    stub = await outside()
    shown = await stub.ask(ApiKey.METADATA, version, topics=[{"name": "t"}])
    described = await stub.ask(ApiKey.DESCRIBE_TOPIC_PARTITIONS, 0, topics=[{"name": "t"}], cursor=None)
    cluster = await stub.ask(ApiKey.DESCRIBE_CLUSTER, 0)
    stub.close()
    for brokers in (shown.brokers, cluster.brokers):
        assert [(each.host, each.port) for each in brokers] == [("localhost", 1), ("localhost", 3)]
    first, second = shown.topics[0].partitions
    assert (code(first), first.leader_id, first.offline_replicas) == (0, 1, (2,))
    assert (code(second), second.leader_id, second.isr_nodes) == (want, -1, (2, 1))
    assert [each.leader_id for each in described.topics[0].partitions] == [1, -1]


@pytest.mark.parametrize(("listener", "want"), [("", "host2"), ("PLAINTEXT", "host2"), ("X", None)])
async def test_coordinator_without_the_clients_listener_is_unavailable(listener: str, want: str | None) -> None:
    stub = BrokerStub()
    await stub.create("__consumer_offsets", [[2]])
    stub.listener = listener
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 3, key="g")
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
def test_missing_topic_error_distinguishes_unknown_from_invalid_names(name: str, want: ErrorCode) -> None:
    """A client retries an unknown topic, but not an invalid name."""
    assert missing_topic_error_code(name) == want


@pytest.mark.parametrize(("name", "want"), [("__consumer_offsets", True), ("t", False), (None, False)])
def test_topic_metadata_sets_is_internal_only_for_internal_topics(name: str | None, want: bool) -> None:
    """Consumers exclude internal topics from pattern subscriptions."""
    assert build_topic_metadata(name, None, ErrorCode.NONE)["is_internal"] is want
