"""Finds the files of the project for the house tests, and helps to read them.

A rule is a function that takes the root of a tree and returns complaints, one line each. So
the same function checks the project and a tree with a planted violation.
"""

import ast
import gc
import os
import subprocess
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

__all__ = ["ROOT", "Rule", "functions", "modules", "packages", "parsed", "plant", "tracked"]

ROOT = Path(__file__).resolve().parents[2]
Rule = Callable[[Path], list[str]]


def tracked(root: Path) -> list[Path]:
    """Return all files that git tracks or would add, sorted; without git, all files."""
    listing = subprocess.run(
        ["git", "ls-files", "-co", "--exclude-standard", "-z"], cwd=root, capture_output=True, text=True, check=False
    )
    if listing.returncode == 0:
        names = {name for name in listing.stdout.split("\0") if name}
        return [root / name for name in sorted(names) if (root / name).is_file()]
    return sorted(path for path in root.rglob("*") if path.is_file())


def modules(root: Path, *folders: str) -> list[Path]:
    """Return the Python files below the named folders, sorted."""
    prefixes = tuple(os.path.join(root / folder, "") for folder in folders)
    return [path for path in tracked(root) if path.suffix == ".py" and str(path).startswith(prefixes)]


def packages(root: Path) -> list[str]:
    """Return the names of the folders of the package, sorted."""
    return sorted(path.name for path in (root / "minikafka").iterdir() if path.is_dir() and any(path.glob("*.py")))


@cache
def parsed(path: Path) -> ast.Module:
    """Return the syntax tree of a file, which no test changes once it is there."""
    tree = ast.parse(path.read_text("utf-8"))
    gc.freeze()  # otherwise each garbage collection would scan the trees of all earlier files
    return tree


def functions(tree: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    """Yield every function and method, including nested ones."""
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node


def plant(root: Path, name: str, text: str) -> Path:
    """Write a file into a temporary tree, and return the root of the tree."""
    path = root / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return root
