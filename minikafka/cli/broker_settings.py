"""Broker configs on the command line: `--properties FILE`, and single ones.

A file is Kafka's own server.properties. It may have settings of parts that minikafka lacks, of
plugins and of other releases, so one line on stderr lists everything that has no effect.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from minikafka.base.config_names import unknown_configs
from minikafka.base.config_unused import unused_configs
from minikafka.base.properties import parse_properties
from minikafka.cli.output import printable

__all__ = ["note_without_effect", "read_properties", "security_lines"]


def read_properties(path: str, option: str = "--properties") -> dict[str, str]:
    """Return the settings of a properties file.

    Args:
        option: the option that names the file.

    Raises:
        ValueError: the file cannot be read, or is no properties file.
    """
    try:
        data = Path(path).read_bytes()
    except OSError as error:
        raise ValueError(f"cannot read {option} {path}: {error.strerror}") from error
    try:
        return parse_properties(data)
    except ValueError as error:
        raise ValueError(f"{option} {path} is no properties file: {error}") from error


def security_lines(settings: Mapping[str, str]) -> str:
    """Return the settings of a Java client that concern security, as lines of a properties file."""
    return "".join(
        f"{name}={''.join(map(_escaped, text))}\n"
        for name, text in settings.items()
        if name != "bootstrap.servers"
    )


def _escaped(character: str) -> str:
    """Return a character as Java reads it: `\\` is doubled, and non-ASCII is escaped."""
    if character.isascii():
        return character * 2 if character == "\\" else character
    units = character.encode("utf-16-be").hex()
    return "".join(f"\\u{units[start : start + 4]}" for start in range(0, len(units), 4))


def note_without_effect(
    command: str, config: Mapping[str, str], more: Iterable[str] = ()
) -> None:
    """Write one line that lists the settings without effect, if there are any.

    Args:
        more: settings that have no effect for this command.
    """
    names = [*more, *unused_configs(config)]
    names += [text for text in unknown_configs(config) if text.partition(" ")[0] not in names]
    if names:
        listed = printable(", ".join(dict.fromkeys(names)))
        sys.stderr.write(f"{command}: these settings have no effect: {listed}\n")
