"""Which client certificates a listener accepts, and how it explains a refusal."""

import ssl
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID

from minikafka.broker.net.tls.keystores import KeyStore
from minikafka.broker.net.tls.server_context import load_key, load_trusted_certificates
from minikafka.broker.net.tls.tls_transport import _describe_tls_error

KEY = ec.generate_private_key(ec.SECP256R1())


def certificate(subject: str, issuer: str, usage: x509.ObjectIdentifier) -> bytes:
    """Return a certificate with one extended key usage; a self-signed one is an authority."""
    now = datetime.now(UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(x509.Name.from_rfc4514_string(f"CN={subject}"))
        .issuer_name(x509.Name.from_rfc4514_string(f"CN={issuer}"))
        .public_key(KEY.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.BasicConstraints(subject == issuer, None), critical=True)
        .add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
        .sign(KEY, hashes.SHA256())
        .public_bytes(Encoding.PEM)
    )


def handshake(client_certificate: bytes) -> ssl.SSLObject:
    """Connect to a server whose trusted authority has the usage serverAuth; return its side."""
    authority = certificate("ca", "ca", ExtendedKeyUsageOID.SERVER_AUTH)
    key = KEY.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.verify_mode = ssl.CERT_REQUIRED
    load_key(server, KeyStore(key + authority, None))
    load_trusted_certificates(server, authority.decode(), ssl.Purpose.CLIENT_AUTH)
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    load_key(client, KeyStore(key + client_certificate, None))
    load_trusted_certificates(client, authority.decode(), ssl.Purpose.SERVER_AUTH)
    to_server = ssl.MemoryBIO()
    to_client = ssl.MemoryBIO()
    connecting = client.wrap_bio(to_client, to_server, server_hostname="ca")
    accepting = server.wrap_bio(to_server, to_client, server_side=True)
    for side in (connecting, accepting) * 3:
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    return accepting


def test_extended_key_usage_of_a_trusted_authority_is_ignored() -> None:
    """Java does not check it either."""
    assert handshake(certificate("app", "ca", ExtendedKeyUsageOID.CLIENT_AUTH)).getpeercert()


@pytest.mark.parametrize(
    ("issuer", "usage", "cause"),
    [("ca", ExtendedKeyUsageOID.SERVER_AUTH, "purpose"), ("other", ExtendedKeyUsageOID.CLIENT_AUTH, "issuer")],
)
def test_refusal_of_a_certificate_names_its_cause(issuer: str, usage: x509.ObjectIdentifier, cause: str) -> None:
    """The client's own certificate still needs the right usage and a trusted issuer."""
    with pytest.raises(ssl.SSLCertVerificationError) as refused:
        handshake(certificate("app", issuer, usage))
    assert cause in _describe_tls_error(refused.value)
