"""Avro schemas in the registry: their canonical text and their compatibility.

The rules are those of schema resolution in the Avro specification. Counterparts:
org.apache.avro.SchemaCompatibility, io.confluent.kafka.schemaregistry.avro.AvroSchema.

The canonical text is JSON in the notation of Avro's Java library.

Equal schemas get equal texts, so that a client can register a schema again with other spaces or
another order of attributes. A named type is defined at its first occurrence; later occurrences
have only its name.
"""

from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any

import msgspec

from minikafka.schema_registry.avro.avro_types import PRIMITIVES, AvroField, AvroType, AvroTypes, parse_avro
from minikafka.schema_registry.parsed_schema import ParsedSchema
from minikafka.schema_registry.schema_limits import (
    PATH_LENGTH_MAX,
    IncompatibilitySearch,
    TypePair,
    check_depth,
    collect_nested_incompatibilities,
    count_toward_work_limit,
    parse_json,
)

# The types that a reader of each type accepts, besides its own.
_PROMOTED: Mapping[str, tuple[str, ...]] = {
    "long": ("int",),
    "float": ("int", "long"),
    "double": ("int", "long", "float"),
    "bytes": ("string",),
    "string": ("bytes",),
}


def format_avro_schema(avro_type: AvroType, defined_names: Iterable[str] = (), *, sort_attributes: bool = False) -> str:
    """Return the canonical text of a type.

    Args:
        avro_type: the type.
        defined_names: full names that are defined elsewhere.
        sort_attributes: sort aliases and properties, so that their order does not matter.
    """
    return msgspec.json.encode(
        _AvroJsonWriter(set(defined_names), sort_attributes).type_to_json(avro_type, "", 0)
    ).decode()


class _AvroJsonWriter:
    def __init__(self, defined: set[str], in_order: bool) -> None:
        self._defined = defined
        self._in_order = in_order

    def type_to_json(self, avro_type: AvroType, namespace: str, depth: int) -> Any:
        """Return the JSON node of a type inside a namespace."""
        check_depth(depth)
        count_toward_work_limit(4 + len(avro_type.name) // 20)
        if not avro_type.name:
            return self._unnamed_type_to_json(avro_type, namespace, depth + 1)
        if avro_type.name in self._defined:
            is_unambiguous = avro_type.namespace == namespace and avro_type.short_name not in PRIMITIVES
            return avro_type.short_name if is_unambiguous else avro_type.name
        self._defined.add(avro_type.name)
        node: dict[str, Any] = {"type": avro_type.kind, "name": avro_type.short_name}
        if avro_type.namespace != namespace:
            node["namespace"] = avro_type.namespace
        if avro_type.doc is not None:
            node["doc"] = avro_type.doc
        if avro_type.kind == "enum":
            node["symbols"] = avro_type.symbols
        elif avro_type.kind == "fixed":
            node["size"] = avro_type.size
        else:
            node["fields"] = [self._field_to_json(field, avro_type.namespace, depth + 1) for field in avro_type.fields]
        if avro_type.default is not None:
            node["default"] = avro_type.default
        node |= self._normalize_properties(avro_type.properties)
        if avro_type.aliases:
            node["aliases"] = [
                _relative_alias(alias, avro_type.namespace) for alias in self._normalize_aliases(avro_type.aliases)
            ]
        return node

    def _unnamed_type_to_json(self, avro_type: AvroType, namespace: str, depth: int) -> Any:
        if avro_type.kind == "union":
            return [self.type_to_json(part, namespace, depth) for part in avro_type.parts]
        properties = self._normalize_properties(avro_type.properties)
        if avro_type.parts:
            part = "items" if avro_type.kind == "array" else "values"
            return {"type": avro_type.kind, part: self.type_to_json(avro_type.parts[0], namespace, depth), **properties}
        return {"type": avro_type.kind, **properties} if properties else avro_type.kind

    def _field_to_json(self, field: AvroField, namespace: str, depth: int) -> dict[str, Any]:
        node: dict[str, Any] = {"name": field.name, "type": self.type_to_json(field.type, namespace, depth)}
        if field.doc is not None:
            node["doc"] = field.doc
        if field.default is not msgspec.UNSET:
            node["default"] = self._normalize_value(field.default)
            if self._in_order and field.type.kind in ("float", "double"):
                node["default"] = _as_float(field.default)
        if field.order != "ascending":
            node["order"] = field.order
        if field.aliases:
            node["aliases"] = self._normalize_aliases(field.aliases)
        return {**node, **self._normalize_properties(field.properties)}

    def _normalize_aliases(self, names: tuple[str, ...]) -> Sequence[str]:
        return sorted(names) if self._in_order else names

    def _normalize_properties(self, properties: Mapping[str, Any]) -> Mapping[str, Any]:
        ordered: Mapping[str, Any] = self._normalize_value(properties) if properties else properties
        return ordered

    def _normalize_value(self, value: Any) -> Any:
        return msgspec.to_builtins(value, order="sorted") if self._in_order else value


def _as_float(value: Any) -> Any:
    return float(value) if type(value) is int and abs(value) < 2**53 else value


def _relative_alias(name: str, namespace: str) -> str:
    """Return an alias without its namespace, if that is `namespace`."""
    is_same_namespace = namespace and name.rpartition(".")[0] == namespace
    if namespace and "." not in name:
        return f".{name}"  # the alias has no namespace
    return name[len(namespace) + 1 :] if is_same_namespace else name


def parse_avro_schema(text: str, references: Mapping[str, str], *, is_new: bool) -> AvroSchema:
    """Return the parsed schema; see `SchemaParser`."""
    known: AvroTypes = {}
    for referenced in references.values():
        parse_avro(referenced, known, is_new=False)
    defined = tuple(known)
    schema = AvroSchema(parse_avro(text, known, is_new=is_new), defined)
    parse_json(schema.text)  # definitions move to their first use, which can be nested deeper
    return schema


class AvroSchema:
    """An Avro schema.

    Args:
        root: its type.
        defined: full names that its references define.
    """

    def __init__(self, root: AvroType, defined: tuple[str, ...]) -> None:
        self.root = root
        self._defined = defined

    @cached_property
    def text(self) -> str:
        """The canonical text."""
        return format_avro_schema(self.root, self._defined)

    @cached_property
    def normalized_text(self) -> str:
        """The text with sorted aliases and properties."""
        return format_avro_schema(self.root, self._defined, sort_attributes=True)

    @cached_property
    def text_with_references_inlined(self) -> str:
        """The text with all definitions."""
        return format_avro_schema(self.root)

    @property
    def comparable_text(self) -> str:
        """The normal text: Avro's library ignores the order of aliases and properties."""
        return self.normalized_text

    def text_in_format(self, notation: str) -> str:
        """Return the text; with all definitions if the notation is "resolved"."""
        return self.text_with_references_inlined if notation == "resolved" else self.text

    def find_read_incompatibilities(
        self, writer_schema: ParsedSchema, reader_and_writer_labels: tuple[str, str]
    ) -> list[str]:
        """Return why this schema cannot read all data of another one; see `ParsedSchema`."""
        assert isinstance(writer_schema, AvroSchema)
        return [
            f"{{errorType:'{problem.kind}', description:'{problem.sentence}', additionalInfo:'{problem.detail}'}}"
            for problem in collect_nested_incompatibilities(
                _CompatibilityCheck(*reader_and_writer_labels).find_incompatibilities,
                TypePair(self.root, writer_schema.root, ""),
            )
        ]


class _Problem(msgspec.Struct, frozen=True):
    kind: str
    sentence: str
    detail: str


class _CompatibilityCheck:
    """Compares the types of a reader and a writer. The context of a pair is its path."""

    def __init__(self, reader_name: str, writer_name: str) -> None:
        self._reader = reader_name
        self._writer = writer_name
        self._branches: dict[int, dict[str, list[AvroType]]] = {}

    def find_incompatibilities(self, pair: TypePair) -> IncompatibilitySearch:
        """Yield why the first type cannot read all data of the other one."""
        reader = pair.one
        writer = pair.other
        path = pair.context[:PATH_LENGTH_MAX]
        shown_path = path or "/"
        if writer.kind == "union":
            yield from self._compare_branches(reader, writer, path)
        elif reader.kind == "union":
            if not (yield from self._union_can_read(reader, writer, path)):
                yield self._missing_branch_problem(writer, shown_path)
        elif reader.kind != writer.kind:
            if writer.kind not in _PROMOTED.get(reader.kind, ()):
                yield _Problem(
                    "TYPE_MISMATCH",
                    f"The type (path '{shown_path}') of a field in the {self._reader} schema does not match with "
                    f"the {self._writer} schema",
                    f"reader type: {reader.kind.upper()} not compatible with writer type: {writer.kind.upper()}",
                )
        elif reader.kind in ("array", "map"):
            part = "items" if reader.kind == "array" else "values"
            yield from _compare_inner_types(reader.parts[0], writer.parts[0], f"{path}/{part}")
        elif reader.name:
            yield from self._compare_named_types(reader, writer, path)
            fields = {field.name: field for field in writer.fields}
            for number, field in enumerate(reader.fields):
                yield from self._compare_field(field, fields, f"{path}/fields/{number}")

    def _union_can_read(self, union: AvroType, writer: AvroType, path: str) -> Generator[Any, Any, bool]:
        """Return True if a branch reads the type. A named type is tried only if its name fits."""
        by_name = self._branches.get(id(union))
        if by_name is None:
            by_name = self._branches[id(union)] = {}
            for branch in union.parts:
                count_toward_work_limit(2 + len(branch.aliases))
                for name in (f".{branch.name}", branch.short_name, *branch.aliases):
                    by_name.setdefault(name, []).append(branch)
        # The same full name comes first: types of many namespaces can have one short name.
        for name in (f".{writer.name}", writer.short_name, writer.name):
            for branch in by_name.get(name, ()):
                if not (yield TypePair(branch, writer, path)):
                    return True
        return False

    def _compare_branches(self, reader: AvroType, writer: AvroType, path: str) -> IncompatibilitySearch:
        for number, branch in enumerate(writer.parts):
            if reader.kind != "union":
                yield from _compare_inner_types(reader, branch, path)
            elif (yield TypePair(reader, branch, path)):
                yield self._missing_branch_problem(branch, f"{path}/{number}")

    def _missing_branch_problem(self, written: AvroType, path: str) -> _Problem:
        return _Problem(
            "MISSING_UNION_BRANCH",
            f"The {self._reader} schema is missing a type inside a union field at path '{path}' in "
            f"the {self._writer} schema",
            f"reader union lacking writer type: {written.kind.upper()}",
        )

    def _compare_named_types(self, reader: AvroType, writer: AvroType, path: str) -> Iterator[_Problem]:
        count_toward_work_limit(len(reader.symbols) + len(writer.symbols) + len(writer.fields) + len(reader.aliases))
        if reader.short_name != writer.short_name and writer.name not in reader.aliases:
            yield _Problem(
                "NAME_MISMATCH", f"The name of the schema has changed (path '{path}/name')", f"expected: {writer.name}"
            )
        if reader.kind == "fixed" and reader.size != writer.size:
            yield _Problem(
                "FIXED_SIZE_MISMATCH",
                f"The size of FIXED type field at path '{path}/size' in the {self._reader} schema does not "
                f"match with the {self._writer} schema",
                f"expected: {writer.size}, found: {reader.size}",
            )
        missing = sorted(set(writer.symbols) - set(reader.symbols))
        if missing and reader.default is None:
            listed = f"[{', '.join(missing)}]"
            yield _Problem(
                "MISSING_ENUM_SYMBOLS",
                f"The {self._reader} schema is missing enum symbols '{listed}' at path '{path}/symbols' in "
                f"the {self._writer} schema",
                listed,
            )

    def _compare_field(self, field: AvroField, written: Mapping[str, AvroField], path: str) -> IncompatibilitySearch:
        names = (field.name, *field.aliases)
        count_toward_work_limit(1 + len(names))
        other = next((written[name] for name in names if name in written), None)
        if other is not None:
            yield from _compare_inner_types(field.type, other.type, f"{path}/type")
        elif field.default is msgspec.UNSET:
            yield _Problem(
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                f"The field '{field.name}' at path '{path}' in the {self._reader} schema has no default value "
                f"and is missing in the {self._writer} schema",
                field.name,
            )


def _compare_inner_types(reader: AvroType, writer: AvroType, path: str) -> IncompatibilitySearch:
    """Yield the problems of two inner types."""
    for problem in (yield TypePair(reader, writer, path)):  # noqa: UP028 - a list has no `send`
        yield problem
