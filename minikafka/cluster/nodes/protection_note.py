"""`protection.json`: what has protected the records of a data folder.

Kafka reads its security from the same server.properties at every start. Here it is a set of options, and
one start that leaves out `--security` would serve the records to anyone. The file contains no users or
passwords, so such a start cannot be completed, and is refused.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from minikafka.cluster.nodes.data_directory import PROTECTION_FILE, refuse_directory_on_os_error, replace_file_durably
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.core.base.config_authorizer import authorizer_config
from minikafka.unpatched.files import Path


class _Protection(msgspec.Struct, frozen=True):
    """The content of the file.

    Args:
        login: the clients of a listener had to log in.
        authorizer: the configs named an authorizer.
        acls: `allow` or `deny` has enabled the authorizer, which needs no further configs.
    """

    login: bool = False
    authorizer: bool = False
    acls: bool = False


class ProtectionNote:
    """The protection of one start. Create it before a broker runs.

    Args:
        config: the broker configs of this start.
        is_new: the folder has no data yet.

    Raises:
        DataDirectoryRefused: the start lacks a protection of an earlier one, or the file cannot be used.
    """

    def __init__(self, folder: Path, config: Mapping[str, str], *, requires_login: bool, is_new: bool) -> None:
        self._file = folder / PROTECTION_FILE
        self._stored = stored = self._read()
        earlier = _Protection() if is_new else stored
        self._in_force = _Protection(requires_login, authorizer_config(config) is not None, earlier.acls)
        if earlier.login and not requires_login:
            raise self._refusal("required a login", "the --security and the users, or the listeners,")
        if earlier.authorizer and not self._in_force.authorizer:
            raise self._refusal("enforced ACLs", "the config authorizer.class.name")

    @property
    def has_acls(self) -> bool:
        """True if the brokers need the authorizer that `allow` or `deny` has enabled."""
        return self._in_force.acls

    def save(self) -> None:
        """Store the protection. Call this once the start has succeeded, so that a failed one changes nothing."""
        if self._in_force != self._stored:
            replace_file_durably(self._file, msgspec.json.format(msgspec.json.encode(self._in_force)))
            self._stored = self._in_force

    def save_acls(self) -> None:
        """Store that `allow` or `deny` has enabled the authorizer."""
        self._in_force = msgspec.structs.replace(self._in_force, acls=True)
        self.save()

    def _refusal(self, protection: str, settings: str) -> DataDirectoryRefused:
        return DataDirectoryRefused(
            f"an earlier start of {self._file.parent} {protection}, and this one would not: repeat {settings} "
            f"of that start. To remove the protection on purpose, delete {self._file}"
        )

    def _read(self) -> _Protection:
        with refuse_directory_on_os_error(self._file):
            if not self._file.exists():
                return _Protection()
            content = self._file.read_bytes()
        try:
            return msgspec.json.decode(content, type=_Protection)
        except (msgspec.DecodeError, UnicodeError) as error:
            raise DataDirectoryRefused(
                f"{self._file} is damaged: {error}. Delete it, and start with the security that the folder needs"
            ) from error
