"""The rate of throttled replication, held against a bound."""

import pytest

from minikafka.core.replication.quota import ALL, ReplicationQuota, throttled_partitions


@pytest.mark.parametrize(("entries", "want"), [([], ()), (["*"], ALL), (["0:1", "1:2", "2:1"], (0, 2)), (["0:2"], ())])
def test_throttled_replicas_config_selects_this_brokers_partitions(entries: list[str], want: tuple[int, ...]) -> None:
    assert throttled_partitions(entries, 1) == want


def test_quota_is_active_only_while_a_partition_is_throttled() -> None:
    quota = ReplicationQuota()
    assert not quota.active
    quota.set_throttled_partitions("t", (1,))
    quota.set_throttled_partitions("u", ALL)
    assert [quota.is_throttled(*name) for name in (("t", 0), ("t", 1), ("u", 7))] == [False, True, True]
    quota.set_throttled_partitions("t", ())
    quota.set_throttled_partitions("u", ())
    assert not quota.active


def test_replication_rate_is_averaged_over_at_least_one_full_sample_window() -> None:
    quota = ReplicationQuota(sample_count=3, sample_ms=1_000)
    quota.bound = 500
    quota.record_bytes(500, 10_000)
    assert not quota.is_exceeded(10_000)
    quota.record_bytes(1, 10_001)
    assert quota.is_exceeded(10_001)


def test_old_samples_expire_from_the_rate() -> None:
    quota = ReplicationQuota(sample_count=3, sample_ms=1_000)
    quota.bound = 500
    quota.record_bytes(1_000, 0)
    assert quota.is_exceeded(1_999)
    assert not quota.is_exceeded(2_000)
    assert quota.bytes_per_second(3_000) == 0


def test_quota_without_a_limit_is_never_exceeded() -> None:
    quota = ReplicationQuota()
    quota.record_bytes(1 << 40, 0)
    assert not quota.is_exceeded(0)
