"""The interface of a parsed schema of any type."""

from collections.abc import Mapping
from typing import Protocol


class InvalidSchema(ValueError):
    """The text is not a valid schema. The message gives the reason."""


class ParsedSchema(Protocol):
    """A valid schema."""

    @property
    def text(self) -> str:
        """The canonical text. Equal texts are the same schema."""
        ...

    @property
    def normalized_text(self) -> str:
        """A text that is also equal for schemas that differ in order or notation only."""
        ...

    @property
    def text_with_references_inlined(self) -> str:
        """The text with the definitions of all referenced schemas."""
        ...

    @property
    def comparable_text(self) -> str:
        """The text by which a lookup without normalization compares schemas."""
        ...

    def text_in_format(self, notation: str) -> str:
        """Return the text in a notation that clients can ask for; an unknown one has no effect."""
        ...

    def find_read_incompatibilities(
        self, writer_schema: ParsedSchema, reader_and_writer_labels: tuple[str, str]
    ) -> list[str]:
        """Return why this schema cannot read all data of another one; empty if it can.

        Args:
            writer_schema: a schema of the same type.
            reader_and_writer_labels: how messages call the two schemas: first this one, then the other one.
        """
        ...


class SchemaParser(Protocol):
    """Parses the schemas of one type."""

    def __call__(self, text: str, references: Mapping[str, str], *, is_new: bool) -> ParsedSchema:
        """Return the parsed schema.

        Args:
            text: the schema's text.
            references: the texts of the schemas that it may use, by their names in it. A schema
                comes after those that it uses itself.
            is_new: check also what the registry tolerates in stored and in imported schemas.

        Raises:
            InvalidSchema: the text is not valid.
        """
        ...
