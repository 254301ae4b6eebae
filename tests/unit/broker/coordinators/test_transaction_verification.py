"""A leader verifies a transaction with the coordinator before it appends the first batch."""

import asyncio
from typing import Any, cast

import pytest

from minikafka.broker.apis.k00_produce import produce
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.transaction_verification import transaction_to_verify
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.metadata_records import PartitionChanged
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub
from tests.support.builders import batch_of, record
from tests.unit.broker.apis.transacting import add, end, init, marks, transacting
from tests.unit.core.transactions.desk import refusal

T0 = TopicPartition("t", 0)


async def outcome(stub: BrokerStub, producer: tuple[int, int], version: int, name: str = "x") -> ErrorCode:
    """Return the verification result of partition 0 for a Produce of this version."""
    asked = transaction_to_verify(stub.hosted("t"), *producer)
    assert asked is not None
    refusals = await stub.transaction_verifier.verify_with_coordinator(name, [asked], version)
    found = refusals.get(T0)
    return ErrorCode.NONE if found is None else found.code


@pytest.mark.parametrize(
    ("version", "want"),
    [(10, ErrorCode.INVALID_TXN_STATE), (11, ErrorCode.TRANSACTION_ABORTABLE), (12, ErrorCode.NONE)],
)
async def test_produce_adds_its_partition_to_the_transaction_only_from_v12(version: int, want: ErrorCode) -> None:
    """See KIP-890."""
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    assert await outcome(stub, (producer_id, epoch), version) is want
    await add(stub, (producer_id, epoch), 0)
    assert await outcome(stub, (producer_id, epoch), version) is ErrorCode.NONE
    stub.close()


async def test_verification_rejects_fenced_and_unknown_producers() -> None:
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    await init(stub)
    old = await outcome(stub, (producer_id, epoch), 11)
    assert old is ErrorCode.INVALID_PRODUCER_EPOCH
    assert await outcome(stub, (9, 0), 11) is ErrorCode.INVALID_PRODUCER_ID_MAPPING
    stub.close()


async def test_a_producer_with_an_older_epoch_than_the_log_is_fenced_at_once() -> None:
    """The log fences the producer without the coordinator, which might ask it to retry."""
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    partition = stub.hosted("t")
    assert partition.leader is not None
    now_ms = stub.clock.wall_ms()
    batch = build_marker(producer_id, epoch + 1, EndTransactionMarker(False, 0), now_ms)
    partition.leader.append(batch, -1, now_ms)
    old = await outcome(stub, (producer_id, epoch), 12)
    assert old is ErrorCode.INVALID_PRODUCER_EPOCH
    stub.close()


async def transactional_batch(
    stub: BrokerStub, producer: tuple[int, int], sequence: int, version: int, value: bytes = b""
) -> ErrorCode:
    """Produce one batch of `x` to partition 0 of `t`; return the error code."""
    batch = build_batch(
        [record(value=value)],
        producer_id=producer[0],
        producer_epoch=producer[1],
        base_sequence=sequence,
        transactional=True,
    )
    request = ProduceRequest("x", 1, 1_000, [ProduceTopic("t", None, [ProducePartition(0, batch.view)])])
    answer = produce(request, RequestContext(cast("Any", stub), version, "test", 1, 0))
    if isinstance(answer, Deferred):
        await stub.run_spawned()
        answer = answer.result()
    assert answer is not None
    return ErrorCode(answer.topics[0].partitions[0].error_code)


async def test_transaction_verification_precedes_record_validation() -> None:
    """Otherwise a large record would hide that the partition was not added."""
    stub = await transacting()
    _, *producer = await init(stub)
    large = bytes(2_000_000)
    first = await transactional_batch(stub, (producer[0], 0), 0, 11, large)
    assert first is ErrorCode.TRANSACTION_ABORTABLE
    await add(stub, (producer[0], 0), 0)
    second = await transactional_batch(stub, (producer[0], 0), 0, 11, large)
    assert second is ErrorCode.MESSAGE_TOO_LARGE
    stub.close()


async def test_next_batch_gets_out_of_order_sequence_until_the_one_that_failed_verification_is_resent() -> None:
    """The producer could never write the refused one otherwise (KIP-890)."""
    stub = await transacting()
    _, *ids = await init(stub)
    producer = ids[0], ids[1]
    out_of_order = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    refused = await transactional_batch(stub, producer, 0, 11)
    assert refused is ErrorCode.TRANSACTION_ABORTABLE
    await add(stub, producer, 0)
    found = [await transactional_batch(stub, producer, each, 11) for each in (1, 0, 1)]
    assert found == [out_of_order, ErrorCode.NONE, ErrorCode.NONE]
    stub.close()


async def test_produce_succeeds_while_the_previous_transaction_is_still_completing() -> None:
    """The broker asks the coordinator again, and the marker of the last one changes nothing."""
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    assert await transactional_batch(stub, (producer_id, epoch), 0, 12) is ErrorCode.NONE
    await end(stub, (producer_id, epoch), version=5)
    next_one = asyncio.get_running_loop().create_task(transactional_batch(stub, (producer_id, epoch + 1), 0, 12))
    while not next_one.done():
        await asyncio.sleep(0)
        stub.clock.advance(1)
        stub.purgatory._on_timer()
    assert next_one.result() is ErrorCode.NONE
    assert marks(stub) == [(producer_id, epoch + 1, True)]
    stub.close()


async def test_produce_version_12_adds_the_partition_even_with_verification_disabled() -> None:
    """Without the coordinator the transaction would have no marker in the partition."""
    stub = await transacting()
    _, *ids = await init(stub)
    name = "transaction.partition.verification.enable"
    change = {"name": name, "config_operation": 0, "value": "false"}
    resource = {"resource_type": 4, "resource_name": "", "configs": [change]}
    await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)
    assert await transactional_batch(stub, (ids[0], ids[1]), 0, 12) is ErrorCode.NONE
    await end(stub, (ids[0], ids[1]), version=5)
    await stub.run_spawned()
    assert marks(stub) == [(ids[0], ids[1] + 1, True)]
    stub.close()


async def test_missing_coordinator_gets_retriable_not_enough_replicas() -> None:
    """Every producer retries this error."""
    stub = BrokerStub()
    await stub.create("t", [[1]])
    assert await outcome(stub, (7, 0), 11) is ErrorCode.NOT_ENOUGH_REPLICAS
    stub.close()


async def test_verification_fails_with_invalid_txn_state_if_an_abort_marker_is_written_meanwhile() -> None:
    """Otherwise the batch would start a hanging transaction."""
    stub = await transacting()
    partition = stub.hosted("t")
    asked = transaction_to_verify(partition, 7, 0)
    assert asked is not None
    asked.check_not_ended()
    assert partition.leader is not None
    batch = build_marker(7, 0, EndTransactionMarker(False, 0), stub.clock.wall_ms())
    partition.leader.append(batch, -1, stub.clock.wall_ms())
    assert refusal(asked.check_not_ended) is ErrorCode.INVALID_TXN_STATE
    stub.close()


def lead(stub: BrokerStub, leader: int) -> None:
    """Let a replica of partition 0 of `moved` lead it."""
    topic = stub.image.topics["moved"]
    now = topic.partitions[0]
    epochs = now.leader_epoch + 1, now.partition_epoch + 1
    stub.replay((PartitionChanged(topic.topic_id, 0, now.isr, leader, *epochs),))


async def test_verification_fails_with_invalid_txn_state_if_an_abort_marker_is_replicated_meanwhile() -> None:
    """The leader changes twice while the coordinator is asked, and the transaction ends."""
    stub = await transacting()
    await stub.create("moved", [[1, 2]])
    partition = stub.hosted("moved")
    asked = transaction_to_verify(partition, 7, 0)
    assert asked is not None
    lead(stub, 2)
    asked.check_not_ended()  # the append fails, as this broker does not lead
    marker = build_marker(7, 0, EndTransactionMarker(False, 0), stub.clock.wall_ms())
    partition.log.append_as_follower([marker])
    lead(stub, 1)
    assert refusal(asked.check_not_ended) is ErrorCode.INVALID_TXN_STATE
    stub.close()


@pytest.mark.parametrize("version", [11, 12])
async def test_broker_that_becomes_partition_leader_mid_produce_rejects_the_unverified_batch(version: int) -> None:
    """The batch could start a hanging transaction."""
    stub = await transacting()
    await stub.create("moved", [[1, 2]])
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 0)
    lead(stub, 2)
    batches = [
        batch_of(1, producer_id=producer_id, producer_epoch=epoch, base_sequence=0, transactional=True)
        for _ in range(2)
    ]
    topics = [
        ProduceTopic(name, None, [ProducePartition(0, batch.view)])
        for name, batch in zip(("t", "moved"), batches, strict=True)
    ]
    context = RequestContext(cast("Any", stub), version, "test", 1, 0)
    answer = produce(ProduceRequest("x", 1, 1_000, topics), context)
    assert isinstance(answer, Deferred)
    lead(stub, 1)
    await stub.run_spawned()
    response = answer.result()
    assert response is not None
    codes = [topic.partitions[0].error_code for topic in response.topics]
    assert codes == [ErrorCode.NONE, ErrorCode.NOT_LEADER_OR_FOLLOWER]
    assert list(stub.hosted("moved").log.batches()) == []
    stub.close()


async def test_batches_keep_their_order_during_verification() -> None:
    """The coordinator's response for the first batch arrives last."""
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 0)
    real, held = stub.request, asyncio.Event()

    def request(api_key: int, version: int, asked: object) -> Deferred[Any]:
        """Hold back the first answer."""
        setattr(stub, "request", real)  # noqa: B010 - a stub
        answer, late = real(api_key, version, asked), Deferred[Any]()

        async def pass_on() -> None:
            await held.wait()
            late.set_result(answer.result())

        stub.asked.append(asyncio.get_running_loop().create_task(pass_on()))
        return late

    setattr(stub, "request", request)  # noqa: B010 - a stub
    for sequence in range(3):
        batch = batch_of(1, producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence, transactional=True)
        topic = ProduceTopic("t", None, [ProducePartition(0, batch.view)])
        context = RequestContext(cast("Any", stub), 11, "test", 1, 0)
        produce(ProduceRequest("x", 1, 1_000, [topic]), context)
    running = asyncio.get_running_loop().create_task(stub.run_spawned())
    for _ in range(30):
        await asyncio.sleep(0)
    assert list(stub.hosted("t").log.batches()) == []
    held.set()
    await running
    found = [each.base_sequence for each in stub.hosted("t").log.batches()]
    assert (found, stub.transaction_verifier.has_pending_batch((1, "x"))) == ([0, 1, 2], False)
    stub.close()
