"""How the text of one config is read, and in which words a bad one is refused."""

import pytest

from minikafka.core.config.keys import (
    ConfigError,
    ConfigKey,
    ConfigType,
    ConfigValue,
    UpdateMode,
    format_java_double,
    parse_config_key_table,
)


def _key(line: str) -> ConfigKey:
    return parse_config_key_table(f"a.key {line}")["a.key"]


def test_config_definition_text_is_parsed_into_type_default_update_mode_and_valid_range() -> None:
    assert _key("INT 5 Ci 1..9") == ConfigKey(
        name="a.key",
        type=ConfigType.INT,
        default="5",
        required=False,
        mode=UpdateMode.CLUSTER_WIDE,
        internal=True,
        valid="1..9",
    )


@pytest.mark.parametrize(
    ("line", "default", "required"),
    [("STRING ~ R", None, False), ("STRING ! R", None, True), ('STRING "" R', "", False)],
)
def test_null_default_empty_default_and_required_key_are_distinct(
    line: str, default: str | None, required: bool
) -> None:
    assert (_key(line).default, _key(line).required) == (default, required)


@pytest.mark.parametrize(
    ("line", "text", "value"),
    [
        ("INT 0 R", " +7 ", 7),
        ("SHORT 0 R", "-32768", -32768),
        ("LONG 0 R", "9223372036854775807", 2**63 - 1),
        ("DOUBLE 0 R", "0.5", 0.5),
        ("BOOLEAN true R", "FALSE", False),
        ("LIST ~ R", "a, b,c", ("a", "b", "c")),
        ("LIST ~ R", "", ()),
        ("STRING ~ R", " x ", "x"),
        ("INT -1 R 1..9|-1", "-1", -1),
        ("STRING a R ~in:ONE,TWO", "two", "two"),
        ("LIST ~ R replicas", "*", ("*",)),
        ("LIST ~ R replicas", "0:1,1:2", ("0:1", "1:2")),
        ("STRING ~ R", None, None),
    ],
)
def test_valid_config_text_is_parsed_to_its_type(line: str, text: str | None, value: ConfigValue) -> None:
    assert _key(line).parse(text) == value


@pytest.mark.parametrize(
    ("line", "text", "reason"),
    [
        ("INT 0 R", "2147483648", "Not a number of type INT"),
        ("INT 0 R", "1_000", "Not a number of type INT"),
        ("LONG 0 R", "1e5", "Not a number of type LONG"),
        ("SHORT 0 R", "", "Not a number of type SHORT"),
        ("DOUBLE 0 R", "x", "Not a number of type DOUBLE"),
        ("BOOLEAN true R", "yes", "Expected value to be either true or false"),
        ("INT 0 R 1..", "0", "Value must be at least 1"),
        ("INT 0 R 1..17", "18", "Value must be no more than 17"),
        ("INT 0 R 1..9|-1", "0", "Value must be between 1 and 9 or equal to -1"),
        ("STRING a R in:a,b", "c", "String must be one of: a, b"),
        ("STRING a R in:a,b", "A", "String must be one of: a, b"),
        ("STRING A R ~in:A,B", "c", "String must be one of (case insensitive): A, B"),
        ("STRING a R nonempty", "", "String must be non-empty"),
    ],
)
def test_invalid_config_text_is_rejected_with_kafkas_message(line: str, text: str, reason: str) -> None:
    with pytest.raises(ConfigError) as raised:
        _key(line).parse(text)
    assert str(raised.value) == f"Invalid value {text} for configuration a.key: {reason}"


def test_list_error_names_the_first_invalid_element() -> None:
    with pytest.raises(ConfigError, match=r"^Invalid value x for configuration a\.key"):
        _key("LIST a R in:a,b").parse("a,x,y")


def test_throttled_replica_entry_needs_partition_and_broker_id() -> None:
    with pytest.raises(ConfigError, match=r"^Invalid value \[0:1, x\] for configuration"):
        _key("LIST ~ R replicas").parse("0:1,x")


def test_only_password_configs_are_marked_sensitive() -> None:
    """Of all types only passwords are never shown."""
    assert [kind.name for kind in list(ConfigType)[1:] if _key(f"{kind.name} ~ R").sensitive] == ["PASSWORD"]


@pytest.mark.parametrize(
    ("text", "shown"), [("1e7", "1.0E7"), (".5d", "0.5"), ("0x1p-1", "0.5"), ("1e-4f", "1.0E-4"), ("NaN", "NaN")]
)
def test_doubles_are_read_and_written_as_in_java(text: str, shown: str) -> None:
    """Java has suffixes, and another notation for large and small numbers."""
    value = parse_config_key_table("ratio DOUBLE 0 T")["ratio"].parse(text)
    assert isinstance(value, float)
    assert format_java_double(value) == shown


@pytest.mark.parametrize("text", ["inf", "nan", "1_0", "0,5", "٣", "0x1", ""])
def test_doubles_that_java_cannot_parse_are_rejected(text: str) -> None:
    with pytest.raises(ConfigError, match="Not a number of type DOUBLE"):
        parse_config_key_table("ratio DOUBLE 0 T")["ratio"].parse(text)
