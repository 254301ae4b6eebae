"""Decides which types and members the user's manual documents."""

from __future__ import annotations

import re
from pathlib import Path
from types import ModuleType

import minikafka
from minikafka import faults, sim
from tests.house.tree import ROOT, modules
from tests.release.releases import recordings, version_key
from tests.release.surface import Surface, read_surface

LAST_WITH_ALL_MEMBERS = "0.9.0"
"""The releases up to this one have promised undocumented members, too."""


def documented_types(page: str) -> list[str]:
    """Return our classes that a reference page names in its text, or as the result of a member."""
    text = (ROOT / "docs" / "reference" / f"{page}.md").read_text("utf-8")
    code = "".join(path.read_text("utf-8") for path in modules(ROOT, "minikafka"))
    named = re.findall(r"`(\w+)`", text) + re.findall(r"(?:\) -> |```text\n\w+: )(.+)", text)
    ours = set(re.findall(r"(?m)^class (\w+)", code)) - {"StandardAuthorizer"}  # the page means Kafka's class
    return sorted(ours.intersection(re.findall(r"\w+", " ".join(named))))


def exporting_module(name: str) -> ModuleType | None:
    """Return the public module from which users import a name."""
    return next((module for module in (minikafka, sim, faults) if hasattr(module, name)), None)


def names_in_manual(root: Path) -> set[str]:
    """Return the words in the code spans and code blocks of the user's pages."""
    pages = [page for page in root.glob("docs/**/*.md") if not page.is_relative_to(root / "docs" / "maintainers")]
    code = [span for page in pages for span in re.findall(r"(?s)```.*?```|`[^`\n]+`", page.read_text("utf-8"))]
    return set(re.findall(r"\w+", " ".join(code)))


def promised_members(members: Surface, version: str, root: Path) -> Surface:
    """Return the members that an earlier release has recorded, or that the manual names with the way to them."""
    if version_key(version) <= version_key(LAST_WITH_ALL_MEMBERS):
        return members
    recorded = {
        (line, name)
        for earlier, path in recordings("members.txt").items()
        if version_key(earlier) < version_key(version)
        for line, names in read_surface(path.read_text("utf-8")).items()
        for name in names
    }
    documented = names_in_manual(root)
    promised = {}
    for line, names in members.items():
        _, *steps = line.removesuffix(" has").split(".")
        promised[line] = tuple(name for name in names if (line, name) in recorded or documented >= {*steps, name})
    return {line: names for line, names in promised.items() if names}
