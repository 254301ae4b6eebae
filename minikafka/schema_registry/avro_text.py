"""Writes Avro types as JSON, in the notation of Avro's Java library.

Equal schemas get equal texts, so that a client can register a schema again with other spaces or
another order of attributes. A named type is defined at its first occurrence; later occurrences
have only its name.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec

from minikafka.schema_registry.avro_types import AvroField, AvroType

__all__ = ["avro_text"]


def avro_text(kind: AvroType, defined: Iterable[str] = (), *, in_order: bool = False) -> str:
    """Return the canonical text of a type.

    Args:
        kind: the type.
        defined: full names that are defined elsewhere.
        in_order: sort aliases and properties, so that their order does not matter.
    """
    return msgspec.json.encode(_Writer(set(defined), in_order).type_node(kind, "")).decode()


class _Writer:
    def __init__(self, defined: set[str], in_order: bool) -> None:
        self._defined = defined
        self._in_order = in_order

    def type_node(self, kind: AvroType, namespace: str) -> Any:
        """Return the JSON node of a type inside a namespace."""
        if not kind.name:
            return self._unnamed(kind, namespace)
        if kind.name in self._defined:
            return kind.short_name if kind.namespace == namespace else kind.name
        self._defined.add(kind.name)
        node: dict[str, Any] = {"type": kind.kind, "name": kind.short_name}
        if kind.namespace != namespace:
            node["namespace"] = kind.namespace
        if kind.doc is not None:
            node["doc"] = kind.doc
        if kind.kind == "enum":
            node["symbols"] = kind.symbols
        elif kind.kind == "fixed":
            node["size"] = kind.size
        else:
            node["fields"] = [self._field(each, kind.namespace) for each in kind.fields]
        if kind.default is not None:
            node["default"] = kind.default
        node |= self._properties(kind.properties)
        if kind.aliases:
            node["aliases"] = [
                _relative(each, kind.namespace) for each in self._sorted(kind.aliases)
            ]
        return node

    def _unnamed(self, kind: AvroType, namespace: str) -> Any:
        if kind.kind == "union":
            return [self.type_node(part, namespace) for part in kind.parts]
        properties = self._properties(kind.properties)
        if kind.parts:
            part = "items" if kind.kind == "array" else "values"
            return {
                "type": kind.kind,
                part: self.type_node(kind.parts[0], namespace),
                **properties,
            }
        return {"type": kind.kind, **properties} if properties else kind.kind

    def _field(self, field: AvroField, namespace: str) -> dict[str, Any]:
        node: dict[str, Any] = {
            "name": field.name,
            "type": self.type_node(field.type, namespace),
        }
        if field.doc is not None:
            node["doc"] = field.doc
        if field.default is not msgspec.UNSET:
            node["default"] = field.default
        if field.order != "ascending":
            node["order"] = field.order
        if field.aliases:
            node["aliases"] = self._sorted(field.aliases)
        return {**node, **self._properties(field.properties)}

    def _sorted(self, names: tuple[str, ...]) -> Sequence[str]:
        return sorted(names) if self._in_order else names

    def _properties(self, properties: Mapping[str, Any]) -> Mapping[str, Any]:
        return dict(sorted(properties.items())) if self._in_order else properties


def _relative(name: str, namespace: str) -> str:
    """Return an alias without its namespace, if that is `namespace`."""
    is_near = namespace and name.rpartition(".")[0] == namespace
    return name[len(namespace) + 1 :] if is_near else name
