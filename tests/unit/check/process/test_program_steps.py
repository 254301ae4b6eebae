"""What the steps show of requests, responses and lines."""

from __future__ import annotations

from itertools import count
from types import SimpleNamespace
from typing import Any

from minikafka.base.errors import ErrorCode
from minikafka.check.application_run import Position
from minikafka.check.input_records import record_names
from minikafka.check.process.program_steps import OUTPUT, ProgramSteps
from minikafka.records.batch_builder import build_batch
from minikafka.records.record_parser import DecodedRecord
from minikafka.requests.fault_rule import FaultRule
from minikafka.wire.produce import (
    ProducePartition,
    ProducePartitionResult,
    ProduceRequest,
    ProduceResponse,
    ProduceTopic,
    ProduceTopicResult,
)
from minikafka.wire.versions import ApiKey

LOST: Any = [SimpleNamespace(rule=FaultRule("Produce", drop=True, after=True))]


def fresh(*, prints: bool = False) -> ProgramSteps:
    """Return the steps of a program that reads `orders`; a second passes with each look."""
    seconds = count(1.0)
    names = record_names(["order"])
    return ProgramSteps(lambda: next(seconds), names, ["orders"], lambda _: None, prints=prints)


def produce(*values: bytes) -> ProduceRequest:
    """Return a request that writes invoices."""
    records = [DecodedRecord(0, 0, None, value, ()) for value in values]
    batch = build_batch(records)
    return ProduceRequest(
        None, -1, 1000, [ProduceTopic("invoices", None, [ProducePartition(0, batch.view)])]
    )


def response(code: ErrorCode = ErrorCode.NONE, offset: int = 0) -> ProduceResponse:
    """Return a response for one partition of invoices."""
    result = ProducePartitionResult(0, code, offset)
    return ProduceResponse([ProduceTopicResult("invoices", None, [result])])


def kinds(steps: ProgramSteps) -> list[str]:
    """Return the kinds of the steps."""
    return [step.kind for step in steps.steps]


def test_each_result_of_a_request_has_its_own_offset() -> None:
    """Records without the name of an input record are no results."""
    steps = fresh()
    steps.answered(1, ApiKey.PRODUCE, produce(b"order-1", b"hello", b"order-2"), response(), ())
    stored = [step for step in steps.steps if step.kind == "acknowledged"]
    assert [(step.records, step.position) for step in stored] == [
        (("order-1",), Position("invoices", 0, 0)),
        (("order-2",), Position("invoices", 0, 2)),
    ]
    assert steps.stored["invoices"] == {"order-1": 1, "order-2": 1}
    assert not steps.idempotent


def test_retry_after_a_lost_response_is_the_same_result() -> None:
    """A result that is sent again after its acknowledgement is another one."""
    steps = fresh()
    steps.answered(1, ApiKey.PRODUCE, produce(b"order-1"), None, LOST)
    steps.answered(1, ApiKey.PRODUCE, produce(b"order-1"), response(), ())
    assert kinds(steps) == ["sent", "fault", "acknowledged"]
    steps.answered(1, ApiKey.PRODUCE, produce(b"order-1"), response(), ())
    assert [step.number for step in steps.steps if step.kind == "sent"] == [1, 2]


def test_errors_are_refusals_unless_producers_retry_them() -> None:
    """A retry that fails again adds nothing."""
    steps = fresh()
    for code in (ErrorCode.NOT_LEADER_OR_FOLLOWER,) * 2 + (ErrorCode.INVALID_RECORD,):
        steps.answered(1, ApiKey.PRODUCE, produce(b"order-1"), response(code), ())
    assert kinds(steps) == ["sent", "fault", "refused"]


def test_request_of_a_dead_process_comes_before_its_end() -> None:
    """The broker may read it from the socket after the kill."""
    steps = fresh()
    steps.add("received", position=Position("orders", 0, 0))
    steps.ended("killed")
    place = SimpleNamespace(partition_index=0, committed_offset=1, error_code=0)
    offsets = SimpleNamespace(topics=[SimpleNamespace(name="orders", partitions=[place])])
    steps.answered(1, ApiKey.OFFSET_COMMIT, offsets, offsets, ())
    steps.started()
    assert kinds(steps) == ["received", "committed", "killed", "started"]
    assert steps.steps[1].at_s == steps.steps[2].at_s
    assert steps.committed == {("orders", 0): 1}


def test_offsets_of_a_transaction_count_when_it_is_committed() -> None:
    """Those of an aborted one never do."""
    steps = fresh()
    place = SimpleNamespace(partition_index=0, committed_offset=1, error_code=0)
    topics = [SimpleNamespace(name="orders", partitions=[place])]
    for committed in (False, True):
        offsets = SimpleNamespace(transactional_id="shop", topics=topics)
        steps.answered(1, ApiKey.TXN_OFFSET_COMMIT, offsets, offsets, ())
        assert not steps.committed
        end = SimpleNamespace(transactional_id="shop", committed=committed)
        steps.answered(1, ApiKey.END_TXN, end, SimpleNamespace(error_code=0), ())
    assert steps.committed == {("orders", 0): 1}


def test_lines_are_results_only_if_there_are_no_topics_with_results() -> None:
    """A program may also log what it works on."""
    steps = fresh(prints=True)
    steps.line(b"started")
    steps.line(b"charged order-1")
    assert steps.stored[OUTPUT] == {"order-1": 1}
    assert list(map(str, steps.lines["order-1"])) == ["line 2"]
    silent = fresh()
    silent.line(b"charged order-1")
    assert not silent.steps
