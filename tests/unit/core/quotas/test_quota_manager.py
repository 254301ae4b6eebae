"""The quotas of one broker, from its metadata and configs."""

from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.quotas.client_quota import RateQuota
from minikafka.core.quotas.quota_manager import ClientRate, QuotaManager
from minikafka.core.quotas.quota_rate import METERS_MIN, QuotaWindow

ANN = QuotaEntity("ann")


def make(**values: float) -> QuotaManager:
    """Return the quotas of a broker on which ann has these limits."""
    manager = QuotaManager(BrokerConfig.parse(1))
    manager.set_quotas({ANN: values})
    return manager


def test_produce_quota_throttles_neither_fetches_nor_other_users() -> None:
    manager = make(producer_byte_rate=1_000.0)
    assert manager.produced.record_and_get_throttle_ms("ann", "a", 12_000, 0) == 2_000
    assert manager.fetched.record_and_get_throttle_ms("ann", "a", 12_000, 0) == 0
    assert manager.has_limit("ann", "a")
    assert not manager.has_limit("bob", "a")


def test_changed_quota_applies_to_usage_already_recorded() -> None:
    manager = make(producer_byte_rate=1_000.0)
    assert manager.produced.record_and_get_throttle_ms("ann", "a", 10_000, 0) == 0
    manager.set_quotas({ANN: {"producer_byte_rate": 500.0}})
    assert manager.produced.record_and_get_throttle_ms("ann", "a", 0, 0) == 10_000
    manager.set_quotas({})
    assert manager.produced.record_and_get_throttle_ms("ann", "a", 10_000, 0) == 0


def test_rates_are_reported_only_for_clients_with_a_quota() -> None:
    manager = make(producer_byte_rate=1_000.0)
    manager.produced.record_and_get_throttle_ms("ann", "a", 5_000, 0)
    manager.produced.record_and_get_throttle_ms("bob", "a", 5_000, 0)
    assert list(manager.client_rates(0)) == [ClientRate("produce_byte_rate", "ann", "", 500.0)]


def test_request_quota_throttle_time_is_capped_at_one_sample_window() -> None:
    """As in Kafka: a slow request is no reason to stop a client for long."""
    assert make(request_percentage=1.0).busy.record_and_get_throttle_ms("ann", "a", 500, 0) == 1_000


def test_strict_mutation_quota_rejects_requests_while_tokens_are_negative() -> None:
    """Requests of older versions are carried out, and throttled."""
    changed = make(controller_mutation_rate=1.0).changed
    assert changed.try_take_tokens("ann", "a", 13, 0, strict=True) == (True, 0)
    assert changed.try_take_tokens("ann", "a", 1, 0, strict=True) == (False, 2_000)
    assert changed.try_take_tokens("ann", "a", 1, 0, strict=False) == (True, 3_000)
    assert changed.try_take_tokens("bob", "a", 1, 0, strict=True) == (True, 0)


def test_quota_usage_of_idle_client_ids_is_evicted_to_bound_memory() -> None:
    """Otherwise a client with many ids would use unbounded memory."""
    quota = RateQuota(QuotaWindow())
    quota.set_limits({QuotaEntity(None, ""): 1.0})
    for number in range(5 * METERS_MIN):
        quota.record_and_get_throttle_ms("ann", str(number), 1, now_ms=100 * number)
    assert len(quota._meters) <= METERS_MIN
