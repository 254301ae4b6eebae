"""ShareAcknowledge: acknowledging records without fetching."""

import pytest

from minikafka.core.base.errors import ErrorCode
from tests.support.broker_stub import code
from tests.support.share_stub import acknowledge, fetch, join, sharing

pytestmark = pytest.mark.realtime

OTHER = "AAAAAAAAAAAAAAAAAAAAAg"
ACCEPT, RELEASE, REJECT = 1, 2, 3


@pytest.mark.parametrize("kind", [ACCEPT, REJECT])
async def test_accepted_or_rejected_records_are_not_redelivered_after_the_share_partition_reloads(kind: int) -> None:
    stub = await sharing()
    await join(stub)
    await fetch(stub, 0)
    stub.append("t", 1, 2)
    await fetch(stub, 1)
    answer = await acknowledge(stub, 2, (0, 1, kind))
    [topic] = answer.responses
    assert [each.error_code for each in topic.partitions] == [0]
    for live in tuple(stub.shares._runners.values()):
        live.stop_and_fail_pending_writes()
    await fetch(stub, 0, OTHER)
    again = await fetch(stub, 1, OTHER, max_wait=0)
    assert again.responses == ()
    stub.close()


async def test_final_session_epoch_releases_unacknowledged_records() -> None:
    stub = await sharing()
    await join(stub)
    await fetch(stub, 0)
    stub.append("t", 1, 2)
    await fetch(stub, 1)
    await acknowledge(stub, -1, (0, 0, ACCEPT))
    answer = await fetch(stub, 0, OTHER)
    [got] = answer.responses[0].partitions[0].acquired_records
    stub.close()
    assert (got.first_offset, got.delivery_count) == (1, 2)


async def test_share_acknowledge_validates_the_session_and_its_epoch() -> None:
    stub = await sharing()
    await join(stub)
    await fetch(stub, 0)
    ack = (0, 0, ACCEPT)
    invalid = ErrorCode.INVALID_SHARE_SESSION_EPOCH
    assert code(await acknowledge(stub, 0, ack)) is invalid
    assert code(await acknowledge(stub, 7, ack)) is invalid
    missing = await acknowledge(stub, 1, ack, member_id=OTHER)
    stub.close()
    assert code(missing) is ErrorCode.SHARE_SESSION_NOT_FOUND


async def test_acknowledging_after_the_share_partition_is_unloaded_gets_unknown_topic_or_partition() -> None:
    """This happens after a leader change."""
    stub = await sharing()
    await join(stub)
    await fetch(stub, 0)
    for live in tuple(stub.shares._runners.values()):
        live.stop_and_fail_pending_writes()
    answer = await acknowledge(stub, 1, (0, 0, ACCEPT))
    [found] = answer.responses[0].partitions
    stub.close()
    assert ErrorCode(int(found.error_code)) is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
