"""Protects the connections of a listener with TLS or SASL."""

import re
import weakref
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any
lazy import ssl

from minikafka.broker.broker import Broker
from minikafka.broker.net.connection import Connection, FrameHandler, ResponseSlot
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.principal import Principal
from minikafka.core.base.seeds import Generator
from minikafka.core.config.values import BrokerConfig, ConfigError
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.core.security.sasl.sasl_session import SaslSession
from minikafka.core.security.session import Session
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import os
lazy from minikafka.broker.net.tls.keystores import KeyStore
lazy from minikafka.broker.net.tls.server_context import (
    has_client_certificate_expired,
    load_key,
    server_context,
    suite_is_enabled,
)
lazy from minikafka.broker.net.tls.tls_transport import TlsTransport
lazy from minikafka.cluster.listeners.sasl_listener import SaslListener
lazy from minikafka.core.security.tls.certificate_names import (
    NoMatchingRule,
    apply_principal_mapping_rules,
    distinguished_name,
)

logger = BrokerLogger(__name__)

_OF_STORES = (
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.key.password",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.certificates",
)
_OF_TLS = (*_OF_STORES, "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols")
_FILES = ("ssl.keystore.location", "ssl.truststore.location")
_PLACEHOLDER = re.compile(r"\$\{[^}:]*+:[^}]*+\}")
_OF_BROKERS = (Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)


class _ClusterActionFilter:
    """Passes on the requests of users who may act as a broker, and those of the login."""

    def __init__(self, broker: Callable[[], Broker], handler: FrameHandler) -> None:
        self._broker = broker
        self._handler = handler

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        session = connection.session
        authorizer = self._broker().authorizer
        logs_in = isinstance(session, SaslSession) and not session.is_complete
        user = session.principal
        if logs_in or authorizer is None or authorizer.allows(user, connection.peer_host, *_OF_BROKERS):
            self._handler.on_frame(frame, connection, slot)
        else:
            slot.close_for_client_error(f"{user} lacks ClusterAction; add the users of brokers to super.users")


class SecureListener:
    """The security of one listener.

    Each new connection gets the current configs, also those that were changed with
    `kafka-configs`. A replaced keystore takes effect, too.

    Args:
        broker: returns the running broker.
        handler: receives the requests of authenticated clients.
        rng: draws nonces of SASL.
        link_users: for the listener for brokers, the passwords of SCRAM by name; otherwise None.
        is_private: only brokers can log in, so their requests need no permission.

    Attributes:
        certified_names: the common names that a client's certificate may have; None accepts all.
        handler: receives all frames of the listener.
        certificate_has_expired: True closes new connections, as clients do if the certificate has
            expired.
    """

    def __init__(
        self,
        listener: ClientListener,
        broker: Callable[[], Broker],
        handler: FrameHandler,
        rng: Generator,
        link_users: Mapping[str, str] | None = None,
        *,
        is_private: bool = False,
    ) -> None:
        self.certified_names: Collection[str] | None = None
        if link_users is not None and not is_private:
            handler = _ClusterActionFilter(broker, handler)
        self._ignored: list[str] = []
        self._listener = listener
        self.name = listener.name
        self._broker = broker
        self._sasl: SaslListener | None = None
        if listener.protocol.startswith("SASL_"):
            self._sasl = SaslListener(lambda: self._configs, broker, handler, rng, link_users)
        self.handler: FrameHandler = self._sasl or handler
        self._has_tls = listener.protocol in ("SSL", "SASL_SSL")
        self._context: ssl.SSLContext | None = None
        self._context_of: object = None
        self.certificate_has_expired = False

    @property
    def _configs(self) -> ListenerConfigs:
        image = self._broker().image
        dynamic = image.broker_overrides(image.static_config.node_id)
        # DIVERGENCE(config-providers): the text of a placeholder must not become a password.
        ignored = [name for name, text in dynamic.items() if _PLACEHOLDER.search(text)]
        if ignored and ignored != self._ignored:
            logger.warning("config providers fill in static configs only; ignored: %s", ", ".join(ignored))
        self._ignored = ignored
        return self._configs_with(dynamic)

    def _configs_with(self, dynamic: Mapping[str, str]) -> ListenerConfigs:
        usable = {name: text for name, text in dynamic.items() if not _PLACEHOLDER.search(text)}
        return ListenerConfigs(self._listener.name, (usable, self._broker().image.static_config.explicit))

    def check_stores(self, dynamic: Mapping[str, str]) -> None:
        """Raise `ConfigError` if these dynamic configs would change the keystore or truststore to an unusable one."""
        present, changed = self._configs, self._configs_with(dynamic)
        if self._has_tls and any(present.get_text(name) != changed.get_text(name) for name in _OF_STORES):
            server_context(changed, self._listener.protocol)

    async def load_jwks(self, config: BrokerConfig) -> None:
        """Read the keys of an OAuth provider; see `SaslListener.load_jwks`."""
        if self._sasl is not None:
            await self._sasl.load_jwks(self._listener.name, config)

    def load_credentials(self) -> None:
        """Read the certificates and the users, before the first client connects.

        Raises:
            ConfigError: the certificates cannot be used.
        """
        if self._has_tls:
            self._tls_context()
        if self._sasl is not None:
            self._sasl.start()

    def use_tls_key(self, pem: bytes) -> None:
        """Use this key and its certificate, until the configs or files of TLS change."""
        self._context_of = None  # a new context resumes no session of the old certificate
        load_key(self._tls_context(), KeyStore(pem, None))

    def add_tls_and_sasl(self, connection: Connection) -> asyncio.BaseProtocol:
        """Return the protocol for the socket of a new connection."""
        if self.certificate_has_expired:
            connection.close_for_client_error("it does not accept a certificate that has ended")
            return connection
        if self._sasl is not None:
            # A cycle would keep the connection's buffer until a garbage collection.
            connection.session = SaslSession(self._sasl, partial(_close_after_failed_login, weakref.ref(connection)))
        if not self._has_tls:
            return connection
        return TlsTransport(self._tls_context(), connection, partial(self._on_tls_handshake, connection))

    def _tls_context(self) -> ssl.SSLContext:
        """Return the settings for new connections; the former ones if the current ones are invalid."""
        configs = self._configs
        present = (*map(configs.get_text, _OF_TLS), *(_modified_time_ns(configs.get_text(name)) for name in _FILES))
        if present != self._context_of:
            try:
                self._context = server_context(configs, self._listener.protocol)
            except ConfigError as error:
                if self._context is None:
                    raise
                logger.warning("listener %s keeps its certificate: %s", self._listener.name, error)
            self._context_of = present
        assert self._context is not None
        return self._context

    def _on_tls_handshake(self, connection: Connection, tls: ssl.SSLObject) -> None:
        """Check the result of a handshake, and set the user if the client has a certificate."""
        suite = (tls.cipher() or ("",))[0]
        if not suite_is_enabled(suite, self._configs):
            connection.close_for_client_error(f"TLS failed: ssl.cipher.suites does not have {suite}")
            return
        if has_client_certificate_expired(tls, self._broker().clock.wall_ms()):
            connection.close_for_client_error("TLS failed: its certificate has expired by the cluster's clock")
            return
        certificate = tls.getpeercert(binary_form=True)
        if certificate is None or self._listener.protocol != "SSL":
            return
        if self.certified_names is not None and _common_name(tls) not in self.certified_names:
            connection.close_for_client_error(f"its certificate is for {_common_name(tls)!r}, who is not a user here")
            return
        rules = self._configs.get_text("ssl.principal.mapping.rules") or "DEFAULT"
        try:
            name = apply_principal_mapping_rules(distinguished_name(certificate), rules)
        except NoMatchingRule as error:
            connection.close_for_client_error(str(error))
        else:
            connection.session = Session(Principal(name))


def _common_name(tls: ssl.SSLObject) -> str | None:
    subject: Any = (tls.getpeercert() or {}).get("subject", ())
    return next((value for part in subject for name, value in part if name == "commonName"), None)


def _modified_time_ns(path: str | None) -> int:
    """Return when a file was changed; 0 if there is none."""
    try:
        return os.stat(path).st_mtime_ns if path else 0
    except OSError:
        return 0


def _close_after_failed_login(reference: weakref.ref[Connection]) -> None:
    connection = reference()
    if connection is not None:
        connection.close_after_pending_responses("its login failed")
