"""Scenarios with transactions: in a compacted topic, and for most of their timeout."""

from __future__ import annotations

import asyncio
from typing import Any

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.versions import ApiKey
from minikafka.selftest.admin.admin_client import (
    Admin,
    Coordinator,
    batch_of_keys,
    produce_of,
    read_all,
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

    def __init__(self, admin: Admin, place: TopicPartition) -> None:
        self._admin = admin
        self._place = place
        self.coordinator = Coordinator(admin.name, 1)
        self.who: dict[str, Any] = {
            "transactional_id": admin.name,
            "producer_id": -1,
            "producer_epoch": -1,
        }
        self._sequence = 0

    async def initialize(self) -> None:
        """Get a producer id, or the next epoch of the present one (KIP-360)."""
        shape = self.who | {"transaction_timeout": _TIMEOUT_MS}
        found = await self._admin.ask(ApiKey.INIT_PRODUCER_ID, shape, self.coordinator, 3)
        self.who |= {"producer_id": found.producer_id, "producer_epoch": found.producer_epoch}
        self._sequence = 0

    async def transact(
        self, keys: list[bytes], value: bytes, *, committed: bool, open_s: float = 0.0
    ) -> int:
        """Write one batch in a transaction, and return its offset. Only its timeout may abort it (A2)."""
        admin = self._admin
        place = self._place
        begun_s = self._admin.simulation.now
        added = {f"v3_and_below_{name}": each for name, each in self.who.items()}
        added["v3_and_below_topics"] = [{"name": place.topic, "partitions": [0]}]
        identity = {name: self.who[name] for name in ("producer_id", "producer_epoch")}
        batch = batch_of_keys(
            admin, keys, value, base_sequence=self._sequence, transactional=True, **identity
        )
        self._sequence += len(keys)
        request = produce_of(admin, place, bytes(batch.view), admin.name)
        try:
            await admin.ask(ApiKey.ADD_PARTITIONS_TO_TXN, added, self.coordinator, (0, 3))
            written = await admin.ask(ApiKey.PRODUCE, request, place, (3, 11))
            if open_s:
                await self._describe()
                await self._commit_offset()
                await asyncio.sleep(open_s)
            shape = self.who | {"committed": committed}
            await admin.ask(ApiKey.END_TXN, shape, self.coordinator, (0, 4))
        except KafkaError as error:
            if error.code in _ABORTED and not admin.simulation.invariants.model.may_have_lost:
                admin.require_patience("a transaction was aborted", begun_s, _TIMEOUT_MS)
            raise
        return int(written.topics[0].partitions[0].base_offset)

    async def _commit_offset(self) -> None:
        """Commit an offset in the transaction; a consumer that requires stable offsets waits."""
        admin = self._admin
        topic = self._place.topic
        shape = self.who | {"group_id": admin.name}
        await admin.ask(ApiKey.ADD_OFFSETS_TO_TXN, shape, self.coordinator)
        topics = [{"name": topic, "partitions": [{"committed_offset": self._sequence}]}]
        shape |= {"generation_id": -1, "topics": topics}
        await admin.ask(ApiKey.TXN_OFFSET_COMMIT, shape, admin.group, (0, 4))
        group = {"group_id": admin.name, "topics": [{"name": topic, "partition_indexes": [0]}]}
        shape = {"groups": [group], "require_stable": True}
        unstable = (ErrorCode.UNSTABLE_OFFSET_COMMIT,)
        await admin.ask(ApiKey.OFFSET_FETCH, shape, admin.group, (8, 9), allowed=unstable)

    async def _describe(self) -> None:
        admin = self._admin
        producer_id = self.who["producer_id"]
        shape: dict[str, object] = {"transactional_ids": [admin.name]}
        found = await admin.ask(ApiKey.DESCRIBE_TRANSACTIONS, shape, self.coordinator)
        admin.require("the producer id", found.transaction_states[0].producer_id, producer_id)
        shape = {
            "state_filters": ["Ongoing"],
            "producer_id_filters": [producer_id],
            "transactional_id_pattern": admin.draws.choice((None, f"{admin.name}.*")),
        }
        await admin.ask(ApiKey.LIST_TRANSACTIONS, shape, self.coordinator)
        shape = {"topics": [{"name": self._place.topic, "partition_indexes": [0]}]}
        found = await admin.ask(ApiKey.DESCRIBE_PRODUCERS, shape, self._place)
        active = found.topics[0].partitions[0].active_producers
        admin.require("the producers", [each.producer_id for each in active], [producer_id])


async def long_transactions(admin: Admin) -> None:
    """Run transactions that exceed their timeout only together."""
    producer = ScenarioProducer(admin, await admin.create_topic())
    await producer.initialize()
    for _ in range(3):
        await producer.transact([b"k"], b"v", committed=True, open_s=1.5)
    await producer.initialize()


async def compacted_transactions(admin: Admin) -> None:
    """Commit and abort values of some keys, while the brokers compact their topic."""
    config = {
        "cleanup.policy": "compact",
        "internal.segment.bytes": 200,
        "min.cleanable.dirty.ratio": 0.01,
    }
    place = await admin.create_topic(config=config)
    producer = ScenarioProducer(admin, place)
    await producer.initialize()
    newest: dict[bytes | None, bytes | None] = {}
    for number in range(6):
        keys = admin.draws.sample([b"a", b"b", b"c", b"d"], 2)
        value = b"%d" % number
        is_committed = admin.draws.random() < 0.6
        await producer.transact(keys, value, committed=is_committed)
        newest |= dict.fromkeys(keys if is_committed else (), value)

    async def values() -> dict[bytes | None, bytes | None]:
        return {each.key: each.value for each in (await read_all(admin, place)).values()}

    admin.confirm("the committed values", values, newest)


TRANSACTION_SCENARIOS = (long_transactions, compacted_transactions)
"""Every scenario of this file, in a fixed order."""
