"""Reading one partition for a fetch: lookup, visibility and idle detection."""

import uuid
from collections.abc import Iterator
from typing import Any

import pytest

from minikafka.broker.fetch.fetch_targets import (
    FetchTarget,
    caught_up_response,
    find_partition,
    is_caught_up,
    is_stale_metadata_error,
    is_unknown_partition_error,
    read_fetch_partition,
    was_watermark_sent,
)
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.fetch import FetchPartitionResponse
from tests.support.replica_cell import BROKER_EPOCH, Cell, asked, topic_id


@pytest.fixture
def cell() -> Iterator[Cell]:
    """Broker 1 leads `t` for itself and broker 2; broker 3 has no replica. Nobody fetches."""
    made = Cell()
    made.create(replicas=(1, 2), run=False)
    made.apply(1)
    yield made
    made.close()


def target(offset: int = 0, *, name: str | None = "t", replica: int = -1, **more: Any) -> Any:
    """Return what one fetch asks of partition 0."""
    made = FetchTarget(name, topic_id(0) if name else None, asked(offset, **more))
    made.replica_id = replica
    return made


def read(cell: Cell, made: FetchTarget, **more: Any) -> FetchPartitionResponse:
    """Read it at broker 1, as a consumer unless `from_replica`."""
    options = {"from_replica": False, "committed_only": False, "max_bytes": 1 << 20}
    return read_fetch_partition(cell[1].replicas, made, **{**options, "at_least_one": True, **more})


def written(cell: Cell, count: int = 1) -> None:
    """Append batches of one record that only the leader has."""
    for _ in range(count):
        cell[1].produce(b"v", acks=1)


def refused(cell: Cell, made: FetchTarget, *, from_replica: bool = False) -> ErrorCode:
    """Return the code with which a target is not found."""
    with pytest.raises(KafkaError) as error:
        find_partition(cell[1].replicas, made, from_replica=from_replica)
    return error.value.code


# --- finding ---


def test_fetch_of_a_recreated_topic_gets_inconsistent_topic_id(cell: Cell) -> None:
    made = FetchTarget("t", uuid.UUID(int=5), asked(0))
    assert refused(cell, made) == ErrorCode.INCONSISTENT_TOPIC_ID


def test_unresolved_topic_id_gets_unknown_topic_id(cell: Cell) -> None:
    assert refused(cell, target(name=None)) == ErrorCode.UNKNOWN_TOPIC_ID


def test_follower_fetch_from_a_non_replica_is_rejected(cell: Cell) -> None:
    assert refused(cell, target(replica=3), from_replica=True) == (ErrorCode.NOT_LEADER_OR_FOLLOWER)
    assert find_partition(cell[1].replicas, target(replica=2), from_replica=True).leader


def test_repeated_fetch_after_topic_deletion_gets_unknown_topic_or_partition(cell: Cell) -> None:
    made = target(current_leader_epoch=0)
    found = find_partition(cell[1].replicas, made, from_replica=False)
    assert find_partition(cell[1].replicas, made, from_replica=False) is found
    cell.delete(run=False)
    cell.apply(1)
    assert made.partition is found
    assert refused(cell, made) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def test_repeated_fetch_after_leadership_is_lost_and_regained_gets_fenced_leader_epoch(cell: Cell) -> None:
    made = target(current_leader_epoch=0)
    find_partition(cell[1].replicas, made, from_replica=False)
    for epoch, leader in ((1, 2), (2, 1)):
        cell.change(leader=leader, leader_epoch=epoch, isr=(1, 2), partition_epoch=epoch, run=False)
    cell.apply(1)
    assert refused(cell, made) == ErrorCode.FENCED_LEADER_EPOCH


def test_consumer_fetch_stops_at_a_segment_boundary(cell: Cell) -> None:
    """A follower gets those of the next segment with them."""
    written(cell)
    log = find_partition(cell[1].replicas, target(), from_replica=False).log
    log.roll()
    written(cell)
    log.high_watermark = log.log_end_offset
    assert [batch.base_offset for batch in read(cell, target()).batches] == [0]
    assert [batch.base_offset for batch in read(cell, target(1)).batches] == [1]
    follower = read(cell, target(replica=2), from_replica=True)
    assert [batch.base_offset for batch in follower.batches] == [0, 1]


def test_only_not_leader_and_unknown_topic_or_leader_epoch_count_as_stale_metadata_errors() -> None:
    worth = {code for code in ErrorCode if is_stale_metadata_error(code)}
    assert worth == {
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
    }
    assert {code for code in worth if is_unknown_partition_error(code)} == {
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    }


# --- reading ---


def test_consumer_reads_to_the_watermark_and_a_follower_to_the_end(cell: Cell) -> None:
    """Only replicas can read the records above the high watermark."""
    written(cell)
    consumer = read(cell, target())
    follower = read(cell, target(replica=2), from_replica=True)
    assert (consumer.error_code, consumer.size, consumer.high_watermark) == (0, 0, 0)
    assert (len(follower.batches), follower.high_watermark) == (1, 0)
    assert follower.size == len(follower.batches[0].view)


def test_consumer_fetch_between_high_watermark_and_log_end_is_not_out_of_range(cell: Cell) -> None:
    written(cell, 2)
    assert read(cell, target(1)).error_code == 0
    assert read(cell, target(3)).error_code == ErrorCode.OFFSET_OUT_OF_RANGE


def test_offset_out_of_range_gives_followers_the_log_start_offset(cell: Cell) -> None:
    """A follower gets the log start offset; a consumer does not, as it uses ListOffsets."""
    told = read(cell, target(9, replica=2), from_replica=True)
    assert (told.error_code, told.log_start_offset) == (ErrorCode.OFFSET_OUT_OF_RANGE, 0)
    assert read(cell, target(9)).log_start_offset == -1


def test_first_batch_may_exceed_max_bytes(cell: Cell) -> None:
    """A batch may exceed the size limit only if the response is otherwise empty (KIP-74)."""
    written(cell)
    options = {"from_replica": True, "max_bytes": 1}
    assert read(cell, target(replica=2), **options).size > 1
    assert read(cell, target(replica=2), **options, at_least_one=False).size == 0


def test_aborted_transactions_is_a_list_only_for_read_committed(cell: Cell) -> None:
    assert read(cell, target(), committed_only=True).aborted_transactions == []
    assert read(cell, target()).aborted_transactions is None


# --- quiet ---


def test_follower_fetch_counts_as_caught_up_until_partition_offsets_or_the_leader_epoch_differ(cell: Cell) -> None:
    made = target(replica=2)
    assert not is_caught_up(made, from_replica=True), "never looked at"
    told = read(cell, made, from_replica=True)
    made.noted_by = cell[1].partition().leader
    made.cached_high_watermark = told.high_watermark
    made.cached_log_start_offset = told.log_start_offset
    assert is_caught_up(made, from_replica=True)
    written(cell)
    assert not is_caught_up(made, from_replica=True)
    made.fetch_offset = 1
    assert is_caught_up(made, from_replica=True)
    cell[1].replicas.on_follower_fetch(cell[1].partition(), 2, 1, 0, BROKER_EPOCH + 2, 0)
    assert is_caught_up(made, from_replica=True)
    assert not was_watermark_sent(made), "it has moved"
    assert caught_up_response(cell[1].partition(), False) == read(cell, made, from_replica=True)
    made.high_watermark = 0
    assert not is_caught_up(made, from_replica=True), "it tells its own, an older one"
    made.high_watermark = made.cached_high_watermark = 1
    assert is_caught_up(made, from_replica=True)
    assert was_watermark_sent(made)
    cell[1].partition().log.advance_log_start(1)
    assert not is_caught_up(made, from_replica=True), "the log start has moved"
    made.cached_log_start_offset = 1
    assert is_caught_up(made, from_replica=True)
    made.current_leader_epoch = 5
    assert not is_caught_up(made, from_replica=True), "an error is owed"


def test_follower_fetch_does_not_count_as_caught_up_until_the_leader_has_stored_its_offset(cell: Cell) -> None:
    """Otherwise a new leader's high watermark would not advance."""
    made = target(replica=2, current_leader_epoch=-1)
    told = read(cell, made, from_replica=True)
    made.cached_high_watermark = told.high_watermark
    made.cached_log_start_offset = told.log_start_offset
    assert not is_caught_up(made, from_replica=True)
    assert is_caught_up(made, from_replica=False)
