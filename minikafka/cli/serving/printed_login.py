"""The security settings that `up` and `broker` print, without a password that was meant to stay secret.

The output becomes the log of a container or a CI job. A password from a variable or a file therefore
goes to a private file, to which the output refers through Kafka's FileConfigProvider (KIP-297).
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any
lazy import hashlib

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.system import is_private_to_user, user_temporary_folder
lazy from minikafka.cli.settings.broker_settings import format_client_security_properties, show_warnings
lazy from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings
lazy from minikafka.cluster.security.listener_logins import DEFAULT_USERS
lazy from minikafka.core.base.properties import client_properties_file, security_lines
lazy from minikafka.core.config.values import ConfigError
lazy from minikafka.core.security.sasl.login_modules import parse_login_module

_JAAS = "sasl.jaas.config"
_PROVIDER = {
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
}


class PrintedLogin:
    """Formats the settings of a Java client; `close` removes the file with the password.

    Args:
        typed: the options on the command line, by field.
    """

    def __init__(self, command: str, typed: Mapping[str, Any]) -> None:
        self._command = command
        self._typed = typed
        self._file: Path | None = None

    def format(self, access: ConnectionDetails) -> str:
        """Return lines of a properties file, and say on stderr what they lack."""
        lines = format_client_security_properties(self._command, access)
        if access.user is None or access.mechanism == "OAUTHBEARER" or self._may_print(*access.user):
            return lines
        settings = client_settings("java", access)
        try:
            file = self._file = self._file or _write_private_file(access.servers, client_properties_file(settings))
        except OSError:  # a container can be read-only
            del settings[_JAAS]
            note = f"to log in, a client must add {_JAAS} with the password of {access.user[0]}"
        else:
            path = os.path.splitdrive(file.as_posix())[1]  # a colon would end the path
            settings = _PROVIDER | settings | {_JAAS: f"${{file:{path}:{_JAAS}}}"}
            note = f"only you can read the password of {access.user[0]}, which is in {file}"
        show_warnings(self._command, [note])
        return security_lines(settings)

    def _may_print(self, user: str, password: str) -> bool:
        """Return True for the default password, and for one that is on the command line already."""
        public = [*DEFAULT_USERS.items(), *parse_key_value_pairs("--user", self._typed.get("users", ())).items()]
        for name, text in parse_key_value_pairs("--config", self._typed.get("config", ())).items():
            if name.endswith(_JAAS):
                with suppress(ConfigError):  # a config provider completes it
                    module = parse_login_module(text)
                    public += [*module.passwords.items(), *filter(None, [module.username_and_password])]
        return (user, password) in public

    def close(self) -> None:
        """Remove the file, if there is one."""
        if self._file is not None:
            with suppress(OSError):  # a cleaner of temporary files may have been quicker
                self._file.unlink()
                self._file.parent.rmdir()


def _write_private_file(servers: str, content: str) -> Path:
    """Write a file whose folder is named after the brokers' addresses, so that a saved output survives a restart."""
    folder = user_temporary_folder(f"minikafka-login-{hashlib.sha256(servers.encode()).hexdigest()[:16]}")
    folder.mkdir(0o700, exist_ok=True)
    if not is_private_to_user(folder):
        raise PermissionError(f"other users have access to {folder}")
    file = folder / "client.properties"
    file.touch(0o600)
    file.write_text(content, "ascii")
    return file
