"""The methods of a cluster for clients that need TLS or a user."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from minikafka.base.addresses import ClientListener
from minikafka.base.config import BrokerConfig
from minikafka.base.config_keys import ConfigInput
from minikafka.base.seeds import Seeds
from minikafka.cluster.hosting import Hosting
from minikafka.cluster.listening.cluster_listeners import ClusterListeners
from minikafka.cluster.observe import ClusterView

if TYPE_CHECKING:
    from minikafka.cluster.securing.client_settings import ClientLibrary
    from minikafka.cluster.securing.cluster_security import ClusterSecurity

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


class SecuredCluster:
    """Certificates, users and client settings of an `AsyncCluster`."""

    _listeners: ClusterListeners
    _configs: dict[int, BrokerConfig]
    _given: Mapping[str, ConfigInput]
    _addresses: Mapping[str, str] = MappingProxyType({})
    _hosting: Hosting | None
    _seeds: Seeds
    _view: ClusterView
    _security: ClusterSecurity | None = None

    def _secured(
        self,
        listeners: ClusterListeners,
        given: Mapping[str, object],
        users: Mapping[str, str] | None,
    ) -> ClusterListeners:
        """Return the listeners, and add the configs that they need for TLS and SASL.

        Args:
            given: the configs of the user, which take precedence.
        """
        if self._hosting is not None:
            # Only the simulator passes a hosting.
            listeners = _without_tls(listeners)
        if users is None and all(each.protocol == "PLAINTEXT" for each in listeners.first):
            return listeners
        # Imported here because most clusters are plaintext.
        from minikafka.cluster.securing.cluster_security import ClusterSecurity

        self._security = ClusterSecurity(listeners.first, given, users)
        needed = self._security.configs
        self._given = {**needed, **self._given}
        self._configs = {
            broker: each.with_overrides({**needed, **each.explicit})
            for broker, each in self._configs.items()
        }
        return listeners

    async def _create_users(self) -> None:
        """Store the credentials of the cluster's users in its metadata."""
        if self._security is not None and self._security.users:
            from minikafka.cluster.securing.scram_users import create_scram_users

            chance = self._seeds.generator("scram-salt")
            await create_scram_users(self._view, self._security.users, chance)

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
        mechanism: str = "PLAIN",
        listener: str | None = None,
    ) -> dict[str, Any]:
        """Return the settings with which a client connects to this cluster.

        Args:
            client: the library whose names the settings have. Those of kafkajs can become JSON.
            user: one of the cluster's `users`; the default is the first one.
            mechanism: of SASL: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER.
            listener: name of one of several `listeners`; the default is the first one.

        Raises:
            RuntimeError: the cluster is not started.
            ValueError: there is no such client, user, mechanism or listener.
        """
        if not self._addresses:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        from minikafka.cluster.securing.client_settings import ClientAccess, client_settings

        chosen = self._listener_named(listener)
        servers = self._addresses[chosen.name]
        if self._security is None:
            if user is not None:
                raise ValueError(
                    f"the cluster has no user {user!r}: give it security='sasl_plaintext'"
                )
            access = ClientAccess(servers)
        else:
            access = self._security.access(
                chosen,
                servers,
                user=user,
                mechanism=mechanism,
                has_certificate=self._asks_for_certificates(chosen),
            )
        return client_settings(client, access)

    def _listener_named(self, name: str | None) -> ClientListener:
        shown = [each for each in self._listeners.first if each.is_advertised]
        for each in shown:
            if name is None or each.name == name.upper():
                return each
        names = ", ".join(each.name for each in shown)
        raise ValueError(f"there is no listener {name!r}; the listeners are: {names}")

    def _asks_for_certificates(self, listener: ClientListener) -> bool:
        from minikafka.security.listener_configs import ListenerConfigs

        configs = ListenerConfigs(listener.name, (next(iter(self._configs.values())).explicit,))
        return configs.client_auth(listener.protocol) != "none"
