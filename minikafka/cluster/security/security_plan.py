"""The methods of a cluster for clients that need TLS or a user."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any
lazy import hashlib

from msgspec.structs import replace

from minikafka.broker.net.listening import is_beyond_loopback
from minikafka.broker.net.network import Transport
from minikafka.cluster.brokers import NOT_STARTED, Brokers
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.runtime.seed_and_clock import fresh_seed
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.unused import has_security_config
from minikafka.core.config.values import ConfigError, format_config_value
from minikafka.unpatched.files import Path, os
lazy from minikafka.cluster.security.broker_link import is_link_mapped, protect_link_in_one_process
lazy from minikafka.cluster.security.client_settings import ClientLibrary, ConnectionDetails, client_settings
lazy from minikafka.cluster.security.cluster_security import ClusterSecurity
lazy from minikafka.cluster.security.run_certificates import GeneratedCertificates, SharedCertificates
lazy from minikafka.cluster.security.scram_users import store_scram_users
lazy from minikafka.cluster.security.secured_node import SecuredNode
lazy from minikafka.core.config.listeners import secured_controller_listener


def _without_tls(listeners: ClusterListeners) -> ClusterListeners:
    """Return the listeners of simulated brokers, whose network has no TLS."""
    plain = {"SSL": "PLAINTEXT", "SASL_SSL": "SASL_PLAINTEXT"}
    return replace(
        listeners,
        first=tuple(
            replace(listener, protocol=plain.get(listener.protocol, listener.protocol)) for listener in listeners.first
        ),
    )


def _is_remote_jwks_config(name: str, text: str) -> bool:
    return name.endswith(".jwks.endpoint.url") and text.strip().lower().startswith("http")


@with_argument_type_checks
class SecurityPlan:
    """The part of `AsyncCluster` with its certificates, users and client settings.

    It gives the brokers their listeners, and the configs that these need for TLS and SASL.

    Args:
        user_config: the configs of the user.
    """

    def __init__(
        self,
        brokers: Brokers,
        listeners: ClusterListeners,
        user_config: Mapping[str, ConfigInput],
        users: Mapping[str, str] | None,
        transport: Transport,
    ) -> None:
        self._brokers = brokers
        self._security: ClusterSecurity | None = None
        self._kept: SharedCertificates | None = None
        self.warnings: Sequence[str] = ()
        self.unread_configs: Sequence[str] = ()
        link = None
        brokers.listeners = listeners = _without_tls(listeners) if brokers.is_simulated else listeners
        has_link = transport == "tcp" and not brokers.is_simulated
        if has_link and "controller.listener.names" in user_config:
            link = secured_controller_listener(brokers.configs[listeners.first_id].explicit, brokers.link_host)
        is_plain = link is None and all(listener.protocol == "PLAINTEXT" for listener in listeners.first)
        if is_plain and users is None and not has_security_config(user_config):
            return
        texts = {name: format_config_value(value) for name, value in user_config.items()}
        security = ClusterSecurity(
            listeners.first,
            texts,
            users,
            self._persistent_certificates_loader(),
            link=link,
            release=brokers.release,
            is_simulated=brokers.is_simulated,
        )
        self.warnings = security.warnings
        self.unread_configs = security.unread_configs
        if brokers.is_simulated and any(_is_remote_jwks_config(name, text) for name, text in texts.items()):
            raise ConfigError(
                "simulated brokers cannot reach an OAuth provider: "
                "sasl.oauthbearer.jwks.endpoint.url must begin with file:"
            )
        if not is_plain:
            self._security = security
            if has_link:
                self._protect_link(security)
            brokers.override_configs(security.configs)
            brokers.new_node = partial(SecuredNode, security)

    def _protect_link(self, security: ClusterSecurity) -> None:
        host = self._brokers.link_host
        if self.requires_login and not is_link_mapped(security.given):
            protect_link_in_one_process(security, host)
        elif security.link is not None and host != security.listeners[0].host:
            # The user's certificate names the host for clients, and need not name loopback.
            name = security.configs_of(security.link).listener_prefixed_name("ssl.endpoint.identification.algorithm")
            security.configs[name] = ""

    def _persistent_certificates_loader(self) -> Callable[[], GeneratedCertificates] | None:
        """Return the source of certificates that clients still trust after a start with `data`."""
        data = self._brokers.data
        if data is None:
            return None
        self._kept = SharedCertificates(hashlib.sha256(os.fsencode(data)).hexdigest()[:16], Path(data))
        return self._kept.open

    def save_certificate_authority(self) -> None:
        """Store the certificate authority in the folder `data`, if the cluster has both."""
        if self._kept is not None:
            self._kept.save_certificate_authority()

    def close(self) -> None:
        """Remove the keys of a cluster with `data` from the folder for temporary files."""
        if self._kept is not None:
            self._kept.close()

    @property
    def of_listeners(self) -> ClusterSecurity | None:
        """The certificates and logins of the listeners; None if all are plaintext."""
        return self._security

    @property
    def is_secured(self) -> bool:
        """True if a listener has TLS or SASL."""
        return self._security is not None

    @property
    def requires_login(self) -> bool:
        """True if the clients of a listener must log in. All other ports of the cluster then need a login, too."""
        return self._security is not None and any(map(self._security.requires_login, self._security.listeners))

    @cached_property
    def token(self) -> str | None:
        """The token of the HTTP API and the registry if the user gives none; None unless clients must log in."""
        return fresh_seed() if self.requires_login else None

    def logins_for_registry(self, addresses: Sequence[str]) -> tuple[Mapping[str, str], str | None]:
        """Return the passwords by user, and the token, of which a registry on these addresses requires one."""
        security = self._security
        if security is None or self._brokers.is_simulated or not any(map(is_beyond_loopback, addresses)):
            return {}, None
        passwords = {
            user: password
            for listener in reversed(security.listeners)
            for users in reversed(security.passwords_by_mechanism(listener).values())
            for user, password in users.items()
            if ":" not in user  # basic authentication cannot express such a name
        }
        return passwords, self.token

    async def create_users(self) -> None:
        """Store the credentials of the cluster's users in its metadata, in place of those of earlier starts."""
        if self._security is not None and self._security.logins:
            chance = self._brokers.seeds.new_generator("scram-salt")
            await store_scram_users(self._brokers.view, self._security.scram_users, chance)

    @property
    def ca_file(self) -> str:
        """See `AsyncCluster.ca_file`."""
        if self._security is None or self._security.ca_file is None:
            raise RuntimeError("the cluster has made no certificates: create it with security='ssl' or 'sasl_ssl'")
        return str(self._security.ca_file)

    def issue_tls_keys_by_listener(self, *, expired: bool, trusted: bool) -> dict[str, bytes]:
        """Return a new key with its certificate for each listener with TLS, by its name.

        Raises:
            ValueError: no listener has a certificate that the cluster has made.
        """
        if self._brokers.is_simulated:
            raise ValueError("a simulated network has no TLS: rotate certificates in a Cluster on sockets")
        listeners = [listener for listener in self._brokers.listeners.first if "SSL" in listener.protocol]
        if self._security is None or not listeners:
            raise ValueError("the cluster has no TLS: create it with security='ssl' or 'sasl_ssl'")
        return {
            listener.name: self._security.issue_key_and_certificate(listener, expired=expired, trusted=trusted)
            for listener in listeners
        }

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
            client: the client library. The settings for kafkajs are JSON-serializable.
            user: one of the cluster's `users`; the default is the first one. If the listener has
                TLS without SASL, the settings have a certificate with this name.
            mechanism: the SASL mechanism: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. The
                default is the first one with which the user can log in.
            listener: name of one of several `listeners`; the default is the first one.

        Raises:
            RuntimeError: the cluster is not started.
            ValueError: there is no such client, user, mechanism or listener.
        """
        return client_settings(client, self.connection_details(user, mechanism, listener))

    def connection_details(
        self, user: str | None = None, mechanism: str | None = None, listener: str | None = None
    ) -> ConnectionDetails:
        """Return what a client needs to connect; see `client_settings`."""
        if not self._brokers.addresses:
            raise RuntimeError(NOT_STARTED)
        chosen = self._listener_named(listener)
        servers = self._brokers.addresses[chosen.name]
        if self._security is not None:
            clock = self._brokers.hosting.clock.wall_ms
            return self._security.connection_details(chosen, servers, user=user, mechanism=mechanism, clock=clock)
        if user is not None:
            raise ValueError(f"the cluster has no user {user!r}: give it security='sasl_plaintext'")
        return ConnectionDetails(servers)

    def _listener_named(self, name: str | None) -> ClientListener:
        advertised = [listener for listener in self._brokers.listeners.first if listener.is_advertised]
        for listener in advertised:
            if name is None or listener.name == name.upper():
                return listener
        names = ", ".join(listener.name for listener in advertised)
        raise ValueError(f"there is no listener {name!r}; the listeners are: {names}")
