"""Base64 gives its bytes in any quotes or wrapping, and other texts give none."""

import textwrap
from base64 import b64encode, urlsafe_b64decode

import pytest

from minikafka.schema_registry.protobuf.base64_text import extract_base64

ALL_BYTES = bytes(range(256))
VALUES = [b"", b"hi", b"\xfb\xff", b"abc", ALL_BYTES[:255], ALL_BYTES]
FORMS = ['"{}"', '"{}"\r\n', "'{}'", "`{}`", "\u201c{}\u201d", '"{}",', "{};", '["{}"]', '("{}",)', '="{}"', "{}=="]
INVISIBLE_FORMS = ["\ufeff{}", "\ufeff{}".encode().decode("cp1252"), "{}\0", "{}\x1a", "{}\u200b"]


def read(text):
    digits = extract_base64(text)
    return None if digits is None else urlsafe_b64decode(digits)


@pytest.mark.parametrize("form", [*FORMS, *INVISIBLE_FORMS])
def test_quotes_and_invisible_characters_do_not_change_the_bytes(form):
    for value in VALUES:
        text = b64encode(value).decode()
        assert read(form.format(text)) == read(form.format(text.rstrip("="))) == value


@pytest.mark.parametrize("form", ["<{}>", "({})", "{}.", "{}%", "> {}", "**{}**"])
def test_padded_or_long_base64_can_have_any_punctuation_around_it(form):
    for value in (b"hi", ALL_BYTES[:255]):
        assert read(form.format(b64encode(value).decode())) == value


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_utf_16_that_was_read_as_latin_1_gives_the_same_bytes(encoding):
    for value in VALUES:
        assert read(f"{b64encode(value).decode()}\r\n".encode(encoding).decode("latin-1")) == value


@pytest.mark.parametrize("width", [4, 64, 70, 76])
@pytest.mark.parametrize("space", ["\n", "\r\n", " ", "\n    ", "\t", "\N{NO-BREAK SPACE}"])
def test_wrapped_indented_or_joined_base64_gives_the_same_bytes(width, space):
    assert read(space + space.join(textwrap.wrap(b64encode(ALL_BYTES).decode(), width)) + space) == ALL_BYTES


@pytest.mark.parametrize("line_break", ["\\\n", '"\n  "', '",\n"', "\n> "])
def test_lines_from_code_or_a_quotation_give_the_same_bytes(line_break):
    assert read(line_break.join(textwrap.wrap(b64encode(ALL_BYTES).decode(), 76))) == ALL_BYTES


def test_escapes_are_skipped_before_a_slash_and_after_the_padding():
    assert read(r"+\/8=\r\n") == b"\xfb\xff"


@pytest.mark.parametrize(
    "text",
    [
        *("hello, world!", "this is my data", "12", "12.50", "1234.5678", "test!", "$100", "\u4f60\u597d", "msg=hi"),
        *("{}", "[true]", "(null)", "<html>", '{"name": "test"}', "user@mail.info"),
        *("b'aGk='", "aGk=aGk=", "aGk%3D", r"YWJj\n", "data:text/plain;base64,aGk="),
        r"\n".join(["A" * 76] * 5),
        ".".join(["A" * 36] * 3),
    ],
)
def test_text_whose_bytes_would_not_be_the_intended_ones_is_refused(text):
    assert read(text) is None
