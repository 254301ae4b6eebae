"""One address in front of all brokers, which hands connections to them in turn."""

from minikafka.cluster.brokers import NOT_STARTED, Brokers
from minikafka.cluster.nodes.node import Node


class LoadBalancer:
    """The part of `AsyncCluster` that chooses a broker for each connection to its address."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._address: str | None = None
        self._last = -1

    def address(self) -> str:
        """Return `host:port`; the first call opens the port."""
        if not self._brokers.addresses:
            raise RuntimeError(NOT_STARTED)
        if self._brokers.is_closed:
            raise RuntimeError("the cluster is closed: create a new one")
        if self._address is None:
            listeners = self._brokers.listeners.first
            index = next(n for n, listener in enumerate(listeners) if listener.is_advertised)
            self._address = self._brokers.hosting.open_load_balancer(
                listeners[index], index, lambda: self._next_healthy_node(index)
            )
        return self._address

    def _next_healthy_node(self, listener_index: int) -> Node | None:
        """Return the next broker that would pass a health check by TCP, as a paused one does."""
        nodes = self._brokers.nodes
        healthy = [broker for broker in nodes if nodes[broker].client_servers[listener_index].is_accepting]
        if not healthy:
            return None
        self._last = min((broker for broker in healthy if broker > self._last), default=min(healthy))
        return nodes[self._last]
