"""Files and functions have a maximum length."""

import ast
from pathlib import Path

import pytest

from tests.house.tree import ROOT, Rule, functions, modules, parsed, plant

FILE_LINES_MAX = 1_000
FUNCTION_LINES_MAX = 60
CODE = ("minikafka", "tests", "benchmarks", "tools")


def long_files(root: Path) -> list[str]:
    """Return the files with more than 1,000 lines."""
    counted = ((path, len(path.read_text("utf-8").splitlines())) for path in modules(root, *CODE))
    return [
        f"{path.relative_to(root)}: {lines} lines; split it by idea"
        for path, lines in counted
        if lines > FILE_LINES_MAX
    ]


def long_functions(root: Path) -> list[str]:
    """Return the functions with more than 60 lines, not counting the docstring."""
    return [
        f"{path.relative_to(root)}:{function.lineno}: {function.name}() has {lines} lines"
        for path in modules(root, *CODE)
        for function in functions(parsed(path))
        if (lines := _line_count(function) - _docstring_line_count(function)) > FUNCTION_LINES_MAX
    ]


def _line_count(node: ast.stmt) -> int:
    return (node.end_lineno or 0) - node.lineno + 1


def _docstring_line_count(function: ast.FunctionDef | ast.AsyncFunctionDef) -> int:
    return 0 if ast.get_docstring(function) is None else _line_count(function.body[0])


@pytest.mark.parametrize("rule", [long_files, long_functions])
def test_files_and_functions_are_within_the_line_limits(rule: Rule) -> None:
    assert rule(ROOT) == []


@pytest.mark.parametrize(
    ("rule", "text"),
    [
        (long_files, "x = 1\n" * 1_001),
        (long_functions, "def f():\n" + "    x = 1\n" * 60),
        (long_functions, "class C:\n    async def f(self):\n" + "        x = 1\n" * 60),
    ],
)
def test_file_or_function_over_the_line_limit_is_reported(rule: Rule, text: str, tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/a.py", text)
    plant(tmp_path, "tests/unit/b.py", text)
    assert len(rule(tmp_path)) == 2


@pytest.mark.parametrize(
    ("rule", "text"),
    [
        (long_files, "x = 1\n" * 1_000),
        (long_functions, "def f():\n" + "    x = 1\n" * 59),
        (long_functions, 'def f():\n    """Do it.\n\n    In detail.\n    """\n' + "    x = 1\n" * 59),
    ],
)
def test_length_at_the_limit_is_allowed(rule: Rule, text: str, tmp_path: Path) -> None:
    assert rule(plant(tmp_path, "minikafka/a.py", text)) == []
