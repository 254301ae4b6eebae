"""What all races have in common."""

from collections.abc import Callable
from typing import Any

from minikafka.core.base.event_reasons import RaceReason
from minikafka.core.base.events import RaceLost
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext

HOLD_MS = 750
"""The longest time for which a change is kept from clients. Libraries rely on a second being enough for Kafka."""


class Race:
    """One kind of race, for all brokers of a cluster.

    Args:
        now_ms: returns the monotonic time of the cluster.
    """

    reason: RaceReason

    def __init__(self, now_ms: Callable[[], int]) -> None:
        self._now_ms = now_ms

    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Look at a client's request before its handler, which may get a former state through `context`.

        Raises:
            KafkaError: the whole request fails with this error.
        """

    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Look at a response before the client gets it, with the metadata of a broker that may be stopping."""

    def end(self) -> None:
        """Show clients all changes so far, because a method of the cluster has shown them."""

    def _record_loss(self, key: ApiKey, context: RequestContext, seen: str, **about: Any) -> None:
        broker = context.broker
        broker.events.record(
            RaceLost(
                reason=self.reason,
                broker=broker.node_id,
                client_id=context.client_id,
                api=key.pascal_case_name,
                seen=seen,
                **about,
            )
        )
