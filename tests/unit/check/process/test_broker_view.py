"""What the steps show of requests and responses."""

from itertools import count
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.check.observation.application_run import KafkaUsage, Position
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import DELIVERIES_MAX, ClientRequestObserver
from minikafka.core.base.errors import ErrorCode
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import (
    ProducePartition,
    ProducePartitionResult,
    ProduceRequest,
    ProduceResponse,
    ProduceTopic,
    ProduceTopicResult,
)
from minikafka.core.wire.versions import ApiKey

LOST: Any = [SimpleNamespace(rule=FaultRule("Produce", drop=True, after=True))]


def fresh() -> tuple[StepRecorder, ClientRequestObserver]:
    """Return the steps of a program that reads `orders`; a second passes with each look."""
    seconds = count(1.0)
    steps = StepRecorder(lambda: next(seconds), ["orders"], usage=KafkaUsage(sees_calls=False))
    return steps, ClientRequestObserver(steps)


def answer(view: ClientRequestObserver, api: int, request: Any, response: Any, faults: Any) -> None:
    """Show the view a request to broker 1, and its response."""
    header: Any = SimpleNamespace(api_key=api, client_id="worker")
    view.add_socket_request(1, header, memoryview(b""), request, None, response, faults)


def produce(*values: bytes) -> ProduceRequest:
    """Return a request that writes invoices."""
    records = [DecodedRecord(0, 0, None, value, ()) for value in values]
    batch = build_batch(records)
    return ProduceRequest(None, -1, 1000, [ProduceTopic("invoices", None, [ProducePartition(0, batch.view)])])


def response(code: ErrorCode = ErrorCode.NONE, offset: int = 0) -> ProduceResponse:
    """Return a response for one partition of invoices."""
    result = ProducePartitionResult(0, code, offset)
    return ProduceResponse([ProduceTopicResult("invoices", None, [result])])


def kinds(steps: StepRecorder) -> list[str]:
    """Return the kinds of the steps."""
    return [step.kind for step in steps.steps]


def test_each_record_of_a_produce_request_is_recorded_with_its_own_offset() -> None:
    """The broker names only the offset of the first one."""
    steps, view = fresh()
    answer(view, ApiKey.PRODUCE, produce(b"order-1", b"hello", b"order-2"), response(), ())
    stored = [step for step in steps.steps if step.kind == "acknowledged"]
    assert [(steps.sent[step.number][1].value, step.position) for step in stored] == [
        (b"order-1", Position("invoices", 0, 0)),
        (b"hello", Position("invoices", 0, 1)),
        (b"order-2", Position("invoices", 0, 2)),
    ]
    assert steps.usage.written == ["invoices"]
    assert not steps.usage.idempotent


def test_produce_retried_after_a_lost_response_is_recorded_as_one_result() -> None:
    """A result that is sent again after its acknowledgement is another one."""
    steps, view = fresh()
    answer(view, ApiKey.PRODUCE, produce(b"order-1"), None, LOST)
    answer(view, ApiKey.PRODUCE, produce(b"order-1"), response(), ())
    assert kinds(steps) == ["sent", "fault", "acknowledged"]
    answer(view, ApiKey.PRODUCE, produce(b"order-1"), response(), ())
    assert [step.number for step in steps.steps if step.kind == "sent"] == [1, 2]


@pytest.mark.parametrize(("sequence", "timestamp_ms", "results"), [(0, 5, 1), (1, 0, 1), (1, 5, 2)])
def test_idempotent_write_is_a_new_one_if_its_sequence_and_its_time_differ(sequence, timestamp_ms, results) -> None:
    """An application that sends again after its own timeout must not look like a library that renumbers."""
    steps, view = fresh()
    for number, at_ms in ((0, 0), (sequence, timestamp_ms)):
        records = [DecodedRecord(0, at_ms, None, b"order-1", ())]
        batch = build_batch(records, producer_id=7, producer_epoch=0, base_sequence=number)
        request = ProduceRequest(None, -1, 1000, [ProduceTopic("invoices", None, [ProducePartition(0, batch.view)])])
        answer(view, ApiKey.PRODUCE, request, None, ())
    assert kinds(steps).count("sent") == results


def test_only_non_retriable_produce_errors_are_recorded_as_refused_writes() -> None:
    """A retry that fails again adds nothing."""
    steps, view = fresh()
    for code in (ErrorCode.NOT_LEADER_OR_FOLLOWER,) * 2 + (ErrorCode.INVALID_RECORD,):
        answer(view, ApiKey.PRODUCE, produce(b"order-1"), response(code), ())
    assert kinds(steps) == ["sent", "fault", "refused"]


def test_offset_commit_arriving_after_its_process_was_killed_is_ordered_before_the_kill() -> None:
    """The broker may read it from the socket after the kill."""
    steps, view = fresh()
    steps.add_step("received", position=Position("orders", 0, 0))
    steps.add_process_exit("killed")
    place = SimpleNamespace(partition_index=0, committed_offset=1, error_code=0)
    offsets = SimpleNamespace(topics=[SimpleNamespace(name="orders", partitions=[place])])
    answer(view, ApiKey.OFFSET_COMMIT, offsets, offsets, ())
    steps.add_process_start()
    assert kinds(steps) == ["received", "committed", "killed", "started"]
    assert steps.steps[1].at_s == steps.steps[2].at_s
    assert steps.committed == {("orders", 0): 1}


def test_transactional_offsets_count_as_committed_once_the_transaction_commits() -> None:
    """Those of an aborted one never do."""
    steps, view = fresh()
    place = SimpleNamespace(partition_index=0, committed_offset=1, error_code=0)
    topics = [SimpleNamespace(name="orders", partitions=[place])]
    for committed in (False, True):
        offsets = SimpleNamespace(producer_id=7, producer_epoch=0, topics=topics)
        answer(view, ApiKey.TXN_OFFSET_COMMIT, offsets, offsets, ())
        assert not steps.committed
        end = SimpleNamespace(producer_id=7, producer_epoch=0, committed=committed)
        answer(view, ApiKey.END_TXN, end, SimpleNamespace(error_code=0), ())
    assert steps.committed == {("orders", 0): 1}


def test_offsets_of_a_fenced_transaction_are_not_committed_with_the_next_transaction():
    steps, view = fresh()
    for epoch in (0, 1):
        place = SimpleNamespace(partition_index=0, committed_offset=5 - epoch, error_code=0)
        topics = [SimpleNamespace(name="orders", partitions=[place])]
        request = SimpleNamespace(
            transactional_id="shop", producer_id=7, producer_epoch=epoch, topics=topics, committed=True
        )
        answer(view, ApiKey.TXN_OFFSET_COMMIT, request, request, ())
    answer(view, ApiKey.END_TXN, request, SimpleNamespace(error_code=0), ())
    assert [step.position.offset for step in steps.steps if step.kind == "committed"] == [4]


def test_refetching_the_same_record_counts_as_activity_only_while_retries_are_expected() -> None:
    """It may wait for a lock. A record that cannot be parsed is not awaited."""
    steps, view = fresh()
    for _ in range(DELIVERIES_MAX + 1):
        view._record_fetched_offset_range(("orders", 0), 0, 0)
    assert len(steps.steps) == DELIVERIES_MAX
    active_s = view.active_s
    assert active_s > steps.steps[-1].at_s
    view.awaits_retries = False
    view._record_fetched_offset_range(("orders", 0), 0, 0)
    assert view.active_s == active_s


def test_records_before_the_fetch_offset_are_not_counted_as_delivered() -> None:
    """The broker sends their batch, but the client skips them."""
    steps, view = fresh()
    batch = build_batch([DecodedRecord(n, 0, None, b"order", ()) for n in range(3)])
    part = SimpleNamespace(index=0, fetch_offset=2, batches=[batch])
    topics = [SimpleNamespace(name="orders", partitions=[part])]
    fetch = SimpleNamespace(topics=topics, min_bytes=1, isolation_level=0)
    answer(view, ApiKey.FETCH, fetch, fetch, ())
    assert list(view.received) == [Position("orders", 0, 2)]
    assert kinds(steps).count("received") == 1


def test_unknown_topic_is_recorded_as_missing_unless_the_client_auto_creates_it() -> None:
    """The run is then repeated with the topic. A topic that a producer asked for is created in time."""
    _, view = fresh()
    for name, creates in (("retry", False), ("invoices", True)):
        for code in (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NONE):
            topics = [SimpleNamespace(name=name, error_code=code)]
            metadata = SimpleNamespace(topics=topics, allow_auto_topic_creation=creates)
            answer(view, ApiKey.METADATA, metadata, metadata, ())
    assert list(view.missing) == ["retry"]


def test_topic_whose_offsets_are_fetched_for_no_partition_is_an_input_topic() -> None:
    """kafka-go sends this request if the topic was missing when it joined its group."""
    _, view = fresh()
    request = SimpleNamespace(topics=[SimpleNamespace(name="payments", partition_indexes=[])])
    answer(view, ApiKey.OFFSET_FETCH, request, SimpleNamespace(topics=[]), ())
    assert list(view.subscribed) == ["payments"]


@pytest.mark.parametrize(
    ("client", "missing"), [("worker@host (github.com/segmentio/kafka-go)", ["invoices"]), ("sarama", [])]
)
def test_topic_that_a_request_creates_stays_missing_if_the_client_gave_up(client: str, missing: list[str]) -> None:
    steps, view = fresh()
    steps.usage.client = client
    request = SimpleNamespace(topics=["invoices"], allow_auto_topic_creation=True)
    for code in (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NONE):
        topics = [SimpleNamespace(name="invoices", error_code=code)]
        answer(view, ApiKey.METADATA, request, SimpleNamespace(topics=topics), ())
    assert list(view.missing) == missing


@pytest.mark.parametrize(
    ("names", "is_found"), [(["contentType", "spring_json_header_types"], True), (["contentType"], False)]
)
def test_spring_cloud_stream_is_recognized_by_the_headers_of_its_results(names: list[str], is_found: bool) -> None:
    steps, view = fresh()
    batch = build_batch([DecodedRecord(0, 0, None, b"order-1", [(name, b"") for name in names])])
    request = ProduceRequest(None, -1, 1000, [ProduceTopic("invoices", None, [ProducePartition(0, batch.view)])])
    answer(view, ApiKey.PRODUCE, request, response(), ())
    assert ("spring-cloud-stream" in steps.usage.client) == is_found
