"""Passes each request of a program on, as soon as it has its response."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from minikafka.cluster.cluster import AsyncCluster
from minikafka.requests.fault_rules import ActiveFault
from minikafka.requests.request_journal import RequestJournal
from minikafka.wire.codec import RequestHeader
from minikafka.wire.primitives import Buffer

__all__ = ["RequestCallback", "watch_requests"]

RequestCallback: TypeAlias = Callable[[int, int, Any, Any, Sequence[ActiveFault]], None]
"""Gets the broker's id, the API key, the request, the response or None, and the faults that changed it."""


def watch_requests(cluster: AsyncCluster, on_request: RequestCallback) -> None:
    """Call `on_request` for each request that comes over a socket. `cluster.requests` stays empty.

    The call comes before the program can react to the response.
    """
    cluster._traffic.journal = _LiveJournal(on_request)


class _LiveJournal(RequestJournal):
    __slots__ = ("_on_request",)

    def __init__(self, on_request: RequestCallback) -> None:
        super().__init__()
        self._on_request = on_request

    def add_frame(
        self,
        broker: int,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        buffers: Sequence[Buffer] | None,
        response: Any,
        faults: Sequence[ActiveFault] = (),
    ) -> None:
        """Pass a request on."""
        self._on_request(broker, header.api_key, request, response, faults)

    def add_call(
        self,
        broker: int,
        header: RequestHeader,
        request: Any,
        response: Any,
        faults: Sequence[ActiveFault] = (),
    ) -> None:
        """Ignore the requests of this process, which writes the input records."""
