"""One quota, such as that of produced bytes: finds the limit of a client, and measures its use.

Pure: time is an argument. Counterparts: ClientQuotaManager and ControllerMutationQuotaManager in
org.apache.kafka.server.quota. KIP-13, KIP-55, KIP-546.
"""

from collections.abc import Callable, Mapping

from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.quotas.quota_rate import Meter, Meters, QuotaRate, QuotaWindow, TokenBucket

type QuotaKey = tuple[str, str]
"""User and client id of the requests that share a limit; "" for any."""


class QuotaLimits:
    """The limits of one quota.

    Args:
        limits: the limit by entity.
    """

    def __init__(self, limits: Mapping[QuotaEntity, float]) -> None:
        self._limits = limits
        self._kinds = {(entity.user is not None, entity.client_id is not None) for entity in limits}

    def __bool__(self) -> bool:
        return bool(self._limits)

    def find_key_and_limit(self, user: str, client_id: str) -> tuple[QuotaKey, float] | None:
        """Return the `QuotaKey` and the limit of a client; None if it has no limit."""
        shared_user, shared_id = sharing = self._quota_sharing_key(user, client_id)
        if shared_user and shared_id:
            limit = self._first_configured_limit((shared_user, shared_id), (shared_user, ""), ("", shared_id), ("", ""))
        elif shared_user:
            limit = self._first_configured_limit((shared_user, None), ("", None))
        elif shared_id:
            limit = self._first_configured_limit((None, shared_id), (None, ""))
        else:
            # As in Kafka, the default for client ids does not apply to a client without an id.
            limit = None
        return None if limit is None else (sharing, limit)

    def _quota_sharing_key(self, user: str, client_id: str) -> QuotaKey:
        """Return the user and the client id whose requests count against the same limit."""
        if self._kinds <= {(False, True)}:
            return "", client_id
        if self._kinds == {(True, False)}:
            return user, ""
        if self._kinds == {(True, True)}:
            return user, client_id
        for entity, sharing in (
            ((user, client_id), (user, client_id)),
            ((user, ""), (user, client_id)),
            ((user, None), (user, "")),
            (("", client_id), (user, client_id)),
            (("", ""), (user, client_id)),
            (("", None), (user, "")),
        ):
            if QuotaEntity(*entity) in self._limits:
                return sharing
        return "", client_id

    def _first_configured_limit(self, *entities: tuple[str | None, str | None]) -> float | None:
        for entity in entities:
            limit = self._limits.get(QuotaEntity(*entity))
            if limit is not None:
                return limit
        return None


class ClientQuota[M: Meter]:
    """The limits of one quota, and the usage of the clients.

    Args:
        make: returns a new meter for clients that share a limit.
    """

    def __init__(self, make: Callable[[], M]) -> None:
        self._limits = QuotaLimits({})
        self._meters: Meters[QuotaKey, M] = Meters(make)

    def set_limits(self, limits: Mapping[QuotaEntity, float]) -> None:
        """Replace all limits; the recorded usage still counts."""
        self._limits = QuotaLimits(limits)

    def limit_for(self, user: str, client_id: str) -> float | None:
        """Return the limit of a client, or None."""
        match = self._limits.find_key_and_limit(user, client_id) if self._limits else None
        return None if match is None else match[1]

    def _meter_and_limit(self, user: str, client_id: str, now_ms: int) -> tuple[M, float] | None:
        """Return the meter and the limit of a client; None without a limit."""
        match = self._limits.find_key_and_limit(user, client_id) if self._limits else None
        return None if match is None else (self._meters.get_or_create(match[0], now_ms), match[1])


class RateQuota(ClientQuota[QuotaRate]):
    """A limit per second: bytes, or percent of a thread's time.

    Args:
        throttle_ms_max: limits how long a client has to wait.
    """

    def __init__(self, window: QuotaWindow, throttle_ms_max: int | None = None) -> None:
        super().__init__(lambda: QuotaRate(window))
        self._window = window
        self._throttle_ms_max = throttle_ms_max

    def record_and_get_throttle_ms(self, user: str, client_id: str, value: float, now_ms: int) -> int:
        """Record a client's usage; return its throttle time in milliseconds."""
        meter_and_limit = self._meter_and_limit(user, client_id, now_ms)
        if meter_and_limit is None:
            return 0
        meter, limit = meter_and_limit
        meter.record(value, now_ms)
        excess_ms = meter.throttle_time_ms(limit, now_ms)
        if self._throttle_ms_max is not None:
            return min(excess_ms, self._throttle_ms_max)
        return excess_ms

    def unrecord_usage(self, user: str, client_id: str, value: float, now_ms: int) -> None:
        """Subtract a value that was recorded at `now_ms`."""
        meter_and_limit = self._meter_and_limit(user, client_id, now_ms)
        if meter_and_limit is not None:
            meter_and_limit[0].record(-value, now_ms)

    def rates_by_client(self, now_ms: int) -> dict[QuotaKey, float]:
        """Return the usage per second, by user and client id."""
        return {client: meter.rate_per_second(now_ms) for client, meter in self._meters.items()}

    def max_burst_for(self, user: str, client_id: str) -> float | None:
        """Return the largest burst of a client after a pause; None without a limit."""
        limit = self.limit_for(user, client_id)
        return None if limit is None else limit * self._window.max_burst_seconds


class BucketQuota(ClientQuota[TokenBucket]):
    """A limit per second on changes, which can come in bursts (KIP-599)."""

    def __init__(self, window: QuotaWindow) -> None:
        super().__init__(lambda: TokenBucket(window))

    def try_take_tokens(self, user: str, client_id: str, count: int, now_ms: int, *, strict: bool) -> tuple[bool, int]:
        """Count `count` changes against the limit of a client.

        Args:
            strict: refuse the changes if earlier ones have exceeded the limit.

        Returns:
            Whether the changes may be made, and for how many milliseconds the client must wait.
        """
        meter_and_limit = self._meter_and_limit(user, client_id, now_ms)
        if meter_and_limit is None:
            return True, 0
        bucket, limit = meter_and_limit
        if strict:
            missing_ms = bucket.throttle_time_ms(limit, now_ms)
            if bucket.refill_and_count_tokens(limit, now_ms) < 0:
                return False, missing_ms
            bucket.take_tokens(count, limit, now_ms)
            return True, 0
        bucket.take_tokens(count, limit, now_ms)
        return True, bucket.throttle_time_ms(limit, now_ms)
