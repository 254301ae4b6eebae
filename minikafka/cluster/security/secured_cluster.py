"""The methods of a cluster for clients that need TLS or a user."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from minikafka.broker.net.network import Transport
from minikafka.cluster.hosting import Hosting
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.node import Node
from minikafka.cluster.observe import ClusterView
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.config import BrokerConfig, ConfigError, config_text
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.config_unused import concerns_security
from minikafka.core.base.seeds import Seeds

if TYPE_CHECKING:
    from minikafka.broker.net.tcp_channel import Opener
    from minikafka.cluster.security.client_settings import ClientAccess, ClientLibrary
    from minikafka.cluster.security.cluster_security import ClusterSecurity

__all__ = ["SecuredCluster"]


def _without_tls(listeners: ClusterListeners) -> ClusterListeners:
    """Return the listeners of simulated brokers, whose network has no TLS."""
    plain = {"SSL": "PLAINTEXT", "SASL_SSL": "SASL_PLAINTEXT"}
    return replace(
        listeners,
        first=tuple(
            replace(each, protocol=plain.get(each.protocol, each.protocol))
            for each in listeners.first
        ),
    )


def _is_remote_key_set(name: str, text: str) -> bool:
    return name.endswith(".jwks.endpoint.url") and text.strip().lower().startswith("http")


class SecuredCluster:
    """Certificates, users and client settings of an `AsyncCluster`."""

    _listeners: ClusterListeners
    _configs: dict[int, BrokerConfig]
    _given: Mapping[str, ConfigInput]
    _addresses: Mapping[str, str] = MappingProxyType({})
    _hosting: Hosting | None
    _release: str
    _transport: Transport
    _seeds: Seeds
    _view: ClusterView
    _security: ClusterSecurity | None = None
    _security_warnings: Sequence[str] = ()

    def _secured(
        self,
        listeners: ClusterListeners,
        given: Mapping[str, ConfigInput],
        users: Mapping[str, str] | None,
    ) -> ClusterListeners:
        """Return the listeners, and add the configs that they need for TLS and SASL.

        Args:
            given: the configs of the user.
        """
        link = None
        if self._hosting is not None:
            # Only the simulator passes a hosting.
            listeners = _without_tls(listeners)
        elif self._transport == "tcp" and "controller.listener.names" in given:
            from minikafka.core.base.config_listeners import secured_link

            first = self._configs[listeners.first_id]
            link = secured_link(first.explicit, listeners.first[0].host)
        is_plain = link is None and all(
            each.protocol == "PLAINTEXT" for each in listeners.first
        )
        if is_plain and users is None and not concerns_security(given):
            return listeners
        # Imported here because most clusters are plaintext.
        from minikafka.cluster.security.cluster_security import ClusterSecurity

        texts = {name: config_text(value) for name, value in given.items()}
        security = ClusterSecurity(
            listeners.first, texts, users, link=link, release=self._release
        )
        if self._hosting is None:
            self._security_warnings = security.warnings
        elif any(_is_remote_key_set(name, text) for name, text in texts.items()):
            raise ConfigError(
                "simulated brokers cannot reach an OAuth provider: "
                "sasl.oauthbearer.jwks.endpoint.url must begin with file:"
            )
        if not is_plain:
            self._security = security
            self._given = {**self._given, **security.configs}
            self._configs = {
                broker: each.with_overrides(security.configs)
                for broker, each in self._configs.items()
            }
        return listeners

    @property
    def _new_node(self) -> Callable[..., Node]:
        """The class of the cluster's nodes; its arguments are those of `Node`."""
        if self._security is None:
            return Node
        from minikafka.cluster.security.secured_node import SecuredNode

        return partial(SecuredNode, self._security)

    def _link_opener(self) -> Opener | None:
        """Return how brokers open connections to each other; None is plaintext."""
        if self._security is None or self._security.link is None:
            return None
        from minikafka.cluster.security.broker_links import LinkOpener

        return LinkOpener(self._security).stream

    async def _create_users(self) -> None:
        """Store the credentials of the cluster's users in its metadata."""
        if self._security is not None and self._security.scram_users:
            from minikafka.cluster.security.scram_users import create_scram_users

            chance = self._seeds.generator("scram-salt")
            await create_scram_users(self._view, self._security.scram_users, chance)

    @property
    def ca_file(self) -> str:
        """Path of the certificate that clients must trust: the one of the certificate authority.

        Raises:
            RuntimeError: the cluster has no TLS, or a keystore of its own.
        """
        if self._security is None or self._security.ca_file is None:
            raise RuntimeError(
                "the cluster has made no certificates: create it with security='ssl' or 'sasl_ssl'"
            )
        return str(self._security.ca_file)

    def client_settings(
        self,
        client: ClientLibrary,
        *,
        user: str | None = None,
        mechanism: str | None = None,
        listener: str | None = None,
    ) -> dict[str, Any]:
        """Return the settings with which a client connects to this cluster.

        Args:
            client: the library whose names the settings have. Those of kafkajs can become JSON.
            user: one of the cluster's `users`; the default is the first one. If the listener has
                TLS without SASL, the settings have a certificate with this name.
            mechanism: of SASL: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. The default is
                the first one with which the user can log in.
            listener: name of one of several `listeners`; the default is the first one.

        Raises:
            RuntimeError: the cluster is not started.
            ValueError: there is no such client, user, mechanism or listener.
        """
        from minikafka.cluster.security.client_settings import client_settings

        return client_settings(client, self._access(user, mechanism, listener))

    def _access(
        self, user: str | None = None, mechanism: str | None = None, listener: str | None = None
    ) -> ClientAccess:
        if not self._addresses or self._hosting is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        from minikafka.cluster.security.client_settings import ClientAccess

        chosen = self._listener_named(listener)
        servers = self._addresses[chosen.name]
        if self._security is not None:
            clock = self._hosting.clock.wall_ms
            return self._security.access(
                chosen, servers, user=user, mechanism=mechanism, clock=clock
            )
        if user is not None:
            raise ValueError(
                f"the cluster has no user {user!r}: give it security='sasl_plaintext'"
            )
        return ClientAccess(servers)

    def _listener_named(self, name: str | None) -> ClientListener:
        shown = [each for each in self._listeners.first if each.is_advertised]
        for each in shown:
            if name is None or each.name == name.upper():
                return each
        names = ", ".join(each.name for each in shown)
        raise ValueError(f"there is no listener {name!r}; the listeners are: {names}")
