"""Runs probes and examples in a process of their own, on the current code or on a release."""

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.house.tree import ROOT
from tests.release.shapes import Facts

__all__ = ["GROUPS", "run_probes", "run_python"]

GROUPS = ("benchmarks", "checks", "running_cluster", "simulations")
"""The modules in `probes`. The probes of one module share a process."""


def run_python(arguments: list[str], folder: Path, code: Path = ROOT) -> subprocess.CompletedProcess[str]:
    """Run Python in `folder`, with the package minikafka from the folder `code`."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("MINIKAFKA_", "PYTEST_", "PYTHONDONTWRITEBYTECODE"))
    }
    return subprocess.run(
        [sys.executable, *arguments],
        cwd=folder,
        env={
            **inherited,
            "PYTHONPATH": os.pathsep.join(map(str, (code, ROOT))),
            "PYTHONHASHSEED": "0",  # a seed then gives the same simulated run each time
        },
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )


def run_probes(group: str, folder: Path, code: Path = ROOT) -> dict[str, Facts]:
    """Return the facts of each probe of a group. The probes write their files to `folder`."""
    arguments = ["-m", "tests.release.probes", group, "facts.json"]
    done = run_python(arguments, folder, code)
    assert done.returncode == 0, f"the probes of {group} failed:\n{done.stderr[-4_000:]}"
    result = json.loads((folder / "facts.json").read_text("utf-8"))
    assert Path(result["package"]).is_relative_to(code), f"imported {result['package']}"
    return result["facts"]
