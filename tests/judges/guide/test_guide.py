"""The tests that the guide prints fail for broken services, and pass for correct ones."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.house.tree import ROOT
from tests.judges.guide.bugs import BAD_RECORD, BUGS, EXACTLY_ONE, RECIPES, WEB
from tests.judges.guide.libraries import LIBRARIES
from tests.manual.blocks import blocks

GUIDE = ROOT / "docs" / "guides" / "services.md"
PYTEST = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-pminikafka", "--tb=short"]
REPEATS = 20
REPEATING = """
import pytest

@pytest.fixture(autouse=True, params=range({}))
def repeat():
    pass
"""
"""A conftest.py. Each repeat has its own name, and so its own seed."""
IN_GATE = {
    ("confluent-kafka", "crashes-on-bad-record"),
    ("kafka-python", "writes-twice"),
    ("aiokafka", "exits-without-flush"),
    ("confluent-kafka", BAD_RECORD, 1),
    ("kafka-python", EXACTLY_ONE, 1),
    ("aiokafka", WEB, 1),
}

pytestmark = [pytest.mark.client, pytest.mark.long]


def case(*values: object) -> object:
    return pytest.param(*values, marks=() if values in IN_GATE else pytest.mark.nightly)


def write_project(folder: Path, recipe: str, library: str, bug: str | None) -> None:
    """Write the guide's block as it is printed, and our services under the names that it runs."""
    (code,) = (block.code for block in blocks(GUIDE.read_text("utf-8")) if f"def {recipe}(" in block.code)
    (folder / "test_it.py").write_text(code, "utf-8")
    for name, function in (("billing_service.py", "run_billing"), ("uvicorn.py", "run_shop")):
        lines = [
            f"import sys; sys.path.insert(0, {str(ROOT)!r})",
            f"from tests.judges.guide.services import {function}",
            f"{function}({library!r}, {bug!r})",
        ]
        (folder / name).write_text("\n".join(lines), "utf-8")


def run_recipe(folder: Path, recipe: str) -> subprocess.CompletedProcess[str]:
    command = [*PYTEST, f"test_it.py::{recipe}"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(("library", "bug"), [case(library, bug) for library in LIBRARIES for bug in BUGS])
def test_recipe_fails_for_its_bug(library: str, bug: str, tmp_path: Path) -> None:
    recipe, symptom = BUGS[bug]
    write_project(tmp_path, recipe, library, bug)
    run = run_recipe(tmp_path, recipe)
    assert run.returncode == pytest.ExitCode.TESTS_FAILED, run.stdout + run.stderr
    assert re.search(symptom, run.stdout, re.DOTALL), run.stdout


@pytest.mark.parametrize(
    ("library", "recipe", "repeats"),
    [case(library, recipe, repeats) for repeats in (1, REPEATS) for library in LIBRARIES for recipe in RECIPES],
)
def test_recipe_passes_for_a_correct_service(library: str, recipe: str, repeats: int, tmp_path: Path) -> None:
    write_project(tmp_path, recipe, library, None)
    (tmp_path / "conftest.py").write_text(REPEATING.format(repeats), "utf-8")
    run = run_recipe(tmp_path, recipe)
    assert run.returncode == pytest.ExitCode.OK, run.stdout + run.stderr
    assert f" {repeats} passed" in run.stdout
