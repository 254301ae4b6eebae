"""The rate meters and token buckets behind quotas."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.quotas.quota_rate import QuotaRate, QuotaWindow, TokenBucket

WINDOW = QuotaWindow(sample_count=11, sample_ms=1_000)
LIMIT = 1_000.0


def test_first_recorded_usage_is_averaged_over_ten_quota_windows() -> None:
    rate = QuotaRate(WINDOW)
    rate.record(10_000, now_ms=5_000)
    assert rate.rate_per_second(5_000) == LIMIT
    assert rate.throttle_time_ms(LIMIT, 5_000) == 0


def test_throttle_time_is_the_excess_divided_by_the_quota() -> None:
    rate = QuotaRate(WINDOW)
    rate.record(13_000, now_ms=0)
    assert rate.throttle_time_ms(LIMIT, 0) == 3_000


def test_recording_a_negative_amount_cancels_earlier_quota_usage() -> None:
    """A fetch that is answered without records does not count."""
    rate = QuotaRate(WINDOW)
    rate.record(50_000, now_ms=0)
    rate.record(-50_000, now_ms=0)
    assert rate.rate_per_second(0) == 0


@pytest.mark.parametrize(("now_ms", "want"), [(10_999, False), (11_000, True)])
def test_quota_rate_counts_as_idle_once_all_its_samples_have_expired(now_ms: int, want: bool) -> None:
    rate = QuotaRate(WINDOW)
    rate.record(1, now_ms=0)
    assert rate.is_idle(now_ms) is want


@given(arrivals=st.lists(st.tuples(st.integers(0, 3_000), st.integers(1, 1_000)), min_size=2, max_size=100))
def test_client_that_honors_throttle_times_stays_within_its_quota(arrivals: list[tuple[int, int]]) -> None:
    """In any time and over any arrivals, a client uses its quota of that time and ten seconds more.

    Requests are at most one second of the quota. Kafka lets larger ones through too early.
    """
    rate, now_ms, free_ms = QuotaRate(WINDOW), 0, 0
    ahead = 0.0
    for pause_ms, size in arrivals:
        then_ms, now_ms = now_ms, max(now_ms + pause_ms, free_ms)
        ahead = max(0.0, ahead - LIMIT * (now_ms - then_ms) / 1000)
        assert ahead <= LIMIT * WINDOW.max_burst_seconds
        rate.record(size, now_ms)
        ahead += size
        free_ms = now_ms + rate.throttle_time_ms(LIMIT, now_ms)


def test_token_bucket_goes_negative_and_refills_at_the_quota_rate() -> None:
    bucket = TokenBucket(WINDOW)
    bucket.take_tokens(15, limit=1.0, now_ms=0)
    assert bucket.refill_and_count_tokens(1.0, 0) == -4
    assert bucket.throttle_time_ms(1.0, 1_000) == 3_000
    assert bucket.throttle_time_ms(1.0, 4_000) == 0


def test_token_bucket_refills_to_at_most_the_quota_times_the_total_window_length() -> None:
    bucket = TokenBucket(WINDOW)
    bucket.take_tokens(1, limit=2.0, now_ms=0)
    assert bucket.refill_and_count_tokens(2.0, 1_000_000) == 22
