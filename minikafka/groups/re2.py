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
"""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import TypeAlias

from msgspec import Struct
from msgspec.structs import replace

__all__ = [
    "ALL",
    "PERL",
    "POSIX",
    "Assertion",
    "CharacterReader",
    "Program",
    "RegexError",
    "Step",
    "compile_regex",
    "folded",
    "mask_of",
    "unicode_class",
]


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


class Program:
    """A compiled expression. It begins at step `start`."""

    def __init__(self, steps: list[Step], start: int) -> None:
        self._steps = steps
        self._start = start

    def matches(self, text: str) -> bool:
        """Return whether the whole text matches."""
        threads = self._reached([self._start], text, 0)
        for position, char in enumerate(text):
            bit = 1 << ord(char)
            following: list[int] = []
            for number in threads:
                step = self._steps[number]
                if step.reads and step.mask & bit:
                    following += step.to
            if not following:
                return False
            threads = self._reached(following, text, position + 1)
        return any(self._ends(number) for number in threads)

    def _ends(self, number: int) -> bool:
        step = self._steps[number]
        return not step.reads and not step.to

    def _reached(self, begin: list[int], text: str, position: int) -> list[int]:
        """Return the steps that read a character or end, and are reached without reading."""
        seen = bytearray(len(self._steps))
        waiting, found = list(begin), []
        while waiting:
            number = waiting.pop()
            if seen[number]:
                continue
            seen[number] = 1
            step = self._steps[number]
            if step.reads or not step.to:
                found.append(number)
            elif step.check is None or step.check(text, position):
                waiting += step.to
        return found


_SIZE = 128
ALL = (1 << _SIZE) - 1


def mask_of(low: int, high: int | None = None) -> int:
    """Return the bits of the characters from `low` to `high`, both inclusive."""
    last = min(low if high is None else high, _SIZE - 1)
    return ((1 << (last + 1)) - (1 << low)) if low <= last else 0


def _of(text: str) -> int:
    return sum(1 << ord(char) for char in dict.fromkeys(text))


def folded(mask: int) -> int:
    """Return the bits, and those of the same letters in the other case."""
    upper, lower = mask_of(65, 90), mask_of(97, 122)
    return mask | (mask & upper) << 32 | (mask & lower) >> 32


_DIGIT, _UPPER, _LOWER = mask_of(48, 57), mask_of(65, 90), mask_of(97, 122)
_ALPHA = _UPPER | _LOWER
_WORD = _ALPHA | _DIGIT | _of("_")
PERL: Mapping[str, int] = MappingProxyType({"d": _DIGIT, "s": _of("\t\n\f\r "), "w": _WORD})
"""The classes of a backslash and a letter. The upper-case letter is the complement."""
POSIX: Mapping[str, int] = MappingProxyType(
    {
        "alnum": _ALPHA | _DIGIT,
        "alpha": _ALPHA,
        "ascii": ALL,
        "blank": _of("\t "),
        "cntrl": mask_of(0, 31) | mask_of(127),
        "digit": _DIGIT,
        "graph": mask_of(33, 126),
        "lower": _LOWER,
        "print": mask_of(32, 126),
        "punct": mask_of(33, 126) & ~(_ALPHA | _DIGIT),
        "space": _of("\t\n\v\f\r "),
        "upper": _UPPER,
        "word": _WORD,
        "xdigit": _DIGIT | mask_of(65, 70) | mask_of(97, 102),
    }
)
_CATEGORIES = [
    "Cc",
    "Cf",
    "Co",
    "Cs",
    "Ll",
    "Lm",
    "Lo",
    "Lt",
    "Lu",
    "Mc",
    "Me",
    "Mn",
    "Nd",
    "Nl",
    "No",
    "Pc",
    "Pd",
    "Pe",
    "Pf",
    "Pi",
    "Po",
    "Ps",
    "Sc",
    "Sk",
    "Sm",
    "So",
    "Zl",
    "Zp",
    "Zs",
]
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


def unicode_class(name: str) -> int | None:
    """Return the bits of a general category or a script, or None if its name is unknown."""
    if name == "Any":
        return ALL
    if name in _CATEGORIES or name in {each[0] for each in _CATEGORIES}:
        return _sum(code for code in range(_SIZE) if _category(code).startswith(name))
    if name not in _SCRIPTS:
        return None
    if name == "Latin":
        return _ALPHA
    return ALL & ~_ALPHA if name == "Common" else 0


def _category(code: int) -> str:
    return unicodedata.category(chr(code))


def _sum(codes: Iterable[int]) -> int:
    return sum(1 << code for code in codes)


INVALID_ESCAPE = "invalid escape sequence"
INVALID_RANGE = "invalid character class range"


class CharacterReader:
    """Reads characters and classes from an expression, and has the position in it."""

    def __init__(self, regex: str) -> None:
        self._text = regex
        self._at = 0

    # --- the text --------------------------------------------------------------------------

    def more(self) -> bool:
        """Return whether the end is not reached."""
        return self._at < len(self._text)

    def _next(self) -> str:
        return self._text[self._at : self._at + 1]

    def _take(self) -> str:
        char = self._next()
        self._at += 1
        return char

    def _skip(self, text: str) -> bool:
        if not self._text.startswith(text, self._at):
            return False
        self._at += len(text)
        return True

    def _escaped_class(self) -> int | None:
        """Read a class after a backslash, or return None if it is another escape."""
        char = self._next()
        if char and char in "dswDSW":
            self._at += 1
            mask = PERL[char.lower()]
            return mask if char.islower() else ALL & ~mask
        if char and char in "pP":
            self._at += 1
            return self._unicode_class(negated=char == "P")
        return None

    def _unicode_class(self, *, negated: bool) -> int:
        name = self._take()
        if name == "{":
            name, end, _ = self._text[self._at :].partition("}")
            if not end:
                raise RegexError(INVALID_RANGE)
            self._at += len(name) + 1
        if name.startswith("^"):
            name, negated = name[1:], not negated
        mask = unicode_class(name)
        if mask is None:
            raise RegexError(INVALID_RANGE)
        return ALL & ~mask if negated else mask

    def _escaped_code(self) -> int:
        """Read an escaped character, and return its code."""
        if not self.more():
            raise RegexError("trailing backslash at end of expression")
        char = self._take()
        octal = tuple("01234567")
        if char in octal and (char == "0" or self._next() in octal):
            digits = char
            while len(digits) < 3 and self._next() in octal:
                digits += self._take()
            return int(digits, 8)
        if char == "x":
            return self._hexadecimal()
        known = {"a": 7, "f": 12, "n": 10, "r": 13, "t": 9, "v": 11}
        if char in known:
            return known[char]
        if not (char.isascii() and char.isalnum()):
            return ord(char)
        raise RegexError(INVALID_ESCAPE)

    def _hexadecimal(self) -> int:
        if self._skip("{"):
            digits, end, _ = self._text[self._at :].partition("}")
            self._at += len(digits) + 1
            if not end:
                raise RegexError(INVALID_ESCAPE)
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

    def _class(self, *, folds: bool) -> int:
        """Read a class after its opening bracket. If `folds`, it ignores case."""
        negated = self._skip("^")
        mask, first = 0, True
        while first or self._next() != "]":
            first = False
            if not self.more():
                raise RegexError("missing closing ]")
            mask |= self._class_item()
        self._at += 1
        if folds:
            mask = folded(mask)
        return ALL & ~mask if negated else mask

    def _class_item(self) -> int:
        if self._text.startswith("[:", self._at):
            name, end, _ = self._text[self._at + 2 :].partition(":]")
            if end:
                self._at += len(name) + 4
                found = POSIX.get(name.removeprefix("^"))
                if found is None:
                    raise RegexError(INVALID_RANGE)
                return ALL & ~found if name.startswith("^") else found
        begin = self._at
        if self._skip("\\"):
            known = self._escaped_class()
            if known is not None:
                return known
            self._at = begin
        low = self._class_code()
        high = low
        if self._next() == "-" and self._text[self._at + 1 : self._at + 2] not in ("", "]"):
            self._at += 1
            high = self._class_code()
            if high < low:
                raise RegexError(INVALID_RANGE)
        return mask_of(low, high)

    def _class_code(self) -> int:
        if not self.more():
            raise RegexError("missing closing ]")
        return self._escaped_code() if self._skip("\\") else ord(self._take())


INVALID_PERL = "invalid or unsupported Perl syntax"
MISSING_PAREN = "missing closing )"
INVALID_REPEAT = "invalid repeat count"
INVALID_NESTING = "invalid nested repetition operator"

_REPEAT_MAX = 1000
_STEPS_MAX = 10_000
"""The limit of a program's length. Nested repetitions multiply it."""
_NEST_MAX = 100
"""The limit of nested groups, because the parser is recursive."""

Part: TypeAlias = Callable[[int], int]


class _Flags(Struct, frozen=True):
    fold: bool = False
    dot_newline: bool = False
    one_line: bool = True


def compile_regex(regex: str) -> Program:
    """Return the program of an expression; raises RegexError if it is invalid."""
    parser = _Parser(regex)
    part = parser.alternatives(_Flags())
    if parser.more():
        # An unmatched closing parenthesis. The message is re2j's.
        raise RegexError("regexp/syntax: internal error")
    end = parser.lay(Step())
    return Program(parser.steps, part(end))


class _Parser(CharacterReader):
    def __init__(self, regex: str) -> None:
        super().__init__(regex)
        self.steps: list[Step] = []
        self._depth = 0
        self._names: dict[str, None] = {}
        self._flags = _Flags()

    # --- the program -----------------------------------------------------------------------

    def lay(self, step: Step) -> int:
        """Add a step, and return its number."""
        if len(self.steps) >= _STEPS_MAX:
            raise RegexError(INVALID_REPEAT)
        self.steps.append(step)
        return len(self.steps) - 1

    def _char(self, mask: int) -> Part:
        return lambda to: self.lay(Step(reads=True, mask=mask, to=(to,)))

    def _check(self, check: Assertion) -> Part:
        return lambda to: self.lay(Step(check=check, to=(to,)))

    def _sequence(self, parts: list[Part]) -> Part:
        def begin(to: int) -> int:
            for part in reversed(parts):
                to = part(to)
            return to

        return begin

    def _either(self, parts: list[Part]) -> Part:
        if len(parts) == 1:
            return parts[0]
        return lambda to: self.lay(Step(to=tuple(part(to) for part in parts)))

    def _star(self, part: Part) -> Part:
        def begin(to: int) -> int:
            loop = Step()
            number = self.lay(loop)
            loop.to = (part(number), to)
            return number

        return begin

    def _repeat(self, part: Part, low: int, high: int | None) -> Part:
        parts = [part] * low
        if high is None:
            return self._sequence([*parts, self._star(part)])

        def rest(to: int) -> int:
            begin = to
            for _ in range(high - low):
                begin = self.lay(Step(to=(part(begin), to)))
            return begin

        return self._sequence([*parts, rest])

    # --- the grammar -----------------------------------------------------------------------

    def alternatives(self, flags: _Flags) -> Part:
        """Read to the end, or to the closing parenthesis."""
        self._depth += 1
        if self._depth > _NEST_MAX:
            raise RegexError("expression nests too deeply")
        outer, self._flags = self._flags, flags
        parts: list[Part] = []
        sequence: list[Part] = []
        while self.more() and self._next() != ")":
            if self._skip("|"):
                parts.append(self._sequence(sequence))
                sequence = []
            else:
                self._item(sequence)
        parts.append(self._sequence(sequence))
        self._flags = outer
        self._depth -= 1
        return self._either(parts)

    def _item(self, sequence: list[Part]) -> None:
        """Read an atom and its repetition."""
        if self._skip(r"\Q"):
            literal, _, rest = self._text[self._at :].partition(r"\E")
            self._at = len(self._text) - len(rest)
            sequence += [self._char(self._literal(char)) for char in literal]
            if not literal:
                return
        else:
            # In RE2, a brace without a valid count is an ordinary character that cannot repeat.
            brace = self._next() == "{"
            part = self._atom()
            if brace and self._is_counts():
                raise RegexError(INVALID_NESTING)
            if part is not None:
                sequence.append(part)
        if sequence:
            self._repetitions(sequence)

    def _repetitions(self, sequence: list[Part]) -> None:
        bounds = self._bounds()
        if bounds is None:
            return
        low, high = bounds
        self._skip("?")
        sequence[-1] = self._repeat(sequence[-1], low, high)
        before = self._at
        if self._bounds() is not None:
            self._at = before
            raise RegexError(INVALID_NESTING)

    def _bounds(self) -> tuple[int, int | None] | None:
        """Read the bounds of a repetition, or return None if there is none."""
        for char, low, high in (("*", 0, None), ("+", 1, None), ("?", 0, 1)):
            if self._skip(char):
                return low, high
        begin = self._at
        if self._skip("{"):
            found = self._counts()
            if found is not None:
                return found
        self._at = begin
        return None

    def _counts(self) -> tuple[int, int | None] | None:
        low = self._number()
        high: int | None = low
        if low is not None and self._skip(","):
            high = None if self._next() == "}" else self._number()
            if high is None and self._next() != "}":
                return None
        if low is None or not self._skip("}"):
            return None
        if low > _REPEAT_MAX or (high is not None and (high > _REPEAT_MAX or low > high)):
            raise RegexError(INVALID_REPEAT)
        return low, high

    def _number(self) -> int | None:
        begin = self._at
        while self._next() in tuple("0123456789"):
            self._at += 1
        digits = self._text[begin : self._at]
        if not digits or (len(digits) > 1 and digits[0] == "0"):
            return None
        return int(digits) if len(digits) < 6 else _REPEAT_MAX + 1

    def _atom(self) -> Part | None:
        """Read an atom, or return None if it only sets flags."""
        if self._next() in ("*", "+", "?") or (self._next() == "{" and self._is_counts()):
            raise RegexError("missing argument to repetition operator")
        char = self._take()
        if char == "(":
            return self._group()
        if char == "[":
            return self._char(self._class(folds=self._flags.fold))
        if char == ".":
            newline = 0 if self._flags.dot_newline else mask_of(10)
            return self._char(ALL & ~newline)
        if char == "^":
            return self._check(_at_begin if self._flags.one_line else _at_line_begin)
        if char == "$":
            return self._check(_at_end if self._flags.one_line else _at_line_end)
        return self._escaped() if char == "\\" else self._char(self._literal(char))

    def _is_counts(self) -> bool:
        begin = self._at
        found = self._bounds()
        self._at = begin
        return found is not None

    def _literal(self, char: str) -> int:
        mask = mask_of(ord(char))
        return folded(mask) if self._flags.fold else mask

    def _group(self) -> Part | None:
        flags = self._flags
        if self._skip("?"):
            if self._skip("P<") or self._skip("<"):
                self._name()
            else:
                found = self._group_flags()
                if found is None:
                    return None
                flags = found
        part = self.alternatives(flags)
        if not self._skip(")"):
            raise RegexError(MISSING_PAREN)
        return part

    def _name(self) -> None:
        name, end, _ = self._text[self._at :].partition(">")
        if (
            not end
            or not name
            or not all(c == "_" or (c.isascii() and c.isalnum()) for c in name)
        ):
            raise RegexError("invalid named capture")
        if name in self._names:
            raise RegexError("duplicate capture group name")
        self._names[name] = None
        self._at += len(name) + 1

    def _group_flags(self) -> _Flags | None:
        """Read flags. Return those of a group, or None if they hold for the rest of the text."""
        flags, value, any_since = self._flags, True, False
        while self.more():
            char = self._take()
            if char in "imsU":
                flags = _with_flag(flags, char, value)
                any_since = True
            elif char == "-" and value:
                value, any_since = False, False
            elif char in ":)" and (value or any_since):
                if char == ":":
                    return flags
                self._flags = flags
                return None
            else:
                break
        raise RegexError(INVALID_PERL)

    # --- escapes ---------------------------------------------------------------------------

    def _escaped(self) -> Part:
        char = self._next()
        checks = {"A": _at_begin, "z": _at_end, "b": _at_word_edge, "B": _not_at_word_edge}
        if char in checks:
            self._at += 1
            return self._check(checks[char])
        found = self._escaped_class()
        if found is not None:
            return self._char(folded(found) if self._flags.fold else found)
        mask = mask_of(self._escaped_code())
        return self._char(folded(mask) if self._flags.fold else mask)


def _with_flag(flags: _Flags, char: str, value: bool) -> _Flags:
    if char == "i":
        return replace(flags, fold=value)
    if char == "s":
        return replace(flags, dot_newline=value)
    return replace(flags, one_line=not value) if char == "m" else flags


def _at_begin(text: str, position: int) -> bool:
    return position == 0


def _at_end(text: str, position: int) -> bool:
    return position == len(text)


def _at_line_begin(text: str, position: int) -> bool:
    return position == 0 or text[position - 1] == "\n"


def _at_line_end(text: str, position: int) -> bool:
    return position == len(text) or text[position] == "\n"


def _is_word(text: str, position: int) -> bool:
    return 0 <= position < len(text) and bool(PERL["w"] >> ord(text[position]) & 1)


def _at_word_edge(text: str, position: int) -> bool:
    return _is_word(text, position - 1) != _is_word(text, position)


def _not_at_word_edge(text: str, position: int) -> bool:
    return not _at_word_edge(text, position)
