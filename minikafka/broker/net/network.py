"""The network of one cluster: the addresses of its brokers, and the channels between them.

Brokers in one process exchange objects ("memory") or Kafka's bytes over loopback ("tcp").
Brokers in several processes use "tcp" (docs/maintainers/design/0007).
"""

from collections.abc import Callable
from typing import Literal, TypeAlias

from minikafka.broker.net.channel import Channel, InProcessRequestHandler, MemoryChannel
from minikafka.broker.net.links import LinkTable
from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.base.clock import TimeSource
from minikafka.unpatched import asyncio
lazy from minikafka.broker.net.tcp_channel import Opener, TcpChannel

Transport: TypeAlias = Literal["memory", "tcp"]


class Network:
    """The addresses, links and channels of a cluster.

    Args:
        transport: how brokers of this process communicate.
        addresses: where brokers listen to each other; networks of the same cluster share it.
        time: the clock for timeouts and delays; the default is the loop.
        opener: opens connections with TLS or SASL to other brokers; None is plaintext.

    Attributes:
        delays_any_broker: tells whether a fault delays messages. A simulation, whose faults lie below, replaces it.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        transport: Transport = "memory",
        addresses: dict[int, tuple[str, int]] | None = None,
        time: TimeSource | None = None,
        opener: Opener | None = None,
    ) -> None:
        self._opener = opener
        self.time: TimeSource = time or loop
        self.turns = CallbackQueue(loop, time)
        self.links = LinkTable(self.turns, self.time)
        self.delays_any_broker: Callable[[], bool] = self.links.delays_any_broker
        self.transport = transport
        self._handlers: dict[int, InProcessRequestHandler] = {}
        self._channels: list[MemoryChannel] = []
        self._addresses = {} if addresses is None else addresses
        self._learnt: dict[int, tuple[int, str, int]] = {}

    def register(self, broker_id: int, handler: InProcessRequestHandler, host: str, port: int) -> None:
        """Set the address of a broker of this process."""
        self._handlers[broker_id] = handler
        self._addresses[broker_id] = (host, port)

    def set_remote_address(self, broker_id: int, broker_epoch: int, host: str, port: int) -> None:
        """Set the address of a broker of another process, from the metadata.

        Addresses that were given or registered have precedence, and a higher broker epoch
        replaces a lower one.
        """
        known = self._learnt.get(broker_id)
        if known is None or known[0] <= broker_epoch:
            self._learnt[broker_id] = (broker_epoch, host, port)

    def _address(self, broker_id: int) -> tuple[str, int] | None:
        address = self._addresses.get(broker_id)
        if address is None and (learnt := self._learnt.get(broker_id)) is not None:
            address = learnt[1:]
        return address

    def unregister(self, broker_id: int) -> None:
        """Remove a broker: new requests to it are refused, and pending ones fail."""
        self.links.fault_count += 1
        self._handlers.pop(broker_id, None)
        self._addresses.pop(broker_id, None)
        for channel in self._channels:
            if channel.target == broker_id:
                self.turns.call_soon(channel.on_peer_disconnect)

    def create_channel(self, source: int, target: int, timeout_ms: int) -> Channel:
        """Return a new channel; a broker always reaches itself through memory."""
        if self.transport == "memory" or source == target:
            channel = MemoryChannel(
                source, target, self.links, self.time, timeout_ms, lambda: self._handlers.get(target)
            )
            self._channels = [known for known in self._channels if not known.closed]
            self._channels.append(channel)
            return channel
        return TcpChannel(
            source, target, self.links, self.time, timeout_ms, lambda: self._address(target), self._opener
        )
