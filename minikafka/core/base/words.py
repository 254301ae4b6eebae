"""Formats counts, lists and user-supplied text for messages and reports."""

import re
from collections.abc import Collection, Iterable, Sequence

# All control characters but the tab, those that change the direction of text, and surrogates.
_CONTROL = "[\x00-\x08\x0a-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]"
_CLASSIC_MEMBER_ID = r".*[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_NAMED_MAX = 2
_WORD_CHARACTERS_MAX = 500
_MESSAGE_CHARACTERS_MAX = 4_000
_BASE64_UUID = r"[\w+/-]{22}"


def format_count(count: int, noun: str) -> str:
    """Return a number with its noun: `1 record`, `1,234 records`."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def format_list(items: Iterable[object], conjunction: str = "and") -> str:
    """Return `a, b and c`; an empty text if there are no items."""
    *others, last = [str(item) for item in items] or [""]
    return f"{', '.join(others)} {conjunction} {last}" if others else last


def name_some(names: Sequence[str]) -> str:
    """Return a list of a few names, with the number of the others."""
    if len(names) > _NAMED_MAX + 1:
        names = [*names[:_NAMED_MAX], f"{len(names) - _NAMED_MAX} more"]
    return format_list(names)


def format_offsets(start: int, end: int) -> str:
    """Return a range whose end is exclusive: `offset 4`, `offsets 4 to 6`."""
    return f"offset {start}" if end - start == 1 else f"offsets {start} to {end - 1}"


def short_member_id(member_id: str) -> str:
    """Return the start of the random part of a member id.

    The id of a classic member ends with a UUID. Other members choose their own ids.

    >>> short_member_id("app-fbca1790-87a5-4755-b7de-7e60ed920de5"), short_member_id("Xq3BdR0yQfWm1pZs9c4Hkg")
    ('fbca1790', 'Xq3BdR0y')
    """
    if re.fullmatch(_CLASSIC_MEMBER_ID, member_id, re.DOTALL):
        return member_id[-36:-28]
    return member_id[:8] if re.fullmatch(_BASE64_UUID, member_id) else member_id


def format_client(client_id: str | None) -> str:
    """Return `client shop`, or `a client without an id`."""
    return f"client {client_id}" if client_id else "a client without an id"


def format_member(client_id: str | None, member_id: str) -> str:
    """Return the name of a group member in reports and events: `rdkafka (fbca1790)`."""
    return f"{client_id} ({short_member_id(member_id)})" if client_id else short_member_id(member_id)


def without_colours(text: str) -> str:
    r"""Remove the sequences with which a program colours its output.

    >>> without_colours("\x1b[31merror\x1b[0m")
    'error'
    """
    return re.sub(r"\x1b\[[0-9;]*m", "", text)


def escape_control_characters(text: str) -> str:
    r"""Escape control characters, which could change the terminal or split a line.

    >>> escape_control_characters("a\n")
    'a\\n'
    """
    if text.isprintable():
        return text
    return re.sub(_CONTROL, lambda match: ascii(match[0])[1:-1], text)


def truncate_lines(lines: Sequence[str], lines_max: int) -> list[str]:
    """Return the lines, with the number of those that are left out if there are too many.

    >>> truncate_lines(["a", "b", "c"], 2)
    ['a', '… 2 more lines']
    """
    if len(lines) <= lines_max:
        return list(lines)
    return [*lines[: lines_max - 1], f"… {len(lines) - lines_max + 1} more lines"]


def label_causes(causes: Sequence[str], doubts: Sequence[str]) -> list[str]:
    """Return a line for each likely cause, and one for the first reason for which there may be more.

    >>> label_causes(["a login failed"], ["no broker is running", "orders-0 has no leader"])
    ['Likely cause: a login failed', 'Likely causes may be missing, because no broker is running']
    """
    lines = [f"Likely cause: {cause}" for cause in causes]
    return [*lines, f"Likely causes may be missing, because {doubts[0]}"] if doubts else lines


def shorten_message(text: str) -> str:
    """Leave out the middle of a huge word or text, which is the echo of a wrong value.

    >>> len(shorten_message("no version " + "9" * 10**6)), len(shorten_message("a b " * 10**6))
    (132, 801)
    """
    if len(text) > _WORD_CHARACTERS_MAX:
        words = text.split(" ")
        text = " ".join(f"{word[:80]}…{word[-40:]}" if len(word) > _WORD_CHARACTERS_MAX else word for word in words)
    return f"{text[:400]}…{text[-400:]}" if len(text) > _MESSAGE_CHARACTERS_MAX else text


def name_node(node: int | None, controllers: Collection[int]) -> str:
    """Return `broker 1`, or `controller 4` for one of the dedicated `controllers`."""
    return f"{'controller' if node in controllers else 'broker'} {node}"


def name_controller_role(controllers: Collection[int]) -> str:
    """Return the words for the leader of the metadata quorum, which must differ from those for dedicated `controllers`."""
    return "the active controller" if controllers else "the controller"
