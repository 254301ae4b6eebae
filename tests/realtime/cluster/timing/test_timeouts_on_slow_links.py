"""The short default timeouts of a cluster tolerate links with a latency of 200 ms."""

import pytest

from minikafka import AsyncCluster


@pytest.mark.long
@pytest.mark.parametrize("distant", [1, 2], ids=["controller", "other"])
async def test_broker_behind_a_slow_link_stays_unfenced_and_rejoins(distant: int) -> None:
    """The slow links cause no metadata record at all, so no election and no fencing."""
    async with AsyncCluster() as cluster:
        await cluster.create_topic("orders")
        quorum_log = cluster._nodes[3].broker.quorum.partition.log
        end_offset = quorum_log.log_end_offset
        for other in {1, 2, 3} - {distant}:
            cluster.network.set_link(distant, other, latency=0.2)
        await cluster._nodes[3].broker.purgatory.sleep(2_000)
        assert quorum_log.log_end_offset == end_offset

        await cluster.crash(distant)
        await cluster.wait_until(lambda: distant not in cluster.isr("orders", 0))
        await cluster.restart(distant)
        await cluster.wait_in_sync("orders")
