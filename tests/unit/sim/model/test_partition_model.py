"""The simulator's model of logs: hash chains, committed records and permitted losses."""

from typing import Any, cast

import pytest

from minikafka.core.records.batch import Batch, assign_offset_and_epoch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.partition_model import PartitionModel


def batch(base_offset: int, count: int = 1, epoch: int = 0, value: bytes = b"v") -> Batch:
    """Return a stamped batch."""
    records = [DecodedRecord(n, 0, None, value, ()) for n in range(count)]
    made = build_batch(records)
    assign_offset_and_epoch(made, base_offset, epoch)
    return made


def chain(*batches: Batch) -> BatchHashChain:
    """Return the chain of a log with these batches."""
    made = BatchHashChain(cast("Any", None))
    for each in batches:
        made.append(each)
    return made


def test_same_batches_have_the_same_hashes() -> None:
    """Two logs agree up to an offset exactly if their entries there do."""
    one, other = chain(batch(0), batch(1, 3)), chain(batch(0), batch(1, 3))
    assert one.entries == other.entries
    assert one.matches_through(other.entries[-1])


def test_chained_hash_of_a_batch_differs_if_an_earlier_batch_differs() -> None:
    one, other = chain(batch(0, value=b"a"), batch(1)), chain(batch(0, value=b"b"), batch(1))
    assert not one.matches_through(other.entries[-1])


def test_truncation_inside_a_batch_removes_the_whole_batch() -> None:
    log = chain(batch(0), batch(1, 3), batch(4))
    assert [entry.base_offset for entry in log.truncate(2)] == [1, 4]
    assert log.end == 1


def test_truncate_returns_the_dropped_batches_except_those_already_compacted_away() -> None:
    log = chain(batch(0), batch(1), batch(2))
    log.mark_compacted(0, 2, [1])
    assert [entry.base_offset for entry in log.truncate(0)] == [1, 2]
    log.extend(chain(batch(0), batch(1)).entries)
    assert [entry.base_offset for entry in log.truncate(0)] == [1]


def test_rebuilt_hash_chain_fills_compaction_gaps_from_the_previous_chain() -> None:
    expected = PartitionModel("t-0", internal=False, compacted_below=2)
    old, found = chain(batch(0), batch(1), batch(2)), chain()
    assert [entry.base_offset for entry in expected.append_to_chain(found, batch(1), old)] == [0, 1]
    assert [entry.base_offset for entry in expected.append_to_chain(found, batch(2), old)] == [2]
    assert found.entries == old.entries
    assert [entry.base_offset for entry in expected.append_to_chain(chain(), batch(1))] == [1]


@pytest.mark.parametrize("compacted_below", [3, 4])
def test_log_may_start_inside_a_batch_that_compaction_has_removed(compacted_below: int) -> None:
    """The entry of that batch comes first, so that the chain has no gap."""
    whole, rest = (chain(batch(0), batch(1, 2), batch(3)), BatchHashChain(cast("Any", None), root=2))
    expected = PartitionModel("t-0", internal=False, compacted_below=compacted_below)
    expected.committed = list(whole.entries)
    assert expected.append_to_chain(rest, batch(3)) == whole.entries[1:]


def test_batch_in_the_log_model_is_found_by_any_of_its_offsets() -> None:
    log = chain(batch(0), batch(1, 3))
    found = log.entry_at(2)
    assert found is not None
    assert found.base_offset == 1
    assert log.entry_at(4) is None


def test_log_still_matches_a_full_copy_after_retention_deletes_its_first_batch() -> None:
    """Retention may have deleted it."""
    whole = chain(batch(0), batch(1))
    rest = BatchHashChain(cast("Any", None), root=1, root_hash=whole.entries[0].prefix_hash)
    rest.append(batch(1))
    assert rest.matches_through(whole.entries[0])
    assert rest.matches_through(whole.entries[1])


def test_model_forgets_that_lost_batches_were_committed_and_read_and_counts_them() -> None:
    """A permitted loss is counted, and the lost offsets may be written again."""
    expected = PartitionModel("t-0", internal=False)
    log = chain(batch(0), batch(1), batch(2))
    expected.committed = list(log.entries)
    expected.exposed = {entry.base_offset: entry.prefix_hash for entry in log.entries}
    assert expected.drop_lost_committed_batches(chain(batch(0)), epoch=7) == 2
    assert expected.surviving_committed_end == 1
    assert list(expected.exposed) == [0]
    assert expected.permitted_losses == 2
    assert expected.generation == 7


def test_model_permits_the_loss_of_records_committed_only_by_a_deposed_leader() -> None:
    """The old leader has not yet learned of the unclean election that replaced it."""
    one, other = chain(batch(0), batch(1)), chain(batch(0), batch(1, epoch=2, value=b"w"))
    expected = PartitionModel("t-0", internal=False)
    expected.committed = list(other.entries)
    expected.permit_deposed_leader_losses(one.entries)
    assert (expected.permitted_losses, expected.may_have_lost) == (1, True)
    expected.permit_deposed_leader_losses(other.entries)
    assert expected.permitted_losses == 1
