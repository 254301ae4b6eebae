"""The advice about a missing extra fits the way in which minikafka was installed."""

import re
import sys
import tomllib
from pathlib import Path

import pytest

from minikafka.core.base import extras
from tests.house.tree import ROOT


@pytest.mark.parametrize(
    ("file", "has_pip", "advice"),
    [
        ("venvs/minikafka/pipx_metadata.json", True, "pipx inject minikafka aiokafka"),
        ("tools/minikafka/uv-receipt.toml", False, "uv tool install.* --with aiokafka"),
        ("archive-v0/x/pyvenv.cfg", False, "uvx .* --with aiokafka"),
        ("shop/.venv/pyvenv.cfg", False, "uv pip install --python .+ aiokafka"),
        ("shop/.venv/pyvenv.cfg", True, " -m pip install aiokafka"),
    ],
)
def test_install_hint_names_the_package_installer_of_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, file: str, has_pip: bool, advice: str
) -> None:
    marker = tmp_path / file
    marker.parent.mkdir(parents=True)
    marker.touch()
    monkeypatch.setattr(sys, "prefix", str(marker.parent))
    monkeypatch.setattr(extras, "find_spec", lambda _: has_pip or None)
    assert re.search(f"{advice}$", extras.install_instruction("sim"))


def test_packages_of_each_extra_match_pyproject() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    for extra, packages in extras.PACKAGES.items():
        declared: list[str] = []
        for requirement in project["optional-dependencies"][extra]:
            name, rest, *_ = re.split(r"[\[\]>]", requirement)
            declared += extras.PACKAGES[rest] if name == "minikafka" else [name]
        assert tuple(declared) == packages
