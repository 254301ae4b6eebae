"""RE2 regular expressions, with which consumers subscribe to topics, matched in linear time.

The expression must match the whole name of a topic, and only ASCII characters are supported.
Python's `re` has another syntax, and needs exponential time for some expressions. The parser
rejects the same expressions as RE2, with the same messages.
Counterpart: Pattern, Parser, Compiler, CharGroup and UnicodeTables of com.google.re2j. KIP-848.

Rules of this file
    The matcher follows all alternatives of the compiled program at the same time. So the time is
    proportional to the length of the text times the length of the program.
    Greedy and lazy repetitions compile to the same program, because they match the
    same whole texts.
    An expression has limits that re2j lacks, because a broker waits while it matches.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import TypeAlias

from msgspec import Struct
from msgspec.structs import replace


class RegexError(Exception):
    """The expression is invalid. The message is RE2's."""


class Step(Struct):
    """One instruction of a program.

    Attributes:
        mask: the characters that this step accepts, as a bit set.
        reads: whether the step reads a character.
        check: an assertion about the position in the text, or None.
        to: the next steps, which are followed together. If empty, the text matches if it ends here.
    """

    reads: bool = False
    mask: int = 0
    check: Assertion | None = None
    to: tuple[int, ...] = ()


Assertion: TypeAlias = Callable[[str, int], bool]


_States: TypeAlias = tuple[int, ...]

_KEPT_MAX = 100_000
"""The maximum number of steps in a program's transition cache."""


class Program:
    """A compiled expression. It begins at step `start`."""

    def __init__(self, steps: list[Step], start: int) -> None:
        self._steps = steps
        self._start = start
        self._looks_back = any(step.check is not None for step in steps)
        # Topic names often share a prefix, so the same transitions are needed repeatedly.
        self._moves: dict[tuple[_States, str, str], _States] = {}
        self._kept = 0

    @property
    def initial_states(self) -> _States:
        """The steps before the first character."""
        return (self._start,)

    def __len__(self) -> int:
        return len(self._steps)

    def matches(self, text: str) -> bool:
        """Return whether the whole text matches."""
        states = self.initial_states
        for position, char in enumerate(text):
            # An assertion of RE2 depends on the characters before and after its position.
            before = text[position - 1] if self._looks_back and position else ""
            move = (states, before, char)
            following = self._moves.get(move)
            if following is None:
                following = self.advance_one_char(states, text, position)[0]
                self._cache_transition(move, following)
            if not following:
                return False
            states = following
        return self.advance_one_char(states, text, len(text))[1]

    def _cache_transition(self, move: tuple[_States, str, str], following: _States) -> None:
        self._kept += len(following) + 1
        if self._kept > _KEPT_MAX:
            self._moves, self._kept = {}, len(following)
        self._moves[move] = following

    def advance_one_char(self, states: _States, text: str, position: int) -> tuple[_States, bool]:
        """Return the steps after the character at a position, and whether a match ends before it."""
        bit = 1 << min(ord(text[position]), _SIZE) if position < len(text) else 0
        steps = [self._steps[number] for number in self._epsilon_closure(states, text, position)]
        following = {step.to[0] for step in steps if step.mask & bit}
        return tuple(sorted(following)), any(not step.reads for step in steps)

    def _epsilon_closure(self, begin: Iterable[int], text: str, position: int) -> list[int]:
        """Return the steps that read a character or end, and are reached without reading."""
        seen = bytearray(len(self._steps))
        waiting = list(begin)
        reached = []
        while waiting:
            number = waiting.pop()
            if seen[number]:
                continue
            seen[number] = 1
            step = self._steps[number]
            if step.reads or not step.to:
                reached.append(number)
            elif step.check is None or step.check(text, position):
                waiting += step.to
        return reached


_SIZE = 128
ALL = (1 << _SIZE) - 1


def char_range_mask(low: int, high: int | None = None) -> int:
    """Return the bits of the characters from `low` to `high`, both inclusive."""
    last = min(low if high is None else high, _SIZE - 1)
    return ((1 << (last + 1)) - (1 << low)) if low <= last else 0


def _mask_of_chars(text: Iterable[str]) -> int:
    return sum(1 << ord(char) for char in dict.fromkeys(text))


def fold_case(mask: int) -> int:
    """Return the bits, and those of the same letters in the other case."""
    return mask | (mask & _UPPER) << 32 | (mask & _LOWER) >> 32


_DIGIT = char_range_mask(48, 57)
_UPPER = char_range_mask(65, 90)
_LOWER = char_range_mask(97, 122)
_ALPHA = _UPPER | _LOWER
_WORD = _ALPHA | _DIGIT | _mask_of_chars("_")
PERL: Mapping[str, int] = MappingProxyType({"d": _DIGIT, "s": _mask_of_chars("\t\n\f\r "), "w": _WORD})
"""The classes of a backslash and a letter. The upper-case letter is the complement."""
POSIX: Mapping[str, int] = MappingProxyType(
    {
        "alnum": _ALPHA | _DIGIT,
        "alpha": _ALPHA,
        "ascii": ALL,
        "blank": _mask_of_chars("\t "),
        "cntrl": char_range_mask(0, 31) | char_range_mask(127),
        "digit": _DIGIT,
        "graph": char_range_mask(33, 126),
        "lower": _LOWER,
        "print": char_range_mask(32, 126),
        "punct": char_range_mask(33, 126) & ~(_ALPHA | _DIGIT),
        "space": _mask_of_chars("\t\n\v\f\r "),
        "upper": _UPPER,
        "word": _WORD,
        "xdigit": _DIGIT | char_range_mask(65, 70) | char_range_mask(97, 102),
    }
)
# Unicode's general categories: the second letters for each first letter.
_CATEGORIES: Mapping[str, str] = MappingProxyType(
    {"C": "cfos", "L": "lmotu", "M": "cen", "N": "dlo", "P": "cdefios", "S": "ckmo", "Z": "lps"}
)
# The Unicode scripts that an expression can name; only the first two contain ASCII characters.
_SCRIPTS = [
    "Latin",
    "Common",
    "Arabic",
    "Armenian",
    "Bengali",
    "Cyrillic",
    "Devanagari",
    "Georgian",
    "Greek",
    "Han",
    "Hangul",
    "Hebrew",
    "Hiragana",
    "Inherited",
    "Katakana",
    "Thai",
]


def unicode_class_mask(name: str) -> int | None:
    """Return the bits of a general category or a script, or None if its name is unknown."""
    if name == "Any":
        return ALL
    if name[:1] in _CATEGORIES and name[1:] in ("", *_CATEGORIES[name[0]]):
        chars = (chr(code) for code in range(_SIZE))
        return _mask_of_chars(char for char in chars if unicodedata.category(char).startswith(name))
    if name not in _SCRIPTS:
        return None
    if name == "Latin":
        return _ALPHA
    return ALL & ~_ALPHA if name == "Common" else 0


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
_LENGTH_MAX = 100_000
"""The limit of an expression's characters, and of a program's steps."""
_BRANCHES_MAX = 10_000
"""The limit of the alternatives in a program, which the matcher follows for each character."""
_EXPANSION_MAX = 500_000
"""The limit of parts after the expansion of repetitions, empty parts included."""
_NEST_MAX = 100
"""The limit of nested groups and repetitions, because the compiler is recursive."""
TOO_DEEP = "expression nests too deeply"

RegexFragment: TypeAlias = Callable[[int], int]
"""Adds the steps of a part of an expression before a given step, and returns the first one."""


def _too_large_error(limit: int, unit_name: str) -> RegexError:
    return RegexError(f"expression too large: the limit is {limit:,} {unit_name}")


class ProgramBuilder:
    """Makes the parts of an expression, and the program of one part."""

    def __init__(self) -> None:
        self._steps: list[Step] = []
        self._branches = 0
        self._expanded = 0
        self._depth = 0

    def build_program(self, part: RegexFragment) -> Program:
        """Return the program of a whole expression; raises RegexError if it exceeds a limit."""
        self._steps = []
        start = part(self._add_step(Step()))
        return Program(self._steps, start)

    def _add_step(self, step: Step, branches: int = 0) -> int:
        self._branches += branches
        if self._branches > _BRANCHES_MAX:
            raise _too_large_error(_BRANCHES_MAX, "alternatives and repetitions")
        if len(self._steps) > _LENGTH_MAX:
            raise _too_large_error(_LENGTH_MAX, "characters after the expansion of repetitions")
        self._steps.append(step)
        return len(self._steps) - 1

    def char_class_fragment(self, mask: int) -> RegexFragment:
        """Return a part that reads one of some characters."""
        return lambda next_step: self._add_step(Step(reads=True, mask=mask, to=(next_step,)))

    def assertion_fragment(self, check: Assertion) -> RegexFragment:
        """Return a part that matches without reading, if an assertion holds."""
        return lambda next_step: self._add_step(Step(check=check, to=(next_step,)))

    def sequence_fragment(self, parts: list[RegexFragment]) -> RegexFragment:
        """Return a part that matches one part after the other."""

        def emit_steps(next_step: int) -> int:
            for part in reversed(parts):
                next_step = self._emit_fragment(part, next_step)
            return next_step

        return emit_steps

    def alternation_fragment(self, parts: list[RegexFragment]) -> RegexFragment:
        """Return a part that matches if one of the parts does."""
        if len(parts) == 1:
            return parts[0]
        return lambda next_step: self._add_step(Step(to=tuple(part(next_step) for part in parts)), len(parts))

    def repetition_fragment(self, part: RegexFragment, low: int, high: int | None) -> RegexFragment:
        """Return a part that matches `low` to `high` times; None means no limit."""

        def emit_steps(next_step: int) -> int:
            first = next_step
            if high is None:
                loop = Step()
                first = self._add_step(loop, 1)
                loop.to = (self._emit_fragment(part, first), next_step)
            for _ in range(0 if high is None else high - low):
                first = self._add_step(Step(to=(self._emit_fragment(part, first), next_step)), 1)
            for _ in range(low):
                first = self._emit_fragment(part, first)
            return first

        return emit_steps

    def _emit_fragment(self, part: RegexFragment, next_step: int) -> int:
        self._expanded += 1
        if self._expanded > _EXPANSION_MAX:
            raise _too_large_error(_EXPANSION_MAX, "parts after the expansion of repetitions")
        if self._depth > 2 * _NEST_MAX:  # each group can have a repetition
            raise RegexError(TOO_DEEP)
        self._depth += 1
        first = part(next_step)
        self._depth -= 1
        return first


class _Flags(Struct, frozen=True):
    fold: bool = False
    dot_newline: bool = False
    one_line: bool = True


def compile_regex(regex: str) -> Program:
    """Return the program of an expression; raises RegexError if it is invalid."""
    if len(regex) > _LENGTH_MAX:
        raise _too_large_error(_LENGTH_MAX, "characters")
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
        if self._depth > _NEST_MAX:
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
    return 0 <= position < len(text) and bool(_WORD >> ord(text[position]) & 1)


def _is_at_word_boundary(text: str, position: int) -> bool:
    return _is_word_char(text, position - 1) != _is_word_char(text, position)


def _is_not_at_word_boundary(text: str, position: int) -> bool:
    return not _is_at_word_boundary(text, position)
