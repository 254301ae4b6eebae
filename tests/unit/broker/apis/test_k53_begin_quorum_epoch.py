"""BeginQuorumEpoch: accepting a new leader."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


async def begin(stub: BrokerStub, epoch: int, **more: Any) -> ErrorCode:
    """Announce broker 2 as the leader, and return the partition's error code."""
    asked = {"partition_index": 0, "leader_id": 2, "leader_epoch": epoch}
    topics = [{"topic_name": "__cluster_metadata", "partitions": [asked]}]
    answer = await stub.ask(ApiKey.BEGIN_QUORUM_EPOCH, 1, topics=topics, cluster_id=None, **more)
    return code(answer.topics[0].partitions[0])


@pytest.mark.parametrize(
    ("voter", "error"), [(-1, ErrorCode.NONE), (1, ErrorCode.NONE), (3, ErrorCode.INVALID_VOTER_KEY)]
)
async def test_new_leader_is_accepted_even_if_the_voter_key_is_invalid(voter: int, error: ErrorCode) -> None:
    """Kafka does the same."""
    stub = BrokerStub()
    later = stub.quorum.machine.epoch + 1
    assert await begin(stub, later, voter_id=voter) == error
    assert (stub.quorum.machine.epoch, stub.quorum.machine.leader_id) == (later, 2)
    stub.close()


async def test_old_epoch_is_fenced_before_the_voter_key_is_checked() -> None:
    stub = BrokerStub()
    await begin(stub, stub.quorum.machine.epoch + 2)
    epoch = stub.quorum.machine.epoch
    assert await begin(stub, epoch - 1, voter_id=3) == ErrorCode.FENCED_LEADER_EPOCH
    assert stub.quorum.machine.epoch == epoch
    stub.close()
