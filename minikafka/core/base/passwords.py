"""Keeps the passwords of a check, an experiment or a service out of verdicts, reports and errors."""

import re
from collections.abc import Callable, Collection, Iterable
from itertools import pairwise
from typing import Any

MASK = "***"
LITERAL_LENGTH_MIN = 6
"""A shorter password, such as `app`, is probably also an ordinary word or a part of a result."""

_NAME = (
    r"[\w.-]*(?:password|passwd|pwd|secret|token|api[_-]?key|credentials?|(?<![a-z])pass"
    r"|[_.-]auth|user[_.-]info|cookie)"
)
_NAME_OR_KEY = rf"{_NAME}(?:[_.-](?:access[_.-])?key)?"
_TOML_TEXT = r"""(?P<quote>"{3}|'{3}|["'])(?P<secret>(?:\\.|[^\\])+?)(?P=quote)"""
_VALUE = r"""(?:\\?(?P<quote>["']))?(?P<secret>(?(quote)[^"'\n]+?(?=\\?["']|$)|[^\s"'&;]+))"""
_FORMS = [
    re.compile(pattern, re.IGNORECASE | re.MULTILINE)
    for pattern in (
        r"://[^\s:/@]*:(?P<secret>[^\s/]+)@",
        r"://[^\s:/@{]*:(?!\d+/)(?P<secret>[^\s@]+)@",
        r"(?<![\w.-])[\w.-]+:(?P<secret>[^\s@]+)@(?:tcp|unix)\(",
        r"authorization[=:] ?(?:[a-z][\w-]* (?!-))?(?P<secret>[^\s\"']+)",
        rf"[\"']{_NAME}\\?[\"'] *: *" + _VALUE,
        rf"(?<![\w.-]){_NAME_OR_KEY}=" + _VALUE,
        rf"(?<![\w.-])(?:{_NAME}|[\w.]*(?:jaas\.config|keystore\.key))(?:[\"'] *| +)= *" + _TOML_TEXT,
        rf"(?<![\w.-])-{_NAME_OR_KEY} " + _VALUE,
        r"\bredis-cli\b[^|;&\n]* -a " + _VALUE,
        r"\b(?:mysql|mariadb)\b[^|;&\n]* -p" + _VALUE,
        r"\bcurl\b[^|;&\n]* (?:-u|--user) [\"']?[^\s:]*:" + _VALUE,
    )
]
_PLACEHOLDER = re.compile(r"\{[a-z_]+(?:[:%][^{}\s]*)?\}")
_HARMLESS = re.compile(r"true|false|\d{0,3}|\{dir\}/[\w./-]*|\w+://\{[^{}]*\}|[\W_]*", re.IGNORECASE)
_WHOLE_VARIABLE = re.compile(rf"(?:{_NAME_OR_KEY}|.*keystore\.key)=(.+)", re.IGNORECASE | re.DOTALL)
_OPTION = re.compile(rf"-{_NAME_OR_KEY}", re.IGNORECASE)
_SHELL_VARIABLE = re.compile(r"\$(?:[A-Z_][A-Z0-9_]*|[{(].*|env:\w+)")
"""A password can begin with a dollar sign, too."""


def make_password_masker(words: Iterable[str]) -> Callable[[str], str]:
    """Return a function that replaces the passwords in a text with `***`.

    It knows the usual forms, such as URLs and `PGPASSWORD=…`. It also replaces the passwords of
    `words` wherever else they appear, for example in an error message of the program.

    >>> make_password_masker(["URL=redis://:hunter22@db"])("redis://:hunter22@db refuses hunter22")
    'redis://:***@db refuses ***'
    """
    words = list(words)
    line = " ".join(words)
    secrets = [match[1] for match in map(_WHOLE_VARIABLE.fullmatch, words) if match]
    # An argument is a password as a whole, even with characters that would end one in a shell's line.
    secrets += [value for option, value in pairwise(words) if _OPTION.fullmatch(option) and not value.startswith("--")]
    secrets += [match["secret"] for form in _FORMS for match in form.finditer(line)]
    literals = [
        re.compile(rf"(?<!\w)(?P<secret>{re.escape(secret)})(?!\w|://)")
        for secret in sorted(secrets, key=len, reverse=True)
        if len(secret) >= LITERAL_LENGTH_MIN
    ]

    def mask(text: str) -> str:
        for form in (*literals, *_FORMS):
            text = form.sub(_mask_match, text)
        return text

    return mask


def make_value_masker(pairs: Iterable[str], harmless: Collection[str] = ()) -> Callable[[str], str]:
    """Return a function that hides the values of `NAME=VALUE` pairs, whatever their form.

    Only placeholders, paths in `{dir}`, booleans, small numbers and the `harmless` values stay.

    >>> mask = make_value_masker(["LICENCE=a1b2c3d4", "BROKER={address}"])
    >>> mask("LICENCE=a1b2c3d4"), mask("BROKER={address}"), mask("a1b2c3d4 has expired")
    ('LICENCE=***', 'BROKER={address}', '*** has expired')
    """
    replacements = {}
    for pair in pairs:
        name, _, value = pair.partition("=")
        parts = _PLACEHOLDER.split(value)
        if value in harmless or any(map(_HARMLESS.fullmatch, (value, "".join(parts)))):
            continue
        replacements[pair] = f"{name}={MASK}"
        # The program prints a value with its placeholders filled in, and line by line.
        lines = (line for part in parts for line in part.splitlines())
        replacements |= {line: MASK for line in lines if len(line) >= LITERAL_LENGTH_MIN}

    def mask(text: str) -> str:
        for secret in sorted(replacements, key=len, reverse=True):
            text = text.replace(secret, replacements[secret])
        return text

    return mask


def mask_passwords_in_json(data: Any, mask: Callable[[str], str]) -> Any:
    """Return the data of a JSON file without passwords: in its texts, and as values of their keys."""
    if isinstance(data, dict):
        is_secret = {key for key in data if _WHOLE_VARIABLE.fullmatch(f"{key}=x")}
        return {
            key: MASK if key in is_secret and isinstance(value, str) else mask_passwords_in_json(value, mask)
            for key, value in data.items()
        }
    if isinstance(data, list | tuple):
        return [mask_passwords_in_json(item, mask) for item in data]
    return mask(data) if isinstance(data, str) else data


def _mask_match(match: re.Match[str]) -> str:
    if _SHELL_VARIABLE.fullmatch(match["secret"]):
        return match[0]
    start, end = (index - match.start() for index in match.span("secret"))
    return match[0][:start] + MASK + match[0][end:]
