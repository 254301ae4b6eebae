"""Tests run with the waits and limits that users get.

A test that replaces one says nothing about the value that we ship, and can hide a result that
depends on the load of the machine. Use virtual time or a manual clock, or bring enough input.
"""

import ast
import re
from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, parsed, plant

LIMIT = re.compile(r"(?:^|\.)[A-Z_]*_(?:S|MS|SECONDS|MAX|MIN|BYTES|RECORDS|RATIO|AFTER)$")
"""The name of a constant with a unit, or of a bound."""

PORTION_SIZES = {"SLICE_RECORDS", "_DECODED_RECORDS", "_FETCH_BYTES", "_KEPT_BYTES_MAX"}
"""These only divide a search into portions. Its test shows that they do not change the result."""


def replaced_limits(root: Path) -> list[str]:
    """Return the calls in tests that patch a wait or a limit of the package."""
    return [
        f"{path.relative_to(root)}:{node.lineno}: {argument.value}"
        for path in modules(root, "tests")
        if not path.is_relative_to(root / "tests" / "trials")  # a profile reaches rare paths with small portions
        if re.search(r"setattr|patch", path.read_text("utf-8"))
        for node in ast.walk(parsed(path))
        if isinstance(node, ast.Call)
        if re.search(r"\b(?:setattr|patch|patch\.object)$", ast.unparse(node.func))
        for argument in node.args[:2]
        if isinstance(argument, ast.Constant) and LIMIT.search(str(argument.value))
        if argument.value not in PORTION_SIZES
    ]


def test_no_test_monkeypatches_a_timeout_or_limit_constant() -> None:
    """The gate tests the values that users get."""
    assert replaced_limits(ROOT) == []


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("monkeypatch.setattr(server, 'FLUSH_S', 0.01)", 1),
        ("monkeypatch.setattr('minikafka.a.STEPS_MAX', 10)", 1),
        ("mock.patch.object(server, '_WAIT_MS', 1)", 1),
        ("monkeypatch.setattr(system, 'IS_WINDOWS', True)", 0),
    ],
)
def test_lint_flags_a_test_that_monkeypatches_a_timeout_or_limit_constant(
    text: str, count: int, tmp_path: Path
) -> None:
    assert len(replaced_limits(plant(tmp_path, "tests/test_a.py", text))) == count
