"""Delayed fetches: when they complete, and what they return."""

from collections.abc import Iterator
from typing import Any

import pytest

from minikafka.broker.apis import k01_fetch
from minikafka.broker.replicas.record_deletion import delete_records
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse, FetchResponse
from tests.support.replica_cell import BROKER_EPOCH, Cell, asked, by_id

WAIT_MS = 500
ABSENT = 7  # a topic's number


@pytest.fixture
def cell() -> Iterator[Cell]:
    """Broker 1 leads two partitions of `t` alone, and one of `shared` with broker 2, unfollowed."""
    made = Cell()
    made.create(replicas=(1,), partitions=2)
    made.create("shared", number=1, replicas=(1, 2), run=False)
    made.apply(1)
    yield made
    made.close()


def fetch(cell: Cell, *partitions: Any, number: int = 0, **fields: Any) -> Any:
    """Send a fetch to broker 1 that waits for one byte, up to half a second."""
    given = {"max_wait_ms": WAIT_MS, "min_bytes": 1, **fields}
    return cell[1].fetch(topics=by_id(*partitions, number=number), **given)


def told(response: FetchResponse) -> list[FetchPartitionResponse]:
    """Return the partitions of an answer in their order."""
    return [*topic.partitions for topic in response.topics]


def sizes(response: FetchResponse) -> list[tuple[int, int]]:
    """Return index and number of batches of each partition."""
    return [(partition.index, len(partition.batches)) for partition in told(response)]


# --- when ---


def test_append_completes_a_delayed_fetch(cell: Cell) -> None:
    """A fetch waits for the append; without a session, its response lists every partition."""
    answer = fetch(cell, asked(0), asked(0, index=1))
    cell.loop.advance(WAIT_MS - 1)
    assert not answer.done
    cell[1].produce(b"a", index=1)
    assert sizes(answer.result()) == [(0, 0), (1, 1)]


def test_fetch_waits_until_min_bytes_are_there(cell: Cell) -> None:
    """A smaller response is sent only when `max_wait_ms` has passed."""
    cell[1].produce(b"a")
    size = next(cell[1].partition().log.batches()).size
    both = fetch(cell, asked(0), min_bytes=2 * size)
    more = fetch(cell, asked(0), min_bytes=3 * size)
    assert not both.done
    cell[1].produce(b"b")
    assert sizes(both.result()) == [(0, 2)]
    assert not more.done
    cell.loop.advance(WAIT_MS)
    assert sizes(more.result()) == [(0, 2)]


def test_reaching_partition_max_bytes_satisfies_min_bytes(cell: Cell) -> None:
    """A response ends with a whole batch, so it can be smaller than a limit that is min_bytes."""
    for _ in range(3):
        cell[1].produce(b"a")
    size = next(cell[1].partition().log.batches()).size
    limit = 2 * size + 1
    answer = fetch(cell, FetchPartition(0, fetch_offset=0, max_bytes=limit), min_bytes=limit)
    assert sizes(answer.result()) == [(0, 2)]


def test_fetch_completes_once_min_bytes_are_available_even_if_max_bytes_is_smaller(cell: Cell) -> None:
    for index in (0, 1):
        cell[1].produce(b"a", index=index)
    size = next(cell[1].partition().log.batches()).size
    both = asked(0), asked(0, index=1)
    answer = fetch(cell, *both, min_bytes=2 * size, max_bytes=size)
    assert sizes(answer.result()) == [(0, 1), (1, 0)]


def test_fetch_from_an_older_segment_does_not_wait_for_min_bytes(cell: Cell) -> None:
    """Kafka does not fill a response across segments."""
    cell[1].produce(b"a")
    cell[1].partition().log.roll()
    cell[1].produce(b"b")
    answer = fetch(cell, asked(0), min_bytes=1_000_000)
    assert answer.done
    assert not fetch(cell, asked(1), min_bytes=1_000_000).done


def test_response_includes_the_high_watermark_advanced_by_the_same_fetch(
    cell: Cell, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens if the fetch arrives before the broker learns that it is the leader."""

    def unnoted(request: Any, context: Any, asked: dict[Any, Any], session: Any) -> None:
        for target in asked.values():
            target.replica_id = request.replica_id

    monkeypatch.setattr(k01_fetch, "_record_follower_progress", unnoted)
    cell[1].produce(b"a", topic="shared", acks=1)
    answer = fetch(cell, asked(1), number=1, replica_id=2, session_epoch=0, min_bytes=0)
    assert [each.high_watermark for each in told(answer.result())] == [1]


def test_partition_error_completes_the_fetch_immediately(cell: Cell) -> None:
    answer = fetch(cell, asked(0), asked(9, index=1), min_bytes=1_000_000)
    assert [each.error_code for each in told(answer.result())] == [ErrorCode.NONE, ErrorCode.OFFSET_OUT_OF_RANGE]


def test_fetch_of_a_deleted_topic_is_answered_at_once(cell: Cell) -> None:
    """A waiting fetch fails with an unknown-topic error when its topic is deleted."""
    answer = fetch(cell, asked(0))
    assert not answer.done
    cell.delete(run=False)
    cell.apply(1)
    assert told(answer.result())[0].error_code in (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)


def test_followers_fetch_without_a_session_is_woken_by_an_append(cell: Cell) -> None:
    """By the end of the log, which moves long before the watermark does."""
    answer = fetch(cell, asked(0), number=1, replica_id=2)
    consumer = fetch(cell, asked(0), number=1)
    assert not answer.done
    cell[1].produce(b"a", topic="shared", acks=1)
    assert sizes(answer.result()) == [(0, 1)]
    assert not consumer.done, "nothing is committed"


def test_log_start_offset_change_completes_a_delayed_follower_fetch(cell: Cell) -> None:
    """DeleteRecords waits for its followers, so they must not wait for records."""
    cell[1].produce(b"a", topic="shared", acks=1)
    first = fetch(cell, asked(0), number=1, replica_id=2, session_epoch=0)
    session = first.result().session_id
    more = {"replica_id": 2, "session_id": session}
    parked = fetch(cell, asked(1), number=1, **more, session_epoch=1)
    assert cell[1].partition("shared").log.high_watermark == 1
    assert not parked.done
    deadline_ms = cell.loop.clock.monotonic_ms() + WAIT_MS
    deleted = delete_records(cell[1].replicas, TopicPartition("shared", 0), 1, deadline_ms)
    cell.loop.run()
    assert parked.done, "without waiting for max_wait_ms"
    assert told(parked.result())[0].log_start_offset == 1
    assert not deleted.done
    fetch(cell, asked(1, log_start_offset=1), number=1, **more, session_epoch=2)
    assert deleted.result() == 1


# --- followers that know more than this broker ---


def test_unknown_topic_id_delays_a_follower_fetch_but_fails_a_consumer_fetch(cell: Cell) -> None:
    """The follower may have applied a metadata record that this broker is about to apply."""
    consumer = fetch(cell, asked(0), number=ABSENT)
    follower = fetch(cell, asked(0), number=ABSENT, replica_id=2)
    assert told(consumer.result())[0].error_code == ErrorCode.UNKNOWN_TOPIC_ID
    assert not follower.done
    cell.loop.advance(WAIT_MS)
    assert told(follower.result())[0].error_code == ErrorCode.UNKNOWN_TOPIC_ID


# --- limits ---


@pytest.mark.parametrize("replica_id", [-1, 2], ids=["consumer", "follower"])
def test_fetch_session_rotates_through_partitions_when_max_bytes_is_small(cell: Cell, replica_id: int) -> None:
    topics = {"number": 2, "replica_id": replica_id, "max_bytes": 1}
    cell.create("full", number=2, replicas=(1, 2), partitions=3, run=False)
    cell.apply(1)
    for index in (0, 0, 1, 1, 2):
        cell[1].produce(b"a", topic="full", index=index, acks=1)
    if replica_id < 0:
        for index in range(3):
            held = cell[1].partition("full", index)
            end = 2 - (index == 2)
            cell[1].replicas.on_follower_fetch(held, 2, end, 0, BROKER_EPOCH + 2, 0)
    positions = [0, 0, 0]
    request = [asked(0, index=index) for index in range(3)]
    answer = fetch(cell, *request, **topics, session_epoch=0).result()
    number = answer.session_id
    for epoch in range(1, 6):
        (given,) = [index for index, count in sizes(answer) if count]
        positions[given] += 1
        moved = asked(positions[given], index=given)
        waiting = fetch(cell, moved, **topics, session_id=number, session_epoch=epoch)
        if epoch < 5:
            answer = waiting.result()
    assert positions == [2, 2, 1]
    assert not waiting.done


def test_partitions_that_returned_records_come_last_in_the_sessions_next_fetch_response(cell: Cell) -> None:
    cell[1].produce(b"a")
    session = fetch(cell, asked(0), session_epoch=0).result().session_id
    first = fetch(cell, asked(9, index=1), session_id=session, session_epoch=1)
    assert sizes(first.result()) == [(0, 1), (1, 0)]
    again = fetch(cell, session_id=session, session_epoch=2)
    assert sizes(again.result()) == [(1, 0), (0, 1)]


def test_waiting_fetch_returns_empty_when_the_next_fetch_of_its_session_arrives(cell: Cell) -> None:
    session = fetch(cell, asked(0), session_epoch=0, min_bytes=0).result().session_id
    parked = fetch(cell, session_id=session, session_epoch=1)
    assert not parked.done
    after = fetch(cell, session_id=session, session_epoch=2)
    assert told(parked.result()) == []
    assert not after.done
