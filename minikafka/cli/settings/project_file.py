"""Reads the `[up]` table of `minikafka.toml`.

Its keys, their types and their limits are those of the options of `minikafka up`. What a value
means is checked later, in the same place as on the command line.
"""

import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from pathlib import Path
from typing import Any

from minikafka.cli.settings.up_options import DOCKER_HOST_NAME, UP_OPTIONS
from minikafka.harness.toml_files import parse_toml
from minikafka.harness.user_files import read_text
lazy from minikafka.broker.requests.protocol_names import did_you_mean
lazy from minikafka.core.config.names import is_broker_config

_FIELDS = {
    flag.removeprefix("--"): name
    for name, definition in UP_OPTIONS.items()
    for flag in definition.flags
    if flag.startswith("--") and name != "no_project_file"
}
_PAIRS = ("config", "users")
"""The lists of NAME=VALUE, which can also be written as a table."""
_NUMERIC_TEXTS = ("http_port", "version")
_COMMON_KEYS = ("version", "host", "port", "user", "data", "input", "config", "log-level")
"""Options whose names also occur in the settings of many other programs."""


def is_meant_for_up(path: Path) -> bool:
    """Return False if a file is valid TOML that serves another purpose."""
    try:
        tables = _read_tables(path)
    except ValueError:
        return True  # skipping it would start another cluster than the file means
    return "up" in tables or _describe_misplaced_options(tables) is not None


def _describe_misplaced_options(tables: Mapping[str, Any]) -> str | None:
    """Return the mistake of a file without `[up]`; None if it does not look like options of `up`."""
    for name in tables:
        if name.strip().lower() == "up":
            return f"the table [{name}] must be spelled [up]"
    if any(isinstance(value, list) and value and isinstance(value[0], dict) for value in tables.values()):
        return None  # an experiment of `minikafka bench`, which has `brokers` and `config` too
    keys = [key for key in tables if key != "version"]  # any manifest has a version
    options = [key for key in keys if _resembles_option(key)]
    if options and 2 * len(options) >= len(keys):
        return f"{options[0]} is an option of up, but the file has no [up] table; add the line [up] above the options"
    names = []
    while len(tables) == 1 and isinstance(inner := next(iter(tables.values())), dict):
        names += list(tables)
        tables = inner
        if all(map(_resembles_option, tables)) and not tables.keys() <= set(_COMMON_KEYS):
            return f"[{'.'.join(names)}] has options of up; rename this table to [up]"
    return None


def _resembles_option(key: str) -> bool:
    return key in UP_OPTIONS or key.lower().replace("_", "-") in _FIELDS


def read_declared_options(path: Path) -> dict[str, Any]:
    """Return the values of the file, by the fields of `UpOptions`.

    Raises:
        ValueError: the file cannot be read, or has an unknown key or a wrong type.
    """
    tables = _read_tables(path)
    if "up" not in tables and (mistake := _describe_misplaced_options(tables)):
        raise ValueError(f"{path}: {mistake}")
    table = tables.pop("up", {})
    values: dict[str, Any] = {}
    try:
        if tables:
            raise ValueError(_describe_key_outside_of_up(next(iter(tables))))
        if not isinstance(table, dict):
            raise ValueError("up must be a table: write [up], and the options below it")
        for key, value in table.items():
            if key not in _FIELDS:
                raise ValueError(_describe_unknown_key(key, value))
            name = _FIELDS[key]
            values[name] = _convert(key, name, value)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    return values


def _read_tables(path: Path) -> dict[str, Any]:
    text = read_text(path, "the project file")
    try:
        return parse_toml(text, parse_float=Decimal)  # as a float, 3.10 would be 3.1
    except ValueError as error:
        raise ValueError(f"{path} is not valid TOML: {error}") from None


def _describe_key_outside_of_up(key: str) -> str:
    if key.lower() == "up":
        return f"[{key}] is not the same table as [up]; move its options to [up]"
    if _FIELDS.get(key) in _PAIRS:
        return f"{key} is outside of [up]; write [up.{key}]"
    return f"{key} is outside of [up]; " + ("move it below that line" if key in _FIELDS else "remove it")


def _describe_unknown_key(key: str, value: object) -> str:
    name, _ = next(_flatten({key: value}))
    if is_broker_config(name):
        return f"{name} is a broker config; move it to the table [up.config]"
    fix = did_you_mean(key, _FIELDS) or "; the keys are the long options in minikafka up --help"
    return f"[up] has the unknown key {key}{fix}"


def _convert(key: str, name: str, value: object) -> object:
    """Return the value as the command line would give it, which has no list of ports."""
    kind = UP_OPTIONS[name].kind
    if name == "port" and isinstance(value, list):
        return _convert_ports(value)
    if kind is int:
        return _convert_number(key, name, value)
    if kind is str:
        return _convert_text(key, name, value)
    if kind is tuple:
        return _convert_list(key, name, value)
    if not isinstance(value, bool):
        raise ValueError(f"{key} must be true or false, without quotes")
    return value


def _convert_number(key: str, name: str, value: object) -> int:
    if type(value) is not int:
        raise ValueError(f"{key} must be a whole number, without quotes")
    if limit := UP_OPTIONS[name].describe_exceeded_limit(value):
        raise ValueError(f"{key} must be {limit}, not {value}")
    return value


def _convert_ports(ports: list[Any]) -> tuple[int, ...]:
    example = "port = [19092, 29092, 39092]"
    if not ports or any(type(port) is not int for port in ports):
        raise ValueError(f"port must list a whole number for each broker, without quotes; write {example}")
    for index, port in enumerate(ports):
        if port == 0:
            raise ValueError("a list of ports cannot contain 0; for free ports, write port = 0")
        _convert_number("port", "port", port)
        if port in ports[:index]:
            raise ValueError(f"port lists {port} twice; give each broker its own port")
    return tuple(ports)


def _convert_text(key: str, name: str, value: object) -> str | None:
    if name == "containers" and isinstance(value, bool):
        return DOCKER_HOST_NAME if value else None
    if name in _NUMERIC_TEXTS and type(value) in (int, Decimal):
        return str(value)
    if not isinstance(value, str) or not value:
        raise ValueError(f'{key} must be a text in quotes; write {key} = "{UP_OPTIONS[name].help.metavar.strip("[]")}"')
    return _refuse_accidental_escape(key, value)


def _convert_list(key: str, name: str, value: object) -> tuple[str, ...]:
    if name in _PAIRS and isinstance(value, dict):
        return _convert_table(key, value)
    if not isinstance(value, list) or not all(isinstance(item, str) and item for item in value):
        raise ValueError(f'{key} must be a list of texts in quotes; write {key} = ["{UP_OPTIONS[name].help.metavar}"]')
    return tuple(
        _refuse_accidental_escape(key, item) if name == "import_from" or "=@" in item else item for item in value
    )


def _refuse_accidental_escape(key: str, text: str) -> str:
    """In double quotes, the Windows path `data\\test` has a tab."""
    if re.search(r"[\0-\x1f]", text):
        raise ValueError(f"{key} contains a control character; put a path with backslashes in single quotes")
    return text


def _convert_table(key: str, table: Mapping[str, object]) -> tuple[str, ...]:
    pairs: dict[str, str] = {}
    for name, value in _flatten(table):
        if name in pairs:
            raise ValueError(f"[up.{key}] sets {name} twice; remove one of the lines")
        # In TOML, a line that is added at the end of the file belongs to the last table.
        if name in _FIELDS and _FIELDS[key] == "config":
            raise ValueError(f"{name} is an option of up, not a broker config; move it above [up.{key}]")
        items = value if isinstance(value, list) else [value]
        if not all(isinstance(item, str | int | Decimal) for item in items):
            raise ValueError(f"{name} in [up.{key}] must be a text in quotes, a number, true or false")
        pairs[name] = ",".join(str(item).lower() if isinstance(item, bool) else str(item) for item in items)
    return tuple(f"{name}={text}" for name, text in pairs.items())


def _flatten(table: Mapping[str, object]) -> Iterator[tuple[str, object]]:
    """Yield the values by their whole names. TOML nests a table for each dot outside of quotes."""
    for key, value in table.items():
        if isinstance(value, dict) and value:
            yield from ((f"{key}.{name}", leaf) for name, leaf in _flatten(value))
        else:
            yield key, value
