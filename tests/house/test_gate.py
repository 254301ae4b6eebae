"""The gate itself: what CI runs, and the hooks that every test leans on."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.house.tree import ROOT, packages

PYPROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))


def test_ci_runs_the_checks_then_the_tests() -> None:
    """CI calls `make check` and `make test`, nothing else of ours, and the tests come last."""
    lines = (ROOT / ".ci" / "run").read_text("utf-8").splitlines()
    assert [line for line in lines if line.startswith("make ")] == ["make check", "make test"]
    assert lines[-1] == "make test"
    assert "set -euo pipefail" in lines
    assert os.access(ROOT / ".ci" / "run", os.X_OK)


def test_every_ruff_exception_has_its_reason() -> None:
    """Each rule that is switched off says why, on its line."""
    text = (ROOT / "pyproject.toml").read_text("utf-8")
    start = text.index("[tool.ruff.lint]\n")
    exceptions = re.findall(r'^  "[A-Z]+\d+",(.*)$', text[start:], re.MULTILINE)
    assert len(exceptions) > 10
    assert [reason for reason in exceptions if not re.match(r"\s*# \S", reason)] == []


def test_every_folder_has_a_layer() -> None:
    """Each folder of the package has a place in the layers; the core has its contracts."""
    contracts = PYPROJECT["tool"]["importlinter"]["contracts"]
    placed = {
        name.strip("() ") for layer in contracts[0]["layers"] for name in layer.split("|")
    }
    assert set(packages(ROOT)) <= placed
    core = {
        f"minikafka.core.{path.parent.name}"
        for path in ROOT.glob("minikafka/core/*/__init__.py")
    }
    engine, pure, without_aiohttp, without_kio = (
        set(c["source_modules"]) for c in contracts if c["type"] == "forbidden"
    )
    assert engine == {"minikafka.sim.engine"}
    assert pure == {"minikafka.core"}
    above = {"minikafka.http", "minikafka.cli", "minikafka.schema_registry", "minikafka.check"}
    assert without_aiohttp == {f"minikafka.{name}" for name in packages(ROOT)} - above | {
        "minikafka.pytest_plugin"
    }
    assert without_kio == core - {"minikafka.core.wire", "minikafka.core.histories"}


@pytest.mark.parametrize(
    ("old", "message"),
    [("3.10", "is older than Python 3.11"), ("", "No Python >= 3.11 found")],
)
@pytest.mark.skipif(not shutil.which("make"), reason="make is not installed")
def test_make_refuses_an_old_python(old: str, message: str, tmp_path: Path) -> None:
    """Without a Python that is new enough, `make up` says so and installs nothing."""
    python = tmp_path / "python"
    python.write_text("#!/bin/sh\nexit 1\n", encoding="utf-8")
    python.chmod(0o755)
    command = ["make", "-f", str(ROOT / "Makefile"), "up", f"PYTHON={python if old else ''}"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode != 0
    assert message in result.stderr
    assert not (tmp_path / ".venv").exists()


@pytest.fixture
def project(pytester: pytest.Pytester) -> pytest.Pytester:
    """An empty project with our conftest.py and our settings of pytest."""
    pytester.makeconftest((ROOT / "tests" / "conftest.py").read_text("utf-8"))
    pytester.makepyprojecttoml((ROOT / "pyproject.toml").read_text("utf-8"))
    return pytester


def test_a_test_that_hangs_fails(project: pytest.Pytester) -> None:
    """It fails on an event loop or without one, in another process, and the run goes on."""
    project.makepyfile(
        "import asyncio, threading, pytest\n"
        "@pytest.mark.timeout(0.1, func_only=True)\n"
        "def test_thread(): threading.Event().wait()\n"
        "@pytest.mark.timeout(1, func_only=True)\n"
        "async def test_loop(): await asyncio.Event().wait()\n"
        "def test_after_them(): pass\n"
    )
    result = project.runpytest_subprocess(".", "-n", "1", "--order-seed=off")
    assert (result.parseoutcomes()["failed"], result.parseoutcomes()["passed"]) == (2, 1)
    result.stdout.fnmatch_lines(["timeout: 600.0s", "*Timeout*", "*Timeout*"])


def test_async_tests_run_on_the_loop_of_users(project: pytest.Pytester) -> None:
    """An `async def` test needs no marker, and gets the event loop of asyncio."""
    project.makepyfile(
        "import asyncio\nasync def test_good():\n"
        "    assert type(asyncio.get_running_loop()).__module__.startswith('asyncio.')\n"
        "async def test_bad():\n    assert 1 == 2\n"
    )
    project.runpytest_inprocess(".").assert_outcomes(passed=1, failed=1)


def test_a_task_left_behind_is_an_error_of_its_test(project: pytest.Pytester) -> None:
    """The tasks of a fixture are no leftovers if the fixture ends them."""
    project.makepyfile(
        "import asyncio\nasync def test_fixture(async_kafka): pass\n"
        "async def test_task():\n    task = asyncio.create_task(asyncio.sleep(900))\n"
    )
    result = project.runpytest_inprocess(".")
    result.assert_outcomes(passed=2, errors=1)
    result.stdout.fnmatch_lines(["*teardown of test_task*", "*tasks left behind*sleep*"])


def test_order_is_shuffled_by_its_seed(project: pytest.Pytester) -> None:
    """The same seed gives the same order, another seed another."""
    project.makepyfile("".join(f"def test_{i}(): pass\n" for i in range(9)))

    def order(seed: str) -> list[str]:
        lines = project.runpytest_inprocess(".", "-v", f"--order-seed={seed}").outlines
        return [line.split()[0] for line in lines if "PASSED" in line]

    assert order("1") == order("1") != order("2")
    assert order("off") == sorted(order("1"))
