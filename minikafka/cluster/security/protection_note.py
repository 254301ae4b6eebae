"""`protection.json`: what has protected the records of a data folder.

Kafka reads its security from the same server.properties at every start. Here it is a set of options, and
one start that leaves out `--security` or `--user` would serve the records to anyone. The file contains no
users or passwords, so such a start cannot be completed, and is refused.
"""

from collections.abc import Mapping

import msgspec

from minikafka.cluster.nodes.data_directory import (
    JSON_DAMAGE,
    PROTECTION_FILE,
    refuse_directory_on_os_error,
    replace_file_durably,
)
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.core.config.authorizer import authorizer_config
from minikafka.core.metadata.image import MetadataImage
from minikafka.unpatched.files import Path
lazy from minikafka.cluster.security.cluster_security import ClusterSecurity
lazy from minikafka.cluster.security.scram_users import has_only_default_user


class _Protection(msgspec.Struct, frozen=True):
    """The content of the file.

    Args:
        login: the clients of a listener had to log in.
        authorizer: the configs named an authorizer.
        acls: `allow` or `deny` has enabled the authorizer, which needs no further configs.
        default_user: the login accepted the default user, whose password is public. None in a file
            of release 0.12.0.
    """

    login: bool
    authorizer: bool
    acls: bool
    default_user: bool | None = None


_UNPROTECTED = _Protection(login=False, authorizer=False, acls=False, default_user=False)


class ProtectionNote:
    """The protection of one start. Create it before a broker runs.

    Args:
        config: the broker configs of this start.
        security: its listeners and users; None if all listeners are plaintext.
        is_new: the folder has no data yet.

    Attributes:
        needs_stored_users: only `check_stored_users` can tell whether this start may admit clients.

    Raises:
        DataDirectoryRefused: the start lacks a protection of an earlier one, or the file cannot be used.
    """

    def __init__(
        self, folder: Path, config: Mapping[str, str], security: ClusterSecurity | None, *, is_new: bool
    ) -> None:
        self._file = folder / PROTECTION_FILE
        self._stored = stored = self._read()
        earlier = _UNPROTECTED if is_new else stored
        login = security is not None and any(map(security.requires_login, security.listeners))
        default_user = security is not None and security.accepts_default_user
        self._in_force = _Protection(login, authorizer_config(config) is not None, earlier.acls, default_user)
        is_public = earlier.login and (default_user or not login)
        if is_public and earlier.default_user is False:
            raise self._login_refusal()
        self.needs_stored_users = is_public and (earlier.default_user is None or not login)
        if earlier.authorizer and not self._in_force.authorizer:
            raise self._refusal("enforced ACLs", "the config authorizer.class.name")

    @property
    def has_acls(self) -> bool:
        """True if the brokers need the authorizer that `allow` or `deny` has enabled."""
        return self._in_force.acls

    def check_stored_users(self, image: MetadataImage) -> None:
        """Refuse a start without named users, unless the SCRAM credentials show that the folder has had none.

        Call this before the start admits clients, or stores its own users.
        """
        if not self.needs_stored_users:
            return
        # The users of an administrator stay in force if the start has a login.
        if not has_only_default_user(image, ignores_admin_api=self._in_force.login):
            raise self._login_refusal()

    def save(self) -> None:
        """Store the protection. Call this once the start has succeeded, so that a failed one changes nothing."""
        if self._in_force != self._stored:
            replace_file_durably(self._file, msgspec.json.format(msgspec.json.encode(self._in_force)))
            self._stored = self._in_force

    def save_acls(self) -> None:
        """Store that `allow` or `deny` has enabled the authorizer."""
        self._in_force = msgspec.structs.replace(self._in_force, acls=True)
        self.save()

    def _login_refusal(self) -> DataDirectoryRefused:
        if not self._in_force.login:
            return self._refusal("required a login", "the --security and the users, or the listeners,")
        protection = "kept out the default user app, whose password is public"
        return self._refusal(protection, "each --user (in Python, users=), or the configs with the logins,")

    def _refusal(self, protection: str, settings: str) -> DataDirectoryRefused:
        return DataDirectoryRefused(
            f"an earlier start of {self._file.parent} {protection}, and this one would not: repeat {settings} "
            f"of that start. To remove the protection on purpose, delete {self._file}"
        )

    def _read(self) -> _Protection:
        with refuse_directory_on_os_error(self._file):
            if not self._file.exists():
                return _UNPROTECTED
            content = self._file.read_bytes()
        try:
            return msgspec.json.decode(content, type=_Protection)
        except JSON_DAMAGE as error:
            raise DataDirectoryRefused(
                f"{self._file} is damaged: {error}. Delete it, and start with the security that the folder needs"
            ) from error
