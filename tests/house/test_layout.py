"""Few modules depend on each other, and large folders have a map."""

import ast
import re
from pathlib import Path

import grimp
import pytest

CYCLE_FILES_MAX = 5
MODULES_WITHOUT_MAP_MAX = 18
PACKAGE = Path(__file__).parents[2] / "minikafka"
LARGE_FOLDERS = [
    init.parent
    for init in sorted(PACKAGE.rglob("__init__.py"))
    # The file names of the APIs are their own map.
    if len(list(init.parent.glob("*.py"))) - 1 > MODULES_WITHOUT_MAP_MAX and init.parent.name != "apis"
]


def test_no_import_cycle_has_more_than_five_modules() -> None:
    """Imports for the type checker count, too."""
    graph = grimp.build_graph("minikafka", cache_dir=None)
    cycles = {
        frozenset({module, *graph.find_upstream_modules(module)}) & {module, *graph.find_downstream_modules(module)}
        for module in graph.modules
    }
    assert [sorted(cycle) for cycle in cycles if len(cycle) > CYCLE_FILES_MAX] == []
    assert max(map(len, cycles)) > 1


@pytest.mark.parametrize("folder", LARGE_FOLDERS, ids=lambda folder: folder.relative_to(PACKAGE).as_posix())
def test_large_folder_has_a_map_that_names_only_its_own_files(folder: Path) -> None:
    docstring = ast.get_docstring(ast.parse((folder / "__init__.py").read_text("utf-8"))) or ""
    _, heading, section = docstring.partition("Where to find the code")
    rows = "\n".join(line for line in section.splitlines() if line.startswith("    "))
    names = re.findall(r"\w+(?:\.py|/)", rows)
    assert heading
    assert names
    assert [name for name in names if not (folder / name).exists()] == []
