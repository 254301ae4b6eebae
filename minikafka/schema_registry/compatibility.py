"""Checks a new schema against the earlier ones of its subject, by the compatibility level."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from minikafka.schema_registry.schema_reading import limited_work

if TYPE_CHECKING:
    from minikafka.schema_registry.parsed_schema import ParsedSchema
    from minikafka.schema_registry.records import StoredSchema
    from minikafka.schema_registry.schema_reading import SchemaReader

__all__ = ["incompatibilities"]

_LONGEST_TEXT = 10 * 1024


def incompatibilities(
    reader: SchemaReader,
    config: Mapping[str, Any],
    new: ParsedSchema,
    schema: StoredSchema,
    earlier: Sequence[StoredSchema],
) -> list[str]:
    """Return why a new schema does not fit; empty if it does.

    Args:
        reader: parses the earlier schemas.
        config: of the subject.
        new: the new schema, parsed.
        schema: the new schema.
        earlier: the schemas to compare with, oldest first.
    """
    level = str(config["compatibilityLevel"]).upper()
    if level == "NONE":
        return []
    if (group := config.get("compatibilityGroup")) is not None:
        value = _property(schema, group)
        earlier = [each for each in earlier if _property(each, group) == value]
    compared = earlier if level.endswith("_TRANSITIVE") else earlier[-1:]
    for old in reversed(compared):
        problems = _problems(level.partition("_")[0], reader, new, schema, old)
        if problems:
            return [*problems, f"{{validateFields: 'false', compatibility: '{level}'}}"]
    return []


def _problems(
    direction: str,
    reader: SchemaReader,
    new: ParsedSchema,
    schema: StoredSchema,
    old: StoredSchema,
) -> list[str]:
    if old.schema_type != schema.schema_type:
        return ["Incompatible because of different schema type"]
    parsed = reader.parse(old)
    problems: list[str] = []
    if direction in ("FORWARD", "FULL"):
        with limited_work(schema):
            problems += parsed.problems_with(new, ("old", "new"))
    if direction in ("BACKWARD", "FULL"):
        with limited_work(schema):
            problems += new.problems_with(parsed, ("new", "old"))
    problems = [each[:_LONGEST_TEXT] for each in problems]
    if problems:
        shown = f"'{old.schema}'"
        if len(old.schema) > _LONGEST_TEXT:
            shown = f"<truncated> '{old.schema[:_LONGEST_TEXT]}...'"
        problems += [f"{{oldSchemaVersion: {old.version}}}", f"{{oldSchema: {shown}}}"]
    return problems


def _property(schema: StoredSchema, name: str) -> object:
    return ((schema.metadata or {}).get("properties") or {}).get(name)
