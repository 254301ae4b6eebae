"""The certificates that minikafka makes for clusters without a keystore.

All clusters of a process have the same certificate authority, so clients need only one file. Its
files are removed when the process ends. Brokers in several processes share a folder, which the last
of them removes.
"""

import errno
import weakref
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from functools import cached_property, lru_cache

from minikafka.broker.net.tls.server_context import temporary_directory
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.config.values import ConfigError
from minikafka.system import acquire_shared_folder_lock, release_shared_folder_lock
from minikafka.unpatched.files import Path, make_private_directory, os, remove_tree
lazy from minikafka.core.security.tls.authority import CertificateAuthority

CLIENT_NAME = "minikafka-client"
"""The common name in the certificate for clients."""
BROKER_NAME = "minikafka"
"""The common name in the certificates for brokers."""
_SECRET = "ca-key.pem"
_ATTEMPTS_MAX = 100


class GeneratedCertificates:
    """Files with the certificates of an authority and of those that it signed.

    Args:
        folder: an empty one, or one with the files of an earlier process.
        stored: the key and the certificate of the authority for an empty folder; None makes one.

    Attributes:
        ca_file: the authority's certificate.
        client_file: a key and a certificate for clients.
    """

    def __init__(self, folder: Path, stored: bytes | None = None) -> None:
        self._folder = folder
        self._clients: dict[tuple[str, int], Path] = {}
        self._brokers: dict[frozenset[str], Path] = {}
        self.ca_file = folder / "ca.pem"
        self.client_file = folder / "client.pem"
        secret = folder / _SECRET
        now_s = wall_ms() / 1000
        if secret.exists():
            self._authority = CertificateAuthority(now_s, secret.read_bytes())
            return
        self._authority = CertificateAuthority(now_s, stored)
        self.ca_file.write_bytes(self._authority.certificate_pem)
        _write_secret(self.client_file, self._authority.issue_key_and_certificate(CLIENT_NAME))
        _write_secret(secret, self._authority.key_and_certificate_pem)

    def client_pem_file(self, user: str | None, clock_ahead_s: int) -> Path:
        """Return a file with a key and a certificate for a client, valid for a year.

        Args:
            user: the common name; None is `CLIENT_NAME`.
            clock_ahead_s: the year begins so far in the future. Clients accept the file now, too.
        """
        name = user or CLIENT_NAME
        days = clock_ahead_s // 86_400
        key = (name, days)
        if key == (CLIENT_NAME, 0):
            return self.client_file
        if key not in self._clients:
            path = self._folder / f"client-{os.getpid()}-{len(self._clients) + 1}.pem"
            _write_secret(path, self._authority.issue_key_and_certificate(name, valid_for=timedelta(365 + days)))
            self._clients[key] = path
        return self._clients[key]

    def broker_pem_file(self, hosts: Iterable[str]) -> Path:
        """Return a file with a key and a certificate for brokers that clients reach by `hosts`."""
        names = frozenset(hosts)
        if names not in self._brokers:
            path = self._folder / f"broker-{os.getpid()}-{len(self._brokers) + 1}.pem"
            _write_secret(path, self.issue_broker_pem(names))
            self._brokers[names] = path
        return self._brokers[names]

    def issue_broker_pem(self, hosts: Iterable[str], *, expired: bool = False, trusted: bool = True) -> bytes:
        """Return a new key and its certificate as PEM; another authority signs an untrusted one."""
        authority = self._authority if trusted else type(self._authority)(wall_ms() / 1000)
        valid_for = timedelta(-1 if expired else 365)
        return authority.issue_key_and_certificate(BROKER_NAME, sorted(hosts), valid_for=valid_for)


def _write_secret(path: Path, data: bytes) -> None:
    path.touch(mode=0o600)
    path.write_bytes(data)


@lru_cache(maxsize=1)
def process_wide_certificates() -> GeneratedCertificates:
    """Return the certificates of this process, which the first call makes."""
    folder = make_private_directory(temporary_directory(), "minikafka-certificates-")
    try:
        made = GeneratedCertificates(folder)
    except BaseException:
        remove_tree(folder)
        raise
    weakref.finalize(made, _remove_folder_if_owner, folder, os.getpid())
    return made


class SharedCertificates:
    """The certificates of all processes of this user that give the same name.

    They are in a folder for temporary files. Each process holds a shared lock on it until `close`.

    Args:
        data: a folder in which the authority outlasts all processes; see `save_certificate_authority`.
    """

    def __init__(self, name: str, data: Path | None) -> None:
        self._name = name
        self._kept = data and data / "certificate-authority.pem"
        self._lock: int | None = None

    @cached_property
    def _folder(self) -> Path:
        # A cluster without TLS never opens the certificates, and must start without a folder for temporary files.
        return Path(temporary_directory()) / f"minikafka-certificates-{self._name}"

    def open(self) -> GeneratedCertificates:
        """Return the certificates; make them if no other process has them.

        Raises:
            OSError: the folder belongs to another user, or cannot be written.
        """
        for _ in range(_ATTEMPTS_MAX):
            if not self._folder.exists():
                self._create_certificate_folder()
            # The last process of an earlier cluster may remove the folder meanwhile.
            self._lock = acquire_shared_folder_lock(self._folder)
            if self._lock is not None:
                return GeneratedCertificates(self._folder)
        raise OSError(errno.EBUSY, "other processes keep removing it", self._folder)

    def save_certificate_authority(self) -> None:
        """Copy the authority to `data`, so that clients still trust a cluster that starts again."""
        if self._kept is not None and self._lock is not None:
            new = self._kept.with_suffix(".new")
            _write_secret(new, (self._folder / _SECRET).read_bytes())
            new.replace(self._kept)

    def close(self) -> None:
        """Remove the key of this process, or the folder if no other process uses it."""
        if self._lock is None:
            return
        for path in self._folder.glob(f"*-{os.getpid()}-*.pem"):
            path.unlink()
        release_shared_folder_lock(self._lock, self._folder)
        self._lock = None

    def _create_certificate_folder(self) -> None:
        made = make_private_directory(temporary_directory(), "minikafka-certificates-")
        try:
            stored = self._kept.read_bytes() if self._kept and self._kept.exists() else None
            GeneratedCertificates(made, stored)
            # This fails if another process was faster.
            with suppress(OSError):
                made.rename(self._folder)
        except ValueError as error:
            raise ConfigError(f"{self._kept} is damaged; delete it to get a new one") from error
        finally:
            remove_tree(made, ignore_errors=True)


def _remove_folder_if_owner(folder: Path, owner_pid: int) -> None:
    # A forked process must not remove the files of its parent.
    if os.getpid() == owner_pid:
        remove_tree(folder, ignore_errors=True)
