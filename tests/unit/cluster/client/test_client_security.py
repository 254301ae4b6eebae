"""The settings of a Java client, as people write them, and what is wrong with others."""

from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    PrivateFormat,
    load_pem_private_key,
    pkcs12,
)

from minikafka.cluster.client.client_security import ClientSecurity
from minikafka.core.config.values import ConfigError
from tests.support.tls_files import TlsFiles

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"
LOGIN = 'required username="app" password="secret";'
SECRET = BestAvailableEncryption(b"secret")


def opened(protocol: str, **given: object) -> ClientSecurity:
    """Return the security for settings with `_` in place of dots."""
    settings = {name.replace("_", "."): str(value) for name, value in given.items()}
    return ClientSecurity({"security.protocol": protocol, **settings})


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Stores of each kind; their password is `secret`."""
    path = tmp_path_factory.mktemp("stores")
    files = TlsFiles(path)
    authority = x509.load_pem_x509_certificate(files.ca_file.read_bytes())
    pem = Path(files.issue("client")).read_bytes()
    key, certificate = load_pem_private_key(pem, None), x509.load_pem_x509_certificate(pem)
    trusted = [pkcs12.PKCS12Certificate(authority, b"ca")]
    (path / "trust.p12").write_bytes(pkcs12.serialize_java_truststore(trusted, SECRET))
    (path / "key.p12").write_bytes(pkcs12.serialize_key_and_certificates(b"key", key, certificate, None, SECRET))
    encrypted = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, SECRET)
    (path / "key.pem").write_bytes(encrypted + certificate.public_bytes(Encoding.PEM))
    (path / "old.jks").write_bytes(b"\xfe\xed\xfe\xed\0\0")
    (path / "empty").write_bytes(b"")
    return path


def test_pem_and_pkcs12_stores_are_accepted(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A path may be relative, and a value may have lost its line breaks."""
    monkeypatch.chdir(folder)
    assert opened(
        "SSL",
        ssl_truststore_location="trust.p12",
        ssl_truststore_password="secret",
        ssl_keystore_location="key.p12",
        ssl_keystore_password="secret",
    )
    assert opened(
        "ssl",
        ssl_truststore_certificates=Path("ca.pem").read_text().replace("\n", ""),
        ssl_keystore_location="key.pem",
        ssl_key_password="secret",
        ssl_endpoint_identification_algorithm="HTTPS",
    )


@pytest.mark.parametrize(
    ("module", "mechanism"), [(PLAIN, "PLAIN"), (SCRAM, "PLAIN"), (SCRAM, "SCRAM-SHA-256"), (SCRAM, "scram-sha-512")]
)
def test_plain_and_scram_login_modules_are_accepted(module: str, mechanism: str) -> None:
    """Kafka's clients accept the module of SCRAM for PLAIN, too."""
    assert opened("Sasl_Plaintext", sasl_mechanism=mechanism, sasl_jaas_config=f"{module} {LOGIN}")


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({}, "^set sasl.mechanism to one of PLAIN, .*use GSSAPI"),
        ({"sasl_mechanism": "GSSAPI"}, "^sasl.mechanism must be one of .*, not 'GSSAPI'"),
        ({"sasl_mechanism": "PLAIN"}, "^set sasl.jaas.config to .*PlainLoginModule required"),
        (
            {"sasl_mechanism": "SCRAM-SHA-256", "sasl_jaas_config": f"{PLAIN} {LOGIN}"},
            "must begin with .*ScramLoginModule for SCRAM-SHA-256, not .*PlainLoginModule",
        ),
        (
            {"sasl_mechanism": "PLAIN", "sasl_jaas_config": f"{PLAIN} required username=app;"},
            "^sasl.jaas.config has no password",
        ),
        (
            {"sasl_mechanism": "PLAIN", "sasl_jaas_config": f"{PLAIN} required username=app"},
            "^sasl.jaas.config must end with a semicolon",
        ),
    ],
)
def test_invalid_sasl_settings_are_refused_with_the_fix(settings: dict[str, str], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        opened("SASL_SSL", **settings)


def test_unknown_security_protocol_is_refused() -> None:
    with pytest.raises(ConfigError, match=r"^security\.protocol must be one of .*, not 'TLS'"):
        opened("tls")


@pytest.mark.wide
@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"truststore_location": "gone"}, "^cannot read ssl.truststore.location=gone: No such"),
        ({"truststore_location": "trust.p12"}, "; set ssl.truststore.password"),
        ({"truststore_location": "trust.p12", "truststore_password": "wrong"}, "; check ssl.truststore.password"),
        ({"truststore_location": "old.jks"}, "convert it with keytool"),
        ({"truststore_location": "empty"}, "must be a file in the format PEM or PKCS#12"),
        ({"truststore_certificates": "ca.pem"}, "^the truststore cannot be used"),
        ({"keystore_location": "key.pem"}, "ssl.key.password does not decrypt it"),
        ({"keystore_location": "ca.pem"}, "it has no private key"),
        ({"keystore_key": "x"}, "certificate chain is not specified"),
        ({"keystore_certificate_chain": "x"}, "private key is not specified"),
        ({"endpoint_identification_algorithm": "none"}, "must be https, or empty"),
        ({"enabled_protocols": "SSLv3"}, "^ssl.enabled.protocols must have one of"),
    ],
)
def test_unusable_tls_settings_are_refused_with_the_fix(
    settings: dict[str, str], message: str, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(folder)
    with pytest.raises(ConfigError, match=message):
        opened("SSL", **{f"ssl_{name}": value for name, value in settings.items()})


def test_java_security_properties_are_translated_to_confluent_kafka_settings(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Paths become absolute, because the client may run in another directory."""
    monkeypatch.chdir(folder)
    given = {"ssl_truststore_location": "ca.pem", "ssl_keystore_location": "ca-1.pem"}
    login = {"sasl_mechanism": "SCRAM-SHA-256", "sasl_jaas_config": f"{SCRAM} {LOGIN}"}
    security = opened("SASL_SSL", **given, **login)
    assert security.client_settings("confluent-kafka", "a:1") == {
        "bootstrap.servers": "a:1",
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(folder / "ca.pem"),
        "ssl.certificate.location": str(folder / "ca-1.pem"),
        "ssl.key.location": str(folder / "ca-1.pem"),
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": "app",
        "sasl.password": "secret",
    }
    assert security.client_settings("java", "a:1")["ssl.truststore.location"] == "ca.pem"


@pytest.mark.parametrize(
    "settings",
    [
        {"ssl_truststore_location": "trust.p12", "ssl_truststore_password": "secret"},
        {"ssl_keystore_location": "key.pem", "ssl_key_password": "secret"},
        {"ssl_truststore_certificates": "ca.pem"},
    ],
)
def test_java_specific_keystore_settings_are_rejected_for_non_java_clients(
    settings: dict[str, str], folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(folder)
    if "ssl_truststore_certificates" in settings:
        settings = {"ssl_truststore_certificates": Path("ca.pem").read_text()}
    security = opened("SSL", **settings)
    with pytest.raises(ValueError, match=r"^client_settings needs ssl\.\w+store\.location"):
        security.client_settings("kafkajs", "a:1")
