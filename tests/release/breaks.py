"""Decides whether a difference from the latest release is intended: `breaks.toml` must have a row for it."""

import json
import re
import tomllib
from collections.abc import Iterable, Mapping
from pathlib import Path

import pytest

from tests.release.running import GROUPS

__all__ = ["FILE", "assert_intended", "complaints", "excused", "read_rows", "wrong_rows"]

FILE = Path(__file__).with_name("breaks.toml")
AREAS = ("surface", *GROUPS, "examples", "examples with setup", "waits", "experiments")
"""The name of a difference begins with its area. One test compares each area, so it can tell which rows are unused."""


def read_rows() -> dict[str, str]:
    """Return the title in the changelog for each pattern of differences."""
    return tomllib.loads(FILE.read_text("utf-8"))


def _matches(pattern: str, name: str) -> bool:
    return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name))


def excused(area: str, names: Iterable[str], rows: Mapping[str, str]) -> list[str]:
    """Return the differences that have a row."""
    return [name for name in names if any(_matches(pattern, f"{area}: {name}") for pattern in rows)]


def complaints(area: str, differences: Mapping[str, str], rows: Mapping[str, str]) -> str:
    """Return which rows are missing and which excuse nothing, or an empty text.

    Args:
        differences: what has happened, by the name of each difference.
    """
    assert area in AREAS, area
    lines = []
    intended = excused(area, differences, rows)
    if missing := [name for name in differences if name not in intended]:
        lines += [
            "A program that follows the manual of the latest release can break. Undo the change, unless users gain from it.",
            'If they do, give the gain and the upgrade step under "Changed" in CHANGELOG.md, and add these rows to',
            "tests/release/breaks.toml, with the first words of the entry's bold title. A * in a row matches any text.",
            *(f'{_quoted(f"{area}: {name}")} = "TITLE"  # {differences[name]}' for name in missing),
        ]
    own = [pattern for pattern in rows if pattern.startswith(f"{area}: ")]
    if unused := [pattern for pattern in own if not excused(area, differences, {pattern: ""})]:
        lines += ["These rows of tests/release/breaks.toml excuse nothing, so remove them:", *map(_quoted, unused)]
    return "\n".join(lines)


def assert_intended(area: str, differences: Mapping[str, str], details: str = "") -> None:
    """Fail unless the differences of an area are exactly those of its rows."""
    if text := complaints(area, differences, read_rows()):
        pytest.fail(f"{details}\n{text}", pytrace=False)


def wrong_rows(rows: Mapping[str, str], changelog: str) -> list[str]:
    """Return a complaint for each row without an area, or without exactly one unreleased entry under "Changed"."""
    unreleased = changelog.partition("\n## [Unreleased]\n")[2].partition("\n## ")[0]
    changed = unreleased.partition("\n### Changed\n")[2].partition("\n### ")[0]
    titles = [" ".join(title.split()) for title in re.findall(r"(?ms)^- \*\*(.+?)\*\*", changed)]
    found = []
    for pattern, words in rows.items():
        if pattern.partition(": ")[0] not in AREAS:
            found.append(f"{_quoted(pattern)} must begin with one of {', '.join(AREAS)}, and a colon")
        count = sum(title.startswith(words) for title in titles) if words else 0
        if count != 1:
            found.append(
                f'{_quoted(pattern)}: {count} entries under [Unreleased], "Changed" in CHANGELOG.md '
                f'begin with "- **{words}"; exactly one must'
            )
    return found


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)
