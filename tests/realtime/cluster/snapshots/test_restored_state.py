"""Random operations, a snapshot, more operations, a restore: everything is as at the snapshot."""

from collections.abc import Awaitable, Callable, Sequence
from random import Random
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.http.coordinator_queries import fetch_all_groups, fetch_all_transactions
from tests.trials.workloads.trial_producer import TrialProducer

CONFIG = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}
OPERATIONS = 12
ROUNDS = 2
TOPIC, DELETE = 2, 1


class Operations:
    """Random operations on one cluster."""

    def __init__(self, cluster: AsyncCluster, draws: Random) -> None:
        self.cluster = cluster
        self.draws = draws
        self.created = 0

    async def run(self, count: int) -> None:
        """Run some operations, one after the other."""
        every: Sequence[Callable[[], Awaitable[object]]] = (
            self.create_topic,
            self.delete_topic,
            self.produce,
            self.produce,
            self.transact,
            self.delete_records,
            self.change_config,
        )
        await self.create_topic()
        for _ in range(count):
            await self.draws.choice(every)()

    def place(self) -> TopicPartition:
        """Return any partition."""
        topics = self.cluster.overview().topics
        name = self.draws.choice([name for name in topics if name.startswith("t")])
        return TopicPartition(name, self.draws.randrange(len(topics[name].partitions)))

    async def create_topic(self) -> None:
        self.created += 1
        await self.cluster.create_topic(f"t{self.created}", partitions=self.draws.randint(1, 3), replication_factor=2)

    async def delete_topic(self) -> None:
        await self.cluster.delete_topic(self.place().topic)
        await self.create_topic()

    async def produce(self) -> None:
        client = self.cluster.client()
        producer, values = await client.init_producer_id(), [self.draws.randbytes(3)] * 3
        await client.produce(
            *self.place(),
            values,
            producer_id=producer.producer_id,
            producer_epoch=producer.producer_epoch,
            base_sequence=0,
        )

    async def transact(self) -> None:
        """Commit or abort a transaction, or leave it open."""
        place, name = self.place(), f"app-{self.draws.randrange(3)}"
        servers = self.cluster.bootstrap_servers
        producer = TrialProducer(servers, name, [place.topic], self.draws, V2)
        await producer.init_producer_id(60_000)
        await producer.send_with_retries(producer.build_next_batch(place, [b"a", b"b"]))
        await producer.commit_offset(place, self.draws.randrange(9))
        if self.draws.random() < 0.7:
            await producer.end_transaction(committed=self.draws.random() < 0.7)
            await producer.commit_offset_outside_transaction(place, self.draws.randrange(9))
        await producer.close()

    async def delete_records(self) -> None:
        topic, partition = self.place()
        ends = {"partition_index": partition, "offset": -1}
        shape = {"topics": [{"name": topic, "partitions": [ends]}], "timeout": 60_000}
        await self.ask(self.cluster.leader(topic, partition), ApiKey.DELETE_RECORDS, 2, shape)

    async def change_config(self) -> None:
        value = str(self.draws.randrange(10**6, 10**9))
        entry = {"name": "retention.ms", "config_operation": 0, "value": value}
        resource = {"resource_type": TOPIC, "resource_name": self.place().topic, "configs": [entry]}
        shape = {"resources": [resource], "validate_only": False}
        await self.ask(1, ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, shape)

    async def ask(self, broker: int | None, key: ApiKey, version: int, shape: Shape) -> None:
        assert broker is not None
        await self.cluster.client().call(broker, key, version, build_request(key, version, shape))


def is_settled(partition: PartitionState) -> bool:
    """Return True if all replicas have the same records and the same high watermark."""
    states = set(partition.replica_states.values())
    return len(states) == 1 and all(state.high_watermark == state.log_end_offset for state in states)


def producers_after_a_restart(log: PartitionLog) -> str:
    """Return the part of the producers' state that Kafka keeps, since a restore can restart a replica."""
    producers = log.producers.copy_for_restore()
    producers.reduce_to_snapshot(log.log_end_offset, log.log_start_offset)
    return repr(producers)


async def everything(cluster: AsyncCluster) -> dict[str, Any]:
    """Return all that brokers have stored, without epochs and times."""
    await cluster.wait_until(
        lambda: all(is_settled(each) for topic in cluster.overview().topics.values() for each in topic.partitions)
    )
    topics = cluster.overview().topics
    return {
        "topics": {
            name: (
                topic.topic_id,
                topic.config,
                topic.log_bytes,
                [(each.leader, each.isr, each.replicas, each.replica_states) for each in topic.partitions],
            )
            for name, topic in topics.items()
        },
        "records": {
            (name, isolation): cluster.records(name, isolation=isolation)
            for name in topics
            for isolation in ("read_committed", "read_uncommitted")
        },
        "producers": {
            (broker, partition.topic_partition): producers_after_a_restart(partition.log)
            for broker, node in cluster._nodes.items()
            for partition in node.broker.replicas
        },
        "groups": await fetch_all_groups(cluster),
        "transactions": await fetch_all_transactions(cluster),
    }


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
async def test_restore_undoes_random_operations(seed: int) -> None:
    async with AsyncCluster(brokers=3, config=CONFIG, seed=seed) as cluster:
        operations = Operations(cluster, Random(seed))
        await operations.run(OPERATIONS)
        before = await everything(cluster)
        snapshot = await cluster.snapshot()
        for _ in range(ROUNDS):
            await operations.run(OPERATIONS)
            assert await everything(cluster) != before
            await cluster.restore(snapshot)
            assert await everything(cluster) == before
