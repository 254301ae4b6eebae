"""The OpenAPI document is complete and valid."""

from typing import Any

import pytest

from minikafka.http.openapi import describe_api, possible_statuses
from minikafka.http.routes.route_table import ROUTES

DOCUMENT = describe_api(ROUTES)


def references(value: Any) -> list[str]:
    """Return every reference anywhere in a document."""
    if isinstance(value, dict):
        found = [value["$ref"]] if "$ref" in value else []
        return found + [*references(part) for part in value.values()]
    if isinstance(value, list | tuple):
        return [*references(part) for part in value]
    return []


def test_every_route_is_described_once() -> None:
    """The document has every route and nothing else."""
    described = [(method.upper(), path) for path, operations in DOCUMENT["paths"].items() for method in operations]
    assert sorted(described) == sorted((each.method, each.path) for each in ROUTES)
    assert len(set(described)) == len(ROUTES)


def test_operation_ids_are_unique_identifiers() -> None:
    """Generated clients have a function for each name."""
    names = [each.name for each in ROUTES]
    assert len(set(names)) == len(names)
    assert all(name.isidentifier() for name in names)


def test_every_referenced_openapi_schema_is_defined_and_every_defined_one_is_referenced() -> None:
    used = {each.removeprefix("#/components/schemas/") for each in references(DOCUMENT)}
    assert used == set(DOCUMENT["components"]["schemas"])


@pytest.mark.wide
@pytest.mark.parametrize("route", ROUTES, ids=lambda route: route.name)
def test_operation_documents_its_parameters_statuses_and_formats(route: Any) -> None:
    operation = DOCUMENT["paths"][route.path][route.method.lower()]
    in_path = [each["name"] for each in operation["parameters"] if each["in"] == "path"]
    assert all(f"{{{name}}}" in route.path for name in in_path)
    assert len(in_path) == route.path.count("{")
    assert list(operation["responses"]) == [str(status) for status in possible_statuses(route)]
    assert all(each["description"] for each in operation["responses"].values())
    assert operation["summary"].endswith(".")
    if route.kind == "data":
        content = operation["responses"][str(route.status)]["content"]
        assert list(content) == ["application/json", "application/msgpack"]
    assert ("requestBody" in operation) == (route.body is not None)


def test_schemas_have_consistent_required_fields_and_defaults() -> None:
    for name, schema in DOCUMENT["components"]["schemas"].items():
        if "properties" in schema:
            assert set(schema.get("required", ())) <= set(schema["properties"]), name
            for each in schema["properties"].values():
                if "minimum" in each:
                    assert each["minimum"] <= each.get("default", each["minimum"])
                    assert each.get("default", each["maximum"]) <= each["maximum"]
