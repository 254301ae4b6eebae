"""Clients connect with each protocol and mechanism, and report the same errors as of Apache Kafka."""

import hashlib
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings
from minikafka.core.base.properties import security_lines
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.wire.versions import ApiKey
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import missing_tools
from tests.conformance.raw_client import RawClient
from tests.conformance.secure_kafka import SecureKafka, security_configs
from tests.support.patience import until
from tests.support.tls_files import TlsFiles
from tests.support.writing_clients import CLIENTS, WritingClients

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]

TOPIC = "orders"
USERS = {"app": "secret", "audit": "other"}
LISTENERS = {
    "SSL": "SSL",
    "MTLS": "SSL",
    "SASL_PLAINTEXT": "SASL_PLAINTEXT",
    "SASL_SSL": "SASL_SSL",
    "ELSEWHERE": "SSL",
    "EXPIRED": "SSL",
}
SASL = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
WAYS = {
    "PLAINTEXT": ("PLAINTEXT", ""),
    "SSL": ("SSL", ""),
    "SSL with client certificates": ("MTLS", ""),
    **{f"{protocol}, {each}": (protocol, each) for protocol in ("SASL_PLAINTEXT", "SASL_SSL") for each in SASL},
}
"""Listener and mechanism."""

MISTAKES = {
    # listener, protocol of the client, mechanism, user and password
    "wrong password, PLAIN": ("SASL_SSL", "SASL_SSL", "PLAIN", ("app", "no")),
    "wrong password, SCRAM": ("SASL_SSL", "SASL_SSL", "SCRAM-SHA-256", ("app", "no")),
    "unknown user, PLAIN": ("SASL_SSL", "SASL_SSL", "PLAIN", ("nobody", "no")),
    "unknown user, SCRAM": ("SASL_SSL", "SASL_SSL", "SCRAM-SHA-256", ("nobody", "no")),
    "certificate of another host": ("ELSEWHERE", "SSL", "", None),
    "expired certificate": ("EXPIRED", "SSL", "", None),
    "no client certificate": ("MTLS", "SSL", "", None),
    "no TLS on a port with TLS": ("SSL", "PLAINTEXT", "", None),
    "no permission to write": ("SASL_SSL", "SASL_SSL", "PLAIN", ("audit", "other")),
}


class Side(NamedTuple):
    """A broker, by the address of each listener, and the files of its clients."""

    address: Callable[[str], str]
    files: TlsFiles
    certificate: Path

    def settings(
        self,
        client: str,
        listener: str,
        protocol: str,
        mechanism: str = "",
        user: tuple[str, str] | None = None,
        *,
        has_certificate: bool = False,
    ) -> dict[str, Any]:
        """Return the settings of a client."""
        is_token = client == "kafkajs" and mechanism == "OAUTHBEARER"
        access = ConnectionDetails(
            self.address(listener),
            protocol,
            self.files.ca_file,
            self.certificate if has_certificate else None,
            mechanism,
            None if is_token else user,
        )
        settings = client_settings(client, access)
        if is_token:
            assert user is not None
            settings["token"] = build_unsecured_jwt(user[0], 2**41 * 1000)
        return settings


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> TlsFiles:
    """The authority of all certificates."""
    return TlsFiles(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def config(files: TlsFiles) -> dict[str, Any]:
    """The configs of both brokers."""
    hosts = ("localhost", "127.0.0.1")
    found = security_configs(files.issue("broker", *hosts), str(files.ca_file), USERS)
    return found | {
        "listener.name.mtls.ssl.client.auth": "required",
        "listener.name.elsewhere.ssl.keystore.location": files.issue("broker", "elsewhere"),
        "listener.name.expired.ssl.keystore.location": files.issue("broker", *hosts, days=-1),
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "allow.everyone.if.no.acl.found": "true",
        "connection.failed.authentication.delay.ms": 1,
    }


def prepared(address: Callable[[str], str], files: TlsFiles) -> Side:
    """Create the topic and the users of SCRAM."""
    with RawClient.to(address("PLAINTEXT")) as client:
        topic = {"name": TOPIC, "num_partitions": 1, "replication_factor": 1}
        client.send(ApiKey.CREATE_TOPICS, 7, topics=[topic], timeout=30_000)
        upsertions = [
            {
                "name": user,
                "mechanism": mechanism,
                "iterations": 4096,
                "salt": b"salt",
                "salted_password": hashlib.pbkdf2_hmac(name, password.encode(), b"salt", 4096),
            }
            for user, password in USERS.items()
            for mechanism, name in ((1, "sha256"), (2, "sha512"))
        ]
        # A request can have one change of each user.
        for each in upsertions:
            client.send(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, 0, deletions=[], upsertions=[each])

        def has_users() -> bool:
            found = client.send(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, users=None).results
            return sum(len(each.credential_infos) for each in found) == len(upsertions)

        until(has_users, "the broker does not have the users")
        acl = {"resource_type": 2, "resource_name": TOPIC, "resource_pattern_type": 3, "host": "*"}
        allow = {"principal": "User:*", "operation": 2, "permission_type": 3}
        deny = {"principal": "User:audit", "operation": 4, "permission_type": 2}
        client.send(ApiKey.CREATE_ACLS, 3, creations=[acl | allow, acl | deny])

        def has_acls() -> bool:
            asked = {"resource_type_filter": 2, "pattern_type_filter": 1}
            found = client.send(ApiKey.DESCRIBE_ACLS, 3, **asked, operation=1, permission_type=1)
            return sum(len(each.acls) for each in found.resources) == 2

        until(has_acls, "the broker does not have the ACLs")
    return Side(address, files, Path(files.issue("app")))


@pytest.fixture(scope="module")
def minikafka(config: dict[str, Any], files: TlsFiles) -> Iterator[Side]:
    """One broker."""
    ends = ",".join(f"{name}://127.0.0.1:0" for name in ("PLAINTEXT", *LISTENERS))
    pairs = ",".join(map(":".join, LISTENERS.items()))
    config = {**config, "listeners": ends, "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,{pairs}"}
    with Cluster(1, config) as cluster:
        yield prepared(cluster.addresses, files)


@pytest.fixture(scope="module")
def kafka(config: dict[str, Any], files: TlsFiles) -> Iterator[Side]:
    """Apache Kafka."""
    with SecureKafka(config, LISTENERS) as running:
        yield prepared(running.address, files)


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WritingClients]:
    """All clients write to the same topic."""
    found = WritingClients(TOPIC, tmp_path_factory.mktemp("clients"))
    yield found
    found.close()


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("client", CLIENTS)
def test_client_produces_with_each_security_protocol_and_mechanism(
    client: str, way: str, minikafka: Side, clients: WritingClients, record_property: Callable[[str, object], None]
) -> None:
    listener, mechanism = WAYS[way]
    record_property("connects", [way, client])
    settings = minikafka.settings(
        client,
        listener,
        LISTENERS.get(listener, "PLAINTEXT"),
        mechanism,
        ("app", "secret") if mechanism else None,
        has_certificate=listener == "MTLS",
    )
    assert clients.error(client, settings) == ""


def _without_certificate_advice(error: str) -> str:
    """Remove the text that librdkafka puts around OpenSSL's error for an invalid certificate.

    librdkafka omits it if the certificate arrives during its first call of `SSL_connect`.
    """
    return re.sub(r"SSL handshake failed: (.*): broker certificate could not be verified, .*", r"\1", error)


@pytest.mark.parametrize("mistake", MISTAKES)
@pytest.mark.parametrize("client", CLIENTS)
def test_client_reports_the_same_security_error_as_with_apache_kafka(
    client: str,
    mistake: str,
    minikafka: Side,
    kafka: Side,
    clients: WritingClients,
    record_property: Callable[[str, object], None],
) -> None:
    expected, found = (clients.error(client, side.settings(client, *MISTAKES[mistake])) for side in (kafka, minikafka))
    record_property("reports", [mistake, client, found])
    assert expected
    assert _without_certificate_advice(found) == _without_certificate_advice(expected)


@pytest.fixture(scope="module")
def tools() -> Iterator[Tools]:
    """Kafka's command-line tools."""
    with Tools() as running:
        yield running


@pytest.mark.parametrize("way", [way for way in WAYS if "OAUTHBEARER" not in way])
def test_kafka_topics_and_minikafka_topics_accept_the_same_command_config(
    way: str, minikafka: Side, kafka: Side, tools: Tools, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    listener, mechanism = WAYS[way]
    protocol, user = LISTENERS.get(listener, "PLAINTEXT"), ("app", "secret")
    for side in (kafka, minikafka):
        settings = side.settings(
            "java", listener, protocol, mechanism, user if mechanism else None, has_certificate=listener == "MTLS"
        )
        file = tmp_path / "client.properties"
        file.write_text(security_lines(settings))
        same = ("--command-config", str(file))
        where = ("--bootstrap-server", side.address(listener))
        outcome = tools.run("TopicCommand", *where, *same, "--list")
        assert (outcome.status, outcome.out) == (0, f"{TOPIC}\n"), outcome.err
        assert main(["topics", "list", "-b", side.address(listener), *same]) == 0
        assert capfd.readouterr().out == f"{TOPIC}\n"
