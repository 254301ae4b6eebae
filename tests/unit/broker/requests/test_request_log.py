"""The log of requests keeps what matters while clients are idle, and does not hide what it has dropped."""

from uuid import UUID

import pytest

from minikafka.broker.requests.request_journal import ENTRIES_MAX, TRAITS_BYTES_MAX, RequestJournal
from minikafka.broker.requests.request_log import RequestLog
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.codec import RequestHeader, decode_header, encode_request
from minikafka.core.wire.fetch import FetchRequest, FetchResponse
from minikafka.core.wire.primitives import LENGTH_BYTES
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey

ORDERS_ID = UUID(int=7)


@pytest.fixture
def journal() -> RequestJournal:
    return RequestJournal()


@pytest.fixture
def log(journal: RequestJournal) -> RequestLog:
    return RequestLog(journal, {ORDERS_ID: "orders"}.get, lambda _: None)


def write(journal: RequestJournal, client_id: str, topic: str | UUID, broker: int = 1, times: int = 1) -> None:
    """Add Produce requests with acks=0, as they come from a socket."""
    name, topic_id, version = (topic, None, 9) if isinstance(topic, str) else (None, topic, 13)
    request = ProduceRequest(None, 0, 1_000, [ProduceTopic(name, topic_id, [ProducePartition(0, None)])])
    frame = memoryview(b"".join(encode_request(ApiKey.PRODUCE, version, 0, client_id, request)))[LENGTH_BYTES:]
    header = decode_header(frame)
    for _ in range(times):
        journal.add_socket_request(broker, header, frame, request, (), None)


def fetch(journal: RequestJournal, error: ErrorCode = ErrorCode.NONE, times: int = 1) -> None:
    header = RequestHeader(ApiKey.FETCH, 12, 0, "billing", 0)
    for _ in range(times):
        journal.add_in_process_request(1, header, FetchRequest(), FetchResponse(error_code=error), (), 0, None)


def test_idle_fetches_push_out_only_each_other(journal: RequestJournal, log: RequestLog) -> None:
    write(journal, "shop", "orders")
    fetch(journal, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    fetch(journal, times=ENTRIES_MAX + 1)
    write(journal, "shop", "invoices")
    assert len(log) <= ENTRIES_MAX + 3
    assert [log[0].topics, log[-1].topics] == [("orders",), ("invoices",)]
    assert [each.errors for each in log[1:3]] == [(ErrorCode.FETCH_SESSION_ID_NOT_FOUND,), ()]


@pytest.mark.parametrize("topic", ["orders", ORDERS_ID], ids=["name", "id"])
def test_filter_fails_only_if_a_dropped_request_matches(
    journal: RequestJournal, log: RequestLog, topic: str | UUID
) -> None:
    write(journal, "shop", topic, broker=2)
    write(journal, "billing", "invoices", times=ENTRIES_MAX)
    for match in ({"client_id": "shop"}, {"topic": "orders"}, {"api": "Produce", "broker": 2}):
        with pytest.raises(RuntimeError, match="has dropped one that does: Produce from 'shop' to broker 2"):
            log.filter(**match)
    assert len(log.filter(api="Produce")) == ENTRIES_MAX
    for mismatch in ({"topic": "invoices"}, {"broker": 1}, {"api": "Fetch"}, {"faulted": True}):
        assert log.filter(client_id="shop", **mismatch) == []
    log.clear()
    assert log.filter(client_id="shop") == []


def test_filter_fails_for_any_client_once_there_were_too_many_to_remember(
    journal: RequestJournal, log: RequestLog
) -> None:
    for number in range(TRAITS_BYTES_MAX // 10_000 + 1):
        write(journal, f"{number:10000}", "orders")
    write(journal, "shop", "orders")
    assert log.filter(client_id="audit") == []  # nothing has been dropped
    write(journal, "billing", "orders", times=ENTRIES_MAX)
    with pytest.raises(RuntimeError, match="too many different client ids and topics"):
        log.filter(client_id="shop")
    assert log.filter(api="Fetch") == log.filter(broker=2) == []
