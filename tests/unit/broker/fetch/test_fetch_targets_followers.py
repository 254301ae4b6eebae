"""Fetching from followers, and the preferred read replica (KIP-392)."""

from collections.abc import Iterator
from typing import Any

import pytest

from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.replication.selector import RACK_AWARE
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse, FetchTopic
from tests.support.replica_cell import Cell, asked


@pytest.fixture
def cell() -> Iterator[Cell]:
    """Three brokers in racks of their own, one record everywhere, committed everywhere."""
    made = Cell(racks=("a", "b", "c"), replica_selector_class=RACK_AWARE)
    made.create()
    made[1].produce(b"v")
    made.loop.run()
    made.loop.advance(1_000)
    yield made
    made.close()


def fetch(cell: Cell, node_id: int, partition: FetchPartition, version: int = 11, **more: Any) -> Deferred[Any]:
    """Let a consumer fetch by name."""
    topics = [FetchTopic("t", None, [partition])]
    return cell[node_id].fetch(version, topics=topics, min_bytes=1, **more)


def told(answer: Deferred[Any]) -> FetchPartitionResponse:
    """Return the one partition of an answer that is there."""
    ((partition,),) = (topic.partitions for topic in answer.result().topics)
    found: FetchPartitionResponse = partition
    return found


@pytest.mark.parametrize(("version", "serves"), [(10, False), (11, True)])
def test_follower_serves_consumers_from_fetch_version_11(cell: Cell, version: int, serves: bool) -> None:
    answer = told(fetch(cell, 2, asked(0), version))
    if serves:
        assert (answer.error_code, len(answer.batches)) == (ErrorCode.NONE, 1)
        assert answer.high_watermark == 1
    else:
        assert answer.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_follower_serves_up_to_the_watermark_it_knows(cell: Cell) -> None:
    """A follower returns nothing above its high watermark, and an error beyond its log end."""
    cell.links.cut_links([1], [3])
    cell[1].produce(b"w", acks=1)
    cell.loop.run()
    assert cell[2].partition().log.log_end_offset == 2
    above = told(fetch(cell, 2, asked(1)))
    assert (above.error_code, above.size, above.high_watermark) == (ErrorCode.NONE, 0, 1)
    beyond = told(fetch(cell, 2, asked(3)))
    assert beyond.error_code == ErrorCode.OFFSET_OUT_OF_RANGE


def test_follower_rejects_a_consumer_fetch_with_an_older_or_newer_leader_epoch(cell: Cell) -> None:
    """A consumer must not go back in time on a replica that has not heard of the new leader."""
    ahead = told(fetch(cell, 2, asked(0, current_leader_epoch=1)))
    assert ahead.error_code == ErrorCode.UNKNOWN_LEADER_EPOCH
    cell.change(leader=3, leader_epoch=1, isr=(1, 2, 3), partition_epoch=1)
    behind = told(fetch(cell, 2, asked(0, current_leader_epoch=0)))
    assert behind.error_code == ErrorCode.FENCED_LEADER_EPOCH


@pytest.mark.parametrize("session_epoch", [-1, 0], ids=["no session", "session"])
def test_consumer_fetch_on_a_follower_completes_when_the_high_watermark_advances(
    cell: Cell, session_epoch: int
) -> None:
    answer = fetch(cell, 2, asked(1), max_wait_ms=60_000, session_epoch=session_epoch)
    if session_epoch == 0:
        number = answer.result().session_id if answer.done else 0
        if number:
            answer = cell[2].fetch(11, min_bytes=1, max_wait_ms=60_000, session_id=number, session_epoch=1)
    assert not answer.done
    cell[1].produce(b"w")
    cell.loop.run()
    cell.loop.advance(1_000)
    assert told(answer).high_watermark == 2
    assert len(told(answer).batches) == 1


def test_leader_returns_a_same_rack_preferred_read_replica_immediately(cell: Cell) -> None:
    answer = fetch(cell, 1, asked(1), max_wait_ms=60_000, rack_id="c")
    assert (told(answer).preferred_read_replica, told(answer).size) == (3, 0)
    assert told(answer).high_watermark == 1
    assert told(fetch(cell, 1, asked(0), rack_id="a")).preferred_read_replica == -1
    assert len(told(fetch(cell, 1, asked(0), rack_id="a")).batches) == 1


def test_idle_fetch_session_is_redirected_to_a_follower_that_joins_the_isr(cell: Cell) -> None:
    cell.change(leader=1, leader_epoch=0, isr=(1, 2), partition_epoch=1)
    first = fetch(cell, 1, asked(1), rack_id="c", session_epoch=0)
    assert told(first).preferred_read_replica == -1
    parked = cell[1].fetch(11, min_bytes=1, max_wait_ms=60_000, session_id=first.result().session_id, session_epoch=1)
    assert not parked.done
    cell.change(leader=1, leader_epoch=0, isr=(1, 2, 3), partition_epoch=2)
    cell.loop.run()
    assert told(parked).preferred_read_replica == 3


def test_follower_returns_no_preferred_read_replica() -> None:
    """Only the leader knows how far the others are."""
    cell = Cell(racks=("a", "b", "c"), replica_selector_class=RACK_AWARE)
    cell.create()
    answer = told(fetch(cell, 2, asked(0), rack_id="c"))
    assert (answer.error_code, answer.preferred_read_replica) == (ErrorCode.NONE, -1)
    cell.close()


def test_no_preferred_read_replica_without_a_replica_selector() -> None:
    cell = Cell(racks=("a", "b", "c"))
    cell.create()
    answer = told(fetch(cell, 1, asked(0), rack_id="c"))
    assert answer.preferred_read_replica == -1
    cell.close()
