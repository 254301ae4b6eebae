"""Merging the state batches of a share-partition."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.shares.state_batches import StateBatch, merge_state_batches

_batches = st.lists(
    st.builds(
        lambda first, size, state, count: StateBatch(first, first + size, state, count),
        st.integers(0, 12),
        st.integers(0, 6),
        st.sampled_from([0, 2, 4]),
        st.integers(1, 3),
    ),
    max_size=8,
)


def _by_offset(batches: list[StateBatch], start: int) -> dict[int, tuple[int, int]]:
    found: dict[int, tuple[int, int]] = {}
    for each in batches:
        for offset in range(max(start, each.first), each.last + 1):
            found[offset] = max(found.get(offset, (0, 0)), (each.delivery_count, each.state))
    return found


@given(_batches, _batches, st.integers(-1, 10))
def test_merging_batches_keeps_the_state_with_the_highest_delivery_count(
    so_far: list[StateBatch], later: list[StateBatch], start: int
) -> None:
    found = merge_state_batches(so_far, later, start)
    want = _by_offset([*so_far, *later], start)
    got = {offset: (each.delivery_count, each.state) for each in found for offset in range(each.first, each.last + 1)}
    assert got == want


@given(_batches, st.integers(-1, 10))
def test_merged_state_batches_never_overlap_and_adjacent_ones_differ_in_state_or_count(
    batches: list[StateBatch], start: int
) -> None:
    found = merge_state_batches(batches, (), start)
    for left, right in pairwise(found):
        assert left.last < right.first
        assert left.last + 1 < right.first or left[2:] != right[2:]


def test_merging_batches_drops_offsets_below_the_start_offset() -> None:
    batches = [StateBatch(0, 3, 2, 1), StateBatch(4, 9, 0, 1)]
    assert merge_state_batches(batches, (), 6) == (StateBatch(6, 9, 0, 1),)
