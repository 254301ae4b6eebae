"""The settings that a cluster has for its clients."""

import json
import ssl
from pathlib import Path

import pytest

from minikafka import Cluster, ConfigError
from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

USERS = {"app": "secret", "audit": 'o"t'}


def test_tls_settings_use_the_names_of_each_client_library() -> None:
    with Cluster(1, {"ssl.client.auth": "required"}, security="ssl") as cluster:
        servers, ca_file = cluster.bootstrap_servers, cluster.ca_file
        python = cluster.client_settings("kafka-python")
        assert python.pop("ssl_certfile") == str(Path(ca_file).with_name("client.pem"))
        assert python == {"bootstrap_servers": servers, "security_protocol": "SSL", "ssl_cafile": ca_file}
        context = cluster.client_settings("aiokafka")["ssl_context"]
        assert isinstance(context, ssl.SSLContext)
        node = json.loads(json.dumps(cluster.client_settings("kafkajs")))
        assert node["brokers"] == servers.split(",")
        assert node["ssl"]["ca"] == [Path(ca_file).read_text()]
        assert {"ssl.keystore.location", "ssl.truststore.location"} <= set(cluster.client_settings("java"))
    refusal = pytest.raises(ValueError, match="has no users, because it has no SASL")
    with Cluster(1, security="ssl") as cluster, refusal:
        cluster.client_settings("java", user="app")


def test_sasl_settings_use_the_first_or_the_named_user() -> None:
    with Cluster(1, security="SASL_PLAINTEXT", users=USERS) as cluster:
        servers = cluster.bootstrap_servers
        assert cluster.client_settings("confluent-kafka") == {
            "bootstrap.servers": servers,
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "PLAIN",
            "sasl.username": "app",
            "sasl.password": "secret",
        }
        java = cluster.client_settings("java", user="audit", mechanism="SCRAM-SHA-256")
        assert java["sasl.jaas.config"] == (
            "org.apache.kafka.common.security.scram.ScramLoginModule required "
            r'username="audit" password="o\"t";'
        )
        with pytest.raises(ValueError, match="no user 'eve'; the users are: app, audit"):
            cluster.client_settings("java", user="eve")
        with pytest.raises(ValueError, match="no listener 'X'; the listeners are: SASL_PLAIN"):
            cluster.client_settings("java", listener="X")
        with pytest.raises(RuntimeError, match="has made no certificates"):
            _ = cluster.ca_file


def test_plaintext_client_settings_contain_only_the_bootstrap_servers() -> None:
    """An unknown client is an error."""
    assert client_settings("confluent-kafka", ConnectionDetails("a:1")) == {"bootstrap.servers": "a:1"}
    with pytest.raises(ValueError, match="client must be 'aiokafka', 'confluent-kafka'"):
        client_settings("pykafka", ConnectionDetails("a:1"))
    with pytest.raises(ValueError, match="users need a listener with SASL"):
        Cluster(users=USERS)


def test_configured_keystore_replaces_the_generated_certificate(tmp_path: Path) -> None:
    files = TlsFiles(tmp_path)
    config = {"ssl.keystore.location": files.issue("broker", "localhost", "127.0.0.1")}
    with Cluster(1, config, security="ssl") as cluster:
        host, port = cluster.bootstrap_servers.split(":")
        trusted = ssl.create_default_context(cafile=files.ca_file)
        pem = ssl.get_server_certificate((host, int(port)), ca_certs=str(files.ca_file))
        assert pem.strip() in Path(config["ssl.keystore.location"]).read_text()
        assert trusted.get_ca_certs()
    config = {"ssl.keystore.location": str(tmp_path / "none")}
    with pytest.raises(ConfigError, match="cannot read"), Cluster(1, config, security="ssl"):
        pass
