"""Heartbeats of a trial's own group members: when to send them, and how to handle errors.

Counterpart: AbstractHeartbeatRequestManager of the Java client. KIP-848, KIP-932.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any

from minikafka.cluster.client.errors import Backoff
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.coordinator_link import LOOK_ELSEWHERE, CoordinatorLink

_GONE = (ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.GROUP_ID_NOT_FOUND)


@dataclass(eq=False, repr=False)
class Heartbeats:
    """Sends heartbeats until the membership ends.

    Args:
        shape: returns the fields of the request; with True all fields, as after an error.
        on_response: called with each successful response.
        gone: called if the member is fenced, or the member or its group is unknown.
        refused: called with the error code of each failed heartbeat, before any other handling.
    """

    link: CoordinatorLink
    key: ApiKey
    draws: Random
    shape: Callable[[bool], Shape]
    on_response: Callable[[Any], None]
    gone: Callable[[], None]
    refused: Callable[[ErrorCode], None] | None = None
    _due: asyncio.Event = field(default_factory=asyncio.Event, init=False)

    def send_now(self) -> None:
        """Send the next heartbeat at once."""
        self._due.set()

    async def run(self) -> None:
        """Send heartbeats until another member has taken over the instance id."""
        backoff = Backoff(self.draws)
        sends_all_fields = True
        while True:
            self._due.clear()
            try:
                response = await self.link.send_request(self.key, self.shape(sends_all_fields))
                code = ErrorCode(response.error_code)
            except ConnectionLost, KafkaError:
                code = ErrorCode.COORDINATOR_NOT_AVAILABLE
            if code is ErrorCode.NONE:
                sends_all_fields = False
                backoff.reset()
                self.on_response(response)
                await self._wait_until_due(response.heartbeat_interval.total_seconds())
                continue
            if self.refused is not None:
                self.refused(code)
            if code is ErrorCode.FENCED_INSTANCE_ID:
                return
            sends_all_fields = True
            if code in _GONE:
                self.gone()
            elif code in LOOK_ELSEWHERE:
                await self.link.disconnect()
            await backoff.wait()

    async def _wait_until_due(self, interval_s: float) -> None:
        try:
            async with asyncio.timeout(interval_s):
                await self._due.wait()
        except TimeoutError:
            return


async def await_cancelled_heartbeats(heartbeat_task: asyncio.Task[None]) -> bool:
    """Wait for the end of cancelled heartbeats; return True if they had ended before.

    Raises:
        Exception: the error that ended them.
    """
    try:
        await heartbeat_task
    except asyncio.CancelledError:
        return False
    return True
