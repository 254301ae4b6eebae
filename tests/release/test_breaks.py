"""Each intended difference from the latest release has a row, and each row has an entry in the changelog."""

import tomllib

import pytest

from tests.house.tree import ROOT
from tests.release.breaks import complaints, read_rows, wrong_rows

CHANGELOG = """# Changelog

## [Unreleased]

### Changed

- **`up` has no
  `--set`.** Use `--config`.
- **`up` listens on one address.**

### Fixed

- **A fix.**

## 0.1.0

### Changed

- **An old change.**
"""


def test_each_row_names_an_entry_of_the_changelog() -> None:
    wrong = wrong_rows(read_rows(), (ROOT / "CHANGELOG.md").read_text("utf-8"))
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("title", ["TITLE", "", "`up`", "A fix", "An old change", "Use `--config`"])
def test_row_must_name_exactly_one_unreleased_change(title: str) -> None:
    assert wrong_rows({"surface: a": "`up` has no `--set`"}, CHANGELOG) == []
    assert len(wrong_rows({"surface: a": title}, CHANGELOG)) == 1


def test_row_that_no_test_would_read_is_refused() -> None:
    (complaint,) = wrong_rows({"*: a": "`up` listens"}, CHANGELOG)
    assert "must begin with one of surface, " in complaint


def test_failure_prints_the_row_that_excuses_the_difference() -> None:
    differences = {'check "a" [b]: $.rows[].lost': "is gone"}
    row = complaints("checks", differences, {}).splitlines()[-1]
    assert complaints("checks", differences, tomllib.loads(row)) == ""


def test_row_excuses_only_what_it_matches_in_its_area() -> None:
    rows = {"surface: up takes --s*": "Title", "checks: *": "Title"}
    text = complaints("surface", {"up takes --set": "is gone", "up takes --port": "is gone"}, rows)
    assert [line for line in text.splitlines() if line.startswith('"')] == [
        '"surface: up takes --port" = "TITLE"  # is gone'
    ]


def test_row_that_excuses_nothing_is_a_failure() -> None:
    text = complaints("surface", {}, {"surface: up takes --set": "Title"})
    assert text.endswith('excuse nothing, so remove them:\n"surface: up takes --set"')
