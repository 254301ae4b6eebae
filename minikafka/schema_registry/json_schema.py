"""JSON schemas in the registry."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

import msgspec

from minikafka.schema_registry.json_changes import forbidden_changes
from minikafka.schema_registry.json_types import JsonDocuments

if TYPE_CHECKING:
    from minikafka.schema_registry.parsed_schema import ParsedSchema

__all__ = ["JsonSchema", "parse_json_schema"]


def parse_json_schema(
    text: str, references: Mapping[str, str], *, is_new: bool = True
) -> JsonSchema:
    """Return the parsed schema; see `SchemaParser`."""
    return JsonSchema(JsonDocuments(text, references, strict=is_new))


class JsonSchema:
    """A JSON schema and the schemas that it refers to."""

    def __init__(self, documents: JsonDocuments) -> None:
        self._documents = documents

    @property
    def text(self) -> str:
        """The text without spaces."""
        return msgspec.json.encode(self._documents.root).decode()

    @property
    def normal_text(self) -> str:
        """The text with sorted names."""
        return msgspec.json.encode(self._documents.root, order="sorted").decode()

    whole_text = text
    comparable_text = text

    def text_in(self, notation: str) -> str:
        """Return the text; JSON schemas have one notation."""
        return self.text

    def problems_with(self, written: ParsedSchema, names: tuple[str, str]) -> list[str]:
        """Return why this schema cannot read all data of another one; see `ParsedSchema`."""
        assert isinstance(written, JsonSchema)
        reader, writer = names
        return [
            f'{{errorType:"{kind}", description:"the {reader} schema forbids values of the '
            f"{writer} one at path '{path}'\"}}"
            for kind, path in forbidden_changes(written._documents, self._documents)
        ]
