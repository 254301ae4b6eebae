"""Sets of ASCII characters, as integers with one bit for each character."""

import unicodedata
from collections.abc import Iterable, Mapping

ASCII_SIZE = 128
ALL = (1 << ASCII_SIZE) - 1


def char_range_mask(low: int, high: int | None = None) -> int:
    """Return the bits of the characters from `low` to `high`, both inclusive."""
    last = min(low if high is None else high, ASCII_SIZE - 1)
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
PERL: Mapping[str, int] = frozendict({"d": _DIGIT, "s": _mask_of_chars("\t\n\f\r "), "w": _WORD})
"""The classes of a backslash and a letter. The upper-case letter is the complement."""
POSIX: Mapping[str, int] = frozendict(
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
_CATEGORIES: Mapping[str, str] = frozendict(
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
        chars = (chr(code) for code in range(ASCII_SIZE))
        return _mask_of_chars(char for char in chars if unicodedata.category(char).startswith(name))
    if name not in _SCRIPTS:
        return None
    if name == "Latin":
        return _ALPHA
    return ALL & ~_ALPHA if name == "Common" else 0
