"""The rates and token buckets of quotas, in given milliseconds."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.quotas.quota_rate import QuotaRate, QuotaWindow, TokenBucket

WINDOW = QuotaWindow(sample_count=11, sample_ms=1_000)
LIMIT = 1_000.0


def test_first_value_counts_over_ten_samples() -> None:
    """Ten seconds of the limit are no violation, because the window is assumed to be that long."""
    rate = QuotaRate(WINDOW)
    rate.record(10_000, now_ms=5_000)
    assert rate.rate(5_000) == LIMIT
    assert rate.excess_ms(LIMIT, 5_000) == 0


def test_excess_is_the_time_that_the_surplus_takes() -> None:
    """3,000 bytes above ten seconds of 1,000 bytes per second are three seconds."""
    rate = QuotaRate(WINDOW)
    rate.record(13_000, now_ms=0)
    assert rate.excess_ms(LIMIT, 0) == 3_000


def test_value_taken_back_leaves_no_trace() -> None:
    """A fetch that is answered without records does not count."""
    rate = QuotaRate(WINDOW)
    rate.record(50_000, now_ms=0)
    rate.record(-50_000, now_ms=0)
    assert rate.rate(0) == 0


@pytest.mark.parametrize(("now_ms", "want"), [(10_999, False), (11_000, True)])
def test_sample_counts_for_a_whole_window(now_ms: int, want: bool) -> None:
    """After eleven seconds without values the rate begins again."""
    rate = QuotaRate(WINDOW)
    rate.record(1, now_ms=0)
    assert rate.is_idle(now_ms) is want


@given(
    arrivals=st.lists(
        st.tuples(st.integers(0, 3_000), st.integers(1, 1_000)), min_size=2, max_size=100
    )
)
def test_client_that_waits_stays_within_its_quota(arrivals: list[tuple[int, int]]) -> None:
    """In any time and over any arrivals, a client uses its quota of that time and ten seconds more.

    Requests are at most one second of the quota. Kafka lets larger ones through too early.
    """
    rate, now_ms, free_ms = QuotaRate(WINDOW), 0, 0
    ahead = 0.0
    for pause_ms, size in arrivals:
        then_ms, now_ms = now_ms, max(now_ms + pause_ms, free_ms)
        ahead = max(0.0, ahead - LIMIT * (now_ms - then_ms) / 1000)
        assert ahead <= LIMIT * WINDOW.burst_s
        rate.record(size, now_ms)
        ahead += size
        free_ms = now_ms + rate.excess_ms(LIMIT, now_ms)


def test_bucket_lends_and_then_waits() -> None:
    """One request may exceed the tokens; the debt is paid at the rate of the quota."""
    bucket = TokenBucket(WINDOW)
    bucket.take(15, limit=1.0, now_ms=0)
    assert bucket.tokens(1.0, 0) == -4
    assert bucket.missing_ms(1.0, 1_000) == 3_000
    assert bucket.missing_ms(1.0, 4_000) == 0


def test_bucket_holds_one_window_of_tokens() -> None:
    """A long pause does not save up more."""
    bucket = TokenBucket(WINDOW)
    bucket.take(1, limit=2.0, now_ms=0)
    assert bucket.tokens(2.0, 1_000_000) == 22
