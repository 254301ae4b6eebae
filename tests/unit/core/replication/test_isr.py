"""Rules of the in-sync replicas."""

import pytest

from minikafka.core.replication.isr import effective_min_isr, is_caught_up


@pytest.mark.parametrize(
    ("end", "silent_ms", "want"),
    [
        (10, 1_000_000, True),  # idle: nothing to fetch is not lag
        (11, 1_000_000, True),
        (9, 30_000, True),  # behind for exactly the lag time still counts
        (9, 30_001, False),
    ],
)
def test_follower_is_out_of_sync_only_if_behind_the_leader_for_over_the_max_lag_time(
    end: int, silent_ms: int, want: bool
) -> None:
    assert is_caught_up(end, 10, 5_000, 5_000 + silent_ms, 30_000) is want


@pytest.mark.parametrize(("asked", "replicas", "want"), [(2, 3, 2), (2, 1, 1), (1, 3, 1)])
def test_min_isr_is_never_more_than_there_are_replicas(asked: int, replicas: int, want: int) -> None:
    assert effective_min_isr(asked, replicas) == want
