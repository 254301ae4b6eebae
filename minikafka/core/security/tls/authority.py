"""A certificate authority for tests, and the certificates that it signs.

Keys are elliptic (P-256): a new one takes less than a millisecond. Certificates are valid from the
day before, because the clocks of brokers and clients can differ.
"""

import ipaddress
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from minikafka.core.security.extra import require_cryptography

require_cryptography("TLS with certificates of minikafka")

from cryptography import x509  # noqa: E402 - the line above explains a missing package
from cryptography.hazmat.primitives import hashes  # noqa: E402
from cryptography.hazmat.primitives.asymmetric import ec  # noqa: E402
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key  # noqa: E402
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID  # noqa: E402

_DAY = timedelta(days=1)


class CertificateAuthority:
    """Signs certificates for brokers and clients.

    Args:
        now_s: seconds since 1970; the validity of certificates is relative to it.
        stored: `key_and_certificate_pem` of the same authority in another process; None makes a new one.
    """

    def __init__(self, now_s: float, stored: bytes | None = None) -> None:
        self._now = datetime.fromtimestamp(now_s, UTC)
        if stored is None:
            self._key = ec.generate_private_key(ec.SECP256R1())
            self._certificate = self._create_root_certificate()
            return
        key = load_pem_private_key(stored, None)
        assert isinstance(key, ec.EllipticCurvePrivateKey)
        self._key = key
        self._certificate = x509.load_pem_x509_certificate(stored)

    def _create_root_certificate(self) -> x509.Certificate:
        name = "minikafka test authority"
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        usage = x509.KeyUsage(
            digital_signature=True,
            content_commitment=False,
            key_encipherment=False,
            data_encipherment=False,
            key_agreement=False,
            key_cert_sign=True,
            crl_sign=True,
            encipher_only=False,
            decipher_only=False,
        )
        return (
            self._certificate_builder(subject, subject, self._key.public_key(), 3650 * _DAY)
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(usage, critical=True)
            .sign(self._key, hashes.SHA256())
        )

    @property
    def certificate_pem(self) -> bytes:
        """The certificate of the authority."""
        return self._certificate.public_bytes(Encoding.PEM)

    @property
    def key_and_certificate_pem(self) -> bytes:
        """The private key of the authority and its certificate."""
        return _private_key_pem(self._key) + self.certificate_pem

    def issue_key_and_certificate(
        self, name: str, hosts: Iterable[str] = (), *, valid_for: timedelta = 365 * _DAY
    ) -> bytes:
        """Return a new key with its certificate, as PEM.

        Args:
            name: the common name: `CN=name` is the user of a client.
            hosts: names and addresses of a server; a client's certificate has none.
            valid_for: a negative time gives a certificate that has expired.
        """
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        builder = self._certificate_builder(
            subject, self._certificate.subject, key.public_key(), valid_for
        ).add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        alternatives = [_subject_alternative_name(host) for host in dict.fromkeys(hosts)]
        purposes = [ExtendedKeyUsageOID.CLIENT_AUTH]
        if alternatives:
            builder = builder.add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
            # A broker is also a client of other brokers.
            purposes.append(ExtendedKeyUsageOID.SERVER_AUTH)
        certificate = builder.add_extension(x509.ExtendedKeyUsage(purposes), critical=False).sign(
            self._key, hashes.SHA256()
        )
        return _private_key_pem(key) + certificate.public_bytes(Encoding.PEM)

    def _certificate_builder(
        self, subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, valid_for: timedelta
    ) -> x509.CertificateBuilder:
        # Python refuses certificates without key identifiers.
        authority = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        return (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(issuer)
            .public_key(key)
            .serial_number(x509.random_serial_number())
            .not_valid_before(min(self._now, self._now + valid_for) - _DAY)
            .not_valid_after(self._now + valid_for)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
            .add_extension(authority, critical=False)
        )


def _private_key_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def _subject_alternative_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)
