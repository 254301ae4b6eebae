"""A lazy import from another package names a module. A member would keep its first value, even a test's stub."""

import ast
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, parsed, plant


def is_submodule(package: str, name: str) -> bool:
    return hasattr(import_module(package), "__path__") and find_spec(f"{package}.{name}") is not None


def lazy_foreign_members(root: Path) -> list[str]:
    """Return the lazy imports of a function, class or constant of another package."""
    return [
        f"{path.relative_to(root)}:{node.lineno}: import {node.module} instead of {alias.name}"
        for path in modules(root, "minikafka")
        for node in parsed(path).body
        if isinstance(node, ast.ImportFrom) and node.is_lazy and not node.module.startswith("minikafka")
        for alias in node.names
        if not is_submodule(node.module, alias.name)
    ]


def test_lazy_imports_of_other_packages_name_modules():
    assert lazy_foreign_members(ROOT) == []


@pytest.mark.parametrize(
    ("text", "complaints"),
    [("lazy from json import loads", 1), ("lazy from time import sleep", 1), ("lazy from urllib import parse", 0)],
)
def test_lazy_import_of_a_member_is_reported(text, complaints, tmp_path):
    assert len(lazy_foreign_members(plant(tmp_path, "minikafka/a.py", text))) == complaints
