"""A setting of security is enforced, or the start is refused; the settings for clients log in."""

import asyncio
import socket
import ssl
import time
from pathlib import Path
from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster, ConfigError, ConfigWarning, KafkaError
from minikafka.cluster.client.client_security import ClientSecurity
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.security.sasl.login_modules import OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE
from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import RawClient
from tests.support.signed_tokens import accepts_password, accepts_token
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

OWN = "listener.name.sasl_plaintext."
ENABLED, FILE = "sasl.enabled.mechanisms", "java.security.auth.login.config"
SHOP = f'{PLAIN_MODULE} required user_shop="pw";'
PLAIN = {f"{OWN}plain.sasl.jaas.config": SHOP}
SCRAM = {f"{OWN}scram-sha-512.sasl.jaas.config": f'{SCRAM_MODULE} required username="a" password="b";'}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def works(settings: dict[str, Any]) -> bool:
    """Return True if a client with these settings of Java may create a topic."""

    async def attempt() -> bool:
        host, port = settings["bootstrap.servers"].split(",")[0].split(":")
        connection = await ClientSecurity(settings).connect(host, int(port), "test", 30)
        topic = {"name": "t", "num_partitions": 1, "replication_factor": 1}
        topics = [topic | {"assignments": [], "configs": []}]
        try:
            shape = {"topics": topics, "timeout": 30_000, "validate_only": True}
            return bool((await connection.request_from_fields(ApiKey.CREATE_TOPICS, shape)).topics[0].error_code == 0)
        finally:
            await connection.close()

    try:
        return asyncio.run(attempt())
    except ConnectionError, KafkaError:
        return False


@pytest.mark.wide
@pytest.mark.parametrize(
    ("config", "users"),
    [
        (PLAIN, None),
        (PLAIN | {ENABLED: "SCRAM-SHA-512,PLAIN"}, None),
        (PLAIN, {"audit": "${env:X}\n\\"}),
        (SCRAM, None),
        (SCRAM | {f"{OWN}{ENABLED}": "SCRAM-SHA-512"}, None),
        ({ENABLED: "SCRAM-SHA-256"}, {"audit": "x"}),
        ({}, {"shop": "x"}),
    ],
)
def test_configured_users_replace_the_default_ones(config: Any, users: Any) -> None:
    """Neither `app` nor an unsigned token gets in."""
    with Cluster(1, config, security="sasl_plaintext", users=users) as cluster:
        settings, servers = cluster.client_settings("java"), cluster.bootstrap_servers
        assert works(settings)
        app = f'{SCRAM_MODULE} required username="app" password="secret";'
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            assert not works(settings | {"sasl.mechanism": mechanism, "sasl.jaas.config": app})
        assert not accepts_token(servers, build_unsecured_jwt("shop", int(time.time() + 99) * 1000))


def test_jaas_file_has_a_section_for_each_listener(tmp_path: Path) -> None:
    """The config of a listener comes first, then its section, then `KafkaServer`."""
    path = tmp_path / "jaas.conf"
    text = f"KafkaServer {{ {SHOP.replace('pw', 'all')} }};\nb.KafkaServer {{ {SHOP.replace('pw', 'b')} }};"
    path.write_text(text, "utf-8-sig")
    config = {
        "listeners": "A://127.0.0.1:0,B://127.0.0.1:0,C://127.0.0.1:0",
        "listener.security.protocol.map": "A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT",
        "inter.broker.listener.name": "A",
        "listener.name.c.plain.sasl.jaas.config": SHOP,
        FILE: str(path),
    }
    # With a port, the listeners keep their protocols.
    with Cluster(1, config, port=0) as cluster:
        accepted = [
            (name, password)
            for name in cluster.listeners
            for password in ("all", "b", "pw")
            if accepts_password(cluster.addresses(name), "shop", password)
        ]
    assert accepted == [("A", "all"), ("B", "b"), ("C", "pw")]


@pytest.mark.parametrize(
    ("config", "cause"),
    [
        ({f"{OWN}plain.sasl.jaas.config": SHOP[:-1]}, "jaas.config must end with a semicolon"),
        ({f"{OWN}plain.sasl.jaas.config": "org.example.Ldap required;"}, "no other Java classes"),
        ({"sasl.jaas.config": SHOP}, f"does not read sasl.jaas.config.*set {OWN}plain"),
        ({"listener.name.x.plain.sasl.jaas.config": SHOP}, "has no users for PLAIN"),
        ({"listener.name.SASL_PLAINTEXT.plain.sasl.jaas.config": SHOP}, "in lower case"),
        ({FILE: "none.conf"}, f"cannot read {FILE}=none.conf"),
        (PLAIN | {ENABLED: "PLAIN,OAUTHBEARER"}, "would accept OAuth tokens without a signature"),
        ({ENABLED: "GSSAPI"}, "minikafka lacks GSSAPI"),
        ({f"{OWN}plain.sasl.server.callback.handler.class": "a.B"}, "no Java classes"),
        ({"principal.builder.class": "a.B"}, "no Java classes"),
        ({"sasl.oauthbearer.jwt.validator.class": "a.B"}, "no Java classes"),
        ({f"{OWN}plain.connections.max.reauth.ms": "soon"}, "Not a number"),
        ({"sasl.oauthbearer.jwks.endpoint.url": "file:keys"}, "must verify the audience"),
        (
            {
                f"{OWN}oauthbearer.sasl.jaas.config": f"{OAUTH_MODULE} required "
                'unsecuredValidatorAllowableClockSkewMs="x";'
            },
            "AllowableClockSkewMs must be a number",
        ),
    ],
)
def test_invalid_or_unsupported_sasl_config_raises_a_config_error(config: Any, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        AsyncCluster(1, config, security="sasl_plaintext")


@pytest.mark.parametrize(
    ("config", "cause"),
    [
        ({"ssl.principal.mapping.rules": "RULE:(/x/"}, "not a regular expression of Java"),
        ({"ssl.engine.factory.class": "a.B"}, "no Java classes"),
        ({"listener.name.ssl.ssl.client.auth": "true"}, "must be one of"),
        ({"ssl.truststore.location": "none.pem"}, "cannot read ssl.truststore.location"),
        ({"ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"}, "must have TLS_AES_256_GCM_SHA384"),
        ({"ssl.cipher.suites": "TLS_RSA_WITH_NOTHING"}, "has no suite"),
    ],
)
def test_invalid_or_unsupported_tls_config_raises_a_config_error_at_cluster_start(config: Any, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause), Cluster(1, config, security="ssl"):
        pass


@pytest.mark.parametrize(
    ("config", "arguments", "line"),
    [
        (PLAIN, {}, "protect nothing.*plain.sasl.jaas.config"),
        ({"ssl.client.auth": "required"}, {"security": "sasl_ssl"}, "nothing.*ssl.client.auth"),
        ({"listener.name.x.ssl.client.auth": "required"}, {"security": "ssl"}, "nothing.*name.x"),
        ({"super.users": "User:a"}, {}, "nothing.*super.users"),
        ({ENABLED: "GSSAPI,PLAIN"}, {"security": "sasl_ssl"}, "does not offer GSSAPI"),
        ({ENABLED: "OAUTHBEARER"}, {"security": "sasl_ssl", "host": ""}, "an unsigned token"),
    ],
)
def test_ineffective_security_setting_gives_a_warning(config: Any, arguments: Any, line: str) -> None:
    """The cluster is not started, so it opens no port."""
    with pytest.warns(ConfigWarning, match=line):
        AsyncCluster(1, config, **arguments)


@pytest.mark.parametrize(
    ("config", "arguments"),
    [
        ({}, {"security": "sasl_plaintext", "host": "0.0.0.0"}),
        ({ENABLED: "SCRAM-SHA-256"}, {"security": "sasl_ssl", "host": "::"}),
        ({"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://:0"}, {}),
    ],
)
def test_default_user_is_refused_beyond_loopback(config: Any, arguments: Any) -> None:
    """The clusters are not started, so they open no port."""
    with pytest.raises(ConfigError, match="default user app is public: name your own users with --user"):
        AsyncCluster(1, config, **arguments)
    AsyncCluster(1, config, users={"app": "secret"}, **arguments)


@pytest.mark.parametrize(
    "config", [{ENABLED: "PLAIN,OAUTHBEARER"}, {f"{OWN}oauthbearer.sasl.jaas.config": f"{OAUTH_MODULE} required;"}]
)
def test_named_users_have_oauth_if_a_config_asks_for_it(config: Any) -> None:
    with Cluster(1, config, security="sasl_plaintext", users={"shop": "x"}) as cluster:
        assert works(cluster.client_settings("java", mechanism="OAUTHBEARER"))
        assert works(cluster.client_settings("java", mechanism="PLAIN"))


def test_certificate_of_a_user_of_an_earlier_start_is_refused(tmp_path: Path) -> None:
    """The folder keeps the authority that signed it."""
    kept = {}
    with Cluster(1, security="ssl", users={"shop": "", "audit": ""}, data=tmp_path / "data") as cluster:
        for user in ("shop", "audit"):
            kept[user] = tmp_path / f"{user}.pem"
            kept[user].write_bytes(
                Path(cluster.client_settings("java", user=user)["ssl.keystore.location"]).read_bytes()
            )
    with Cluster(1, security="ssl", users={"shop": ""}, data=tmp_path / "data") as cluster:
        settings = cluster.client_settings("java")
        assert [user for user in kept if works(settings | {"ssl.keystore.location": str(kept[user])})] == ["shop"]


def test_each_user_has_a_certificate() -> None:
    """Permissions are for the name in it."""
    config = AUTHORIZER | {"super.users": "User:CN=admin"}
    with Cluster(1, config, security="ssl", users={"admin": "", "shop": ""}) as cluster:
        admin = cluster.client_settings("java")
        assert works(admin)
        assert not works(cluster.client_settings("java", user="shop"))
        with pytest.raises(ValueError, match="no user 'eve'; the users are: admin, shop"):
            cluster.client_settings("java", user="eve")
        cluster.clock.advance(days=366)
        assert not works(admin)
        assert works(cluster.client_settings("java"))


def test_non_root_certificate_in_a_truststore_is_trusted(tmp_path: Path) -> None:
    files = TlsFiles(tmp_path)
    trusted, other = files.issue("a"), files.issue("b")
    config = {"ssl.client.auth": "required", "ssl.truststore.location": trusted}
    with Cluster(1, config, security="ssl") as cluster:
        settings = cluster.client_settings("java")
        assert "ssl.keystore.location" not in settings
        assert works(settings | {"ssl.keystore.location": trusted})
        assert not works(settings | {"ssl.keystore.location": other})


def test_inter_broker_tcp_connections_authenticate_on_the_controller_listener() -> None:
    """They register and replicate with TLS and SASL."""
    config = {
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL",
    }
    with Cluster(2, config, transport="tcp") as cluster:
        cluster.create_topic("t", config={"min.insync.replicas": 2})
        cluster.client().produce("t", 0, [b"one"])
        server = cluster._cluster._view.nodes[1]._broker_server
        assert server is not None
        assert {each.session.principal.name for each in server.connections} == {"app"}


def test_ssl_cipher_suites_limits_the_negotiated_cipher() -> None:
    config = {"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}
    with Cluster(1, config, security="ssl") as cluster:
        assert works(cluster.client_settings("java"))
        host, port = cluster.bootstrap_servers.split(":")
        context = ssl.create_default_context(cafile=cluster.ca_file)
        with context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=host) as tls:
            assert tls.cipher() == ("ECDHE-ECDSA-AES128-GCM-SHA256", "TLSv1.2", 128)


def test_oauth_tokens_expire_by_the_cluster_clock() -> None:
    """A token without an end limits the session to a time that clients can count."""
    with Cluster(1, security="sasl_plaintext") as cluster:
        before = cluster.client_settings("java", mechanism="OAUTHBEARER")
        provider = cluster.client_settings("kafka-python", mechanism="OAUTHBEARER")
        cluster.clock.advance(hours=2)
        assert not works(before)
        assert works(cluster.client_settings("java", mechanism="OAUTHBEARER"))
        servers = cluster.bootstrap_servers
        assert accepts_token(servers, provider["sasl_oauth_token_provider"].token())
        assert accepts_token(servers, build_unsecured_jwt("app", 10**33))


def test_oversized_sasl_authentication_request_is_rejected() -> None:
    """`sasl.server.max.receive.size` applies until the client has logged in."""
    config, users = {"sasl.server.max.receive.size": 100}, {"a": "x", "b": "x" * 100}
    with Cluster(1, config, security="sasl_plaintext", users=users) as cluster:
        accepted = [accepts_password(cluster.bootstrap_servers, *each) for each in users.items()]
    assert accepted == [True, False]


def test_recorded_requests_have_no_secrets() -> None:
    """Values that are not secrets stay."""
    config = {"delegation.token.secret.key": "key"}
    with Cluster(1, config, security="sasl_plaintext", users={"a": "SECRET"}) as cluster:
        with RawClient.to(cluster.bootstrap_servers) as client:
            client.send(ApiKey.SASL_HANDSHAKE, 1, mechanism="PLAIN")
            client.send(ApiKey.SASL_AUTHENTICATE, 2, auth_bytes=b"\0a\0SECRET")
            proof = client.send(ApiKey.CREATE_DELEGATION_TOKEN, 3, renewers=[], max_lifetime=-1).hmac
            client.send(ApiKey.RENEW_DELEGATION_TOKEN, 2, hmac=proof, renew_period=-1)
            values = {f"{OWN}plain.sasl.jaas.config": "SECRET", "my.plugin": "SECRET"}
            values["log.retention.ms"] = "4711"
            configs = [{"name": name, "config_operation": 0, "value": each} for name, each in values.items()]
            resource = {"resource_type": 4, "resource_name": "1", "configs": configs}
            client.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=True)
        shown = repr([(each.request, each.response) for each in cluster.requests])
    assert "SECRET" not in shown
    assert repr(proof) not in shown
    assert "4711" in shown
