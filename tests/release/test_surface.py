"""Programs, scripts and HTTP clients written for a release work with the current version."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.release.releases import recordings
from tests.release.surface import current_surface, read_surface, removals, surface_text

RELEASED = recordings("surface.txt")


@pytest.mark.parametrize("released", RELEASED.values(), ids=list(RELEASED))
def test_public_api_of_earlier_releases_is_still_available(released: Path) -> None:
    """No name, parameter, option, route or field is gone; docs/maintainers/maintaining.md has the steps."""
    assert removals(read_surface(released.read_text("utf-8")), current_surface()) == []


def test_public_api_listing_round_trips_through_text() -> None:
    """A written surface is read back whole, long lines included."""
    surface = {"f takes": tuple(f"parameter_{number}=" for number in range(20)), "C has": ()}
    assert read_surface(surface_text(surface)) == surface


@pytest.mark.parametrize(
    ("new", "problems"),
    [
        ("f takes a b=", []),
        ("f takes a b= c= *d=", []),
        ("f takes a= b=", []),
        ("f takes a", ["f takes b: gone"]),
        ("f takes a b", ["f takes b: required now"]),
        ("f takes a b= c", ["f takes c: required now"]),
        ("f takes a c= b=", ["f takes b: another position"]),
        ("f takes a *b=", ["f takes b: another position"]),
        ("f has a b", ["f takes: gone"]),
    ],
)
def test_signature_changes_that_break_existing_calls_are_detected(new: str, problems: list[str]) -> None:
    """A call breaks if a parameter goes, moves or becomes required."""
    assert removals(read_surface("f takes a b="), read_surface(new)) == problems


def test_removed_public_api_member_is_detected() -> None:
    """New members do no harm; missing ones do."""
    assert removals(read_surface("C has a b"), read_surface("C has b c")) == ["C has a: gone"]
