"""Fills in placeholders such as `${env:PASSWORD}`, as Kafka's three config providers do.

DIVERGENCE(config-providers): a placeholder without a value is an error. Counterparts:
ConfigTransformer, EnvVarConfigProvider, FileConfigProvider, DirectoryConfigProvider; KIP-421,
KIP-887, KIP-993.
"""

import re
from collections.abc import Callable, Mapping
from functools import partial

from minikafka.core.base.properties import parse_properties
from minikafka.core.base.regex.java_pattern import JavaPattern
from minikafka.core.base.regex.machine import RegexError
from minikafka.core.base.text_files import decode_text_file
from minikafka.core.config.values import ConfigError
from minikafka.system import read_limited
from minikafka.unpatched.files import Path, os

PLACEHOLDER = re.compile(r"\$\{([^}:]{0,200}+):(?:([^}:]*+):)?([^}]*+)\}")
"""The name of the provider, the path if there is one, and the key."""

_PROVIDERS = "config.providers"
_PACKAGE = "org.apache.kafka.common.config.provider."
_ENV, _FILE, _DIRECTORY = (f"{_PACKAGE}{kind}ConfigProvider" for kind in ("EnvVar", "File", "Directory"))


def resolve_placeholders(
    config: Mapping[str, str], environment: Mapping[str, str], is_config_used: Callable[[str], bool]
) -> dict[str, str]:
    """Return the configs with the values of their placeholders.

    Args:
        is_config_used: returns False for the name of a config without effect, which stays as it is.

    Raises:
        ConfigError: a placeholder has no provider or no value.
    """

    def replace_placeholder(name: str, match: re.Match[str]) -> str:
        try:
            return _provider_value(config, environment, match[1], match[2] or "", match[3])
        except OSError as error:
            problem = f"cannot read {error.filename}: {error.strerror}"
        except (ValueError, re.error) as error:
            problem = str(error)
        raise ConfigError(f"cannot fill in {' '.join(match[0].split())} in {name}: {problem}")

    return {
        name: PLACEHOLDER.sub(partial(replace_placeholder, name), text) if is_config_used(name) else text
        for name, text in config.items()
    }


def _provider_value(
    config: Mapping[str, str], environment: Mapping[str, str], provider: str, path: str, key: str
) -> str:
    prefix = f"{_PROVIDERS}.{provider}"
    kind = config.get(f"{prefix}.class", "").strip()
    if not kind or provider not in map(str.strip, config.get(_PROVIDERS, "").split(",")):
        likely = _FILE if "file" in provider else _DIRECTORY if path else _ENV
        raise ValueError(
            f"there is no such provider; write the value itself, or add {provider} to "
            f"{_PROVIDERS} and set {prefix}.class, for example to {likely}"
        )
    if kind == _ENV:
        if path:
            raise ValueError(f"Path is not supported for EnvVarConfigProvider, invalid value '{path}'")
        _require_allowed_variable(key, config, f"{prefix}.param.allowlist.pattern")
        if key not in environment:
            raise ValueError(f"the environment variable {key} is not set")
        return environment[key]
    if kind not in (_FILE, _DIRECTORY):
        raise ValueError(
            f"minikafka runs no Java classes such as {kind}; write the value itself, or use "
            f"{_ENV}, {_FILE} or {_DIRECTORY}"
        )
    return _read_value_from_file(kind, _require_allowed_path(path, config, f"{prefix}.param.allowed.paths"), key)


def _require_allowed_variable(variable: str, config: Mapping[str, str], setting: str) -> None:
    try:
        is_allowed = JavaPattern(config.get(setting, ".*")).matches(variable)
    except RegexError as error:
        raise ValueError(f"{setting} is invalid: {error}") from None
    if not is_allowed:
        raise ValueError(f"{setting} does not allow {variable}")


def _read_value_from_file(provider_type: str, path: Path, key: str) -> str:
    if provider_type == _DIRECTORY:
        if Path(key).name != key:
            raise ValueError(f"{key} must be the name of a file directly in {path}")
        return decode_text_file(read_limited(path / key))
    values = parse_properties(read_limited(path), trim=False)
    if key not in values:
        raise ValueError(f"{path} has no setting {key}")
    return values[key]


def _require_allowed_path(path: str, config: Mapping[str, str], name: str) -> Path:
    """Return the path, if the config `name` allows it."""
    if not path:
        raise ValueError("it must look like ${PROVIDER:PATH:KEY}")
    if not config.get(name):
        return Path(path)
    plain = Path(os.path.normpath(path))
    if not any(plain.is_relative_to(os.path.normpath(allowed)) for allowed in config[name].split(",")):
        raise ValueError(f"{name} does not allow {path}")
    return plain
