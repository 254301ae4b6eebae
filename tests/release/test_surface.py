"""Programs, scripts and HTTP clients that follow the manual of the latest release work with the current version."""

import inspect

import pytest

from minikafka import AsyncCluster, Cluster, Finding, sim
from tests.release.breaks import assert_intended
from tests.release.releases import LATEST
from tests.release.surface import (
    Surface,
    current_surface,
    http_surface,
    read_surface,
    removals,
    surface_text,
)
from tests.support.commands import find_command


@pytest.fixture(scope="module")
def present() -> Surface:
    return current_surface()


def test_what_the_manual_of_the_latest_release_shows_is_still_available(present: Surface) -> None:
    assert_intended("surface", removals(read_surface((LATEST / "surface.txt").read_text("utf-8")), present))


def without_parameter(monkeypatch: pytest.MonkeyPatch, function: object, name: str) -> None:
    signature = inspect.signature(function)
    others = [each for each in signature.parameters.values() if each.name != name]
    monkeypatch.setattr(function, "__signature__", signature.replace(parameters=others), raising=False)


def test_removal_of_a_documented_option_argument_or_member_is_a_difference(
    present: Surface, monkeypatch: pytest.MonkeyPatch
) -> None:
    top = find_command("top")
    monkeypatch.setattr(top, "params", [each for each in top.params if each.name != "once"])
    without_parameter(monkeypatch, Cluster.produce, "headers")
    monkeypatch.delattr(sim.Simulation, "calm")
    assert set(removals(present, current_surface())) == {
        "minikafka top takes --once",
        "Cluster.produce takes headers",
        "sim.Simulation has calm",
        "sim.Simulation.calm takes",
    }


def test_renaming_the_undocumented_members_is_no_difference(present: Surface, monkeypatch: pytest.MonkeyPatch) -> None:
    renamed = 0
    for name, kind in {"AsyncCluster": AsyncCluster, "Finding": Finding, "sim.SimNetwork": sim.SimNetwork}.items():
        for member, value in list(vars(kind).items()):
            if not member.startswith("_") and member not in present[f"{name} has"]:
                monkeypatch.delattr(kind, member)
                monkeypatch.setattr(kind, f"new_{member}", value, raising=False)
                renamed += 1
    assert renamed
    assert current_surface() == present


def test_fields_of_routes_are_compared_but_the_names_of_their_schemas_are_not() -> None:
    def document(schema: str, *fields: str) -> dict[str, object]:
        message = {"content": {"application/json": {"schema": {"$ref": f"#/components/schemas/{schema}"}}}}
        rows = {"type": "array", "items": {"properties": {name: {} for name in fields}}}
        operation = {"parameters": [], "requestBody": message, "responses": {"200": message, "400": {}}}
        return {
            "paths": {"/a": {"post": operation}},
            "components": {"schemas": {schema: {"properties": {"rows": rows}}}},
        }

    old = dict(http_surface(document("Rows", "id", "lag")))
    assert removals(old, dict(http_surface(document("Lines", "id", "lag")))) == {}
    assert list(removals(old, dict(http_surface(document("Rows", "id"))))) == [
        "POST /a takes rows.lag",
        "POST /a has rows.lag",
    ]


def test_public_api_listing_round_trips_through_text() -> None:
    """A written surface is read back whole, long lines included."""
    surface = {"f takes": tuple(f"parameter_{number}=" for number in range(20)), "C has": ()}
    assert read_surface(surface_text(surface)) == surface


@pytest.mark.parametrize(
    ("new", "problems"),
    [
        ("f takes a b=", {}),
        ("f takes a b= c= *d=", {}),
        ("f takes a= b=", {}),
        ("f takes a", {"f takes b": "is gone"}),
        ("f takes a b", {"f takes b": "is required now"}),
        ("f takes a b= c", {"f takes c": "is required now"}),
        ("f takes a c= b=", {"f takes b": "has another position"}),
        ("f takes a *b=", {"f takes b": "has another position"}),
        ("f has a b", {"f takes": "is gone"}),
    ],
)
def test_signature_changes_that_break_existing_calls_are_detected(new: str, problems: dict[str, str]) -> None:
    """A call breaks if a parameter goes, moves or becomes required."""
    assert removals(read_surface("f takes a b="), read_surface(new)) == problems
