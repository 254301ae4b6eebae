"""What a test sees of transactions: `records` and `fetch` give what readers are given."""

from collections.abc import Sequence
from random import Random

from minikafka import AsyncCluster
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import V2
from minikafka.sim.clients.own_producer import TransactionalProducer

PLACE = TopicPartition("t", 0)
CONFIG = {"transaction.state.log.num.partitions": 1}


def values(records: Sequence[Record]) -> list[bytes]:
    """Return the values of records."""
    return [record.value or b"" for record in records]


async def test_read_committed_hides_records_of_aborted_and_open_transactions() -> None:
    async with AsyncCluster(brokers=1, config=CONFIG) as cluster:
        # A client gets the records of one segment, and this producer's are from 1970.
        await cluster.create_topic("t", partitions=1, config={"segment.ms": 2**62})
        producer = TransactionalProducer(cluster.bootstrap_servers, "shop", ["t"], Random(1), V2)
        await producer.init_producer_id(60_000)
        for value, commits in ((b"aborted", False), (b"committed", True)):
            await producer.send_with_retries(producer.build_next_batch(PLACE, [value]))
            await producer.end_transaction(committed=commits)
        await producer.send_with_retries(producer.build_next_batch(PLACE, [b"open"]))
        await cluster.client().produce("t", 0, [b"behind"])
        everything = [b"aborted", b"committed", b"open", b"behind"]
        assert values(cluster.records("t")) == [b"committed"]
        assert values(cluster.records("t", isolation="read_uncommitted")) == everything
        client = cluster.client()
        read = await client.fetch("t", 0, 0, isolation="read_committed", max_wait_ms=0)
        assert values(read.records) == [b"committed"]
        assert read.next_offset == read.last_stable_offset == 4
        read = await client.fetch("t", 0, 0, max_wait_ms=0)
        assert values(read.records) == everything
        await producer.end_transaction(committed=True)
        await cluster.wait_until(lambda: len(cluster.records("t")) == 3)
        assert values(cluster.records("t")) == everything[1:]
        await producer.close()
