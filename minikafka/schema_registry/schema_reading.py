"""Parses the schemas of the registry with their references, and compares them by a compatibility level."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from hashlib import sha256
from importlib import import_module
from typing import Any

from msgspec.structs import replace

from minikafka.core.base.extras import install_instruction
from minikafka.schema_registry.errors import RegistryError, invalid_schema
from minikafka.schema_registry.parsed_schema import InvalidSchema, ParsedSchema, SchemaParser
from minikafka.schema_registry.schema_limits import (
    LEVELS_MAX,
    REFERENCED_BYTES_MAX,
    SCHEMA_BYTES_MAX,
    enforce_work_limit,
)
from minikafka.schema_registry.subject_names import SubjectName
lazy from minikafka.schema_registry.records import SchemaReference, StoredSchema
lazy from minikafka.schema_registry.state import RegistryState

_PARSERS = {
    "AVRO": ("avro.avro_schema", "parse_avro_schema"),
    "JSON": ("json.json_schema", "parse_json_schema"),
    "PROTOBUF": ("protobuf.protobuf_schema", "parse_protobuf_schema"),
}
SCHEMA_TYPES = tuple(_PARSERS)
_KEPT_BYTES_MAX = 2 << 20
"""The limit of the texts whose parsed schemas are kept. Their objects lengthen the collector's pauses."""


@contextmanager
def limit_parsing_work(schema: StoredSchema) -> Iterator[None]:
    """Limit the work of a block, and report its InvalidSchema as a RegistryError."""
    try:
        with enforce_work_limit():
            yield
    except InvalidSchema as error:
        message = f"Invalid schema of type {schema.schema_type}, details: {error!s:.2000}"
        raise invalid_schema(message) from None


class SchemaReader:
    """Parses schemas and keeps the results."""

    def __init__(self, state: RegistryState) -> None:
        self.state = state
        self._parsed: dict[object, tuple[ParsedSchema, int]] = {}  # the last used one is last
        self._kept_bytes = 0
        self._digests: dict[tuple[str, int], tuple[StoredSchema, bytes]] = {}

    def parse(self, schema: StoredSchema, *, is_new: bool = False) -> ParsedSchema:
        """Return the parsed schema.

        Raises:
            RegistryError: the schema is not valid, or a reference is missing.
        """
        parser = _load_parser(schema.schema_type)
        references = self.referenced_texts(schema)
        size = sum(map(len, references.values()))
        if size > REFERENCED_BYTES_MAX:
            raise RegistryError(
                42209,
                f"the schemas that this one refers to have {size:,} characters, and the limit "
                f"is {REFERENCED_BYTES_MAX:,}: use fewer references",
            )
        key = (schema.schema_type, schema.schema, tuple(references.items()), is_new)
        if key not in self._parsed:
            size += len(schema.schema) + 100
            while self._parsed and self._kept_bytes + size > _KEPT_BYTES_MAX:
                self._kept_bytes -= self._parsed.pop(next(iter(self._parsed)))[1]
            with limit_parsing_work(schema):
                self._parsed[key] = parser(schema.schema, references, is_new=is_new), size
            self._kept_bytes += size
        # Inserting the entry again marks it as the most recently used.
        parsed, _ = self._parsed[key] = self._parsed.pop(key)
        return parsed

    def canonicalize(
        self, schema: StoredSchema, *, is_new: bool = False, normalize: bool = False
    ) -> tuple[StoredSchema, ParsedSchema]:
        """Return the schema of a request with its canonical text, and the parsed schema.

        A reference to version -1 gets the number of the latest version.
        """
        if (size := len(schema.schema.encode())) > SCHEMA_BYTES_MAX:
            raise RegistryError(
                42209,
                f"the schema is too large: it has {size:,} bytes, and the limit is "
                f"{SCHEMA_BYTES_MAX:,}. Move some of its types to references",
            )
        references = tuple(
            replace(reference, version=self._resolve_reference(schema, reference, include_deleted=not is_new).version)
            for reference in schema.references
        )
        parsed = self.parse(schema, is_new=is_new)
        if normalize:
            references = tuple(
                sorted(set(references), key=lambda reference: (reference.name, reference.subject, reference.version))
            )
        with limit_parsing_work(schema):
            text = parsed.normalized_text if normalize else parsed.text
        return replace(schema, schema=text, references=references), parsed

    def text_in_format(self, schema: StoredSchema, notation: str) -> str:
        """Return the text of a version in the notation of the parameter `format`."""
        if not notation:
            return schema.schema
        parsed = self.parse(schema)
        with limit_parsing_work(schema):
            return parsed.text_in_format(notation)

    def is_equivalent(self, schema: StoredSchema, stored: StoredSchema) -> bool:
        """Return whether a canonical schema defines the same as a version, in another notation."""
        if (schema.schema_type, schema.metadata, schema.rule_set) != (
            stored.schema_type,
            stored.metadata,
            stored.rule_set,
        ):
            return False
        try:
            if stored.references and not schema.references:
                one, other = self.parse(schema), self.parse(stored)
                with limit_parsing_work(schema):
                    return one.text_with_references_inlined == other.text_with_references_inlined
            key = (stored.subject, stored.version)
            if schema.references != stored.references:
                return False
            # An import can put another schema in the place of a removed version.
            if key not in self._digests or self._digests[key][0] is not stored:
                self._digests[key] = stored, self._hash_comparable_text(stored)
            return self._hash_comparable_text(schema) == self._digests[key][1]
        except RegistryError:
            return False  # an imported version need not be valid

    def _hash_comparable_text(self, schema: StoredSchema) -> bytes:
        parsed = self.parse(schema)
        with limit_parsing_work(schema):
            return sha256(parsed.comparable_text.encode()).digest()

    def referenced_texts(self, schema: StoredSchema) -> dict[str, str]:
        """Return the texts of all schemas that one refers to, by their names."""
        texts: dict[str, str] = {}
        self._collect_referenced_texts(schema, texts, set(), 1)
        return texts

    def _collect_referenced_texts(
        self, schema: StoredSchema, texts: dict[str, str], seen: set[str], depth: int
    ) -> None:
        """Add the texts of all schemas that one refers to; those that others need come first."""
        for reference in schema.references:
            if depth > LEVELS_MAX:
                raise invalid_schema(f"the references are nested more than {LEVELS_MAX} levels deep")
            target = self._resolve_reference(schema, reference, include_deleted=True)
            if reference.name not in seen:
                seen.add(reference.name)
                self._collect_referenced_texts(target, texts, seen, depth + 1)
                texts[reference.name] = target.schema

    def _resolve_reference(
        self, schema: StoredSchema, reference: SchemaReference, *, include_deleted: bool
    ) -> StoredSchema:
        subject = SubjectName.parse(schema.subject).qualify_referenced_subject(reference.subject)
        target = self.state.find_version(subject, reference.version, include_deleted=include_deleted)
        if target is None:
            raise invalid_schema(
                f'Invalid schema, details: No schema reference found for subject "{subject}" '
                f"and version {reference.version}"
            )
        return target


def _load_parser(schema_type: str) -> SchemaParser:
    """Return the parser of a type; its module is loaded when the first schema comes."""
    if schema_type not in _PARSERS:
        raise invalid_schema(f"Invalid schema type {schema_type:.100}")
    module, name = _PARSERS[schema_type]
    try:
        parser: SchemaParser = getattr(import_module(f"minikafka.schema_registry.{module}"), name)
    except ImportError as error:
        if schema_type != "PROTOBUF":
            raise
        message = f"Protobuf schemas need another package; {install_instruction('protobuf')}"
        raise invalid_schema(message) from error
    return parser


_LONGEST_TEXT = 10 * 1024


def find_compatibility_violations(
    reader: SchemaReader,
    config: Mapping[str, Any],
    parsed_schema: ParsedSchema,
    schema: StoredSchema,
    earlier_versions: Sequence[StoredSchema],
) -> list[str]:
    """Return the reasons why a new schema is incompatible, or an empty list.

    Args:
        reader: parses the earlier schemas.
        config: the config of the subject.
        parsed_schema: the new schema, parsed.
        schema: the new schema.
        earlier_versions: the schemas to compare with, oldest first.
    """
    level = str(config["compatibilityLevel"]).upper()
    if level == "NONE":
        return []
    if (group := config.get("compatibilityGroup")) is not None:
        value = _metadata_property(schema, group)
        earlier_versions = [version for version in earlier_versions if _metadata_property(version, group) == value]
    compared = earlier_versions if level.endswith("_TRANSITIVE") else earlier_versions[-1:]
    for old in reversed(compared):
        problems = _incompatibilities_with_version(level.partition("_")[0], reader, parsed_schema, schema, old)
        if problems:
            return [*problems, f"{{validateFields: 'false', compatibility: '{level}'}}"]
    return []


def _incompatibilities_with_version(
    direction: str, reader: SchemaReader, parsed_schema: ParsedSchema, schema: StoredSchema, old: StoredSchema
) -> list[str]:
    if old.schema_type != schema.schema_type:
        return ["Incompatible because of different schema type"]
    parsed = reader.parse(old)
    problems: list[str] = []
    if direction in ("FORWARD", "FULL"):
        with limit_parsing_work(schema):
            problems += parsed.find_read_incompatibilities(parsed_schema, ("old", "new"))
    if direction in ("BACKWARD", "FULL"):
        with limit_parsing_work(schema):
            problems += parsed_schema.find_read_incompatibilities(parsed, ("new", "old"))
    problems = [problem[:_LONGEST_TEXT] for problem in problems]
    if problems:
        shown = f"'{old.schema}'"
        if len(old.schema) > _LONGEST_TEXT:
            shown = f"<truncated> '{old.schema[:_LONGEST_TEXT]}...'"
        problems += [f"{{oldSchemaVersion: {old.version}}}", f"{{oldSchema: {shown}}}"]
    return problems


def _metadata_property(schema: StoredSchema, name: str) -> object:
    return ((schema.metadata or {}).get("properties") or {}).get(name)
