"""Vote: granting votes, and request validation."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

LOG = "__cluster_metadata"
FAR = 9_999_999


def candidate(epoch: int, **more: Any) -> dict[str, Any]:
    """Return the partition of a Vote request from node 9."""
    log = {"last_offset_epoch": 0, "last_offset": 0}
    return {"partition_index": 0, "replica_id": 9, "replica_epoch": epoch, **log, **more}


async def vote(stub: BrokerStub, *partitions: dict[str, Any], topic: str = LOG, version: int = 2, **more: Any) -> Any:
    """Return the answer."""
    topics = [{"topic_name": topic, "partitions": list(partitions)}]
    return await stub.ask(ApiKey.VOTE, version, topics=topics, **{"cluster_id": None, **more})


def told(answer: Any) -> tuple[ErrorCode, bool]:
    """Return the error code, and whether the vote was granted."""
    (partition,) = answer.topics[0].partitions
    return code(partition), partition.vote_granted


@pytest.mark.parametrize("version", [0, 1, 2])
async def test_vote_is_granted_to_one_up_to_date_candidate_per_epoch(version: int) -> None:
    stub = BrokerStub()
    later = stub.quorum.machine.epoch + 1
    asked = candidate(later, last_offset_epoch=later - 1, last_offset=FAR)
    assert told(await vote(stub, asked, version=version)) == (ErrorCode.NONE, True)
    other = asked | {"replica_id": 8}
    assert told(await vote(stub, other, version=version)) == (ErrorCode.NONE, False)
    stub.close()


@pytest.mark.parametrize(
    ("more", "error"),
    [
        ({"last_offset": -1}, ErrorCode.INVALID_REQUEST),
        ({"last_offset_epoch": -1}, ErrorCode.INVALID_REQUEST),
        ({"last_offset_epoch": 7, "last_offset": FAR}, ErrorCode.INVALID_REQUEST),
        ({"last_offset_epoch": 8, "last_offset": FAR, "pre_vote": True}, ErrorCode.INVALID_REQUEST),
        ({"replica_epoch": -1}, ErrorCode.INVALID_REQUEST),
        ({"replica_epoch": 0, "pre_vote": True}, ErrorCode.FENCED_LEADER_EPOCH),
    ],
)
async def test_invalid_or_stale_vote_request_leaves_the_quorum_state_unchanged(
    more: dict[str, Any], error: ErrorCode
) -> None:
    stub = BrokerStub()
    before = stub.quorum.machine.state
    assert told(await vote(stub, candidate(7, **more))) == (error, False)
    assert stub.quorum.machine.state == before
    stub.close()


async def test_vote_request_for_another_voter_gets_invalid_voter_key() -> None:
    """See KIP-853."""
    stub = BrokerStub()
    assert told(await vote(stub, candidate(7), voter_id=3)) == (ErrorCode.INVALID_VOTER_KEY, False)
    mine = candidate(7, last_offset_epoch=6, last_offset=FAR)
    assert told(await vote(stub, mine, voter_id=stub.node_id)) == (ErrorCode.NONE, True)
    stub.close()


@pytest.mark.parametrize("kind", [ApiKey.VOTE, ApiKey.BEGIN_QUORUM_EPOCH, ApiKey.END_QUORUM_EPOCH])
async def test_quorum_requests_for_another_cluster_or_partition_are_rejected(kind: int) -> None:
    stub = BrokerStub()
    asked = candidate(7) if kind == ApiKey.VOTE else {"partition_index": 0, "leader_id": 9, "leader_epoch": 7}

    async def refused(*partitions: dict[str, Any], topic: str = LOG, cluster: Any = None) -> Any:
        topics = [{"topic_name": topic, "partitions": list(partitions)}]
        answer = await stub.ask(kind, 1, topics=topics, cluster_id=cluster)
        assert answer.topics == ()
        return code(answer)

    assert await refused(asked, cluster="elsewhere") is ErrorCode.INCONSISTENT_CLUSTER_ID
    assert await refused(asked, topic="orders") is ErrorCode.INVALID_REQUEST
    assert await refused(asked | {"partition_index": 7}) is ErrorCode.INVALID_REQUEST
    assert await refused(asked, asked) is ErrorCode.INVALID_REQUEST
    assert await refused() is ErrorCode.INVALID_REQUEST
    stub.close()
