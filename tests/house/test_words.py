"""No file names a path that exists only on one machine."""

import re
from pathlib import Path

from tests.house.tree import ROOT, plant, tracked

# Joined here so that this file does not contain such a path itself.
MACHINE_PATHS = re.compile("|".join(f"(?<![\\w.])/{name}/" for name in ("work", "home", "root", "Users")))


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
            if MACHINE_PATHS.search(line)
        ]
    return complaints


def test_no_file_contains_a_machine_specific_path() -> None:
    assert foreign_paths(ROOT) == []


def test_home_directory_path_in_a_file_is_reported(tmp_path: Path) -> None:
    root = plant(tmp_path, "minikafka/a.py", "# see /" + "home/me/x")
    assert len(foreign_paths(root)) == 1
