"""The TLS settings of a listener, and the parts that clients share.

Counterparts: SslFactory, DefaultSslEngineFactory.
"""

from __future__ import annotations

import os
import ssl
import tempfile

from minikafka.base.config import ConfigError
from minikafka.net.tls.keystores import KeyStore, read_keystore, read_truststore
from minikafka.security.listener_configs import ListenerConfigs

__all__ = ["limit_versions", "load_key", "load_trusted", "server_context"]

_VERSIONS = {
    "TLSv1.1": ssl.TLSVersion.TLSv1_1,
    "TLSv1.2": ssl.TLSVersion.TLSv1_2,
    "TLSv1.3": ssl.TLSVersion.TLSv1_3,
}
_CLIENT_AUTH = {
    "none": ssl.CERT_NONE,
    "requested": ssl.CERT_OPTIONAL,
    "required": ssl.CERT_REQUIRED,
}


def server_context(configs: ListenerConfigs, protocol: str) -> ssl.SSLContext:
    """Return the settings for new TLS connections of a listener.

    Raises:
        ConfigError: a store cannot be read, or its key does not fit its certificate.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    limit_versions(context, configs)
    keystore = read_keystore(configs)
    if keystore is None:
        raise ConfigError(
            "a listener with TLS needs a certificate: set ssl.keystore.location, or leave "
            "`listeners` out and use security='ssl'"
        )
    load_key(context, keystore)
    wanted = _CLIENT_AUTH[configs.client_auth(protocol)]
    if wanted is not ssl.CERT_NONE:
        load_trusted(context, read_truststore(configs), ssl.Purpose.CLIENT_AUTH)
        context.verify_mode = wanted
    return context


def limit_versions(context: ssl.SSLContext, configs: ListenerConfigs) -> None:
    """Allow the versions of TLS in `ssl.enabled.protocols`.

    Raises:
        ConfigError: it has no version that is supported.
    """
    enabled = [
        _VERSIONS[each] for each in configs.items("ssl.enabled.protocols") if each in _VERSIONS
    ]
    if not enabled:
        raise ConfigError(f"ssl.enabled.protocols must have one of {', '.join(_VERSIONS)}")
    context.minimum_version, context.maximum_version = min(enabled), max(enabled)


def load_key(context: ssl.SSLContext, keystore: KeyStore) -> None:
    """Use a key and its certificates.

    Raises:
        ConfigError: the key cannot be decrypted, or does not fit the certificate.
    """
    # The module ssl reads keys from files only.
    descriptor, name = tempfile.mkstemp(prefix="minikafka-", suffix=".pem")
    try:
        with open(descriptor, "wb") as file:
            file.write(keystore.pem)
        context.load_cert_chain(name, password=keystore.password or "")
    except (ssl.SSLError, ValueError) as error:
        mismatch = "KEY_VALUES_MISMATCH" in str(error)
        problem = error if mismatch else _missing_part(keystore.pem) or error
        raise ConfigError(f"the keystore cannot be used: {problem}") from error
    finally:
        os.unlink(name)


def _missing_part(pem: bytes) -> str | None:
    """Return why a keystore is unusable; OpenSSL has the same message for all these causes."""
    if b"PRIVATE KEY-----" not in pem:
        return "it has no private key"
    if b"CERTIFICATE-----" not in pem:
        return "it has no certificate"
    if b"ENCRYPTED" in pem:
        return "its key is encrypted, and ssl.key.password does not decrypt it"
    return None


def load_trusted(
    context: ssl.SSLContext, certificates: str | None, purpose: ssl.Purpose
) -> None:
    """Trust these certificates, or those of the system if there are none.

    Raises:
        ConfigError: the text has no certificates.
    """
    if certificates is None:
        context.load_default_certs(purpose)
        return
    try:
        context.load_verify_locations(cadata=certificates)
    except (ssl.SSLError, ValueError) as error:
        raise ConfigError(f"the truststore cannot be used: {error}") from error
