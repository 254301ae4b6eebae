"""Placeholders such as `{address}` in arguments, variables, files and commands."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches

PLACEHOLDERS = ("address", "addresses", "host", "port", "registry", "http", "dir", "run", "free_port")

# `${name}` belongs to the shell, and `%{name}` to curl.
_NAME = r"(via(?:_port)?:[^{}\s]*|[a-z][a-z_-]*)"
_PLACEHOLDER = re.compile(rf"\{{\{{{_NAME}\}}\}}|(?<![$%{{])\{{{_NAME}\}}", re.IGNORECASE)
_NEAR = 0.8
# An option such as `-c` can also take a path or a port, so code must have a blank or punctuation.
_CODE_OPTION = re.compile(r"(?:-[a-z]*[cepr]|--eval|--print|eval|-command|/c)[ =]", re.IGNORECASE)
_CODE = re.compile(r"""[\s(;'"]""")


def address_placeholder_values(servers: str) -> dict[str, str]:
    """Return the values of the placeholders for brokers.

    >>> address_placeholder_values("a:1,b:2")
    {'address': 'a:1', 'addresses': 'a:1,b:2', 'host': 'a', 'port': '1'}
    """
    address = servers.partition(",")[0].strip()
    host, _, port = address.rpartition(":")  # an IPv6 address keeps its brackets, so `{host}:{port}` is valid
    return {"address": address, "addresses": servers, "host": host, "port": port}


def expand_placeholders(
    text: str,
    values: Mapping[str, str],
    *,
    has_own_braces: bool = False,
    quote: Callable[[str, str], str] = lambda value, _: value,
) -> str:
    """Return a text with the values of its placeholders. `{{name}}` gives `{name}`.

    Args:
        has_own_braces: True for code or a config file, which has braces of its own.
        quote: gets each value and the text before its placeholder, and returns what to insert.

    >>> expand_placeholders("-b {address} ${port} {{dir}} {other}", {"address": "a:1", "port": "1"})
    '-b a:1 ${port} {dir} {other}'
    """

    def substitute_placeholder(match: re.Match[str]) -> str:
        if match[2] in values:
            return quote(values[match[2]], text[: match.start()])
        if match[1] is None:
            return match[0]
        is_known = match[1] in (*PLACEHOLDERS, *values) or ":" in match[1]
        return match[0] if has_own_braces and not is_known else match[0][1:-1]

    return _PLACEHOLDER.sub(substitute_placeholder, text)


def placeholder_names_in(texts: Iterable[str | None]) -> list[str]:
    """Return the names of the placeholders in some texts, each once."""
    matches = (match for text in texts for match in _PLACEHOLDER.finditer(text or ""))
    return list(dict.fromkeys(match[2] for match in matches if match[2]))


def is_placeholder_used(name: str, texts: Iterable[str | None]) -> bool:
    """Return True if one of the texts has the placeholder. `{{name}}` and `${name}` do not count."""
    return name in placeholder_names_in(texts)


def placeholder_warnings(arguments: Sequence[str]) -> Iterator[str]:
    """Yield a sentence for each placeholder in inline code, and for each misspelt placeholder."""
    for previous, text in zip(["", *arguments], arguments, strict=False):
        is_code = _CODE.search(text) and any(map(_CODE_OPTION.match, (f"{previous} ", text)))
        for name in placeholder_names_in([text]):
            if name in (*PLACEHOLDERS, "instance") and is_code:
                yield (
                    f"the placeholder {{{name}}} was replaced in the program's inline code; "
                    f"write {{{{{name}}}}} if the braces belong to the code"
                )
            elif name not in PLACEHOLDERS:
                for near in get_close_matches(name.lower(), PLACEHOLDERS, 1, _NEAR):
                    yield f"the program got {{{name}}} unchanged; the placeholder is {{{near}}}"


def reject_unknown_placeholders(
    text: str, option_name: str, *, has_own_braces: bool = False, known: Sequence[str] = PLACEHOLDERS
) -> None:
    """Refuse a text with an unknown placeholder.

    Args:
        option_name: the option that has the text.
        known: the placeholders that have a value here.
        has_own_braces: True for code or a config file. Such a text is refused only for a name that is
            nearly that of a placeholder, or that is its whole value.

    Raises:
        ValueError: with the nearest placeholder.
    """
    for match in _PLACEHOLDER.finditer(text):
        name = match[2]
        if name is None or name in known:
            continue
        near = get_close_matches(name.lower(), known, 1, _NEAR)
        if has_own_braces and not near and not re.fullmatch(rf"([\w.-]+=)?\{{{name}\}}", text):
            continue
        names = near or known
        offered = ", ".join(f"{{{candidate}}}" for candidate in names)
        raise ValueError(
            f"{option_name} has the unknown placeholder {{{name}}}: use {offered}, "
            f"or write {{{{{name}}}}} to keep the braces"
        )
