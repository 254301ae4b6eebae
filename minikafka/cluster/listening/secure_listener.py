"""Protects the connections of a listener with TLS or SASL."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from minikafka.base.addresses import ClientListener
from minikafka.base.config import ConfigError
from minikafka.base.principal import Principal
from minikafka.base.seeds import Generator
from minikafka.broker.broker import Broker
from minikafka.net.connection import Connection, FrameHandler
from minikafka.security.listener_configs import ListenerConfigs
from minikafka.security.sasl.sasl_session import SaslSession
from minikafka.security.session import Session

if TYPE_CHECKING:
    import ssl

    from minikafka.cluster.listening.sasl_listener import SaslListener

__all__ = ["SecureListener"]

logger = logging.getLogger(__name__)

_OF_TLS = (
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.key.password",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.certificates",
    "ssl.client.auth",
    "ssl.enabled.protocols",
)
_FILES = ("ssl.keystore.location", "ssl.truststore.location")


class SecureListener:
    """The security of one listener.

    Each new connection gets the present configs, also those that were changed with
    `kafka-configs`. A replaced keystore takes effect, too.

    Args:
        broker: returns the running broker.
        handler: receives the requests of authenticated clients.
        chance: draws nonces of SASL.

    Attributes:
        handler: receives all frames of the listener.
        certificate_has_ended: True closes new connections, as clients do if the certificate has
            expired.
    """

    def __init__(
        self,
        listener: ClientListener,
        broker: Callable[[], Broker],
        handler: FrameHandler,
        chance: Generator,
    ) -> None:
        self._listener = listener
        self._broker = broker
        self._sasl: SaslListener | None = None
        if listener.protocol.startswith("SASL_"):
            from minikafka.cluster.listening.sasl_listener import SaslListener

            self._sasl = SaslListener(lambda: self._configs, broker, handler, chance)
        self.handler: FrameHandler = self._sasl or handler
        self._has_tls = listener.protocol in ("SSL", "SASL_SSL")
        self._context: ssl.SSLContext | None = None
        self._context_of: object = None
        self.certificate_has_ended = False

    @property
    def _configs(self) -> ListenerConfigs:
        image = self._broker().image
        static = image.static_config
        dynamic = image.broker_overrides(static.node_id)
        return ListenerConfigs(self._listener.name, (dynamic, static.explicit))

    def check(self) -> None:
        """Read the certificates, before the first client connects.

        Raises:
            ConfigError: they cannot be used.
        """
        if self._has_tls:
            self._tls_context()

    def protect(self, connection: Connection) -> asyncio.BaseProtocol:
        """Return the protocol for the socket of a new connection."""
        if self.certificate_has_ended:
            connection.refuse("it does not accept a certificate that has ended")
            return connection
        if self._sasl is not None:
            connection.session = SaslSession(self._sasl, connection.end)
        if not self._has_tls:
            return connection
        from minikafka.net.tls.tls_transport import TlsTransport

        return TlsTransport(
            self._tls_context(), connection, partial(self._identify, connection)
        )

    def _tls_context(self) -> ssl.SSLContext:
        """Return the settings for new connections; the former ones if the present are invalid."""
        configs = self._configs
        present = (
            *map(configs.text, _OF_TLS),
            *(_changed_ns(configs.text(each)) for each in _FILES),
        )
        if present != self._context_of:
            from minikafka.net.tls.server_context import server_context

            try:
                self._context = server_context(configs, self._listener.protocol)
            except ConfigError as error:
                if self._context is None:
                    raise
                logger.warning(
                    "listener %s keeps its certificate: %s", self._listener.name, error
                )
            self._context_of = present
        assert self._context is not None
        return self._context

    def _identify(self, connection: Connection, tls: ssl.SSLObject) -> None:
        """Set the user of a connection whose client has a certificate."""
        certificate = tls.getpeercert(binary_form=True)
        if certificate is None or self._listener.protocol != "SSL":
            return
        from minikafka.security.tls.certificate_names import (
            NoMatchingRule,
            distinguished_name,
            mapped_name,
        )

        rules = self._configs.text("ssl.principal.mapping.rules") or "DEFAULT"
        try:
            name = mapped_name(distinguished_name(certificate), rules)
        except NoMatchingRule as error:
            connection.refuse(str(error))
        else:
            connection.session = Session(Principal(name))


def _changed_ns(path: str | None) -> int:
    """Return when a file was changed; 0 if there is none."""
    try:
        return os.stat(path).st_mtime_ns if path else 0
    except OSError:
        return 0
