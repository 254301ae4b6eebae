"""Reads keys and certificates from the stores that Kafka's configs name.

The format is recognized by the content: keytool writes PKCS#12 even to files named `.jks`.
Counterpart: org.apache.kafka.common.security.ssl.DefaultSslEngineFactory; KIP-651.
"""

from msgspec import Struct
lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.serialization import pkcs12

from minikafka.core.base.text_files import decode_text_file
from minikafka.core.config.values import ConfigError
from minikafka.core.security.extra import require_cryptography
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.core.security.tls.pem_blocks import pem_blocks
from minikafka.system import read_limited
from minikafka.unpatched.files import Path

_JKS = (b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce")
_STORE_BYTES_MAX = 16 << 20
_CERTIFICATES = ("CERTIFICATE", "X509 CERTIFICATE", "TRUSTED CERTIFICATE")


class KeyStore(Struct, frozen=True):
    """A private key with its certificate chain, as PEM; `password` decrypts the key."""

    pem: bytes
    password: str | None


def read_keystore(configs: ListenerConfigs) -> KeyStore | None:
    """Return the key and the certificates of a listener, or None if none are configured.

    Raises:
        ConfigError: the store cannot be read.
    """
    key = configs.get_text("ssl.keystore.key")
    chain = configs.get_text("ssl.keystore.certificate.chain")
    key_password = configs.get_text("ssl.key.password")
    if key and not chain:
        raise ConfigError("SSL private key is specified, but certificate chain is not specified.")
    if chain and not key:
        raise ConfigError("SSL certificate chain is specified, but private key is not specified")
    location = configs.get_text("ssl.keystore.location")
    if key and location:
        raise ConfigError("Both SSL key store location and separate private key are specified.")
    if key and chain:
        pem = _extract_private_key(key, "ssl.keystore.key") + _extract_certificates(
            chain, "ssl.keystore.certificate.chain"
        )
        return KeyStore(pem.encode(), key_password)
    if not location:
        return None
    data = _read_store_file("ssl.keystore.location", location)
    text = _pem_text(data, location)
    if text is not None:
        pem = _extract_private_key(text, location) + _extract_certificates(text, location)
        return KeyStore(pem.encode(), key_password)
    store = _load_pkcs12(location, data, configs, "ssl.keystore.password")
    if store.key is None or store.cert is None:
        raise ConfigError(f"{location} has no private key with a certificate")
    if key_password and key_password != configs.get_text("ssl.keystore.password"):
        raise ConfigError(
            f"ssl.key.password does not decrypt the key in {location}, which has the password of "
            "the store; leave ssl.key.password out"
        )
    private = store.key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    certificates = [store.cert, *store.additional_certs]
    chain_pem = b"".join(entry.certificate.public_bytes(serialization.Encoding.PEM) for entry in certificates)
    return KeyStore(private + chain_pem, None)


def read_truststore(configs: ListenerConfigs) -> str | None:
    """Return the certificates that a listener trusts, as PEM, or None if none are configured.

    Raises:
        ConfigError: the store cannot be read.
    """
    text = configs.get_text("ssl.truststore.certificates")
    location = configs.get_text("ssl.truststore.location")
    if text and location:
        raise ConfigError("Both SSL trust store location and separate trust certificates are specified.")
    if text:
        return _extract_trusted_certificates(text, "ssl.truststore.certificates")
    if not location:
        return None
    data = _read_store_file("ssl.truststore.location", location)
    text = _pem_text(data, location)
    if text is not None:
        return _extract_trusted_certificates(text, location)
    store = _load_pkcs12(location, data, configs, "ssl.truststore.password")
    certificates = [*([store.cert] if store.cert else []), *store.additional_certs]
    return b"".join(entry.certificate.public_bytes(serialization.Encoding.PEM) for entry in certificates).decode()


def _pem_text(data: bytes, location: str) -> str | None:
    """Return the text of a file in the format PEM; None for other files."""
    try:
        text = decode_text_file(data)
    except ValueError as error:
        if b"-BEGIN" in data.replace(b"\0", b""):
            raise ConfigError(f"cannot read {location}: {error}") from error
        return None
    return text if "-BEGIN" in text or "-END" in text else None


def _extract_private_key(text: str, source: str) -> str:
    keys = [block.text for block in pem_blocks(text, source) if block.label.endswith("PRIVATE KEY")]
    if len(keys) > 1:
        raise ConfigError(f"{source}: Expected one private key, but found {len(keys)}")
    return "".join(keys)


def _extract_certificates(text: str, source: str) -> str:
    return "".join(block.text for block in pem_blocks(text, source) if block.label in _CERTIFICATES)


def _extract_trusted_certificates(text: str, source: str) -> str:
    certificates = _extract_certificates(text, source)
    if not certificates:
        raise ConfigError(f"the truststore cannot be used: {source} has no block -----BEGIN CERTIFICATE-----")
    # OpenSSL reads no such block from memory, and ignores the data after the certificate.
    return certificates.replace("TRUSTED CERTIFICATE", "CERTIFICATE")


def _read_store_file(name: str, location: str) -> bytes:
    try:
        return read_limited(Path(location.strip()), _STORE_BYTES_MAX)
    except OSError as error:
        raise ConfigError(f"cannot read {name}={location}: {error.strerror}") from error


def _load_pkcs12(
    location: str, data: bytes, configs: ListenerConfigs, password_name: str
) -> pkcs12.PKCS12KeyAndCertificates:
    if data.startswith(_JKS):
        raise ConfigError(
            f"{location} has Java's old format JKS; convert it with keytool -importkeystore "
            f"-srckeystore {location} -destkeystore {location}.p12 -deststoretype PKCS12"
        )
    require_cryptography(f"the PKCS#12 file {location}")
    password = configs.get_text(password_name)
    try:
        return pkcs12.load_pkcs12(data, None if password is None else password.encode())
    except ValueError as error:
        fix = f"set {password_name}" if password is None else f"check {password_name}"
        if "password" not in str(error):
            fix = "it must be a file in the format PEM or PKCS#12"
        raise ConfigError(f"cannot open {location}: {error}; {fix}") from error
