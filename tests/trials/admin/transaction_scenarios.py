"""Scenarios with transactions: in a compacted topic, and for most of their timeout."""

import asyncio
from typing import Any

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import (
    Admin,
    Coordinator,
    build_keyed_batch,
    build_produce_request,
    fetch_all_records,
)

_TIMEOUT_MS = 4_000
_ABORTED = (
    ErrorCode.PRODUCER_FENCED,
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.INVALID_TXN_STATE,
    ErrorCode.TRANSACTION_ABORTABLE,
)


class ScenarioProducer:
    """The only producer of a transactional id, with the requests before KIP-890."""

    def __init__(self, admin: Admin, partition: TopicPartition) -> None:
        self._admin = admin
        self._partition = partition
        self.coordinator = Coordinator(admin.name, 1)
        self.identity: dict[str, Any] = {"transactional_id": admin.name, "producer_id": -1, "producer_epoch": -1}
        self._sequence = 0

    async def init_producer_id(self) -> None:
        """Get a producer id, or the next epoch of the current one (KIP-360)."""
        shape = self.identity | {"transaction_timeout": _TIMEOUT_MS}
        response = await self._admin.request(ApiKey.INIT_PRODUCER_ID, shape, self.coordinator, 3)
        self.identity |= {"producer_id": response.producer_id, "producer_epoch": response.producer_epoch}
        self._sequence = 0

    async def write_transaction(self, keys: list[bytes], value: bytes, *, committed: bool, open_s: float = 0.0) -> int:
        """Write one batch in a transaction, and return its offset. Only its timeout may abort it (A2)."""
        admin = self._admin
        partition = self._partition
        begun_s = self._admin.simulation.now
        added = {f"v3_and_below_{name}": field for name, field in self.identity.items()}
        added["v3_and_below_topics"] = [{"name": partition.topic, "partitions": [0]}]
        producer_fields = {name: self.identity[name] for name in ("producer_id", "producer_epoch")}
        batch = build_keyed_batch(
            admin, keys, value, base_sequence=self._sequence, transactional=True, **producer_fields
        )
        self._sequence += len(keys)
        request = build_produce_request(admin, partition, bytes(batch.view), admin.name)
        try:
            await admin.request(ApiKey.ADD_PARTITIONS_TO_TXN, added, self.coordinator, (0, 3))
            written = await admin.request(ApiKey.PRODUCE, request, partition, (3, 11))
            if open_s:
                await self._check_describe_apis()
                await self._commit_offset()
                await asyncio.sleep(open_s)
            shape = self.identity | {"committed": committed}
            await admin.request(ApiKey.END_TXN, shape, self.coordinator, (0, 4))
        except KafkaError as error:
            if error.code in _ABORTED and not admin.simulation.invariants.model.may_have_lost:
                admin.check_timeout_was_not_early("a transaction was aborted", begun_s, _TIMEOUT_MS)
            raise
        return int(written.topics[0].partitions[0].base_offset)

    async def _commit_offset(self) -> None:
        """Commit an offset in the transaction; a consumer that requires stable offsets waits."""
        admin = self._admin
        topic = self._partition.topic
        shape = self.identity | {"group_id": admin.name}
        await admin.request(ApiKey.ADD_OFFSETS_TO_TXN, shape, self.coordinator)
        topics = [{"name": topic, "partitions": [{"committed_offset": self._sequence}]}]
        shape |= {"generation_id_or_member_epoch": -1, "topics": topics}
        await admin.request(ApiKey.TXN_OFFSET_COMMIT, shape, admin.group, (0, 4))
        group = {"group_id": admin.name, "topics": [{"name": topic, "partition_indexes": [0]}]}
        shape = {"groups": [group], "require_stable": True}
        unstable = (ErrorCode.UNSTABLE_OFFSET_COMMIT,)
        await admin.request(ApiKey.OFFSET_FETCH, shape, admin.group, (8, 9), allowed=unstable)

    async def _check_describe_apis(self) -> None:
        admin = self._admin
        producer_id = self.identity["producer_id"]
        shape: dict[str, object] = {"transactional_ids": [admin.name]}
        response = await admin.request(ApiKey.DESCRIBE_TRANSACTIONS, shape, self.coordinator)
        admin.check_equal("the producer id", response.transaction_states[0].producer_id, producer_id)
        shape = {
            "state_filters": ["Ongoing"],
            "producer_id_filters": [producer_id],
            "transactional_id_pattern": admin.draws.choice((None, f"{admin.name}.*")),
        }
        await admin.request(ApiKey.LIST_TRANSACTIONS, shape, self.coordinator)
        shape = {"topics": [{"name": self._partition.topic, "partition_indexes": [0]}]}
        response = await admin.request(ApiKey.DESCRIBE_PRODUCERS, shape, self._partition)
        active = response.topics[0].partitions[0].active_producers
        admin.check_equal("the producers", [producer.producer_id for producer in active], [producer_id])


async def run_consecutive_slow_transactions(admin: Admin) -> None:
    """Run transactions that exceed their timeout only together."""
    producer = ScenarioProducer(admin, await admin.create_topic())
    await producer.init_producer_id()
    for _ in range(3):
        await producer.write_transaction([b"k"], b"v", committed=True, open_s=1.5)
    await producer.init_producer_id()


async def commit_and_abort_during_compaction(admin: Admin) -> None:
    """Commit and abort values of some keys, while the brokers compact their topic."""
    config = {"cleanup.policy": "compact", "internal.segment.bytes": 200, "min.cleanable.dirty.ratio": 0.01}
    partition = await admin.create_topic(config=config)
    producer = ScenarioProducer(admin, partition)
    await producer.init_producer_id()
    newest: dict[bytes | None, bytes | None] = {}
    for number in range(6):
        keys = admin.draws.sample([b"a", b"b", b"c", b"d"], 2)
        value = b"%d" % number
        is_committed = admin.draws.random() < 0.6
        await producer.write_transaction(keys, value, committed=is_committed)
        newest |= dict.fromkeys(keys if is_committed else (), value)

    async def read_values() -> dict[bytes | None, bytes | None]:
        return {record.key: record.value for record in (await fetch_all_records(admin, partition)).values()}

    admin.expect_value_at_end_of_trial("the committed values", read_values, newest)


TRANSACTION_SCENARIOS = {
    "long_transactions": run_consecutive_slow_transactions,
    "compacted_transactions": commit_and_abort_during_compaction,
}
"""Every scenario of this file by its id, in a fixed order."""
