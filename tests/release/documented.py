"""Decides which names, keys and columns the user's manual shows."""

import re
from collections.abc import Collection
from pathlib import Path
from types import ModuleType

import minikafka
from minikafka import faults, sim
from tests.house.tree import ROOT, modules
from tests.release.shapes import Facts

_COLUMN = re.compile(r"(.*: )?column \d+")


def documented_types(page: str) -> list[str]:
    """Return our classes that a reference page names in its text, or as the result of a member."""
    text = (ROOT / "docs" / "reference" / f"{page}.md").read_text("utf-8")
    code = "".join(path.read_text("utf-8") for path in modules(ROOT, "minikafka"))
    named = re.findall(r"`(\w+)`", text) + re.findall(r"(?:\) -> |```text\n\w+: )(.+)", text)
    ours = set(re.findall(r"(?m)^class (\w+)", code)) - {"StandardAuthorizer"}  # the page means Kafka's class
    return sorted(ours.intersection(re.findall(r"\w+", " ".join(named))))


def exporting_module(name: str) -> ModuleType | None:
    """Return the public module from which users import a name."""
    return next((module for module in (minikafka, sim, faults) if name in module.__all__), None)


def code_in_manual(root: Path, containing: str = "") -> str:
    """Return the code spans and code blocks of the user's pages, or of those that contain a text."""
    pages = [page for page in sorted(root.glob("docs/**/*.md")) if not page.is_relative_to(root / "docs/maintainers")]
    texts = [page.read_text("utf-8") for page in (root / "README.md", *pages)]
    return "\n".join(
        span for text in texts if containing in text for span in re.findall(r"(?s)```.*?```|`[^`\n]+`", text)
    )


def shows(code: str, name: str) -> bool:
    """Return True if a name is in the code, and not only as a part of a longer one."""
    return bool(re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", code))


def shown_facts(facts: Facts, code: str) -> Facts:
    """Return the facts without the keys and the columns that the manual does not name."""
    return {key: value for key, value in facts.items() if all(shows(code, name) for name in _names(key, value))}


def _names(key: str, value: object) -> Collection[str]:
    if key.startswith("$"):
        return re.findall(r"[^$.\[\]*]+", key)
    return [str(value)] if _COLUMN.fullmatch(key) and value else []
