"""The five APIs of the share coordinator, in every version."""

from typing import Any

import pytest

from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, registered

INITIALIZE, READ, WRITE, DELETE, SUMMARY = 83, 84, 85, 86, 87


async def persisting() -> BrokerStub:
    """Return broker 1, which leads `__share_group_state`, and topic `t`."""
    stub = BrokerStub()
    await stub.create(SHARE_STATE_TOPIC, [[1]])
    await stub.create("t", [[1]])
    return stub


async def ask(stub: BrokerStub, key: int, version: int = 0, **fields: Any) -> Any:
    """Return what is said of partition 0 of `t` in group `g`."""
    topic_id = stub.image.topics["t"].topic_id
    partition = {"partition": 0, **fields}
    topics = [{"topic_id": topic_id, "partitions": [partition]}]
    answer = await stub.ask(key, version, group_id="g", topics=topics)
    [topic] = answer.results
    assert topic.topic_id == topic_id
    [found] = topic.partitions
    return found


async def begin(stub: BrokerStub) -> None:
    """Let the share-partition begin at offset 5."""
    found = await ask(stub, INITIALIZE, state_epoch=1, start_offset=5)
    assert found.error_code == 0


@pytest.mark.parametrize("version", registered(WRITE))
async def test_written_share_state_is_read_back(version: int) -> None:
    stub = await persisting()
    await begin(stub)
    batch = {"first_offset": 6, "last_offset": 8, "delivery_state": 2, "delivery_count": 1}
    found = await ask(stub, WRITE, version, state_epoch=1, leader_epoch=0, start_offset=6, state_batches=[batch])
    assert found.error_code == 0
    found = await ask(stub, READ, leader_epoch=0)
    stub.close()
    assert (found.error_code, found.state_epoch, found.start_offset) == (0, 1, 6)
    [state] = found.state_batches
    assert (state.first_offset, state.last_offset) == (6, 8)
    assert (state.delivery_state, state.delivery_count) == (2, 1)


async def test_share_state_summary_reports_the_start_offset() -> None:
    """The start offset is -1 before the state is initialized and after it is deleted."""
    stub = await persisting()
    assert (await ask(stub, SUMMARY)).start_offset == -1
    await begin(stub)
    found = await ask(stub, SUMMARY)
    assert (found.start_offset, found.state_epoch, found.leader_epoch) == (5, 1, 0)
    assert (await ask(stub, DELETE)).error_code == 0
    assert (await ask(stub, SUMMARY)).start_offset == -1
    stub.close()


async def test_reading_an_uninitialized_share_partition_is_rejected() -> None:
    stub = await persisting()
    found = await ask(stub, READ, leader_epoch=0)
    stub.close()
    assert ErrorCode(int(found.error_code.value)) is ErrorCode.INVALID_REQUEST
    assert "uninitialized" in found.error_message


async def test_share_state_request_on_another_broker_gets_not_coordinator() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    found = await ask(stub, SUMMARY)
    stub.close()
    assert ErrorCode(int(found.error_code.value)) is ErrorCode.NOT_COORDINATOR


async def test_empty_group_id_or_partition_list_returns_no_results() -> None:
    stub = await persisting()
    topic_id = stub.image.topics["t"].topic_id
    topics: list[Any] = [{"topic_id": topic_id, "partitions": []}]
    assert (await stub.ask(DELETE, 0, group_id="g", topics=topics)).results == ()
    topics = [{"topic_id": topic_id, "partitions": [{"partition": 0}]}]
    assert (await stub.ask(DELETE, 0, group_id="", topics=topics)).results == ()
    stub.close()


async def test_find_coordinator_returns_the_share_coordinator_for_a_share_partition_key() -> None:
    """The leader of the key's partition of the state topic."""
    stub = await persisting()
    key = "g:AAAAAAAAAAAAAAAAAAAAAQ:0"
    answer = await stub.ask(ApiKey.FIND_COORDINATOR, 6, key_type=2, coordinator_keys=[key])
    stub.close()
    assert [(each.error_code, each.node_id) for each in answer.coordinators] == [(0, 1)]
