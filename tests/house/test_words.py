"""Identifiers use Kafka's words, test docstrings stand alone, and no file has a local path."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

from tests.house.tree import ROOT, Rule, functions, modules, parsed, plant, tracked

# Joined here so that this file does not contain such a path itself.
MACHINE_PATHS = re.compile(
    "|".join(f"(?<![\\w.])/{name}/" for name in ("work", "home", "root", "Users"))
)
OUTSIDE = re.compile(r"\.\./" + "shared")
NOT_OUR_WORDS = frozenset(
    {"tp", "pd", "hw", "leo", "lso", "pid", "txn_id", "opcode", "low_watermark_offset"}
)
"""Abbreviations and other projects' words that docs/maintainers/glossary.md replaces."""
CONTINUATION = re.compile(r"(And|Also|Nor|So)\b")


def foreign_paths(root: Path) -> list[str]:
    """Return the lines that name a path outside the project."""
    complaints = []
    for path in tracked(root):
        try:
            lines = path.read_text("utf-8").splitlines()
        except UnicodeDecodeError:
            continue
        complaints += [
            f"{path.relative_to(root)}:{number}: {line.strip()}"
            for number, line in enumerate(lines, start=1)
            if MACHINE_PATHS.search(line) or OUTSIDE.search(line)
        ]
    return complaints


def identifiers(tree: ast.AST) -> set[str]:
    """Return every name that the module defines: variables, parameters, functions, attributes."""
    found: set[str] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            found.add(node.id)
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            found.add(node.attr)
        elif isinstance(node, ast.arg):
            found.add(node.arg)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            found.add(node.name)
    return found


def other_words(root: Path) -> list[str]:
    """Return the identifiers that the glossary replaces by another word."""
    return [
        f"{path.relative_to(root)}: {name}"
        for path in modules(root, "minikafka")
        for name in sorted(identifiers(parsed(path)) & NOT_OUR_WORDS)
    ]


def continued_names(root: Path) -> list[str]:
    """Return the tests whose docstring only continues the test's name."""
    return [
        f"{path.relative_to(root)}:{test.lineno}: state the claim as a complete sentence"
        for path in modules(root, "tests")
        for test in functions(parsed(path))
        if test.name.startswith("test_") and CONTINUATION.match(ast.get_docstring(test) or "")
    ]


@pytest.mark.parametrize("rule", [foreign_paths, other_words])
def test_words_are_our_own(rule: Rule) -> None:
    """No file has a path of one machine or a word that the glossary replaces."""
    assert rule(ROOT) == []


@pytest.mark.parametrize(
    ("rule", "text"),
    [
        (foreign_paths, "# see /" + "home/me/x"),
        (foreign_paths, "# see .." + "/shared/x.md"),
        (other_words, "for tp in partitions: pass"),
        (other_words, "def f(hw: int): ..."),
        (other_words, "class C:\n    def f(self): self.leo = 1"),
    ],
)
def test_planted_word_is_found(rule: Rule, text: str, tmp_path: Path) -> None:
    """Each foreign path and each foreign word is a complaint."""
    assert len(rule(plant(tmp_path, "minikafka/a.py", text))) == 1


def test_docstrings_of_tests_stand_alone() -> None:
    """No docstring of a test begins with "And", "Also", "Nor" or "So"."""
    assert continued_names(ROOT) == []


@pytest.mark.parametrize(
    ("docstring", "complaints"),
    [
        ("And changes nothing.", 1),
        ("Also the last one.", 1),
        ("Nor are their details.", 1),
        ("So that it can begin there.", 1),
        ("Sockets are closed.", 0),
        ("Normal exits are clean.", 0),
    ],
)
def test_planted_continuation_is_found(docstring: str, complaints: int, tmp_path: Path) -> None:
    """Each of the four words is a complaint, but a word that merely starts with one is not."""
    root = plant(tmp_path, "tests/test_a.py", f'async def test_a():\n    """{docstring}"""\n')
    assert len(continued_names(root)) == complaints
