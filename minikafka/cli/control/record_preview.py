"""The beginning of a record's key or value, for a table."""

from collections.abc import Mapping

from minikafka.core.base.words import escape_control_characters

_SHOWN_CHARACTERS_MAX = 32


def preview(data: str | Mapping[str, str] | None) -> str:
    """Return a short text without control characters for a key or a value in the JSON of the HTTP API."""
    if data is None:
        return "null"
    text = data if isinstance(data, str) else f"base64 {data['base64']}"
    text = escape_control_characters(text[: _SHOWN_CHARACTERS_MAX + 1])
    return text if len(text) <= _SHOWN_CHARACTERS_MAX else f"{text[: _SHOWN_CHARACTERS_MAX - 1]}…"
