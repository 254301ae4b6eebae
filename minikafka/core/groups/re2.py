"""RE2 regular expressions, with which consumers subscribe to topics, matched in linear time.

The expression must match the whole name of a topic, and only ASCII characters are supported.
Python's `re` has another syntax, and needs exponential time for some expressions. The parser
rejects the same expressions as RE2, with the same messages.
Counterpart: Pattern, Parser, Compiler, CharGroup and UnicodeTables of com.google.re2j. KIP-848.

Rules of this file
    Greedy and lazy repetitions compile to the same program, because they match the
    same whole texts.
    An expression has limits that re2j lacks, because a broker waits while it matches.
"""

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.regex.char_masks import ALL, PERL, POSIX, char_range_mask, fold_case, unicode_class_mask
from minikafka.core.base.regex.machine import (
    LENGTH_MAX,
    NEST_MAX,
    TOO_DEEP,
    Program,
    ProgramBuilder,
    RegexError,
    RegexFragment,
    too_large_error,
)

INVALID_ESCAPE = "invalid escape sequence"
INVALID_RANGE = "invalid character class range"


class CharacterReader:
    """Reads characters and classes from an expression, and has the position in it."""

    def __init__(self, regex: str) -> None:
        self._text = regex
        self._at = 0
        self._last_posix_end = regex.rfind(":]")

    # --- the text --------------------------------------------------------------------------

    def has_more(self) -> bool:
        """Return True if there are characters left to read."""
        return self._at < len(self._text)

    def _peek(self) -> str:
        return self._text[self._at : self._at + 1]

    def _read_char(self) -> str:
        char = self._peek()
        self._at += 1
        return char

    def _skip_prefix(self, text: str) -> bool:
        if not self._text.startswith(text, self._at):
            return False
        self._at += len(text)
        return True

    def _read_until(self, end: str) -> str | None:
        """Read to the next `end`, and return the text before it; None if there is no `end`."""
        position = self._text.find(end, self._at)
        if position < 0:
            return None
        text = self._text[self._at : position]
        self._at = position + len(end)
        return text

    def _read_escaped_class(self) -> int | None:
        """Read a class after a backslash, or return None if it is another escape."""
        char = self._peek()
        if char and char in "dswDSW":
            self._at += 1
            mask = PERL[char.lower()]
            return mask if char.islower() else ALL & ~mask
        if char and char in "pP":
            self._at += 1
            return self._read_unicode_class(negated=char == "P")
        return None

    def _read_unicode_class(self, *, negated: bool) -> int:
        name = self._read_until("}") if self._skip_prefix("{") else self._read_char()
        if name is None:
            raise RegexError(INVALID_RANGE)
        if name.startswith("^"):
            name = name[1:]
            negated = not negated
        mask = unicode_class_mask(name)
        if mask is None:
            raise RegexError(INVALID_RANGE)
        return ALL & ~mask if negated else mask

    def _read_escaped_char(self) -> int:
        """Read an escaped character, and return its code."""
        if not self.has_more():
            raise RegexError("trailing backslash at end of expression")
        char = self._read_char()
        octal = tuple("01234567")
        if char in octal and (char == "0" or self._peek() in octal):
            digits = char
            while len(digits) < 3 and self._peek() in octal:
                digits += self._read_char()
            return int(digits, 8)
        if char == "x":
            return self._read_hex_escape()
        known = {"a": 7, "f": 12, "n": 10, "r": 13, "t": 9, "v": 11}
        if char in known:
            return known[char]
        if not (char.isascii() and char.isalnum()):
            return ord(char)
        raise RegexError(INVALID_ESCAPE)

    def _read_hex_escape(self) -> int:
        if self._skip_prefix("{"):
            digits = self._read_until("}") or ""
        else:
            digits = self._text[self._at : self._at + 2]
            self._at += 2
            if len(digits) < 2:
                raise RegexError(INVALID_ESCAPE)
        if not digits or not all(c in "0123456789abcdefABCDEF" for c in digits):
            raise RegexError(INVALID_ESCAPE)
        code = int(digits, 16)
        if code > 0x10FFFF:
            raise RegexError(INVALID_ESCAPE)
        return code

    # --- classes ---------------------------------------------------------------------------

    def _read_char_class(self, *, ignores_case: bool) -> int:
        """Read a class after its opening bracket. If `ignores_case`, it ignores case."""
        negated = self._skip_prefix("^")
        mask = 0
        first = True
        while first or self._peek() != "]":
            first = False
            if not self.has_more():
                raise RegexError("missing closing ]")
            mask |= self._read_class_item()
        self._at += 1
        if ignores_case:
            mask = fold_case(mask)
        return ALL & ~mask if negated else mask

    def _read_class_item(self) -> int:
        begin = self._at
        if begin < self._last_posix_end and self._skip_prefix("[:"):
            name = self._read_until(":]")
            if name is not None:
                mask = POSIX.get(name.removeprefix("^"))
                if mask is None:
                    raise RegexError(INVALID_RANGE)
                return ALL & ~mask if name.startswith("^") else mask
            self._at = begin
        if self._skip_prefix("\\"):
            known = self._read_escaped_class()
            if known is not None:
                return known
            self._at = begin
        low = self._read_class_char()
        high = low
        if self._peek() == "-" and self._text[self._at + 1 : self._at + 2] not in ("", "]"):
            self._at += 1
            high = self._read_class_char()
            if high < low:
                raise RegexError(INVALID_RANGE)
        return char_range_mask(low, high)

    def _read_class_char(self) -> int:
        if not self.has_more():
            raise RegexError("missing closing ]")
        return self._read_escaped_char() if self._skip_prefix("\\") else ord(self._read_char())


INVALID_PERL = "invalid or unsupported Perl syntax"
MISSING_PAREN = "missing closing )"
INVALID_REPEAT = "invalid repeat count"
INVALID_NESTING = "invalid nested repetition operator"

_REPEAT_MAX = 1000


class _Flags(Struct, frozen=True):
    fold: bool = False
    dot_newline: bool = False
    one_line: bool = True


def compile_regex(regex: str) -> Program:
    """Return the program of an expression; raises RegexError if it is invalid."""
    if len(regex) > LENGTH_MAX:
        raise too_large_error(LENGTH_MAX, "characters")
    builder = ProgramBuilder()
    parser = _Parser(regex, builder)
    part = parser.parse_alternatives(_Flags())
    if parser.has_more():
        # An unmatched closing parenthesis. The message is re2j's.
        raise RegexError("regexp/syntax: internal error")
    return builder.build_program(part)


class _Parser(CharacterReader):
    def __init__(self, regex: str, builder: ProgramBuilder) -> None:
        super().__init__(regex)
        self._build = builder
        self._depth = 0
        self._names: dict[str, None] = {}
        self._flags = _Flags()

    # --- the grammar -----------------------------------------------------------------------

    def parse_alternatives(self, flags: _Flags) -> RegexFragment:
        """Read to the end, or to the closing parenthesis."""
        self._depth += 1
        if self._depth > NEST_MAX:
            raise RegexError(TOO_DEEP)
        outer = self._flags
        self._flags = flags
        parts: list[RegexFragment] = []
        sequence: list[RegexFragment] = []
        while self.has_more() and self._peek() != ")":
            if self._skip_prefix("|"):
                parts.append(self._build.sequence_fragment(sequence))
                sequence = []
            else:
                self._parse_repeated_atom(sequence)
        parts.append(self._build.sequence_fragment(sequence))
        self._flags = outer
        self._depth -= 1
        return self._build.alternation_fragment(parts)

    def _parse_repeated_atom(self, sequence: list[RegexFragment]) -> None:
        """Read an atom and its repetition."""
        if self._skip_prefix(r"\Q"):
            literal = self._read_until(r"\E")
            if literal is None:
                literal = self._text[self._at :]
                self._at = len(self._text)
            sequence += [self._char_class_fragment(char_range_mask(ord(char))) for char in literal]
            if not literal:
                return
        else:
            # In RE2, a brace without a valid count is an ordinary character that cannot repeat.
            brace = self._peek() == "{"
            part = self._parse_atom()
            if brace and self._is_at_repetition():
                raise RegexError(INVALID_NESTING)
            if part is not None:
                sequence.append(part)
        if sequence:
            self._parse_repetition(sequence)

    def _parse_repetition(self, sequence: list[RegexFragment]) -> None:
        bounds = self._parse_repeat_bounds()
        if bounds is None:
            return
        low, high = bounds
        self._skip_prefix("?")
        sequence[-1] = self._build.repetition_fragment(sequence[-1], low, high)
        if self._is_at_repetition():
            raise RegexError(INVALID_NESTING)

    def _parse_repeat_bounds(self) -> tuple[int, int | None] | None:
        """Read the bounds of a repetition, or return None if there is none."""
        for char, low, high in (("*", 0, None), ("+", 1, None), ("?", 0, 1)):
            if self._skip_prefix(char):
                return low, high
        begin = self._at
        if self._skip_prefix("{"):
            counts = self._parse_repeat_counts()
            if counts is not None:
                return counts
        self._at = begin
        return None

    def _parse_repeat_counts(self) -> tuple[int, int | None] | None:
        low = self._parse_number()
        high: int | None = low
        if low is not None and self._skip_prefix(","):
            high = None if self._peek() == "}" else self._parse_number()
            if high is None and self._peek() != "}":
                return None
        if low is None or not self._skip_prefix("}"):
            return None
        if low > _REPEAT_MAX or (high is not None and (high > _REPEAT_MAX or low > high)):
            raise RegexError(INVALID_REPEAT)
        return low, high

    def _parse_number(self) -> int | None:
        begin = self._at
        while self._peek() in tuple("0123456789"):
            self._at += 1
        digits = self._text[begin : self._at]
        if not digits or (len(digits) > 1 and digits[0] == "0"):
            return None
        return int(digits) if len(digits) < 6 else _REPEAT_MAX + 1

    def _parse_atom(self) -> RegexFragment | None:
        """Read an atom, or return None if it only sets flags."""
        if self._peek() in ("*", "+", "?") or (self._peek() == "{" and self._is_at_repetition()):
            raise RegexError("missing argument to repetition operator")
        char = self._read_char()
        if char == "(":
            return self._parse_group()
        if char == "[":
            return self._build.char_class_fragment(self._read_char_class(ignores_case=self._flags.fold))
        if char == ".":
            newline = 0 if self._flags.dot_newline else char_range_mask(10)
            return self._build.char_class_fragment(ALL & ~newline)
        if char == "^":
            return self._build.assertion_fragment(_is_at_text_start if self._flags.one_line else _is_at_line_start)
        if char == "$":
            return self._build.assertion_fragment(_is_at_text_end if self._flags.one_line else _is_at_line_end)
        return self._parse_escape() if char == "\\" else self._char_class_fragment(char_range_mask(ord(char)))

    def _is_at_repetition(self) -> bool:
        begin = self._at
        bounds = self._parse_repeat_bounds()
        self._at = begin
        return bounds is not None

    def _char_class_fragment(self, mask: int) -> RegexFragment:
        return self._build.char_class_fragment(fold_case(mask) if self._flags.fold else mask)

    def _parse_group(self) -> RegexFragment | None:
        flags = self._flags
        if self._skip_prefix("?"):
            if self._skip_prefix("P<") or self._skip_prefix("<"):
                self._parse_capture_name()
            else:
                group_flags = self._parse_group_flags()
                if group_flags is None:
                    return None
                flags = group_flags
        part = self.parse_alternatives(flags)
        if not self._skip_prefix(")"):
            raise RegexError(MISSING_PAREN)
        return part

    def _parse_capture_name(self) -> None:
        name = self._read_until(">")
        if not name or not all(c == "_" or (c.isascii() and c.isalnum()) for c in name):
            raise RegexError("invalid named capture")
        if name in self._names:
            raise RegexError("duplicate capture group name")
        self._names[name] = None

    def _parse_group_flags(self) -> _Flags | None:
        """Read flags. Return those of a group, or None if they hold for the rest of the text."""
        flags = self._flags
        value = True
        any_since = False
        while self.has_more():
            char = self._read_char()
            if char in "imsU":
                flags = _with_flag(flags, char, value)
                any_since = True
            elif char == "-" and value:
                value = False
                any_since = False
            elif char in ":)" and (value or any_since):
                if char == ":":
                    return flags
                self._flags = flags
                return None
            else:
                break
        raise RegexError(INVALID_PERL)

    # --- escapes ---------------------------------------------------------------------------

    def _parse_escape(self) -> RegexFragment:
        char = self._peek()
        checks = {
            "A": _is_at_text_start,
            "z": _is_at_text_end,
            "b": _is_at_word_boundary,
            "B": _is_not_at_word_boundary,
        }
        if char in checks:
            self._at += 1
            return self._build.assertion_fragment(checks[char])
        mask = self._read_escaped_class()
        return self._char_class_fragment(char_range_mask(self._read_escaped_char()) if mask is None else mask)


def _with_flag(flags: _Flags, char: str, value: bool) -> _Flags:
    if char == "i":
        return replace(flags, fold=value)
    if char == "s":
        return replace(flags, dot_newline=value)
    return replace(flags, one_line=not value) if char == "m" else flags


def _is_at_text_start(text: str, position: int) -> bool:
    return position == 0


def _is_at_text_end(text: str, position: int) -> bool:
    return position == len(text)


def _is_at_line_start(text: str, position: int) -> bool:
    return position == 0 or text[position - 1] == "\n"


def _is_at_line_end(text: str, position: int) -> bool:
    return position == len(text) or text[position] == "\n"


def _is_word_char(text: str, position: int) -> bool:
    return 0 <= position < len(text) and bool(PERL["w"] >> ord(text[position]) & 1)


def _is_at_word_boundary(text: str, position: int) -> bool:
    return _is_word_char(text, position - 1) != _is_word_char(text, position)


def _is_not_at_word_boundary(text: str, position: int) -> bool:
    return not _is_at_word_boundary(text, position)
