"""The TLS settings of a listener, and the parts that clients share.

Counterparts: SslFactory, DefaultSslEngineFactory.
"""

import re
import ssl
from collections.abc import Iterator
from contextlib import contextmanager

from minikafka.broker.net.tls.keystores import KeyStore, read_keystore, read_truststore
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.unpatched.files import make_private_directory, remove_tree
from minikafka.unpatched.tls import SSLContext

_VERSIONS = {"TLSv1.2": ssl.TLSVersion.TLSv1_2, "TLSv1.3": ssl.TLSVersion.TLSv1_3}
_SUITES = "ssl.cipher.suites"
_PREFERRED_SUITE = "TLS_AES_256_GCM_SHA384"
"""OpenSSL chooses it for TLS 1.3, and the module ssl cannot change that."""
_CLIENT_AUTH = {"none": ssl.CERT_NONE, "requested": ssl.CERT_OPTIONAL, "required": ssl.CERT_REQUIRED}
_CERTIFICATE = re.compile("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", re.DOTALL)
_TRUSTED_FOR_ANY_USE = bytes.fromhex("3008 3006 0604 551d2500")
"""OpenSSL's trust settings of a certificate, in DER: a list with anyExtendedKeyUsage."""


def server_context(configs: ListenerConfigs, protocol: str) -> ssl.SSLContext:
    """Return the settings for new TLS connections of a listener.

    Raises:
        ConfigError: a store cannot be read, or its key does not fit its certificate.
    """
    context = SSLContext(ssl.PROTOCOL_TLS_SERVER)
    limit_tls_versions(context, configs)
    _limit_cipher_suites(context, configs.get_list(_SUITES))
    keystore = read_keystore(configs)
    if keystore is None:
        raise ConfigError(
            "a listener with TLS needs a certificate: set ssl.keystore.location, or leave "
            "`listeners` out and use security='ssl'"
        )
    load_key(context, keystore)
    verify_mode = _CLIENT_AUTH[configs.ssl_client_auth(protocol)]
    trusted = read_truststore(configs)
    if verify_mode is not ssl.CERT_NONE or trusted is not None:
        load_trusted_certificates(context, trusted, ssl.Purpose.CLIENT_AUTH)
    context.verify_mode = verify_mode
    return context


def has_client_certificate_expired(tls: ssl.SSLObject, wall_ms: int) -> bool:
    """Return True if the client's certificate has expired. OpenSSL checks the real time only."""
    end = (tls.getpeercert() or {}).get("notAfter")
    return isinstance(end, str) and wall_ms // 1000 > ssl.cert_time_to_seconds(end)


def suite_is_enabled(name: str, configs: ListenerConfigs) -> bool:
    """Return True if `ssl.cipher.suites` allows the suite that OpenSSL has this name for."""
    suites = configs.get_list(_SUITES)
    return not suites or name in map(_openssl_name, suites)


def _limit_cipher_suites(context: ssl.SSLContext, suites: tuple[str, ...]) -> None:
    """Offer these suites only. `suite_is_enabled` checks those of TLS 1.3 after the handshake."""
    if not suites:
        return
    older = [_openssl_name(suite) for suite in suites if "_WITH_" in suite]
    newer = [suite for suite in suites if "_WITH_" not in suite]
    if newer and _PREFERRED_SUITE not in newer:
        raise ConfigError(
            f"{_SUITES} must have {_PREFERRED_SUITE} if it has suites of TLS 1.3, because "
            "OpenSSL chooses that one; add it, or name suites of TLS 1.2 only"
        )
    if not newer:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    try:
        context.set_ciphers(":".join(older))
    except ssl.SSLError:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if context.minimum_version > context.maximum_version:
        raise ConfigError(
            f"{_SUITES} has no suite that OpenSSL offers for ssl.enabled.protocols; add for "
            "example TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
        )


def _openssl_name(suite: str) -> str:
    """Return OpenSSL's name of a suite.

    >>> _openssl_name("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256")
    'ECDHE-RSA-AES128-SHA256'
    """
    if "_WITH_" not in suite:
        return suite
    name = re.sub(r"^TLS_(RSA_WITH_)?|WITH_|CBC_|(?<=POLY1305)_SHA256", "", suite)
    return name.replace("AES_", "AES").replace("_", "-")


def limit_tls_versions(context: ssl.SSLContext, configs: ListenerConfigs) -> None:
    """Allow the versions of TLS in `ssl.enabled.protocols`.

    Raises:
        ConfigError: it has no version that is supported.
    """
    enabled = [_VERSIONS[protocol] for protocol in configs.get_list("ssl.enabled.protocols") if protocol in _VERSIONS]
    if not enabled:
        raise ConfigError(f"ssl.enabled.protocols must have one of {', '.join(_VERSIONS)}")
    context.minimum_version = min(enabled)
    context.maximum_version = max(enabled)


def load_key(context: ssl.SSLContext, keystore: KeyStore) -> None:
    """Use a key and its certificates.

    Raises:
        ConfigError: the key cannot be decrypted, or does not fit the certificate.
    """
    try:
        with _temporary_file(keystore.pem) as name:
            context.load_cert_chain(name, password=keystore.password or "")
    except (ssl.SSLError, ValueError) as error:
        problem = _keystore_problem(keystore.pem) or str(error)
        if "MISMATCH" in str(error) or "NO_CERTIFICATE_ASSIGNED" in str(error):
            problem = (
                "its key does not fit its first certificate (KEY_VALUES_MISMATCH); the "
                "certificate of the key must come before those of the authorities"
            )
        raise ConfigError(f"the keystore cannot be used: {problem}") from error


def temporary_directory() -> str:
    """Return the directory for the files of TLS.

    Raises:
        ConfigError: there is no writable one, as in a container with a read-only root.
    """
    import tempfile  # noqa: PLC0415 - pyfakefs loads a copy of its own for each test

    try:
        return tempfile.gettempdir()
    except FileNotFoundError as error:
        raise ConfigError(
            "TLS needs a writable directory for temporary files: set TMPDIR, or give the container --tmpfs /tmp"
        ) from error


@contextmanager
def _temporary_file(pem: bytes) -> Iterator[str]:
    """Yield the name of a file, because the module ssl reads keys and trust settings from files."""
    folder = make_private_directory(temporary_directory(), "minikafka-")
    try:
        path = folder / "store.pem"
        path.write_bytes(pem)
        yield str(path)
    finally:
        remove_tree(folder)


def _keystore_problem(pem: bytes) -> str | None:
    """Return why a keystore is unusable; OpenSSL has the same message for all these causes."""
    if b"PRIVATE KEY-----" not in pem:
        return "it has no private key"
    if b"CERTIFICATE-----" not in pem:
        return "it has no certificate"
    if b"ENCRYPTED" in pem:
        return "its key is encrypted, and ssl.key.password does not decrypt it"
    return None


def load_trusted_certificates(context: ssl.SSLContext, certificates: str | None, purpose: ssl.Purpose) -> None:
    """Trust these certificates, or those of the system if there are none.

    Raises:
        ConfigError: the text has no certificates.
    """
    # As Java, trust each certificate in the store, not only those of root authorities.
    context.verify_flags |= ssl.VerifyFlags.VERIFY_X509_PARTIAL_CHAIN
    if certificates is None:
        context.load_default_certs(purpose)
        return
    try:
        anchors = "".join(map(_mark_trusted_for_any_use, _CERTIFICATE.findall(certificates)))
        with _temporary_file(anchors.encode()) as name:
            context.load_verify_locations(name)
    except (ssl.SSLError, ValueError) as error:
        raise ConfigError(f"the truststore cannot be used: {error}") from error


def _mark_trusted_for_any_use(certificate: str) -> str:
    """Mark a certificate as trusted for any use: Java ignores an anchor's extended key usage."""
    der = ssl.PEM_cert_to_DER_cert(certificate) + _TRUSTED_FOR_ANY_USE
    return ssl.DER_cert_to_PEM_cert(der).replace(" CERTIFICATE", " TRUSTED CERTIFICATE")
