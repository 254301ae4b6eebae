"""FindCoordinator: lookups, creation of the internal topics, and errors."""

import pytest

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered

GROUP, TRANSACTION, SHARE, UNKNOWN = 0, 1, 2, 3
SHARE_KEY = "g:AAAAAAAAAAAAAAAAAAAATQ:0"


@pytest.mark.parametrize("version", registered(ApiKey.FIND_COORDINATOR))
async def test_coordinator_is_the_leader_of_the_groups_offsets_partition(version: int) -> None:
    stub = BrokerStub()
    await stub.create(OFFSETS_TOPIC, [[1], [2], [3]])
    key = {"coordinator_keys": ["g"]} if version >= 4 else {"key": "g"}
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, version, **key)
    stub.close()
    found = answer.coordinators[0] if version >= 4 else answer
    # The hash of "g" is 103, and 103 % 3 is 1.
    assert (code(found), found.node_id, found.host, found.port) == (0, 2, "host2", 9002)
    if version >= 4:
        assert found.key == "g"


async def test_first_group_lookup_creates_the_offsets_topic() -> None:
    stub = BrokerStub(config={"offsets.topic.num.partitions": 4})
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 6, coordinator_keys=["g"])
    stub.close()
    partitions = stub.image.topics[OFFSETS_TOPIC].partitions
    assert [len(each.replicas) for each in partitions] == [3] * 4
    assert code(answer.coordinators[0]) == ErrorCode.NONE


@pytest.mark.parametrize(
    ("config", "want"),
    [({}, ErrorCode.NONE), ({"offsets.topic.replication.factor": 3}, ErrorCode.COORDINATOR_NOT_AVAILABLE)],
)
async def test_offsets_topic_replication_factor_is_capped_at_the_broker_count_unless_configured(
    config: dict[str, int], want: ErrorCode
) -> None:
    stub = BrokerStub(brokers=(1,), config=dict(config))
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 6, coordinator_keys=["g"])
    stub.close()
    assert code(answer.coordinators[0]) == want


async def test_leaderless_offsets_partition_gets_coordinator_not_available() -> None:
    stub = BrokerStub()
    await stub.create(OFFSETS_TOPIC, [[2]])
    stub.fence(2)
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 3, key="g")
    stub.close()
    assert (code(answer), answer.node_id) == (ErrorCode.COORDINATOR_NOT_AVAILABLE, -1)
    assert answer.error_message == "The coordinator is not available."


@pytest.mark.parametrize(
    ("version", "key_type", "want"), [(3, SHARE, ErrorCode.INVALID_REQUEST), (1, UNKNOWN, ErrorCode.INVALID_REQUEST)]
)
async def test_invalid_key_type_is_a_top_level_error_before_version_4(
    version: int, key_type: int, want: ErrorCode
) -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, version, key="k", key_type=key_type)
    stub.close()
    assert (code(answer), answer.node_id, answer.host, answer.port) == (want, -1, "", -1)
    assert answer.error_message


@pytest.mark.parametrize(
    ("version", "key_type", "keys", "want"),
    [
        (6, SHARE, ["g", ":AAAAAAAAAAAAAAAAAAAATQ:0"], ErrorCode.INVALID_REQUEST),
        (5, SHARE, [SHARE_KEY], ErrorCode.INVALID_REQUEST),
        (6, UNKNOWN, ["g"], ErrorCode.INVALID_REQUEST),
    ],
)
async def test_batched_lookup_returns_an_error_for_each_invalid_key(
    version: int, key_type: int, keys: list[str], want: ErrorCode
) -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, version, coordinator_keys=keys, key_type=key_type)
    stub.close()
    assert [(each.key, code(each), each.node_id) for each in answer.coordinators] == [(key, want, -1) for key in keys]


async def test_first_transactional_id_lookup_creates_the_transaction_state_topic() -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 3, key="x", key_type=TRANSACTION)
    stub.close()
    partitions = stub.image.topics["__transaction_state"].partitions
    leader = partitions[stub.transactions.partition_for("x")].leader
    assert (code(answer), answer.node_id, len(partitions)) == (ErrorCode.NONE, leader, 50)
