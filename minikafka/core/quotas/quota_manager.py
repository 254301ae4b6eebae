"""The quotas of users and client ids on one broker.

Counterparts: QuotaFactory.QuotaManagers and kafka.server.metadata.ClientQuotaMetadataManager.
"""

from collections.abc import Iterator, Mapping

from msgspec import Struct

from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.quotas.client_quota import BucketQuota, RateQuota
from minikafka.core.quotas.quota_rate import QuotaWindow


def quota_window(config: BrokerConfig, prefix: str = "quota") -> QuotaWindow:
    """Return the window of the quotas whose configs begin with `prefix`."""
    seconds = config.get_int(f"{prefix}.window.size.seconds")
    return QuotaWindow(config.get_int(f"{prefix}.window.num"), seconds * 1000)


class ClientRate(Struct, frozen=True):
    """The usage per second of the clients that share a limit.

    Attributes:
        metric: Kafka's name of the metric, after that of its group.
        user: "" if the limit is not for a user.
        client_id: "" if the limit is not for a client id.
    """

    metric: str
    user: str
    client_id: str
    rate: float


class QuotaManager:
    """Measures the clients of one broker against their quotas.

    Attributes:
        produced: bytes of Produce requests.
        fetched: bytes of Fetch responses.
        busy: percent of a thread's time that requests take.
        changed: partitions that requests create and delete. Only the active controller counts.
    """

    def __init__(self, config: BrokerConfig) -> None:
        window = quota_window(config)
        self.produced = RateQuota(window)
        self.fetched = RateQuota(window)
        self.busy = RateQuota(window, throttle_ms_max=window.sample_ms)
        self.changed = BucketQuota(quota_window(config, "controller.quota"))
        self._by_name: dict[str, RateQuota | BucketQuota] = {
            "producer_byte_rate": self.produced,
            "consumer_byte_rate": self.fetched,
            "request_percentage": self.busy,
            "controller_mutation_rate": self.changed,
        }
        self._applied: Mapping[QuotaEntity, Mapping[str, float]] = {}

    def set_quotas(self, quotas: Mapping[QuotaEntity, Mapping[str, float]]) -> None:
        """Use these limits from now on."""
        if quotas is self._applied:
            return
        self._applied = quotas
        for name, quota in self._by_name.items():
            quota.set_limits({entity: values[name] for entity, values in quotas.items() if name in values})

    def client_rates(self, now_ms: int) -> Iterator[ClientRate]:
        """Yield the usage of clients that have a limit; the partition quota has no rate."""
        for metric, quota in (
            ("produce_byte_rate", self.produced),
            ("fetch_byte_rate", self.fetched),
            ("request_time", self.busy),
        ):
            for (user, client_id), rate in quota.rates_by_client(now_ms).items():
                yield ClientRate(metric, user, client_id, rate)

    def has_limit(self, user: str, client_id: str) -> bool:
        """Return True if any limit applies to a client."""
        return any(quota.limit_for(user, client_id) is not None for quota in self._by_name.values())
