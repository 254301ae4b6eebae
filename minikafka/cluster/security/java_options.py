"""Reads the options for Java in `KAFKA_OPTS`, and the JAAS file that they name."""

import shlex
from collections.abc import Mapping

from minikafka.cluster.listeners.provider_keys import file_url_to_path
from minikafka.core.base.text_files import decode_text_file
from minikafka.core.config.own import ALLOWED_URLS, JAAS_FILE
from minikafka.core.config.values import ConfigError
from minikafka.core.security.sasl.login_modules import LoginModule, parse_jaas_sections
from minikafka.system import read_limited
from minikafka.unpatched.files import Path, os


def configs_from_kafka_opts(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the system properties in `KAFKA_OPTS` that are configs here.

    >>> configs_from_kafka_opts({"KAFKA_OPTS": "-Xmx1g -Djava.security.auth.login.config=jaas.conf"})
    {'java.security.auth.login.config': 'jaas.conf'}
    """
    properties = _system_properties(environment)
    return {name: properties[name] for name in (JAAS_FILE, ALLOWED_URLS) if name in properties}


def read_jaas_file(location: str) -> dict[str, list[LoginModule]]:
    """Return the login modules of a JAAS file, by the name of their section.

    Args:
        location: a path or a `file:` URL. Java allows `=` before it.

    Raises:
        ConfigError: the file cannot be read, or is malformed.
    """
    location = location.strip().removeprefix("=")
    path = file_url_to_path(location) if location.startswith("file:") else Path(location)
    try:
        text = decode_text_file(read_limited(path))
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise ConfigError(f"cannot read {JAAS_FILE}={location}: {reason}") from error
    known = {"/": os.sep, "user.dir": os.getcwd(), "user.home": os.path.expanduser("~")}
    return parse_jaas_sections(text, f"the JAAS file {path}", known | _system_properties(os.environ))


def _system_properties(environment: Mapping[str, str]) -> dict[str, str]:
    words = shlex.shlex(environment.get("KAFKA_OPTS", ""), posix=True)
    # A backslash is a part of paths on Windows.
    words.whitespace_split = True
    words.commenters = ""
    words.escape = ""
    try:
        pairs = [word[2:].partition("=") for word in words if word.startswith("-D")]
    except ValueError as error:
        raise ConfigError("KAFKA_OPTS has a quotation mark without an end") from error
    return {name: value for name, _, value in pairs}
