"""Patterns in the syntax of `java.util.regex`, as in Kafka's configs and in JSON schemas.

The parser accepts what Java accepts, and builds a program that runs in linear time; a lookahead
starts a search of its own. A pattern that needs backtracking, and a caller that needs the text of
groups, get a translation for Python's `re` instead.
"""

import re
import unicodedata
from collections.abc import Callable, Iterator
from functools import cached_property
from typing import NoReturn

from minikafka.core.base.regex.char_masks import PERL, POSIX, fold_case
from minikafka.core.base.regex.machine import NEST_MAX, Program, ProgramBuilder, RegexError, RegexFragment

type _WorkCounter = Callable[[int], None]
type _CharacterClass = Callable[[str], bool]

_ANY = -1  # the mask with all bits
_LINE_ENDS = "\n\r\x85\u2028\u2029"
_COUNTS = re.compile(r"[*+?]|\{([0-9]{1,10})(,([0-9]{0,10}))?\}")
_GROUP = re.compile(r"\?(?:(<?[=!]|>)|<([A-Za-z][A-Za-z0-9]*)>|([idmsuxUc]*)(?:-([idmsuxUc]*))?([:)]))")
_CODE = re.compile(
    r"x([0-9A-Fa-f]{2})|x\{([0-9A-Fa-f]{1,6})\}|u([0-9A-Fa-f]{4})|0([0-3][0-7]{2}|[0-7]{1,2})|c(.)", re.DOTALL
)
_PROPERTY = re.compile(r"([pP])(?:\{([\w =-]+)\}|([A-Z]))")
_QUOTE_OR_ESCAPE = re.compile(r"\\Q(.*?)(?:\\E|\Z)|\\.", re.DOTALL)
_TRANSLATED = re.compile(
    r"\\Q(?P<quoted>.*?)(?:\\E|\Z)|\\k<(?P<reference>\w+)>|\\.|\(\?<(?=[A-Za-z])"
    r"|(?P<set_operation>\[(?:\\.|[^]\\[&]|&(?!&))*(?:\[|&&))|\[(?:\\.|[^]\\])*\]",
    re.DOTALL,
)
_CONTROLS = {"t": "\t", "n": "\n", "r": "\r", "f": "\f", "a": "\a", "e": "\x1b"}
_CATEGORY = re.compile("L[ultmo]?|M[nce]?|N[dlo]?|P[cdseifo]?|S[mcko]?|Z[slp]?|C[cfson]?")
_CASED = ("Lu", "Ll", "Lt")
_ASCII_NAMES = "Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space"
_CHECKS: dict[str, Callable[[str, int], bool]] = {
    **dict.fromkeys(("^", r"\A", r"\G"), lambda _, at: at == 0),
    **dict.fromkeys(("$", r"\Z"), lambda text, at: text[at : at + 2] in ("", "\n")),
    r"\z": lambda text, at: at == len(text),
    r"\b": lambda text, at: _is_word_char(text, at - 1) != _is_word_char(text, at),
    r"\B": lambda text, at: _is_word_char(text, at - 1) == _is_word_char(text, at),
}


class UnsupportedPattern(RegexError):
    """Java accepts the pattern, but it cannot be matched here."""


class JavaPattern:
    """A valid pattern.

    Args:
        count_work: gets the steps of work as they are done, and may raise to end it.

    Raises:
        RegexError: Java refuses the pattern.
    """

    def __init__(self, pattern: str, count_work: _WorkCounter = lambda _: None) -> None:
        self._pattern = pattern
        self._count_work = count_work
        self._parser = _Parser(pattern, count_work)
        self._part = self._parser.parse()

    @cached_property
    def _program(self) -> Program:
        return self._parser.compile(self._part)

    def is_found_in(self, text: str) -> bool:
        """Return whether a part of the text matches, in linear time.

        Raises:
            UnsupportedPattern: the pattern needs backtracking, or is too large.
        """
        return any(_match_ends(self._program, text, 0, self._count_work, anywhere=True))

    def matches(self, text: str) -> bool:
        """Return whether the whole text matches. Like Java, this backtracks if the pattern needs it.

        Raises:
            UnsupportedPattern: as `with_backtracking`.
        """
        try:
            ends = list(_match_ends(self._program, text, 0, self._count_work, anywhere=False))
        except UnsupportedPattern:
            return self.with_backtracking.fullmatch(text) is not None
        return len(ends) > len(text) and ends[-1]

    @cached_property
    def with_backtracking(self) -> re.Pattern[str]:
        """The pattern for Python's `re`, which knows groups, but can take exponential time.

        Raises:
            UnsupportedPattern: `re` lacks a construct of the pattern.
        """
        try:
            return re.compile(_TRANSLATED.sub(_translate_to_python, self._pattern), re.ASCII)
        except (re.error, ValueError, RecursionError, OverflowError) as error:
            raise UnsupportedPattern(
                f"Python cannot read the pattern {_shortened(self._pattern)!r}: {getattr(error, 'msg', error)}; "
                "write it without constructs that only Java has"
            ) from None


def _match_ends(program: Program, text: str, begin: int, count_work: _WorkCounter, *, anywhere: bool) -> Iterator[bool]:
    """Yield for each position from `begin` whether a match ends there, for as long as one still can."""
    threads = program.initial_states
    for position in range(begin, len(text) + 1):
        count_work(3 + len(program) // 4)
        threads, ends = program.advance_one_char(threads, text, position)
        yield ends
        threads += program.initial_states if anywhere else ()
        if not threads:
            return


def _translate_to_python(match: re.Match[str]) -> str:
    if match["quoted"] is not None:
        return re.escape(match["quoted"])
    if match["set_operation"]:
        raise re.error("it would take && or [ inside a class for ordinary characters")
    if match["reference"]:
        return f"(?P={match['reference']})"
    return {"(?<": "(?P<", r"\z": r"\Z"}.get(match[0], match[0])


def _shortened(pattern: str) -> str:
    return pattern if len(pattern) <= 200 else f"{pattern[:200]}…"


def _is_word_char(text: str, position: int) -> bool:
    return 0 <= position < len(text) and (text[position].isalnum() or text[position] == "_")


def _case_variants(char: str) -> tuple[str, str, str]:
    """Return the character, its upper case, and the lower case of that. Java maps one character to only one."""
    upper = char.upper() if len(char.upper()) == 1 else char
    return char, upper, upper.lower()[0]


def _class_from_mask(mask: int) -> _CharacterClass:
    return lambda char: bool(mask >> ord(char) & 1)


def _negate_class(members: _CharacterClass) -> _CharacterClass:
    return lambda char: not members(char)


_CLASSES: dict[str, _CharacterClass] = {
    "d": _class_from_mask(PERL["d"]),
    "w": _class_from_mask(PERL["w"]),
    "s": _class_from_mask(POSIX["space"]),
    "h": lambda char: char == "\t" or unicodedata.category(char) == "Zs",
    "v": lambda char: char in f"{_LINE_ENDS}\v\f",
}


class _Parser:
    def __init__(self, pattern: str, count_work: _WorkCounter) -> None:
        self._shown = _shortened(pattern)
        self._count_work = count_work
        self._text = _QUOTE_OR_ESCAPE.sub(self._expand_quoted_literal, pattern)
        self._at = 0
        self._build = ProgramBuilder()
        self._flags = ""
        self._names: set[str] = set()
        self._unsupported = ""

    def _expand_quoted_literal(self, match: re.Match[str]) -> str:
        self._count_work(1)
        return match[0] if match[1] is None else "".join(f"\\x{{{ord(c):x}}}" for c in match[1])

    def parse(self) -> RegexFragment:
        """Read the whole pattern."""
        part = self._parse_alternatives(0)
        if self._peek():
            self._raise_syntax_error("unmatched closing parenthesis")
        return part

    def compile(self, part: RegexFragment) -> Program:
        """Return the program of a part."""
        try:
            if self._unsupported:
                raise RegexError(f"minikafka does not match {self._unsupported} here")
            program = self._build.build_program(part)
        except RegexError as error:
            raise UnsupportedPattern(f"the pattern {self._shown!r} cannot be compared with a text: {error}") from None
        self._count_work(len(program))
        return program

    def _raise_syntax_error(self, problem: str) -> NoReturn:
        raise RegexError(f"the pattern {self._shown!r} is not a regular expression of Java: {problem}")

    def _peek(self) -> str:
        return self._text[self._at : self._at + 1]

    def _skip_if_next(self, text: str) -> bool:
        is_next = self._text.startswith(text, self._at)
        self._at += len(text) if is_next else 0
        return is_next

    def _consume_match(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        match = pattern.match(self._text, self._at)
        self._at = match.end() if match else self._at
        return match

    def _parse_alternatives(self, depth: int) -> RegexFragment:
        if depth > NEST_MAX:
            self._raise_syntax_error(f"groups are nested more than {NEST_MAX} levels deep")
        sequences: list[list[RegexFragment]] = [[]]
        while self._peek() not in ("", ")"):
            self._count_work(15)
            if self._skip_if_next("|"):
                sequences.append([])
            elif "x" in self._flags and self._peek() in "# \t\r\n":
                end = self._text.find("\n", self._at) if self._peek() == "#" else self._at
                self._at = len(self._text) if end < 0 else end + 1
            elif (atom := self._parse_atom(depth)) is not None:
                sequences[-1].append(self._parse_quantifier(atom))
        return self._build.alternation_fragment([self._build.sequence_fragment(parts) for parts in sequences])

    def _parse_quantifier(self, part: RegexFragment) -> RegexFragment:
        counts = self._consume_match(_COUNTS)
        if counts is None:
            if self._peek() == "{":
                self._raise_syntax_error("illegal repetition; write \\{ for a brace")
            return part
        if self._skip_if_next("+"):
            self._unsupported = "possessive repetitions"
        else:
            self._skip_if_next("?")
        if counts[1] is None:
            return self._build.repetition_fragment(part, counts[0] == "+", 1 if counts[0] == "?" else None)
        low = int(counts[1])
        high = low if counts[2] is None else int(counts[3]) if counts[3] else None
        if not low <= (low if high is None else high) < 2**31:
            self._raise_syntax_error("illegal repetition range")
        return self._build.repetition_fragment(part, low, high)

    def _parse_atom(self, depth: int) -> RegexFragment | None:
        """Read an atom, or return None if it only sets flags."""
        char = self._peek()
        if char == "{":
            return self._build.sequence_fragment([])  # Java repeats an empty text
        if char in "*+?":
            self._raise_syntax_error(f"dangling meta character {char}")
        if self._skip_if_next("("):
            return self._parse_group(depth)
        for mark in (char, self._text[self._at : self._at + 2]):
            if mark in _CHECKS and self._skip_if_next(mark):
                return self._build.assertion_fragment(_CHECKS[mark])
        if self._skip_if_next("."):
            ends = "" if "s" in self._flags else _LINE_ENDS
            return self._build_class_matcher(lambda char: char not in ends)
        if self._skip_unsupported_escape():
            self._unsupported = "back references, \\R and \\X"
            return self._build.sequence_fragment([])
        item = self._parse_character_or_class(depth)
        return self._build_class_matcher(self._class_from_range(item, item) if isinstance(item, str) else item)

    def _skip_unsupported_escape(self) -> bool:
        if self._skip_if_next("\\k<"):
            end = self._text.find(">", self._at)
            if end < 0 or self._text[self._at : end] not in self._names:
                self._raise_syntax_error("a named group does not exist")
            self._at = end + 1
            return True
        return self._peek() == "\\" and any(self._skip_if_next(f"\\{char}") for char in "123456789RX")

    def _build_class_matcher(self, members: _CharacterClass) -> RegexFragment:
        lookahead_matches = self._build.assertion_fragment(lambda text, at: at < len(text) and members(text[at]))
        return self._build.sequence_fragment([lookahead_matches, self._build.char_class_fragment(_ANY)])

    def _parse_group(self, depth: int) -> RegexFragment | None:
        outer = self._flags
        kind = None
        if self._peek() == "?":
            match = self._consume_match(_GROUP) or self._raise_syntax_error("unknown kind of group")
            kind, name, added, removed, end = match.groups()
            if name in self._names:
                self._raise_syntax_error(f"the group {name} is defined twice")
            self._names.update([name] if name else ())
            self._flags = "".join(sorted({*outer, *(added or "")} - {*(removed or "")}))
            if self._flags.strip("isu"):
                self._unsupported = "other flags than i, s and u"
            if end == ")":
                return None
        part = self._parse_alternatives(depth + 1)
        self._flags = outer
        if not self._skip_if_next(")"):
            self._raise_syntax_error("unclosed group")
        if kind in ("=", "!"):
            return self._build_lookahead(part, is_positive=kind == "=")
        if kind is not None:
            self._unsupported = "lookbehinds and atomic groups"
        return part

    def _build_lookahead(self, part: RegexFragment, *, is_positive: bool) -> RegexFragment:
        programs: list[Program] = []

        def lookahead_matches(text: str, position: int) -> bool:
            if not programs:
                programs.append(self.compile(part))
            return any(_match_ends(programs[0], text, position, self._count_work, anywhere=False)) == is_positive

        return self._build.assertion_fragment(lookahead_matches)

    # --- characters ------------------------------------------------------------------------

    def _parse_character_or_class(self, depth: int) -> str | _CharacterClass:
        """Read one character, or a class."""
        if self._skip_if_next("["):
            return self._parse_class(depth + 1)
        is_escaped = self._skip_if_next("\\")
        if is_escaped and (match := self._consume_match(_CODE)):
            return self._decode_character_escape(match)
        if is_escaped and (match := self._consume_match(_PROPERTY)):
            members = self._class_from_property(match[2] or match[3])
            return members if match[1] == "p" else _negate_class(members)
        char = self._peek() or self._raise_syntax_error("the pattern ends inside an escape or a class")
        self._at += 1
        if not is_escaped or not (char.isascii() and char.isalnum()):
            return char
        if char.lower() in _CLASSES:
            return _CLASSES[char] if char.islower() else _negate_class(_CLASSES[char.lower()])
        return _CONTROLS.get(char) or self._raise_syntax_error(f"illegal escape sequence \\{char}")

    def _decode_character_escape(self, match: re.Match[str]) -> str:
        if match[5] is not None:
            return chr(ord(match[5]) ^ 64)
        code = int(match[4], 8) if match[4] else int(match[1] or match[2] or match[3], 16)
        if code > 0x10FFFF:
            self._raise_syntax_error("the code of a character is too large")
        low = _CODE.match(self._text, self._at + 1) if self._peek() == "\\" else None
        if 0xD800 <= code < 0xDC00 and low and low[3] and 0xDC00 <= int(low[3], 16) < 0xE000:
            self._at = low.end()
            code = 0x10000 + ((code - 0xD800) << 10) + int(low[3], 16) - 0xDC00
        return chr(code)

    def _class_from_property(self, name: str) -> _CharacterClass:
        category = name.removeprefix("Is")
        ignores_case = "i" in self._flags
        if ignores_case and category in _CASED:
            return lambda char: unicodedata.category(char) in _CASED
        if _CATEGORY.fullmatch(category):
            return lambda char: unicodedata.category(char).startswith(category)
        if name in _ASCII_NAMES.split():
            return _class_from_mask(fold_case(POSIX[name.lower()]) if ignores_case else POSIX[name.lower()])
        if not (name.startswith(("Is", "In", "java")) or "=" in name or name in ("LC", "LD")):
            self._raise_syntax_error(f"unknown character property {name}")
        self._unsupported = f"the character property {name}"
        return lambda _: False

    def _class_from_range(self, low: str, high: str) -> _CharacterClass:
        if "i" not in self._flags:
            return lambda char: low <= char <= high
        if "u" in self._flags and low == high:
            _, upper, lower = _case_variants(low)
            return lambda char: char == low or (upper != lower and _case_variants(char)[-1] == lower)
        if "u" in self._flags:
            return lambda char: any(low <= variant <= high for variant in _case_variants(char))
        return lambda char: low <= char <= high or (char.isascii() and low <= char.swapcase() <= high)

    def _parse_class(self, depth: int) -> _CharacterClass:
        """Read a class after its opening bracket."""
        if depth > NEST_MAX:
            self._raise_syntax_error(f"classes are nested more than {NEST_MAX} levels deep")
        negated = self._skip_if_next("^")
        begin = self._at
        unions: list[list[_CharacterClass]] = [[]]  # `&&` intersects them
        while self._at == begin or not self._skip_if_next("]"):
            self._count_work(5)
            if self._skip_if_next("&&"):
                unions.append([])
            else:
                unions[-1].append(self._parse_class_member(depth))
        size = sum(map(len, unions))

        def is_member(char: str) -> bool:
            self._count_work(size // 4)
            return negated != all(any(member(char) for member in union) for union in unions if union)

        return is_member

    def _parse_class_member(self, depth: int) -> _CharacterClass:
        low = self._parse_character_or_class(depth)
        if not isinstance(low, str):
            return low
        if self._text.startswith(("-]", "-["), self._at) or not self._skip_if_next("-"):
            return self._class_from_range(low, low)
        high = self._parse_character_or_class(depth)
        if not isinstance(high, str) or high < low:
            self._raise_syntax_error("illegal character range")
        return self._class_from_range(low, high)
