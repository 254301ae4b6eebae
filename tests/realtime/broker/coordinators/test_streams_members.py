"""A streams group as a test sees it: members, what they read, and time that passes at once."""

import asyncio
from random import Random

from minikafka import AsyncCluster
from tests.support.streams_member import TaskLedger, streams_member


async def test_streams_members_are_listed_with_their_input_partitions() -> None:
    async with AsyncCluster(brokers=1) as cluster:
        await cluster.create_topic("lines", partitions=2)
        ledger = TaskLedger()
        member = asyncio.create_task(streams_member(cluster.bootstrap_servers, 1, ledger, Random(1)))
        await cluster.wait_until(lambda: len(ledger.owners) == 4, timeout=30)
        await cluster.wait_for_group("counters", members=1)
        group = cluster.group("counters")
        assert (group.kind, group.state) == ("streams", "Stable")
        read = sorted(group.members[0].partitions)
        assert read == [("lines", 0), ("lines", 1), ("words", 0), ("words", 1)]
        await cluster.clock.advance(minutes=5)
        assert cluster.group("counters").state == "Stable"
        member.cancel()
        await asyncio.wait([member])
