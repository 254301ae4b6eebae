"""The settings in pyproject.toml give their reasons, and cover every folder."""

import re
import tomllib

from tests.house.tree import ROOT, packages
from tests.tiers import MARKER_OF_PATH

PYPROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))


def test_every_ruff_exception_has_its_reason() -> None:
    """Each rule that is switched off says why, on its line."""
    text = (ROOT / "pyproject.toml").read_text("utf-8")
    start = text.index("[tool.ruff.lint]\n")
    exceptions = re.findall(r'^  "[A-Z]+\d+",(.*)$', text[start:], re.MULTILINE)
    assert len(exceptions) > 10
    assert [reason for reason in exceptions if not re.match(r"\s*# \S", reason)] == []


def test_import_contracts_cover_every_package_folder() -> None:
    contracts = PYPROJECT["tool"]["importlinter"]["contracts"]
    placed = {name.strip("() ") for layer in contracts[0]["layers"] for name in layer.split("|")}
    assert set(packages(ROOT)) <= placed
    core = {f"minikafka.core.{path.parent.name}" for path in ROOT.glob("minikafka/core/*/__init__.py")}
    engine, pure, without_aiohttp, without_kio = (
        set(c["source_modules"]) for c in contracts if c["type"] == "forbidden"
    )
    assert engine == {"minikafka.sim.engine"}
    assert pure == {"minikafka.core"}
    above = {"minikafka.http", "minikafka.cli", "minikafka.schema_registry", "minikafka.check"}
    assert without_aiohttp == {f"minikafka.{name}" for name in packages(ROOT)} - above
    assert without_kio == core - {"minikafka.core.wire"}


def test_test_tier_definitions_name_paths_that_exist() -> None:
    """Otherwise the tests of a renamed folder would move to another tier unnoticed."""
    assert [place for place in MARKER_OF_PATH if not (ROOT / place).exists()] == []
