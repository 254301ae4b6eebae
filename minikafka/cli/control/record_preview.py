"""The beginning of a record's key or value, for a table."""

from minikafka.core.base.words import escape_control_characters
from minikafka.http.struct_parts import encode_bytes_for_json

_SHOWN_CHARACTERS_MAX = 32


def preview(data: str | bytes | None) -> str:
    """Return a short text without control characters for a key, a value or a name."""
    if data is None:
        return "null"
    shown = data if isinstance(data, str) else encode_bytes_for_json(data)
    text = shown if isinstance(shown, str) else f"base64 {shown['base64']}"
    text = escape_control_characters(text[: _SHOWN_CHARACTERS_MAX + 1])
    return text if len(text) <= _SHOWN_CHARACTERS_MAX else f"{text[: _SHOWN_CHARACTERS_MAX - 1]}…"
