"""What a leader learns of one follower from its fetches."""

import pytest

from minikafka.core.base.ids import NO_OFFSET
from minikafka.core.replication.progress import FollowerProgress, SessionActivity


def test_follower_offsets_are_unknown_before_its_first_fetch() -> None:
    progress = FollowerProgress(2, 5)
    assert (progress.log_end_offset, progress.log_start_offset) == (NO_OFFSET, NO_OFFSET)
    assert (progress.broker_epoch, progress.last_caught_up_ms) == (-1, 5)


def test_fetch_updates_follower_offsets_and_broker_epoch() -> None:
    progress = FollowerProgress(2, 0)
    assert progress.on_fetch(7, 3, 10, 42, 100)
    assert (progress.log_end_offset, progress.log_start_offset) == (7, 3)
    assert progress.broker_epoch == 42
    assert not progress.on_fetch(7, 4, 10, 43, 200)
    assert (progress.log_start_offset, progress.broker_epoch) == (4, 43)


def test_follower_log_end_offset_may_decrease_after_truncation() -> None:
    progress = FollowerProgress(2, 0)
    progress.on_fetch(7, 0, 7, 1, 100)
    assert progress.on_fetch(4, 0, 7, 1, 200)
    assert progress.log_end_offset == 4


def test_fetch_at_the_log_end_marks_the_follower_caught_up() -> None:
    progress = FollowerProgress(2, 0)
    progress.on_fetch(10, 0, 10, 1, 100)
    assert progress.last_caught_up_ms == 100


def test_follower_reaching_the_log_end_of_its_previous_fetch_was_caught_up_at_that_time() -> None:
    """One that always fetches to the end it was shown is not behind, only a round late."""
    progress = FollowerProgress(2, 0)
    progress.on_fetch(0, 0, 10, 1, 100)
    progress.on_fetch(10, 0, 20, 1, 200)
    assert progress.last_caught_up_ms == 100
    progress.on_fetch(20, 0, 30, 1, 300)
    assert progress.last_caught_up_ms == 200


def test_follower_that_falls_behind_is_not_caught_up() -> None:
    """Progress that does not reach the end shown last time leaves the time as it was."""
    progress = FollowerProgress(2, 0)
    progress.on_fetch(0, 0, 10, 1, 100)
    progress.on_fetch(9, 0, 20, 1, 200)
    progress.on_fetch(19, 0, 30, 1, 300)
    assert progress.last_caught_up_ms == 0


@pytest.mark.parametrize(("fetch_offset", "caught_up_ms"), [(10, 5000), (9, 0)])
def test_requests_of_a_fetch_session_keep_only_a_follower_at_the_log_end_caught_up(
    fetch_offset: int, caught_up_ms: int
) -> None:
    """A follower that is stuck on one partition still fetches the others in its session."""
    progress = FollowerProgress(2, 0)
    progress.on_fetch(fetch_offset, 0, 10, 1, 100)
    progress.session = SessionActivity()
    progress.session.fetched_ms = 5000
    progress.update_caught_up_time_from_session(10)
    assert progress.last_caught_up_ms == caught_up_ms


def test_first_fetch_below_the_log_end_does_not_count_as_caught_up() -> None:
    progress = FollowerProgress(2, -30_001)
    progress.on_fetch(5, 0, 10, 1, 100)
    assert progress.last_caught_up_ms == -30_001
