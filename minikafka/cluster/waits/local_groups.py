"""Lets `group_view.py` read the groups that brokers of this process coordinate.

The handlers of Kafka's describe requests are called directly: without a connection, without
waiting, and without passing the dispatcher, so that faults and logs of requests are not involved.
"""

from __future__ import annotations

from collections.abc import Sequence
from types import CoroutineType
from typing import Any

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.context import RequestContext
from minikafka.cluster.observe import ClusterView
from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, build_request, build_response
from minikafka.core.wire.versions import SERVED, ApiKey

__all__ = ["LocalGroups"]

_CLIENT_ID = "minikafka-client"


class LocalGroups:
    """The groups of a running cluster at one moment: a `GroupSource`.

    Create a new object for each read, because it caches the offsets that it has read.
    """

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._spans: dict[str, Sequence[tuple[int, int] | None]] = {}

    def ask(self, broker_id: int, key: ApiKey, shape: Shape, highest: int | None = None) -> Any:
        """Return the response of a broker's handler to a request that never waits."""
        broker = self._view.nodes[broker_id].broker
        version = SERVED[key].max if highest is None else highest
        request = build_request(key, version, shape)
        context = RequestContext(
            broker, version, _CLIENT_ID, 0, received_ms=broker.clock.monotonic_ms()
        )
        result = REGISTERED[key].handler(request, context)
        if isinstance(result, CoroutineType):
            result = _finished(result)
        return build_response(key, version, result)

    def group_coordinator(self, group_id: str) -> int | None:
        """Return the running broker that coordinates a group; None if there are no groups.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE.
        """
        image = self._view.image()
        groups = self._view.nodes[min(self._view.nodes)].broker.groups
        if groups.topic not in image.topics:
            return None
        leader = self._view.leader(groups.topic, groups.partition_for(group_id))
        if leader is None or leader not in self._view.nodes:
            message = f"group {group_id!r} has no running coordinator"
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
        return leader

    def spans(self, topic: str) -> Sequence[tuple[int, int] | None]:
        """Return log start and high watermark of each partition; None without a leader."""
        if topic not in self._spans:
            known = topic in self._view.image().topics
            numbers = self._view.partitions(topic) if known else ()
            self._spans[topic] = [self._span(topic, number) for number in numbers]
        return self._spans[topic]

    def _span(self, topic: str, number: int) -> tuple[int, int] | None:
        log = self._view.leader_log(topic, number)
        return None if log is None else (log.log_start_offset, log.high_watermark)


def _finished(coroutine: CoroutineType[Any, Any, Any]) -> Any:
    """Return the result of a coroutine that has nothing to wait for."""
    try:
        coroutine.send(None)
    except StopIteration as done:
        return done.value
    coroutine.close()
    raise BrokerBug("a request that only reads has to wait")
