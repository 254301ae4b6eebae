"""Lets a broker that wakes from a freeze serve its waiting clients with its old metadata.

Kafka has to find the controller again before it learns that it was replaced. Meanwhile it
acknowledges the writes that have waited for it, and those with acks=1 are then lost. Our brokers
would get the news within a millisecond, so an unsafe producer would look safe.
"""

from collections import deque
from collections.abc import Sequence

from minikafka.broker.broker import Broker
from minikafka.broker.net.socket_server import Server
from minikafka.core.base.clock import TimeSource
from minikafka.unpatched.asyncio import sleep

# DIVERGENCE(waking-broker): in Kafka, this is a race.
_CHECK_MS = 10
"""The limits count checks instead of time, so that clients get their turn on a busy machine."""
_SILENT_CHECKS = 10
"""A client that sends nothing for this long after a response has no backlog."""
_CHECKS_MAX = 15
"""A client that never falls silent is served for this long."""
_POLL_TURNS = 3


async def let_sockets_be_read() -> None:
    """Yield to the event loop until it has polled the sockets and handled their data."""
    for _ in range(_POLL_TURNS):
        await sleep(0)


def serve_waiting_clients_first(broker: Broker, servers: Sequence[Server], time: TimeSource) -> None:
    """Apply no new metadata until the clients that have waited are served, if there are any."""
    # A process can read its sockets just before it handles SIGCONT.
    checked_s = deque([time.time() - _SILENT_CHECKS * _CHECK_MS / 1000], maxlen=_SILENT_CHECKS)

    def was_any_client_served(since_s: float) -> bool:
        return any(
            connection.idle is not None and connection.idle.active_s >= since_s
            for server in servers
            for connection in server.connections
        )

    async def release_when_served() -> None:
        await let_sockets_be_read()
        for _ in range(_CHECKS_MAX):
            if not was_any_client_served(checked_s[0]):
                break
            checked_s.append(time.time())
            await broker.purgatory.sleep(_CHECK_MS)
        broker.quorum.release_metadata()

    broker.quorum.hold_metadata()
    broker.work.run_until_stopped("metadata updates", release_when_served())
