"""A node whose listeners have TLS or SASL, for clients or for other brokers."""

from typing import Any, override

from minikafka.broker.net.socket_server import Server
from minikafka.cluster.listeners.secure_listener import SecureListener
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.security.cluster_security import ClusterSecurity
from minikafka.core.base.addresses import ClientListener


class SecuredNode(Node):
    """Protects the listener for brokers, and reads the keys of OAuth providers at the start.

    The other arguments are those of `Node`.
    """

    def __init__(self, security: ClusterSecurity, *arguments: Any, **named: Any) -> None:
        self._security = security
        super().__init__(*arguments, **named)
        for listener in self._secure_listeners:
            listener.certified_names = security.certified_names.get(listener.name)

    @override
    def _make_server(self, listener: ClientListener | None) -> Server:
        server = super()._make_server(listener)
        security = self._security
        if listener is None and (link := security.link) is not None:
            chance = self._seeds.new_generator(f"sasl-{link.name}")
            users = security.scram_users
            protection = SecureListener(
                link, lambda: self.broker, server.handler, chance, users, is_private=security.is_link_private
            )
            server.set_handler_and_security(protection.handler, protection)
            self._secure_listeners.append(protection)
        return server

    @override
    async def start(self) -> None:
        """Read the key sets, and start; see `Node.start`."""
        for listener in self._secure_listeners:
            await listener.load_jwks(self.config)
        await super().start()
