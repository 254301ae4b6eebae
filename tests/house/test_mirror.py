"""The folders of the unit tests, the simulated tests and the real-time tests are those of the package."""

from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, plant

ACROSS_FOLDERS = ("examples", "near_misses")
"""The tests of the examples, and correct users' tests that come close to a failure of any part."""


def code_folder(root: Path, tests: Path) -> Path:
    """Return the folder of the code that a folder of tests mirrors. Only the trials are outside the package."""
    return root / ("tests" if tests.parts[:1] == ("trials",) else "minikafka") / tests


def stray_unit_tests(root: Path) -> list[str]:
    """Return the unit tests that belong to no module or folder of the package.

    `tests/unit/core/log/test_segment_rolling.py` belongs to `minikafka/core/log/segment.py`.
    """
    complaints = []
    for path in modules(root, "tests/unit"):
        if not path.name.startswith("test_"):
            continue
        folder = code_folder(root, path.parent.relative_to(root / "tests" / "unit"))
        subject = path.stem.removeprefix("test_")
        names = {module.stem for module in folder.glob("*.py")} | {folder.name}
        if not any(subject == name or subject.startswith(f"{name}_") for name in names):
            complaints.append(f"{path.relative_to(root)}: no such module in {folder.name}/")
    return complaints


def stray_scenario_tests(root: Path) -> list[str]:
    """Return the simulated and real-time tests that are not in a folder of the package, or in `ACROSS_FOLDERS`.

    Such a test runs many modules, so its file is named after a behaviour.
    """
    complaints = []
    for tier in ("realtime", "simulation"):
        for path in modules(root, f"tests/{tier}"):
            folder = path.parent.relative_to(root / "tests" / tier)
            has_subject = str(folder) in ACROSS_FOLDERS or (folder.name and any(code_folder(root, folder).glob("*.py")))
            if path.name.startswith("test_") and not has_subject:
                complaints.append(f"{path.relative_to(root)}: move it to the folder of the code that it tests")
    return complaints


def untested_modules(root: Path) -> list[str]:
    """Return the folders of the package without a test."""
    tested = {*path.relative_to(root).parts for path in modules(root, "tests")}
    folders = {path.parent for path in modules(root, "minikafka")} - {root / "minikafka"}
    return sorted(f"{folder.name}/: no tests" for folder in folders if folder.name not in tested)


def test_unit_tests_mirror_the_package() -> None:
    """Each unit test file is named after the module it tests, in a folder of the same name."""
    assert stray_unit_tests(ROOT) == []


def test_simulated_and_real_time_tests_mirror_the_package() -> None:
    assert stray_scenario_tests(ROOT) == []


@pytest.mark.parametrize("tier", ["realtime", "simulation"])
@pytest.mark.parametrize(("folder", "complaints"), [("cluster/waits", 0), ("cluster/gone", 1), ("waits", 1), (".", 1)])
def test_scenario_test_outside_a_folder_of_the_package_is_reported(tier, folder, complaints, tmp_path) -> None:
    plant(tmp_path, "minikafka/__init__.py", "")
    plant(tmp_path, "minikafka/cluster/waits/waits.py", "")
    assert len(stray_scenario_tests(plant(tmp_path, f"tests/{tier}/{folder}/test_timeouts.py", ""))) == complaints


def test_every_folder_has_tests() -> None:
    assert untested_modules(ROOT) == []


@pytest.mark.parametrize("name", ["tests/unit/core/log/test_gone.py", "tests/unit/gone/test_segment.py"])
def test_unit_test_file_without_a_matching_module_is_reported(name: str, tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/segment.py", "")
    assert len(stray_unit_tests(plant(tmp_path, name, ""))) == 1


def test_package_folder_without_tests_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/segment.py", "")
    plant(tmp_path, "minikafka/core/quorum/roles.py", "")
    plant(tmp_path, "tests/unit/core/log/test_segment_rolling.py", "")
    assert untested_modules(tmp_path) == ["quorum/: no tests"]
    assert stray_unit_tests(tmp_path) == []
