"""The names of earlier releases keep working, but the project uses only the current ones."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.house.tree import ROOT, plant, tracked

FOLDERS = ("minikafka", "docs", "examples", "benchmarks", "docker", "tools", "README.md")
SIMULATION = r"\b(?:s|sim|_?simulation)"
ALIASES = {
    rf"{SIMULATION}\.until\b": ("await s.until(done)", "wait_until"),
    rf"{SIMULATION}\.bootstrap\b": ("self._simulation.bootstrap", "bootstrap_servers"),
    r"\.heal\((?!\))": ("network.heal(*pair)", "reconnect"),
    r"\.shut_down\b": ("await leader.shut_down()", "stop"),
    r"\.power_off\b|/power-off\b|--power\b": ("minikafka crash 2 --power", "the mode power"),
    r"\.boot\(\w|\bbroker\([^()]*\)\.start\b": ("kafka.broker(2).start()", "restart"),
    r"/brokers/[^/\s]+/start\b": ("POST /v1/brokers/2/start", "restart"),
    r"minikafka (?:up|run|broker) .*--set\b": ("minikafka up --set a=1", "--config"),
    r"--(?:skip-)?fault \S*(?<![\w-])power-loss": ("--fault kill,power-loss", "power"),
    r"--fault \S*\bcut(?!-)": ("bench failover --fault cut", "isolate"),
}
"""A pattern for each old name, with a line that it must find, and the current name."""


def used_aliases(root: Path) -> list[str]:
    """Return the lines that use an old name, except those that declare it as an alias."""
    pattern = re.compile("|".join(f"({alias})" for alias in ALIASES))
    names = [name for _, name in ALIASES.values()]
    complaints = []
    for path in tracked(root):
        place = path.relative_to(root)
        if place.parts[0] in FOLDERS and path.suffix not in (".png", ".json"):
            lines = path.read_text("utf-8", errors="replace").splitlines()
            complaints += [
                f"{place.as_posix()}:{number}: use {names[(match.lastindex or 0) - 1]}"
                for number, line in enumerate(lines, start=1)
                if (match := pattern.search(line)) and "alias" not in line
            ]
    return complaints


def test_project_uses_no_deprecated_alias() -> None:
    """Readers of the package, the manual and the examples learn one name for each thing."""
    assert used_aliases(ROOT) == []


@pytest.mark.parametrize(("line", "name"), ALIASES.values())
def test_use_of_a_deprecated_alias_is_reported(tmp_path: Path, line: str, name: str) -> None:
    root = plant(tmp_path, "docs/page.md", f"network.heal()\n{line}\n")
    assert used_aliases(root) == [f"docs/page.md:2: use {name}"]
