"""Each output that a program may parse has the shape that the manual of the latest release shows."""

import json
import re
from pathlib import Path

import pytest

from tests.release.breaks import assert_intended
from tests.release.releases import LATEST
from tests.release.running import GROUPS, run_probes
from tests.release.shapes import differences_of_probes
from tests.release.surface import read_surface

OUTPUTS = json.loads((LATEST / "outputs.json").read_text("utf-8"))
PARSED_OPTIONS = ("--json", "--format", "--junit")


@pytest.mark.parametrize("group", GROUPS)
def test_outputs_keep_their_documented_structure(group: str, tmp_path: Path) -> None:
    assert_intended(group, differences_of_probes(OUTPUTS[group], run_probes(group, tmp_path)))


def test_each_recorded_route_and_command_has_a_probe() -> None:
    """So has each option for machine-readable output."""
    surface = read_surface((LATEST / "surface.txt").read_text("utf-8"))
    probes = [*group for group in OUTPUTS.values()]
    missing = []
    for key, items in surface.items():
        if found := re.fullmatch(r"([A-Z]+ /\S*|minikafka [a-z_ -]+) takes", key):
            own = [name for name in probes if re.match(rf"{re.escape(found[1])}($|[ ?])", name)]
            wanted = ["", *(each for each in PARSED_OPTIONS if f"{each}=" in items)]
            missing += [f"{found[1]} {w}" for w in wanted if not any(w in name for name in own)]
    assert missing == []
