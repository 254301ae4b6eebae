"""The listener for brokers is as closed as those for clients, and brokers still replicate over it."""

import asyncio
import ssl
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from minikafka import AsyncCluster, ConfigError
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions, StandaloneSecurity
from minikafka.core.base.addresses import ClientListener
from minikafka.core.security.sasl.login_modules import PLAIN_MODULE
from minikafka.core.wire.versions import ApiKey
from tests.support.patience import PATIENCE_S
from tests.support.processes import HOST, free_ports
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

USERS = {"shop": "s", "admin": "a"}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
OAUTH = {"sasl.enabled.mechanisms": "OAUTHBEARER"}


def mapped(protocol: str) -> dict[str, str]:
    return {"controller.listener.names": "CONTROLLER", "listener.security.protocol.map": f"CONTROLLER:{protocol}"}


async def is_served(port: int, client_file: Path | str | None = None) -> bool:
    """Return True if a port answers a client without a password, with or without TLS."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if client_file is not None:
        context.load_cert_chain(client_file)
    for tls in (None, context):
        try:
            connection = await ClientConnection.open(HOST, port, "test", PATIENCE_S, context=tls)
            try:
                await connection.request_from_fields(ApiKey.METADATA, {"topics": []})
            finally:
                await connection.close()
        except ConnectionError:
            continue
        return True
    return False


@pytest.mark.parametrize(
    ("config", "arguments", "is_open"),
    [
        (AUTHORIZER, {"security": "sasl_plaintext", "users": USERS}, False),
        (OAUTH | {"sasl.mechanism.controller.protocol": "GSSAPI"}, {"security": "sasl_ssl"}, False),
        ({"controller.listener.names": "CONTROLLER"}, {"security": "ssl", "users": USERS}, False),
        (mapped("SSL"), {"security": "sasl_ssl"}, False),
        (mapped("PLAINTEXT"), {"security": "sasl_plaintext"}, True),
    ],
)
async def test_link_in_one_process(config: Any, arguments: Any, is_open: bool) -> None:
    async with AsyncCluster(2, config, transport="tcp", **arguments) as cluster:
        await cluster.create_topic("t", replication_factor=2, config={"min.insync.replicas": 2})
        await cluster.client().produce("t", 0, [b"one"])
        server = brokers_of(cluster).nodes[1]._broker_server
        assert server is not None
        assert await is_served(server.port) == is_open


def options(
    node: int, port: int, protocol: str, config: Mapping[str, str], users: Mapping[str, str] | None, **more: Any
) -> StandaloneOptions:
    listener = ClientListener(HOST, 0, name=protocol, protocol=protocol)
    return StandaloneOptions(node, {1: (HOST, port)}, config=config, listeners=(listener,), users=users, **more)


@pytest.mark.wide
@pytest.mark.parametrize(
    ("protocol", "config", "users"),
    [
        ("SASL_SSL", AUTHORIZER | {"super.users": "User:admin"}, USERS),
        ("SASL_PLAINTEXT", {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}, USERS),
        (
            "SASL_PLAINTEXT",
            {"listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{PLAIN_MODULE} required user_a="b";'},
            None,
        ),
        ("SSL", AUTHORIZER, USERS),
        ("SSL", {}, None),
        ("SSL", {"listener.name.ssl.ssl.keystore.location": "", "listener.name.ssl.ssl.client.auth": "required"}, None),
    ],
)
async def test_link_between_processes(tmp_path: Path, protocol: str, config: Any, users: Any) -> None:
    """The second broker registers over the link. A client's certificate does not open it."""
    if "listener.name.ssl.ssl.keystore.location" in config:
        files = TlsFiles(tmp_path)
        own = {"listener.name.ssl.ssl.keystore.location": files.issue("broker", HOST)}
        config = config | own | {"ssl.truststore.location": str(files.ca_file)}
    (port,) = free_ports(1)
    brokers = [StandaloneBroker(options(node, port, protocol, config, users)) for node in (1, 2)]
    try:
        for broker in brokers:
            await broker.start()
        await asyncio.gather(*(broker.ready() for broker in brokers))
        assert not await is_served(port, brokers[0].connection_details.client_file)
        assert brokers[0].security.warnings == []
    finally:
        for broker in reversed(brokers):
            await broker.stop()


@pytest.mark.parametrize(
    ("config", "users", "fix"), [(AUTHORIZER, USERS, "add User:shop to super.users"), (OAUTH, None, "add --user")]
)
def test_brokers_that_could_not_log_in_are_refused_unless_alone(config: Any, users: Any, fix: str) -> None:
    with pytest.raises(ConfigError, match=fix):
        StandaloneSecurity(options(2, 9193, "SASL_PLAINTEXT", config, users))
    with closing(StandaloneSecurity(options(1, 9193, "SASL_PLAINTEXT", config, users))) as alone:
        assert alone.opener is not None


def test_default_user_is_refused_on_a_link_beyond_loopback() -> None:
    with pytest.raises(ConfigError, match="listener CONTROLLER, and the password of the default user"):
        StandaloneSecurity(options(1, 9193, "SASL_PLAINTEXT", {}, None, broker_listen=("0.0.0.0", 9193)))


def test_link_that_is_mapped_to_plaintext_stays_so() -> None:
    """Kafka's controller listener serves no records, so the user may not expect that this one does."""
    with closing(StandaloneSecurity(options(1, 9193, "SASL_PLAINTEXT", mapped("PLAINTEXT"), USERS))) as security:
        assert security.opener is None
        assert "can read and change everything" in security.warnings[0]
