"""A leader restarts while the marker of a transaction is in its log, but not committed."""

import asyncio

from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.versions import ApiKey
from tests.contract.stage import eventually
from tests.support.single_requests import Requests

CONFIG = {"transaction.state.log.num.partitions": 1, "replica.high.watermark.checkpoint.interval.ms": 1_000}
TOPIC = "orders"


async def write_transactional_record(servers):
    """Leave offset 0 of the replicas 2 and 3 in an open transaction, and return its producer."""
    coordinator = Requests(servers, 1)
    await coordinator.create_topic(
        "__transaction_state", [1], {"cleanup.policy": "compact", "min.insync.replicas": "1"}
    )
    await coordinator.create_topic(TOPIC, [2, 3], {"min.insync.replicas": "2"})
    producer = await coordinator.init_producer("shop")
    assert await coordinator.add_to_transaction(producer, TOPIC) == "NONE"

    async def write():
        return await Requests(servers, 2).write(TOPIC, base_sequence=0, **producer) == "NONE"

    await eventually(write, "the leader accepts the record")
    await asyncio.sleep(3)  # the leader stores its high watermark
    return producer


async def commit(servers, producer):
    await Requests(servers, 1).until_accepted(ApiKey.END_TXN, producer | {"committed": True}, 3)


async def offsets_of_leader(servers):
    """Return the last stable offset and the high watermark that a `read_committed` consumer gets."""

    async def fetch():
        topics = [FetchTopic(TOPIC, None, [FetchPartition(0, max_bytes=10_000)])]
        request = FetchRequest(isolation_level=1, topics=topics)
        (result,) = (await Requests(servers, 2).ask(ApiKey.FETCH, request, 4)).topics[0].partitions
        return None if result.error_code else (result.last_stable_offset, result.high_watermark)

    return await eventually(fetch, "broker 2 leads")


async def offsets_around_restart(servers, pause, restart):
    """Return `offsets_of_leader` before and after the restart. The arguments act on a broker."""
    producer = await write_transactional_record(servers)
    pause(3)
    await commit(servers, producer)
    # Below min.insync.replicas, the high watermark stays before the marker.
    await Requests(servers, 1).wait_for(TOPIC, lambda state: list(state.isr_nodes) == [2])
    before = await offsets_of_leader(servers)
    await restart(2)
    return before, await offsets_of_leader(servers)
