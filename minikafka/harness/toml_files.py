"""Parses the TOML files of users, within limits that `tomllib` lacks."""

import re
import tomllib
from collections.abc import Callable
from typing import Any

_CHARACTERS_MAX = 1_000_000
_DEPTH_MAX = 64

_PART = r"""(?:[A-Za-z0-9_-]++|"(?>(?:[^"\\\n]|\\.)*)"?|'[^'\n]*+'?)"""
_NEXT_PART = rf"(?:[ \t]*+\.[ \t]*+{_PART})"
_TEXT_OR_COMMENT = r'''"""(?>(?:[^"\\]|\\[\s\S]|"(?!""))*)"{0,5}|''' r"'''(?>(?:[^']|'(?!''))*)'{0,5}|#.*"
_TOKEN = re.compile(rf"{_TEXT_OR_COMMENT}|{_PART}(?>{_NEXT_PART}{{0,{_DEPTH_MAX - 1}}})({_NEXT_PART})?")
"""Its group matches if a key has too many parts, for which `tomllib` needs quadratic memory."""


def parse_toml(text: str, parse_float: Callable[[str], Any] = float) -> dict[str, Any]:
    """Return the tables of a text; raise ValueError if it is invalid, too long or nested too deeply."""
    if len(text) > _CHARACTERS_MAX:
        raise ValueError(f"it has more than {_CHARACTERS_MAX:,} characters")
    for token in _TOKEN.finditer(text):
        if token[1]:
            line = text.count("\n", 0, token.start()) + 1
            raise ValueError(f"the key in line {line} has more than {_DEPTH_MAX} dotted parts")
    too_deep = ValueError(f"it is nested more than {_DEPTH_MAX} levels deep")
    try:
        tables = tomllib.loads(text, parse_float=parse_float)
    except tomllib.TOMLDecodeError as error:
        raise ValueError(f"{error}{_suggest_syntax_fix(error.msg, text)}") from None
    except RecursionError:
        raise too_deep from None
    except ArithmeticError:
        raise ValueError("a number is out of range") from None
    level: list[Any] = [tables]
    for _ in range(_DEPTH_MAX + 1):
        groups = (item.values() if isinstance(item, dict) else item for item in level)
        level = [item for group in groups for item in group if isinstance(item, dict | list)]
    if level:
        raise too_deep
    return tables


def _suggest_syntax_fix(problem: str, text: str) -> str:
    if "\N{NO-BREAK SPACE}" in text:
        return "; replace the file's non-breaking spaces with ordinary ones"
    if "overwrite" in problem:
        return "; set each key once, and put a config's name in quotes if it begins with the name of another"
    if re.search("Unescaped|hex value", problem):
        return "; put a path with backslashes in single quotes"
    return "; put a text in straight quotes" if "Invalid value" in problem else ""
