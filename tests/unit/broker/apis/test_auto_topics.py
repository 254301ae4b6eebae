"""Automatic topic creation."""

from typing import cast

import pytest

from minikafka.broker.apis.auto_topics import build_creatable_topic, create_missing_topics
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.core.config.values import BrokerConfig
from tests.support.broker_stub import BrokerStub


def context_of(stub: BrokerStub) -> RequestContext:
    """Return the context of a Metadata request."""
    return RequestContext(cast("Broker", stub), 12, "client", 1, 0)


@pytest.mark.parametrize(("controller_id", "forwarded"), [(1, []), (2, [19])])
async def test_auto_creation_goes_through_the_controller_with_broker_defaults(
    controller_id: int, forwarded: list[int]
) -> None:
    config = {"num.partitions": 4, "default.replication.factor": 2}
    stub = BrokerStub(config=dict(config), controller_id=controller_id)
    await create_missing_topics(["t", "u"], context_of(stub))
    stub.close()
    assert stub.forwarded == forwarded
    assert sorted(stub.image.topics) == ["t", "u"]
    partitions = stub.image.topics["t"].partitions
    assert [len(each.replicas) for each in partitions] == [2] * 4


@pytest.mark.parametrize(
    "config", [{"default.replication.factor": 3}, {"request.timeout.ms": 0}], ids=["topic refused", "request refused"]
)
async def test_topic_auto_creation_rejected_by_the_controller_creates_nothing_and_does_not_raise(
    config: dict[str, int],
) -> None:
    stub = BrokerStub(brokers=(1,), config=dict(config))
    await create_missing_topics(["t"], context_of(stub))
    assert stub.image.topics == {}
    stub.close()


@pytest.mark.parametrize(
    ("name", "partitions", "factor", "policy"),
    [("__consumer_offsets", 50, 3, "compact"), ("__transaction_state", 50, 3, "compact"), ("t", 1, 1, None)],
)
def test_internal_topics_are_auto_created_with_their_own_configs(
    name: str, partitions: int, factor: int, policy: str | None
) -> None:
    topic = build_creatable_topic(name, BrokerConfig.parse(1), 5)
    configs = {each["name"]: each["value"] for each in topic["configs"]}
    assert (topic["num_partitions"], topic["replication_factor"]) == (partitions, factor)
    assert configs.get("cleanup.policy") == policy
