"""The definition of a config: its type, default and valid values, and how its text is parsed.

Error messages are Kafka's own. Counterpart: org.apache.kafka.common.config.ConfigDef; KIP-226
(dynamic broker configs).
"""

import math
import re
from collections.abc import Mapping
from enum import Enum, IntEnum
from typing import TypeAlias

from msgspec import Struct

ConfigValue: TypeAlias = bool | int | float | str | tuple[str, ...] | None

ConfigInput: TypeAlias = str | int | float | bool
"""Types of config values that users give; `True` becomes Kafka's `true`."""


class ConfigError(ValueError):
    """Raised if the name or the value of a config is invalid."""


class ConfigWarning(UserWarning):
    """Warns that some configs have no effect, for example because a name is misspelled."""


class ConfigType(IntEnum):
    """The type of a config, with the numbers of DescribeConfigs (KIP-569)."""

    UNKNOWN = 0
    BOOLEAN = 1
    STRING = 2
    INT = 3
    SHORT = 4
    LONG = 5
    DOUBLE = 6
    LIST = 7
    CLASS = 8
    PASSWORD = 9


class UpdateMode(Enum):
    """Whether a config can change while brokers run, and at which level (KIP-226)."""

    READ_ONLY = "R"
    PER_BROKER = "B"
    CLUSTER_WIDE = "C"
    TOPIC = "T"


_BITS = {ConfigType.SHORT: 16, ConfigType.INT: 32, ConfigType.LONG: 64}
_DOUBLE = (
    r"([+-]?(?:NaN|Infinity))|([+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)[fFdD]?"
    r"|([+-]?0[xX](?:[0-9a-fA-F]+\.?[0-9a-fA-F]*|\.[0-9a-fA-F]+)[pP][+-]?[0-9]+)[fFdD]?"
)
"""The forms that Java's Double.parseDouble reads: a name, a decimal number or a hexadecimal one."""
_DIGITS_MAX = 1000
"""Bounds the time for reading a number."""


def format_java_double(value: float) -> str:
    """Return a number as Java's Double.toString writes it.

    >>> [format_java_double(number) for number in (0.5, 1e7, 0.00012, float("inf"))]
    ['0.5', '1.0E7', '1.2E-4', 'Infinity']
    """
    if not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    if value == 0 or 1e-3 <= abs(value) < 1e7:
        return repr(value)
    shortest = next(text for n in range(1, 17) if float(text := f"{value:.{n}E}") == value)
    digits, _, exponent = shortest.partition("E")
    return f"{digits}E{int(exponent)}"


class ConfigKey(Struct, frozen=True):
    """The definition of one config.

    `default` is text, or None if Kafka's default is null. A `required` config has no default.
    `valid` is a rule: `low..`, `low..high`, either with `|-1`, `in:a,b`, `~in:a,b`
    (case-insensitive), `nonempty`, `replicas`, or empty. The items of a list with the rule
    `unique` or `in:a,b` are different and not empty. `!` before it requires at least one item.
    """

    name: str
    type: ConfigType
    default: str | None
    required: bool
    mode: UpdateMode
    internal: bool
    valid: str

    @property
    def sensitive(self) -> bool:
        """True if the value is never shown."""
        return self.type is ConfigType.PASSWORD

    @property
    def attribute_name(self) -> str:
        """The name as a Python attribute: dots turned to underscores."""
        return self.name.replace(".", "_")

    def parse(self, text: str | None, *, reject_duplicates: bool = False) -> ConfigValue:
        """Return the typed value of `text`; None stays None.

        Args:
            text: the value as a user writes it.
            reject_duplicates: refuse a list that has an item twice. Otherwise the item counts once.

        Raises:
            ConfigError: the text has another type, or is not a valid value.
        """
        if text is None:
            return None
        value = self._convert_to_type(text)
        if isinstance(value, tuple) and self._requires_unique_items:
            single = tuple(dict.fromkeys(value))
            if reject_duplicates and single != value:
                raise ConfigError(f"Configuration '{self.name}' values must not be duplicated.")
            value = single
        self._check_value(value)
        return value

    def default_value(self) -> ConfigValue:
        """Return the typed default; None for a required config."""
        return self.parse(self.default)

    @property
    def _requires_unique_items(self) -> bool:
        """True if the items of this list must be different and not empty."""
        return self.valid.endswith("unique") or "in:" in self.valid

    def _convert_to_type(self, raw_text: str) -> ConfigValue:
        text = raw_text.strip()
        if self.type in _BITS:
            return self._parse_integer(text)
        if self.type is ConfigType.BOOLEAN:
            if text.lower() not in ("true", "false"):
                raise self._invalid_value_error(raw_text, "Expected value to be either true or false")
            return text.lower() == "true"
        if self.type is ConfigType.DOUBLE:
            return self._parse_double(text)
        if self.type is ConfigType.LIST:
            return tuple(item.strip() for item in text.split(",")) if text else ()
        return text

    def _parse_double(self, text: str) -> float:
        match = re.fullmatch(_DOUBLE, text) if len(text) <= _DIGITS_MAX else None
        if match is None:
            raise self._invalid_value_error(text, "Not a number of type DOUBLE")
        try:
            return float.fromhex(match[3]) if match[3] else float(match[1] or match[2])
        except OverflowError:
            return -math.inf if text.startswith("-") else math.inf

    def _parse_integer(self, text: str) -> int:
        limit = 1 << (_BITS[self.type] - 1)
        digits = text[1:] if text[:1] in ("+", "-") else text
        # int() accepts underscores and spaces, Java's parser does not.
        if digits.isdecimal() and len(digits) <= _DIGITS_MAX and -limit <= int(text) < limit:
            return int(text)
        raise self._invalid_value_error(text, f"Not a number of type {self.type.name}")

    def _check_value(self, value: ConfigValue) -> None:
        rule = self.valid
        if not rule:
            return
        if isinstance(value, tuple) and self._requires_unique_items:
            self._check_list_items(value, rule)
        elif ".." in rule and isinstance(value, (int, float)):
            self._check_range(value, rule)
        elif "in:" in rule:
            self._check_choice(value, rule)
        elif rule == "nonempty" and not value:
            raise ConfigError(f"Invalid value {value} for configuration {self.name}: String must be non-empty")
        elif rule == "replicas" and isinstance(value, tuple):
            self._check_throttled_replicas(value)

    def _check_range(self, value: float, rule: str) -> None:
        bounds, _, special = rule.partition("|")
        low, high = bounds.split("..")
        if special:
            if value != float(special) and not float(low) <= value <= float(high):
                raise self._invalid_value_error(value, f"Value must be between {low} and {high} or equal to {special}")
        elif value < float(low):
            raise self._invalid_value_error(value, f"Value must be at least {low}")
        elif high and value > float(high):
            raise self._invalid_value_error(value, f"Value must be no more than {high}")

    def _check_list_items(self, value: tuple[str, ...], rule: str) -> None:
        choices = rule.partition("in:")[2].replace(",", ", ")
        if rule.startswith("!") and not value:
            wanted = f"[{choices}]" if choices else "any non-empty value"
            raise ConfigError(f"Configuration '{self.name}' must not be empty. Valid values include: {wanted}")
        for item in value:
            if not item:
                raise ConfigError(f"Configuration '{self.name}' values must not be empty.")
            if choices:
                self._check_choice(item, rule)

    def _check_choice(self, value: ConfigValue, rule: str) -> None:
        any_case = rule.startswith("~")
        choices = rule.partition("in:")[2].split(",")
        wanted = str(value).upper() if any_case else str(value)
        if wanted not in choices:
            hint = " (case insensitive)" if any_case else ""
            raise self._invalid_value_error(value, f"String must be one of{hint}: {', '.join(choices)}")

    def _check_throttled_replicas(self, value: tuple[str, ...]) -> None:
        if value in ((), ("*",)):
            return
        for item in value:
            partition, colon, broker = item.partition(":")
            if item and not (colon and partition.isdecimal() and broker.isdecimal()):
                raise self._invalid_value_error(
                    f"[{', '.join(value)}]",
                    f"{self.name} must be the literal '*' or a list of replicas in the following "
                    "format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
                )

    def _invalid_value_error(self, value: object, reason: str) -> ConfigError:
        value = format_java_double(value) if isinstance(value, float) else value
        return ConfigError(f"Invalid value {value} for configuration {self.name}: {reason}")


def parse_config_key_table(table: str) -> Mapping[str, ConfigKey]:
    """Parse a table with one config per line, `name type default mode [rule]`.

    As default, `~` is null, `!` is required and `""` is empty. The mode is a value of
    `UpdateMode`, followed by `i` if Kafka does not document the config.
    """
    keys = {}
    for line in table.split("\n"):
        if not line:
            continue
        name, type_name, default, mode, *rule = line.split()
        keys[name] = ConfigKey(
            name=name,
            type=ConfigType[type_name],
            default=None if default in ("~", "!") else "" if default == '""' else default,
            required=default == "!",
            mode=UpdateMode(mode[0]),
            internal=mode.endswith("i"),
            valid=rule[0] if rule else "",
        )
    return frozendict(keys)
