"""Reopening a share partition while its state is being written."""

import asyncio
from typing import Any

import pytest

from minikafka.core.shares.share_partition import AcknowledgementBatch
from minikafka.core.shares.share_state_records import ShareKey
from tests.support.broker_stub import BrokerStub
from tests.support.share_stub import MEMBER, fetch, join, sharing

pytestmark = pytest.mark.realtime


class SlowPersister:
    """Lets writes wait until they may go on; reads are at once.

    Attributes:
        wanted: whether the last write was wanted still when it went on.
    """

    def __init__(self, stub: BrokerStub) -> None:
        self.began, self.may_go_on = asyncio.Event(), asyncio.Event()
        self.wanted: bool | None = None
        self._real: Any = stub.share_state_persister
        stub.shares._persister = self  # type: ignore[assignment]  # stands for it
        for live in stub.shares._runners.values():
            live._persister = self  # type: ignore[assignment]

    async def read_state(self, *arguments: Any) -> Any:
        """Return what is known."""
        return await self._real.read_state(*arguments)

    async def write_state(self, *arguments: Any) -> None:
        """Write when it may."""
        self.began.set()
        await self.may_go_on.wait()
        self.wanted = arguments[-1]()
        await self._real.write_state(*arguments)


async def holding() -> tuple[BrokerStub, SlowPersister, ShareKey]:
    """Return a broker where a member holds offset 0 of two, and a persister that waits."""
    stub = await sharing()
    await join(stub)
    await fetch(stub, 0)
    stub.append("t", 1)
    await fetch(stub, 1)
    [key] = stub.shares._runners
    return stub, SlowPersister(stub), key


async def test_reopened_share_partition_sees_an_acknowledgement_that_was_in_flight() -> None:
    stub, persister, key = await holding()
    answer = stub.shares.acknowledge(key, MEMBER, [AcknowledgementBatch(0, 0, (1,))])
    running = asyncio.get_running_loop().create_task(stub.run_spawned())
    await persister.began.wait()
    former = stub.shares.find(key)
    assert former is not None
    former.stop_and_fail_pending_writes()
    live = stub.shares.get_or_load(key, "t")
    loading = asyncio.get_running_loop().create_task(stub.run_spawned())
    for _ in range(9):
        await asyncio.sleep(0)
    assert former.is_writing
    assert live.share is None
    persister.may_go_on.set()
    await running
    await loading
    answer.result()
    stub.close()
    assert not former.is_writing
    assert persister.wanted is False
    assert live.share is not None
    assert live.share.start_offset == 1


async def test_share_partition_reopened_twice_loads_only_after_a_pending_acknowledgement_is_persisted() -> None:
    stub, persister, key = await holding()
    stub.shares.acknowledge(key, MEMBER, [AcknowledgementBatch(0, 0, (1,))])
    running = [asyncio.get_running_loop().create_task(stub.run_spawned())]
    await persister.began.wait()
    for _ in range(2):
        live = stub.shares.find(key)
        assert live is not None
        live.stop_and_fail_pending_writes()
        live = stub.shares.get_or_load(key, "t")
        running.append(asyncio.get_running_loop().create_task(stub.run_spawned()))
    for _ in range(9):
        await asyncio.sleep(0)
    assert live.share is None
    persister.may_go_on.set()
    for each in running:
        await each
    stub.close()
    assert live.share is not None
    assert live.share.start_offset == 1
    assert stub.shares._ending == {}


async def test_share_partition_without_pending_writes_reopens_immediately() -> None:
    stub, _, key = await holding()
    former = stub.shares.find(key)
    assert former is not None
    former.stop_and_fail_pending_writes()
    live = stub.shares.get_or_load(key, "t")
    await stub.run_spawned()
    stub.close()
    assert live.share is not None
    assert (live.share.start_offset, live.error) == (1, None)
