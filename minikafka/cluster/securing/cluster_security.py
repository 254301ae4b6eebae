"""The security of a cluster that `security=` and `users=` describe, as configs of Kafka.

DIVERGENCE(security-defaults): listeners get certificates and mechanisms that the configs lack.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from minikafka.base.addresses import EVERY_INTERFACE, ClientListener
from minikafka.base.arguments import one_of

if TYPE_CHECKING:
    from minikafka.cluster.securing.client_settings import ClientAccess
    from minikafka.cluster.securing.run_certificates import RunCertificates

__all__ = [
    "DEFAULT_USERS",
    "MECHANISMS",
    "ClusterSecurity",
]

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
DEFAULT_USERS: Mapping[str, str] = {"app": "secret"}
"""The users of a cluster with SASL that names none, with their passwords."""

_PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
_LOCAL_NAMES = ("localhost", "127.0.0.1", "::1")


class ClusterSecurity:
    """The configs that a cluster adds so that its listeners with TLS and SASL work.

    Args:
        listeners: those of broker 1.
        given: the configs of the cluster, which take precedence.
        users: passwords by name; None is `DEFAULT_USERS`.
        certificates: returns the certificates to use; the default are those of this process.

    Attributes:
        configs: by Kafka's names.
        users: passwords by name; empty if no listener has SASL.
        ca_file: certificate of the authority that signed the brokers' certificate; None if the
            cluster has a keystore of its own, or no TLS.
        client_file: key and certificate for clients, signed by the same authority.
    """

    def __init__(
        self,
        listeners: tuple[ClientListener, ...],
        given: Mapping[str, object],
        users: Mapping[str, str] | None,
        certificates: Callable[[], RunCertificates] | None = None,
    ) -> None:
        self._certificates = certificates
        self.configs: dict[str, str] = {}
        self.users: dict[str, str] = {}
        self.ca_file: Path | None = None
        self.client_file: Path | None = None
        for each in listeners:
            if each.protocol in ("SSL", "SASL_SSL"):
                self._add_certificates(each, given)
            if each.protocol.startswith("SASL_"):
                self.users = dict(DEFAULT_USERS if users is None else users)
                self._add_users(each, given)
        if users is not None and not users:
            raise ValueError("users is empty: name a user, for example {'app': 'secret'}")
        if users is not None and not self.users:
            raise ValueError("users need a listener with SASL: set security to sasl_plaintext")

    def access(
        self,
        listener: ClientListener,
        servers: str,
        *,
        user: str | None = None,
        mechanism: str = "PLAIN",
        has_certificate: bool = False,
    ) -> ClientAccess:
        """Return how a client reaches a listener.

        Args:
            servers: addresses, comma separated.
            user: the default is the first one.
            has_certificate: True if the brokers ask for a certificate.

        Raises:
            ValueError: there is no such user or mechanism.
        """
        from minikafka.cluster.securing.client_settings import ClientAccess

        mechanism = one_of("mechanism", mechanism, MECHANISMS)
        access = ClientAccess(servers, listener.protocol, mechanism=mechanism)
        if access.has_tls:
            file = self.client_file if has_certificate else None
            access = replace(access, ca_file=self.ca_file, client_file=file)
        if listener.protocol.startswith("SASL_"):
            name = next(iter(self.users)) if user is None else user
            if name not in self.users:
                known = ", ".join(self.users)
                raise ValueError(f"there is no user {name!r}; the users are: {known}")
            return replace(access, user=(name, self.users[name]))
        if user is not None:
            raise ValueError(
                f"the listener {listener.name} has no users, because it has no SASL"
            )
        return access

    def _add_certificates(self, listener: ClientListener, given: Mapping[str, object]) -> None:
        prefix = f"listener.name.{listener.name.lower()}."
        names = ("ssl.keystore.location", "ssl.keystore.key")
        if any(name in given or prefix + name in given for name in names):
            return
        from minikafka.cluster.securing.run_certificates import run_certificates

        made = (self._certificates or run_certificates)()
        hosts = {*_LOCAL_NAMES, socket.gethostname(), listener.advertised.host, listener.host}
        self.ca_file, self.client_file = made.ca_file, made.client_file
        self.configs[prefix + "ssl.keystore.location"] = str(
            made.broker_file(hosts.difference(EVERY_INTERFACE))
        )
        self.configs[prefix + "ssl.keystore.type"] = "PEM"
        stores = ("ssl.truststore.location", "ssl.truststore.certificates")
        if not any(name in given or prefix + name in given for name in stores):
            self.configs[prefix + "ssl.truststore.location"] = str(made.ca_file)
            self.configs[prefix + "ssl.truststore.type"] = "PEM"

    def _add_users(self, listener: ClientListener, given: Mapping[str, object]) -> None:
        if "sasl.enabled.mechanisms" not in given:
            self.configs["sasl.enabled.mechanisms"] = ",".join(MECHANISMS)
        name = f"listener.name.{listener.name.lower()}.plain.sasl.jaas.config"
        if name not in given:
            options = "".join(
                f" {_quoted(f'user_{user}')}={_quoted(password)}"
                for user, password in self.users.items()
            )
            self.configs[name] = f"{_PLAIN_MODULE} required{options};"


def _quoted(text: str) -> str:
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'
