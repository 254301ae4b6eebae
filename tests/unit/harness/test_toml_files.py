"""A TOML file cannot exhaust memory or the stack."""

import tomllib

import pytest

from minikafka.harness.toml_files import parse_toml

DOTTED = ".".join("a" * 3_000)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"x = 1\n{DOTTED} = 1", "line 2 has more than 64 dotted parts"),
        (f"[{DOTTED}]", "dotted parts"),
        ("x = {" + " . ".join(['"a.#"', "'b'"] * 40) + " = 1}", "dotted parts"),
        ("x = " + "{a.a.a = " * 40 + "1" + "}" * 40, "nested"),
        ("x = " + "[" * 5_000, "nested"),
        ("#" * 1_000_001, "more than 1,000,000 characters"),
    ],
    ids=range(6),
)
def test_text_beyond_a_limit_is_refused(text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        parse_toml(text)


@pytest.mark.parametrize("quote", ['"', "'", '"""', "'''"])
def test_dots_in_texts_and_comments_do_not_count(quote: str) -> None:
    text = f"# {DOTTED}\na.b = {quote}{DOTTED}{quote}"
    assert parse_toml(text) == tomllib.loads(text)


def test_syntax_error_names_a_space_that_looks_ordinary() -> None:
    with pytest.raises(ValueError, match=r"line 1, column 10.*non-breaking spaces"):
        parse_toml("seconds =\N{NO-BREAK SPACE}1")
