"""Certificates for tests of TLS, made by an authority of the test."""

import time
from datetime import timedelta
from pathlib import Path

from minikafka.core.security.tls.authority import CertificateAuthority

__all__ = ["TlsFiles"]


class TlsFiles:
    """An authority whose certificate is in `ca_file`, and the files that it signs."""

    def __init__(self, folder: Path, name: str = "ca") -> None:
        self.authority = CertificateAuthority(time.time())
        self._folder = folder
        self._count = 0
        self._name = name
        self.ca_file = folder / f"{name}.pem"
        self.ca_file.write_bytes(self.authority.certificate_pem)

    def issue(self, name: str, *hosts: str, days: float = 1) -> str:
        """Return the path of a new key with its certificate; it has expired if `days` is negative."""
        self._count += 1
        path = self._folder / f"{self._name}-{self._count}.pem"
        path.write_bytes(self.authority.issue_key_and_certificate(name, hosts, valid_for=timedelta(days=days)))
        return str(path)
