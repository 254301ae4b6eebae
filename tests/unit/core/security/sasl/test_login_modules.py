"""The users in a JAAS configuration."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from minikafka.core.config.values import ConfigError
from minikafka.core.security.sasl.login_modules import LoginModule, parse_jaas_sections, parse_login_module


def test_sasl_plain_passwords_are_read_from_jaas_options_prefixed_with_user() -> None:
    """The broker's own name and password are not a user."""
    text = r"""org.apache.kafka.common.security.plain.PlainLoginModule required
        username="admin" password="x" user_admin="x" user_bob='a"b' "user_al ice"="\"\\";"""
    assert parse_login_module(text).passwords == {"admin": "x", "bob": 'a"b', "al ice": '"\\'}


@pytest.mark.parametrize(
    "text", ["", "Module", "Module required", "Module;", 'M a="b";', "M required a b;", 'M r a="b;']
)
def test_malformed_jaas_config_is_rejected(text: str) -> None:
    with pytest.raises(ConfigError, match=r"^sasl\.jaas\.config"):
        parse_login_module(text)


@pytest.mark.parametrize(
    ("options", "value"),
    [
        ('a="b"; // staging', "b"),
        ('/* x="y"; */ a /**/ = b;', "b"),
        ('a="b//c/*d*/";', "b//c/*d*/"),
        (r'a="\t\101\477\q\u0041";', "\tA'7qu0041"),
        ('a=";";', ";"),
        ("a=b-1.ü_$;", "b-1.ü_$"),
    ],
)
def test_jaas_comments_and_escapes_are_parsed_as_in_java(options: str, value: str) -> None:
    """Kafka 4.4 reads the same values."""
    assert parse_login_module(f"M required {options}").options == {"a": value}


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ("a=123secret;", "in double quotes"),
        ("a=secret!;", "in double quotes"),
        ("a=secret/b;", "semicolon in a comment"),
        ('a="secret"', "must end with a semicolon"),
        ('a="secret"; # staging', "a comment begins with //"),
        ('a="secret"; N required;', "one login module only"),
    ],
)
def test_jaas_error_gives_the_cause_without_revealing_the_password(options: str, cause: str) -> None:
    """Kafka refuses these, too."""
    with pytest.raises(ConfigError, match=cause) as raised:
        parse_login_module(f"M required {options}")
    assert "secret" not in str(raised.value)


def test_jaas_file_sections_are_parsed_with_system_properties() -> None:
    text = """// users
        KafkaServer { M required a="${home}${/}x"; N optional; };
        internal.KafkaServer { M REQUIRED\r\n b=*; };"""
    assert parse_jaas_sections(text, "f", {"home": "h", "/": "/"}) == {
        "KafkaServer": [LoginModule("M", {"a": "h/x"}), LoginModule("N", {})],
        "internal.KafkaServer": [LoginModule("M", {"b": "*"})],
    }


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('K {\nM required a="b"\n};', "line 3, must have a semicolon after the last option"),
        ("K { M required; }", "semicolon after the } of K"),
        ("K { }; K { };", "the section K twice"),
        ('K { M required a="${pw}"; };', "add -Dpw=VALUE to KAFKA_OPTS"),
        ("M required;", "must have sections"),
    ],
)
def test_malformed_jaas_file_is_rejected_with_the_reason(text: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        parse_jaas_sections(text, "f", {})


@settings(derandomize=True, max_examples=200, deadline=None)
@given(st.dictionaries(st.text(max_size=8), st.text(max_size=12) | st.just("${env:X}"), max_size=3))
@pytest.mark.long
def test_login_module_options_round_trip(options: dict[str, str]) -> None:
    """The text is one line, and a config provider finds no placeholder in it."""
    text = LoginModule("M", options).jaas_config
    assert parse_login_module(text).options == options
    assert "\n" not in text
    assert "${" not in text


@pytest.mark.long
@settings(derandomize=True, max_examples=300, deadline=None)
@given(st.text("\"'\\/*=;{}$ \na1#", max_size=16))
def test_arbitrary_jaas_text_parses_or_gives_a_one_line_error(text: str) -> None:
    for read in (parse_login_module, lambda module: parse_jaas_sections(f"K {{ {module} }};", "f", {})):
        try:
            found = repr(read(f"M required {text}"))
        except ConfigError as error:
            found = str(error)
        assert "\n" not in found
