"""Applies the quota for creating and deleting partitions to one request (KIP-599).

Counterparts: StrictControllerMutationQuota and PermissiveControllerMutationQuota in
org.apache.kafka.server.quota.
"""

from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError


class PartitionQuota:
    """Counts the partitions of one request on the active controller.

    Args:
        strict_from_version: the first version whose clients understand
            THROTTLING_QUOTA_EXCEEDED. Older versions are throttled after the change.
    """

    def __init__(self, context: RequestContext, strict_from_version: int) -> None:
        self._context = context
        self._strict = context.api_version >= strict_from_version
        self._free_ms = 0

    def record_mutations_or_raise(self, partition_count: int) -> None:
        """Count partitions that are created or deleted.

        Raises:
            KafkaError: THROTTLING_QUOTA_EXCEEDED, the change must not be made.
        """
        context = self._context
        if context.quotas is None:
            return
        now_ms = context.broker.clock.monotonic_ms()
        allowed, throttle_ms = context.quotas.changed.try_take_tokens(
            context.principal.name, context.client_id or "", partition_count, now_ms, strict=self._strict
        )
        if throttle_ms:
            self._free_ms = now_ms + throttle_ms
        if not allowed:
            raise KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)

    @property
    def throttle_ms(self) -> int:
        """How long the client must wait after the response."""
        if not self._free_ms:
            return 0
        return max(0, self._free_ms - self._context.broker.clock.monotonic_ms())
