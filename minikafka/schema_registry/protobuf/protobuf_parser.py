"""Parses the text of a `.proto` file. Specification: protobuf.dev/reference/protobuf/proto3-spec.

The result is the tree of proto-schema-parser, in which a number or a boolean is an `Identifier`
with its text. The parser of that package does not decode escapes, and refuses a comment inside a
declaration.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import check_depth, count_toward_work_limit

BLOCK_LEVELS_MAX = 64
"""The limit of nested braces. protoc has a limit of 32 nested messages."""

_TOKEN = re.compile(
    r"""(\s++|//[^\n]*+|/\*.*?\*/)
      | "(?>(?:[^"\\]++|\\.)*)" | '(?>(?:[^'\\]++|\\.)*)'
      | -?[\d.]++[eE][+-]\d++ | -?[\w.]++ | . | \Z""",
    re.ASCII | re.DOTALL | re.VERBOSE,
)
_NAME = re.compile(r"[A-Za-z_]\w*+", re.ASCII)
_FULL_NAME = re.compile(r"\.?[A-Za-z_]\w*+(?>(?:\.[A-Za-z_]\w*+)*)", re.ASCII)
_SCALAR = re.compile(r"-?[\w.][\w.+-]*+", re.ASCII)
_INTEGER = re.compile(r"(-?)(?:0[xX]([0-9a-fA-F]{1,16})|(0[0-7]{0,22})|([1-9][0-9]{0,19}))")
_ESCAPE = re.compile(
    rb"\\(?:([0-7]{1,3})|[xX]([0-9a-fA-F]{1,2})|u([0-9a-fA-F]{4})|U(000[0-9a-fA-F]{5})|(.))", re.DOTALL
)
_CONTROLS = dict(zip(b"abfnrtv", b"\a\b\f\n\r\t\v", strict=True))
_LABELS = {label.value.lower(): label for label in ast.FieldCardinality}
_NO_OPTIONS: Any = ()  # a list for each field would double the objects that Python's collector visits
_LAST_OPTIONS = {"default": 1, "json_name": 2}


def parse_proto(text: str) -> ast.File:
    """Return the file of a text, without its comments.

    Raises:
        InvalidSchema: the text has a syntax error.
    """
    return _Parser(text).parse_file()


def unescape(text: str) -> str:
    """Return the value of a string with escapes. A byte that is not UTF-8 becomes a surrogate."""
    return _ESCAPE.sub(_decode_escape, text.encode()).decode(errors="surrogateescape")


def _decode_escape(match: re.Match[bytes]) -> bytes:
    count_toward_work_limit(2)
    octal, hexadecimal, short, long, other = match.groups()
    if other is not None:
        return bytes([_CONTROLS.get(other[0], other[0])])
    if short or long:
        return chr(int(short or long, 16)).encode(errors="surrogatepass")
    return bytes([int(octal, 8) & 0xFF if octal else int(hexadecimal, 16)])


def build_message_literal(entries: list[tuple[str, Any]]) -> ast.MessageLiteral:
    """Return the value of a message. The values of a repeated name become one list."""
    by_name: dict[str, list[Any]] = {}
    for name, value in entries:
        count_toward_work_limit()
        by_name.setdefault(name, []).append(value)
    fields: list[Any] = []
    for name, values in by_name.items():
        flat = [item for value in values for item in (value if isinstance(value, list) else [value])]
        fields.append(ast.MessageLiteralField(name, values[0] if len(values) == 1 else flat))
    return ast.MessageLiteral(fields)


class _Parser:
    def __init__(self, text: str) -> None:
        self._text = text
        self._token = ""
        self._begin = 0
        self._end = 0
        self._depth = 0
        self._take_token()

    # --- tokens ----------------------------------------------------------------------------

    def _take_token(self) -> str:
        """Return the current token, and read the next one; "" is the end."""
        taken = self._token
        while True:
            count_toward_work_limit()
            match = _TOKEN.match(self._text, self._end)
            assert match is not None
            self._token = match[0]
            self._begin, self._end = match.span()
            if match[1] is None:
                return taken

    def _skip_if_next(self, token: str) -> bool:
        return self._token == token and bool(self._take_token())

    def _expect(self, token: str) -> None:
        if not self._skip_if_next(token):
            self._raise_syntax_error(repr(token))

    def _raise_syntax_error(self, expected: str) -> NoReturn:
        line = self._text.count("\n", 0, self._begin) + 1
        column = self._begin - self._text.rfind("\n", 0, self._begin)
        actual = f"{self._token!r:.100}" if self._token else "the end"
        raise InvalidSchema(f"line {line}, column {column}: expected {expected}, not {actual}")

    def _parse_name(self, pattern: re.Pattern[str] = _NAME) -> str:
        if not pattern.fullmatch(self._token):
            self._raise_syntax_error("a name")
        return self._take_token()

    def _parse_integer(self) -> int:
        match = _INTEGER.fullmatch(self._token) or self._raise_syntax_error("an integer")
        value = int(match[2], 16) if match[2] else int(match[3], 8) if match[3] else int(match[4])
        value = -value if match[1] else value
        if not -(2**31) <= value < 2**31:
            self._raise_syntax_error("an integer of 32 bits")
        self._take_token()
        return value

    def _is_at_string(self) -> bool:
        return len(self._token) > 1 and self._token[0] in "\"'"

    def _parse_string(self) -> str:
        """Read a string; adjacent strings are one."""
        if not self._is_at_string():
            self._raise_syntax_error("a string")
        parts = []
        while self._is_at_string():
            parts.append(unescape(self._take_token()[1:-1]).encode(errors="surrogateescape"))
        return b"".join(parts).decode(errors="surrogateescape")

    def _parse_comma_separated(self, parse_item: Callable[[], Any]) -> list[Any]:
        items = [parse_item()]
        while self._skip_if_next(","):
            items.append(parse_item())
        return items

    def _iterate_bracketed_entries(self, begin: str, end: str, separators: tuple[str, ...]) -> Iterator[None]:
        """Yield once for each entry between two brackets."""
        self._expect(begin)
        self._depth += 1
        check_depth(self._depth, BLOCK_LEVELS_MAX)
        while not self._skip_if_next(end):
            if self._token in separators:
                self._take_token()
            else:
                yield
        self._depth -= 1

    def _parse_block(self, parse_item: Callable[[], Any]) -> list[Any]:
        """Read declarations in braces; each kind of block can have options."""
        return [
            self._parse_option_line() if self._skip_if_next("option") else parse_item()
            for _ in self._iterate_bracketed_entries("{", "}", (";",))
        ]

    def _expect_semicolon_after(self, element: Any) -> Any:
        self._expect(";")
        return element

    # --- declarations ----------------------------------------------------------------------

    def parse_file(self) -> ast.File:
        """Read the whole text."""
        file = ast.File()
        if self._token in ("syntax", "edition"):
            keyword = self._take_token()
            self._expect("=")
            setattr(file, keyword, self._expect_semicolon_after(self._parse_string()))
        while self._token:
            if not self._skip_if_next(";"):
                file.file_elements.append(self._parse_file_element())
        return file

    def _parse_file_element(self) -> Any:
        if self._skip_if_next("package"):
            return self._expect_semicolon_after(ast.Package(self._parse_name(_FULL_NAME)))
        if self._skip_if_next("import"):
            public = self._skip_if_next("public")
            weak = not public and self._skip_if_next("weak")
            return self._expect_semicolon_after(ast.Import(self._parse_string(), weak=weak, public=public))
        if self._skip_if_next("option"):
            return self._parse_option_line()
        if self._skip_if_next("service"):
            return ast.Service(self._parse_name(), self._parse_block(self._parse_method))
        return self._parse_definition() or self._raise_syntax_error("a message, an enum or another declaration")

    def _parse_definition(self) -> Any:
        if self._skip_if_next("message"):
            return ast.Message(self._parse_name(), self._parse_block(self._parse_message_element))
        if self._skip_if_next("enum"):
            return ast.Enum(self._parse_name(), self._parse_block(self._parse_enum_element))
        if self._skip_if_next("extend"):
            return ast.Extension(self._parse_name(_FULL_NAME), self._parse_fields())
        return None

    def _parse_fields(self) -> list[Any]:
        return [self._parse_field() for _ in self._iterate_bracketed_entries("{", "}", (";",))]

    def _parse_message_element(self) -> Any:
        if self._skip_if_next("oneof"):
            return ast.OneOf(self._parse_name(), self._parse_block(lambda: self._parse_unlabeled_field(None)))
        if self._skip_if_next("reserved"):
            return ast.Reserved(*self._parse_reserved())
        if self._skip_if_next("extensions"):
            return self._expect_semicolon_after(
                ast.ExtensionRange(self._parse_comma_separated(self._parse_range), self._parse_options())
            )
        return self._parse_definition() or self._parse_field()

    def _parse_field(self) -> Any:
        return self._parse_unlabeled_field(_LABELS[self._take_token()] if self._token in _LABELS else None)

    def _parse_unlabeled_field(self, label: ast.FieldCardinality | None) -> Any:
        count_toward_work_limit(3)
        kind = self._parse_name(_FULL_NAME)
        if kind == "map" and label is None and self._skip_if_next("<"):
            key = self._parse_name(_FULL_NAME)
            self._expect(",")
            value = self._parse_name(_FULL_NAME)
            self._expect(">")
            return self._expect_semicolon_after(
                ast.MapField(*self._parse_name_and_number(), key, value, self._parse_options())
            )
        if kind == "group":
            return ast.Group(*self._parse_name_and_number(), label, self._parse_fields())
        return self._expect_semicolon_after(
            ast.Field(*self._parse_name_and_number(), kind, label, self._parse_options())
        )

    def _parse_name_and_number(self) -> tuple[str, int]:
        name = self._parse_name()
        self._expect("=")
        return name, self._parse_integer()

    def _parse_enum_element(self) -> Any:
        if self._skip_if_next("reserved"):
            return ast.EnumReserved(*self._parse_reserved())
        return self._expect_semicolon_after(ast.EnumValue(*self._parse_name_and_number(), self._parse_options()))

    def _parse_reserved(self) -> tuple[list[str], list[str]]:
        ranges: list[str] = []
        names: list[str] = []
        self._parse_comma_separated(
            lambda: names.append(self._parse_string()) if self._is_at_string() else ranges.append(self._parse_range())
        )
        self._expect(";")
        return ranges, names

    def _parse_range(self) -> str:
        first = self._parse_integer()
        if not self._skip_if_next("to"):
            return str(first)
        return f"{first} to {'max' if self._skip_if_next('max') else self._parse_integer()}"

    def _parse_method(self) -> ast.Method:
        self._expect("rpc")
        name = self._parse_name()
        input_type = self._parse_message_type()
        self._expect("returns")
        method = ast.Method(name, input_type, self._parse_message_type())
        if not self._skip_if_next(";"):
            method.elements = self._parse_block(lambda: self._raise_syntax_error("an option"))
        return method

    def _parse_message_type(self) -> ast.MessageType:
        self._expect("(")
        stream = self._skip_if_next("stream")
        message_type = ast.MessageType(self._parse_name(_FULL_NAME), stream)
        self._expect(")")
        return message_type

    # --- options ---------------------------------------------------------------------------

    def _parse_option_line(self) -> Any:
        return self._expect_semicolon_after(self._parse_option())

    def _parse_options(self) -> Any:
        """Read the options in brackets, if there are any."""
        if not self._skip_if_next("["):
            return _NO_OPTIONS
        options = self._parse_comma_separated(self._parse_option)
        self._expect("]")
        return sorted(options, key=lambda option: _LAST_OPTIONS.get(option.name, 0))

    def _parse_option(self) -> ast.Option:
        parts = [self._parse_option_name_part()]
        while not self._skip_if_next("="):
            if self._skip_if_next(".") or parts[-1].endswith("."):
                parts.append(f".{self._parse_option_name_part()}")
            elif self._token.startswith("."):
                parts.append(self._parse_option_name_part())
            else:
                self._raise_syntax_error("'='")
        return ast.Option("".join(parts).replace("..", "."), self._parse_value())

    def _parse_option_name_part(self) -> str:
        """Read names with dots, or one name in parentheses."""
        if not self._skip_if_next("("):
            if not _FULL_NAME.fullmatch(self._token.removesuffix(".")):
                self._raise_syntax_error("the name of an option")
            return self._take_token()
        name = self._parse_name(_FULL_NAME)
        self._expect(")")
        return f"({name})"

    def _parse_value(self) -> Any:
        if self._is_at_string():
            return self._parse_string()
        if self._token == "[":
            return [self._parse_value() for _ in self._iterate_bracketed_entries("[", "]", (",",))]
        if self._token in ("{", "<"):
            end = "}" if self._token == "{" else ">"
            return build_message_literal(
                [self._parse_literal_entry() for _ in self._iterate_bracketed_entries(self._token, end, (",", ";"))]
            )
        if not _SCALAR.fullmatch(self._token):
            self._raise_syntax_error("a value")
        return ast.Identifier(self._take_token())

    def _parse_literal_entry(self) -> tuple[str, Any]:
        if self._skip_if_next("["):
            name = self._parse_name(_FULL_NAME)
            name = f"[{name}/{self._parse_name(_FULL_NAME)}]" if self._skip_if_next("/") else f"[{name}]"
            self._expect("]")
        else:
            name = self._parse_name()
        if self._token not in ("{", "<", "["):
            self._expect(":")
        return name, self._parse_value()
