"""TxnOffsetCommit and AddOffsetsToTxn: offsets that take effect with the commit marker."""

from typing import Any

import pytest

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.group_stub import topic_label
from tests.unit.broker.apis.transacting import end, init, transacting


async def offering() -> tuple[BrokerStub, tuple[int, int]]:
    """Return a broker that coordinates groups, too, and the producer of `x`."""
    stub = await transacting()
    await stub.create(OFFSETS_TOPIC, [[1]])
    _, producer_id, epoch = await init(stub)
    return stub, (producer_id, epoch)


async def add_group(stub: BrokerStub, producer: tuple[int, int], version: int = 3) -> ErrorCode:
    """Make group `g` part of the transaction."""
    producer_id, epoch = producer
    answer = await stub.ask(
        ApiKey.ADD_OFFSETS_TO_TXN,
        version,
        transactional_id="x",
        producer_id=producer_id,
        producer_epoch=epoch,
        group_id="g",
    )
    return code(answer)


async def commit(
    stub: BrokerStub, producer: tuple[int, int], offset: int, version: int = 3, **member: Any
) -> ErrorCode:
    """Commit an offset of `g` for partition 0 of `t`."""
    partition = {"partition_index": 0, "committed_offset": offset, "committed_metadata": "m"}
    answer = await stub.ask(
        ApiKey.TXN_OFFSET_COMMIT,
        version,
        transactional_id="x",
        group_id="g",
        producer_id=producer[0],
        producer_epoch=producer[1],
        topics=[{**topic_label(stub, "t", version, 6), "partitions": [partition]}],
        **member,
    )
    return code(answer.topics[0].partitions[0])


async def fetched(stub: BrokerStub, *, stable: bool = False) -> tuple[int, ErrorCode]:
    """Return the committed offset, and what is wrong with it."""
    topics = [{"name": "t", "partition_indexes": [0]}]
    answer = await stub.ask(ApiKey.OFFSET_FETCH, 7, group_id="g", topics=topics, require_stable=stable)
    found = answer.topics[0].partitions[0]
    return found.committed_offset, code(found)


@pytest.mark.wide
@pytest.mark.parametrize("committed", [True, False])
@pytest.mark.parametrize("version", registered(ApiKey.TXN_OFFSET_COMMIT))
async def test_transactional_offset_is_visible_only_after_the_commit_marker(version: int, committed: bool) -> None:
    stub, producer = await offering()
    assert await add_group(stub, producer) is ErrorCode.NONE
    assert await commit(stub, producer, 5, version) is ErrorCode.NONE
    assert await fetched(stub) == (-1, ErrorCode.NONE)
    assert await fetched(stub, stable=True) == (-1, ErrorCode.UNSTABLE_OFFSET_COMMIT)
    await end(stub, producer, committed=committed)
    await stub.run_spawned()
    assert await fetched(stub, stable=True) == (5 if committed else -1, ErrorCode.NONE)
    stub.close()


async def test_txn_offset_commit_version_5_succeeds_without_add_offsets_to_txn() -> None:
    """See KIP-890."""
    stub, producer = await offering()
    assert await commit(stub, producer, 5, 5) is ErrorCode.NONE
    await end(stub, producer, version=5)
    await stub.run_spawned()
    assert await fetched(stub, stable=True) == (5, ErrorCode.NONE)
    stub.close()


@pytest.mark.parametrize("version", [each for each in registered(ApiKey.TXN_OFFSET_COMMIT) if each < 5])
async def test_txn_offset_commit_without_add_offsets_to_txn_is_rejected(version: int) -> None:
    """Its partition would never get a marker. From version 4 on, the producer can abort (KIP-890)."""
    stub, producer = await offering()
    refusal = ErrorCode.TRANSACTION_ABORTABLE if version >= 4 else ErrorCode.INVALID_TXN_STATE
    assert await commit(stub, producer, 5, version) is refusal
    assert await fetched(stub, stable=True) == (-1, ErrorCode.NONE)
    stub.close()


async def test_partition_verification_can_be_disabled_dynamically() -> None:
    stub, producer = await offering()
    assert await commit(stub, producer, 5) is not ErrorCode.NONE
    name = "transaction.partition.verification.enable"
    change = {"name": name, "config_operation": 0, "value": "false"}
    resource = {"resource_type": 4, "resource_name": "", "configs": [change]}
    await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)
    assert await commit(stub, producer, 5) is ErrorCode.NONE
    stub.close()


async def test_txn_offset_commit_from_a_former_member_is_rejected() -> None:
    """See KIP-447."""
    stub, producer = await offering()
    await add_group(stub, producer)
    gone = {"generation_id_or_member_epoch": 3, "member_id": "gone"}
    assert await commit(stub, producer, 5, **gone) is ErrorCode.ILLEGAL_GENERATION
    stub.close()


@pytest.mark.parametrize(("version", "refusal"), [(5, ErrorCode.ILLEGAL_GENERATION), (6, ErrorCode.GROUP_ID_NOT_FOUND)])
async def test_commit_to_an_unknown_group_gets_illegal_generation_in_v5_and_group_id_not_found_in_v6(
    version: int, refusal: ErrorCode
) -> None:
    """Producers know GROUP_ID_NOT_FOUND since KIP-1319."""
    stub, producer = await offering()
    gone = {"generation_id_or_member_epoch": 3, "member_id": "gone"}
    assert await commit(stub, producer, 5, version, **gone) is refusal
    stub.close()


async def test_new_group_coordinator_reloads_pending_transactional_offsets() -> None:
    stub, producer = await offering()
    await add_group(stub, producer)
    await commit(stub, producer, 5)
    partition = stub.hosted(OFFSETS_TOPIC)
    stub.groups._partitions.clear()
    stub.groups.on_partition_role_change(partition)
    assert await fetched(stub, stable=True) == (-1, ErrorCode.UNSTABLE_OFFSET_COMMIT)
    await end(stub, producer)
    await stub.run_spawned()
    assert await fetched(stub, stable=True) == (5, ErrorCode.NONE)
    stub.groups._partitions.clear()
    stub.groups.on_partition_role_change(partition)
    assert await fetched(stub, stable=True) == (5, ErrorCode.NONE)
    stub.close()
