"""A name means one thing, and few modules depend on each other."""

from __future__ import annotations

import ast
from collections import defaultdict
from pathlib import Path

import grimp

from tests.house.tree import ROOT, modules, parsed, plant

CYCLE_FILES_MAX = 5


def shared_class_names(root: Path) -> list[str]:
    """Return the names of public classes that the package has more than once."""
    homes: dict[str, list[Path]] = defaultdict(list)
    for path in modules(root, "minikafka"):
        for node in parsed(path).body:
            if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
                homes[node.name].append(path.relative_to(root))
    return [f"{name}: {', '.join(map(str, p))}" for name, p in homes.items() if len(p) > 1]


def test_class_names_are_unique() -> None:
    """No two public classes have the same name."""
    assert shared_class_names(ROOT) == []


def test_planted_namesake_is_found(tmp_path: Path) -> None:
    """The rule finds what it forbids."""
    plant(tmp_path, "minikafka/a.py", "class C: ...")
    assert len(shared_class_names(plant(tmp_path, "minikafka/b.py", "class C: ..."))) == 1


def test_few_modules_import_each_other() -> None:
    """No import cycle has more than 5 modules, imports for the type checker included."""
    graph = grimp.build_graph("minikafka", cache_dir=None)
    cycles = {
        frozenset({module, *graph.find_upstream_modules(module)})
        & {module, *graph.find_downstream_modules(module)}
        for module in graph.modules
    }
    assert [sorted(cycle) for cycle in cycles if len(cycle) > CYCLE_FILES_MAX] == []
    assert max(map(len, cycles)) > 1
