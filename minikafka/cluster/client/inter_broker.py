"""Opens connections to other brokers with the TLS and SASL of the controller listener.

DIVERGENCE(inter-broker-listener): brokers also replicate over this listener.
"""

from minikafka.cluster.client.connection import ClientConnection, ClientLogin, password_login
from minikafka.cluster.client.errors import TlsRefused
from minikafka.cluster.security.broker_link import LINK_MECHANISM
from minikafka.cluster.security.cluster_security import ClusterSecurity
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.values import ConfigError
from minikafka.core.security.sasl.login_modules import login_module_class_name
from minikafka.unpatched import asyncio
lazy from minikafka.broker.net.tls.client_context import client_context

logger = BrokerLogger(__name__)

_TIMEOUT_S = 10.0
_REPORTED_MAX = 100


class InterBrokerConnector:
    """The client side of `security.link`.

    Raises:
        ConfigError: a store cannot be read, or the broker has no login.
    """

    def __init__(self, security: ClusterSecurity) -> None:
        link = security.link
        assert link is not None
        self._login = _broker_login(security) if link.name in security.logins else None
        self._context = None
        if link.protocol.endswith("SSL"):
            self._context = client_context(security.configs_of(link))
        self._reported: set[str] = set()

    async def connect(self, host: str, port: int, client_id: str, timeout_s: float) -> ClientConnection:
        """Connect and log in; see `ClientConnection.open`. Log each kind of refusal once."""
        try:
            return await ClientConnection.open(
                host, port, client_id, timeout_s, context=self._context, login=self._login
            )
        except (KafkaError, TlsRefused) as error:
            line = f"cannot use the controller listener at {host}:{port}: {error}"
            if line not in self._reported and len(self._reported) < _REPORTED_MAX:
                self._reported.add(line)
                logger.warning("%s", line)
            raise ConnectionLost(line) from error

    async def open_stream(self, host: str, port: int) -> asyncio.StreamWriter:
        """Return a connection that has logged in; see `net.tcp_channel.Opener`."""
        return (await self.connect(host, port, "broker", _TIMEOUT_S)).stream


def _broker_login(security: ClusterSecurity) -> ClientLogin:
    assert security.link is not None
    configs = security.configs_of(security.link)
    modules = security.logins[security.link.name].modules
    usable = [name for name in modules if name != "OAUTHBEARER"]
    given = (configs.get_text(LINK_MECHANISM) or "").strip() if configs.is_set(LINK_MECHANISM) else None
    mechanism = given or next(iter(usable), "PLAIN")
    if mechanism not in usable:
        raise ConfigError(
            f"{LINK_MECHANISM} must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, and be in the "
            f"sasl.enabled.mechanisms of the listener {security.link.name}; it is {given or 'not set'}"
        )
    module = modules[mechanism]
    login = module.username_and_password or next(iter(security.users.items()), None)
    if login is None:
        raise ConfigError(
            f"brokers have no login for the listener {security.link.name}: set "
            f"{configs.listener_prefixed_name('sasl.jaas.config', mechanism)}={login_module_class_name(mechanism)} required "
            'username="NAME" password="PASSWORD" ...;'
        )
    return password_login(mechanism, *login)
