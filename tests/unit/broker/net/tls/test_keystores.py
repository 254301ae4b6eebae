"""Stores of certificates in each format."""

import textwrap
from collections.abc import Callable
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12

from minikafka.broker.net.tls.keystores import KeyStore, read_keystore, read_truststore
from minikafka.broker.net.tls.server_context import server_context
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import ListenerConfigs
from tests.support.tls_files import TlsFiles


def opened(**given: str) -> object:
    """Return the TLS settings of a listener that asks for certificates."""
    configs = {name.replace("_", "."): text for name, text in given.items()}
    configs["ssl.client.auth"] = "required"
    return server_context(ListenerConfigs("SSL", (configs,)), "SSL")


def test_pem_stores_load_from_files_and_inline_configs(tmp_path: Path) -> None:
    """The value of a config may have lost its line breaks."""
    files = TlsFiles(tmp_path)
    path = files.issue("broker", "localhost")
    assert opened(ssl_keystore_location=path, ssl_truststore_location=str(files.ca_file))
    text = Path(path).read_text()
    start = text.index("-----BEGIN CERT")
    assert opened(
        ssl_keystore_key=text[:start].replace("\n", " "),
        ssl_keystore_certificate_chain=text[start:].replace("\n", ""),
        ssl_truststore_certificates=files.ca_file.read_text().replace("\n", ""),
    )


@pytest.mark.long
def test_pkcs12_store_loads_only_with_the_right_passwords(tmp_path: Path) -> None:
    """The format is detected from the content, not from the file name."""
    files = TlsFiles(tmp_path)
    pem = Path(files.issue("broker", "localhost")).read_bytes()
    authority = x509.load_pem_x509_certificate(files.ca_file.read_bytes())
    key = load_pem_private_key(pem, None)
    password = BestAvailableEncryption(b"secret")
    store = tmp_path / "broker.jks"
    store.write_bytes(
        pkcs12.serialize_key_and_certificates(
            b"broker", key, x509.load_pem_x509_certificate(pem), [authority], password
        )
    )
    assert opened(
        ssl_keystore_location=str(store),
        ssl_keystore_password="secret",
        ssl_truststore_location=str(store),
        ssl_truststore_password="secret",
    )
    with pytest.raises(ConfigError, match=r"^cannot open .*broker\.jks"):
        opened(ssl_keystore_location=str(store), ssl_keystore_password="wrong")
    with pytest.raises(ConfigError, match=r"^ssl\.key\.password does not decrypt"):
        opened(ssl_keystore_location=str(store), ssl_keystore_password="secret", ssl_key_password="x")


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (None, "cannot read ssl.keystore.location=.*: No such file"),
        (b"\xfe\xed\xfe\xed\0\0", "Java's old format JKS; convert it with keytool"),
        (b"-----BEGIN X-----", "store has a X without its BEGIN or END line"),
        (b"", "cannot open"),
    ],
)
def test_unreadable_keystore_raises_a_config_error(tmp_path: Path, data: bytes | None, message: str) -> None:
    """The error names the file or the config."""
    path = tmp_path / "store"
    if data is not None:
        path.write_bytes(data)
    with pytest.raises(ConfigError, match=message):
        opened(ssl_keystore_location=str(path))


def test_missing_keystore_or_unsupported_tls_protocol_is_rejected() -> None:
    with pytest.raises(ConfigError, match="needs a certificate"):
        opened()
    with pytest.raises(ConfigError, match=r"^ssl\.enabled\.protocols must have one of"):
        opened(ssl_enabled_protocols="SSLv3")


FORMS: dict[str, Callable[[str], bytes]] = {
    "comments": lambda text: text.replace("-----BEGIN", "# Müller CA\n-----BEGIN").encode(),
    "mark of UTF-8": lambda text: text.encode("utf-8-sig"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "joined": lambda text: text.replace("-\n-", "--").strip().encode(),
    "indented": lambda text: textwrap.indent(text, "    ").encode(),
    "one line": lambda text: text.replace("\n", " ").encode(),
    "escaped": lambda text: text.replace("\n", "\\n").encode(),
}


@pytest.mark.parametrize("form", FORMS)
def test_pem_parsing_tolerates_encodings_comments_and_whitespace(tmp_path: Path, form: str) -> None:
    files, other = TlsFiles(tmp_path), TlsFiles(tmp_path, "other")
    path = tmp_path / "store"
    configs = ListenerConfigs("SSL", ({"ssl.keystore.location": str(path), "ssl.truststore.location": str(path)},))
    own = Path(files.issue("broker", "localhost")).read_text()
    path.write_bytes(FORMS[form](own))
    assert read_keystore(configs) == KeyStore(own.encode(), None)
    trusted = files.ca_file.read_text() + other.ca_file.read_text()
    path.write_bytes(FORMS[form](trusted))
    assert read_truststore(configs) == trusted


def test_malformed_pem_or_conflicting_keystore_and_truststore_configs_raise_a_config_error(tmp_path: Path) -> None:
    """A certificate must never be skipped silently."""
    files = TlsFiles(tmp_path)
    key, text = files.issue("broker", "localhost"), files.ca_file.read_text()
    for trusted, cause in (
        (text + text[:200], "without its BEGIN or END line"),
        (text[:100] + "…" + text[100:], "not Base64"),
        ("none", "has no block"),
    ):
        with pytest.raises(ConfigError, match=cause):
            opened(ssl_keystore_location=key, ssl_truststore_certificates=trusted)
    with pytest.raises(ConfigError, match="Both SSL trust store location and"):
        opened(ssl_keystore_location=key, ssl_truststore_location=key, ssl_truststore_certificates=text)
    with pytest.raises(ConfigError, match="must come before those of the authorities"):
        opened(ssl_keystore_key=Path(key).read_text(), ssl_keystore_certificate_chain=text)
