"""Modules do not import each other's private names, and `__all__` is right wherever it exists.

A name that begins with an underscore is private. A module needs `__all__` only if users import it,
or if it passes on names of other modules. The order of `__all__` is ruff's rule RUF022.
"""

import ast
from functools import cache
from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, parsed, plant


def top_level(tree: ast.Module) -> list[ast.stmt]:
    """Return the statements of a module, including those inside `if` and `try`."""
    found: list[ast.stmt] = []
    waiting = list(tree.body)
    while waiting:
        node = waiting.pop(0)
        found.append(node)
        if isinstance(node, ast.If | ast.Try):
            waiting += [*node.body, *node.orelse, *getattr(node, "finalbody", [])]
    return found


def is_command(node: ast.stmt) -> bool:
    """Return True if a decorator registers the function as a command; it is not imported then."""
    return any(
        isinstance(decorator, ast.Call)
        and isinstance(decorator.func, ast.Attribute)
        and decorator.func.attr in ("command", "callback")
        for decorator in getattr(node, "decorator_list", [])
    )


def functions_and_classes(tree: ast.Module) -> set[str]:
    """Return the names of the functions and classes at the top of the module."""
    kinds = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef
    nodes = [node for node in top_level(tree) if isinstance(node, kinds)]
    return {node.name for node in nodes if not is_command(node)}


def defined_names(tree: ast.Module) -> set[str]:
    """Return the names that the module defines."""
    names = functions_and_classes(tree)
    for node in top_level(tree):
        if isinstance(node, ast.Assign):
            names |= {t.id for t in node.targets if isinstance(t, ast.Name)}
        elif isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name):
            names.add(node.target.id)
        elif isinstance(node, ast.TypeAlias):
            names.add(node.name.id)
    return names


def imported_names(tree: ast.Module) -> set[str]:
    """Return the names that the module imports."""
    return {
        alias.asname or alias.name
        for node in top_level(tree)
        if isinstance(node, ast.Import | ast.ImportFrom)
        for alias in node.names
    }


def offered_names(tree: ast.Module) -> list[str] | None:
    """Return `__all__`, or None if the module has none."""
    for node in tree.body:
        targets = node.targets if isinstance(node, ast.Assign) else []
        if any(isinstance(t, ast.Name) and t.id == "__all__" for t in targets):
            assert isinstance(node, ast.Assign)
            return list(ast.literal_eval(node.value))
    return None


def wrong_names(root: Path) -> list[str]:
    """Return names in `__all__` that do not exist, and public names that it lacks."""
    complaints = []
    for path in modules(root, "minikafka"):
        tree = parsed(path)
        where = path.relative_to(root)
        public = {name for name in functions_and_classes(tree) if not name.startswith("_")}
        offered = offered_names(tree)
        if offered is None:
            continue
        known = defined_names(tree) | imported_names(tree)
        absent = set(offered) - known
        complaints += [f"{where}: {name} is offered but not there" for name in sorted(absent)]
        complaints += [f"{where}: {name} is public but not offered" for name in sorted(public - set(offered))]
        if len(offered) != len(set(offered)):
            complaints.append(f"{where}: __all__ holds a name twice")
    return complaints


def module_path(root: Path, dotted: str) -> Path | None:
    """Return the file of a module of minikafka, or None for other modules."""
    if dotted.partition(".")[0] != "minikafka":
        return None
    base = root.joinpath(*dotted.split("."))
    candidates = (base.with_suffix(".pyi"), base.with_suffix(".py"), base / "__init__.py")
    return next(filter(Path.exists, candidates), None)


def unoffered_imports(root: Path) -> list[str]:
    """Return the imports of names that the other module does not offer."""
    complaints = []

    @cache
    def offered_by(home: Path) -> list[str]:
        tree = parsed(home)
        public = [name for name in defined_names(tree) if not name.startswith("_")]
        return offered_names(tree) or public

    for path in modules(root, "minikafka"):
        for node in ast.walk(parsed(path)):
            if not isinstance(node, ast.ImportFrom):
                continue
            home = module_path(root, node.module or "")
            if home is None:
                continue
            offered = offered_by(home)
            complaints += [
                f"{path.relative_to(root)}: {alias.name} is not offered by {node.module}"
                for alias in node.names
                if alias.name not in offered and module_path(root, f"{node.module}.{alias.name}") is None
            ]
    return complaints


def undescribed_modules(root: Path) -> list[str]:
    """Return the modules of the package without a docstring."""
    return [
        f"{path.relative_to(root)}: no docstring"
        for path in modules(root, "minikafka")
        if not ast.get_docstring(parsed(path))
    ]


def test_dunder_all_lists_exactly_the_public_names() -> None:
    assert wrong_names(ROOT) == []


def test_modules_import_only_public_names() -> None:
    assert unoffered_imports(ROOT) == []


def test_every_module_has_a_docstring() -> None:
    assert undescribed_modules(ROOT) == []


@pytest.mark.parametrize(
    "text",
    [
        "__all__ = ['gone']",
        "__all__ = []\nclass Log: ...",
        "__all__ = ['C', 'C']\nclass C: ...",
        "__all__ = []\nif x:\n    def append(): ...",
    ],
)
def test_stale_missing_or_repeated_name_in_dunder_all_is_reported(text: str, tmp_path: Path) -> None:
    assert len(wrong_names(plant(tmp_path, "minikafka/a.py", text))) == 1


@pytest.mark.parametrize(
    "text",
    [
        "from a import b\n__all__ = ['b']",
        "def append(): ...",
        "_hidden = 3",
        "LIMIT = 3",
        "T = TypeVar('T')\n__all__ = ['f']\ndef f(): ...",
    ],
)
def test_re_exports_and_private_names_are_allowed(text: str, tmp_path: Path) -> None:
    assert wrong_names(plant(tmp_path, "minikafka/a.py", text)) == []


def test_import_of_a_name_outside_dunder_all_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/a.py", "__all__ = ['f']\nLIMIT = 3\ndef f(): ...")
    plant(tmp_path, "minikafka/core/log/__init__.py", "")
    text = "from minikafka.core.log import a\nfrom minikafka.core.log.a import LIMIT, f\n"
    assert len(unoffered_imports(plant(tmp_path, "minikafka/b.py", text))) == 1


def test_import_of_a_private_name_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/a.py", "import os\n_LIMIT = 3\ndef f(): ...")
    text = "from minikafka.a import _LIMIT, f, os\n"
    assert len(unoffered_imports(plant(tmp_path, "minikafka/b.py", text))) == 2


def test_module_without_a_docstring_is_reported(tmp_path: Path) -> None:
    assert len(undescribed_modules(plant(tmp_path, "minikafka/a.py", "x = 1"))) == 1
