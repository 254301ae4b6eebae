"""A transaction coordinator that wakes from a freeze answers from its outdated state.

From Produce 12 on, leaders add partitions to a transaction (KIP-890). So a producer does not notice
that its coordinator was replaced, and sends EndTxn to the frozen one.
"""

import asyncio

import pytest

from minikafka.core.wire.versions import ApiKey
from tests.contract.modes import MODES, Layout
from tests.contract.stage import Stage, eventually
from tests.support.single_requests import Requests

pytestmark = [pytest.mark.slow, pytest.mark.realtime]

TRANSACTIONS = "__transaction_state"


async def freeze_coordinator(nodes):
    """Return clients of the successor and of the frozen coordinator, and a producer."""
    stage = Stage(nodes)
    client, former = Requests(stage.servers), Requests(stage.servers, 2)
    await client.create_topic(TRANSACTIONS, [2, 1])
    await client.create_topic("orders", [1])
    producer = await former.init_producer("shop")
    await nodes.do("pause", 2)
    return client, former, producer


async def write_after_failover(client, producer):
    async def is_written():
        return await client.write("orders", version=12, base_sequence=0, **producer) == "NONE"

    await client.wait_for(TRANSACTIONS, lambda state: state.leader_id == 1)
    await eventually(is_written, "the new coordinator has begun the transaction")


@pytest.mark.long
def test_retry_does_not_wait_for_an_attempt_that_is_stuck_at_the_frozen_coordinator():
    async def play(nodes):
        client, _, producer = await freeze_coordinator(nodes)
        first = asyncio.create_task(client.write("orders", version=12, base_sequence=0, **producer))
        began_s = asyncio.get_running_loop().time()
        await write_after_failover(client, producer)
        assert asyncio.get_running_loop().time() - began_s < 12
        await nodes.do("resume", 2)
        await first
        assert await client.high_watermark("orders") == 1

    MODES["simulator"](play, Layout(2))


@pytest.mark.parametrize("mode", ["simulator", "fixture"])
def test_woken_coordinator_refuses_to_commit_a_transaction_that_its_successor_began(mode):
    """The Java producer treats this error as fatal."""

    async def play(nodes):
        client, former, producer = await freeze_coordinator(nodes)
        await write_after_failover(client, producer)
        commit = producer | {"committed": True}
        response = asyncio.create_task(former.error_of(ApiKey.END_TXN, commit, 5))
        await asyncio.sleep(0.5)  # the request must be waiting when the broker wakes
        await nodes.do("resume", 2)
        assert await response == "INVALID_TXN_STATE"

    MODES[mode](play, Layout(2))
