"""The gate itself: what CI runs, and the hooks that every test leans on."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest

from tests.house.tree import ROOT, packages
from tests.support.shared_run import slow_first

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


INI = """
[pytest]
addopts = -p no:minikafka -p no:xdist -p no:asyncio
markers =
    time_limit
    conformance
"""


@pytest.fixture
def project(pytester: pytest.Pytester) -> pytest.Pytester:
    """An empty project with our conftest.py and markers."""
    pytester.makeconftest((ROOT / "tests" / "conftest.py").read_text("utf-8"))
    pytester.makeini(INI)
    return pytester


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_a_test_that_hangs_fails(project: pytest.Pytester, kind: str) -> None:
    """A test that waits for too long fails with the reason, on a loop or not."""
    conftest = project.path / "conftest.py"
    text = conftest.read_text("utf-8")
    assert "\nHANG_S = 600.0\n" in text
    conftest.write_text(text.replace("\nHANG_S = 600.0\n", "\nHANG_S = 0.1\n"), "utf-8")
    wait = (
        "__import__('threading').Event().wait()"
        if kind == "def"
        else "await __import__('asyncio').Event().wait()"
    )
    project.makepyfile(
        f"import pytest\n@pytest.mark.time_limit(0.1)\n{kind} test_x():\n    {wait}\n"
    )
    result = project.runpytest_inprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*hangs for*"])


def test_a_test_that_computes_for_too_long_fails(project: pytest.Pytester) -> None:
    """Its limit is processor time, which a busy machine does not use up."""
    project.makepyfile(
        "import pytest\n@pytest.mark.time_limit(0.1)\ndef test_x():\n    while True: pass\n"
    )
    result = project.runpytest_inprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*computes for longer than 0.1 s*"])


def test_async_tests_really_run(project: pytest.Pytester) -> None:
    """An `async def` test is awaited with its fixtures: one passes, one fails."""
    project.makepyfile(
        "async def test_good(tmp_path):\n    assert tmp_path.is_dir()\n"
        "async def test_bad():\n    assert 1 == 2\n"
    )
    project.runpytest_inprocess().assert_outcomes(passed=1, failed=1)


def test_a_task_left_behind_fails_its_test(project: pytest.Pytester) -> None:
    """A task that nobody awaits is reported by the test that made it."""
    project.makepyfile(
        "import asyncio\nasync def test_x():\n    task = asyncio.create_task(asyncio.sleep(9))\n"
    )
    result = project.runpytest_inprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*tasks left behind*"])


def test_order_is_shuffled_by_its_seed(project: pytest.Pytester) -> None:
    """The same seed gives the same order, another seed another."""
    project.makepyfile("".join(f"def test_{i}(): pass\n" for i in range(9)))

    def order(seed: str) -> list[str]:
        arguments = ["-v", f"--order-seed={seed}"]
        lines = project.runpytest_inprocess(*arguments).outlines
        return [line.split()[0] for line in lines if "PASSED" in line]

    assert order("1") == order("1") != order("2")
    assert order("off") == sorted(order("1"))


@pytest.mark.parametrize(
    ("arguments", "processes"),
    [((), 8), (("--pdb",), 0), (("test_x.py",), 0), (("-n", "5"), 5), (("-n", "0"), 0)],
)
def test_run_of_everything_is_shared_and_no_other(
    project: pytest.Pytester, arguments: tuple[str, ...], processes: int
) -> None:
    """A run with a file name or a debugger stays in one process; `-n` decides for all runs."""
    project.makeini(f"{INI}testpaths = .\n")
    project.makepyfile(test_x="def test_1(): pass\n")
    config = project.parseconfig(*arguments)
    conftest: Any = config.pluginmanager.get_plugin(str(project.path / "conftest.py"))
    assert conftest.shared_by(config) == processes


def test_slow_tests_come_first_and_those_apart_alone(project: pytest.Pytester) -> None:
    """A module of slow tests at the end would let the other processes wait."""
    mark = (
        "import pytest\n@pytest.mark.slow{0}\ndef test_slow(): pass\ndef test_quick(): pass\n"
    )
    project.makepyfile(
        test_a="def test_quick(): pass\n",
        test_b=mark.format(""),
        test_c=mark.format("(apart=True)"),
    )
    items, _ = project.inline_genitems("--order-seed=off")
    assert [[item.nodeid for item in given] for given in slow_first(items)] == [
        ["test_c.py::test_slow"],
        ["test_b.py::test_slow", "test_b.py::test_quick"],
        ["test_a.py::test_quick"],
        ["test_c.py::test_quick"],
    ]


def test_shared_run_reports_every_test(
    project: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two modules run in two processes. A process that dies fails one test, and no other."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    meet = """
import os, pathlib, signal, time
def test_both_modules_run_at_once():
    pathlib.Path("{0}").touch()
    while not pathlib.Path("{1}").exists():
        time.sleep(0.01)
"""
    project.makepyfile(
        test_a=meet.format("a", "b")
        + "def test_that_fails(): assert 1 == 2\n"
        + "def test_that_dies(): os.kill(os.getpid(), signal.SIGKILL)\n"
        + "def test_after_it(): pass\n",
        test_b=meet.format("b", "a"),
    )
    result = project.runpytest_subprocess("--order-seed=off", "-n2")
    result.assert_outcomes(passed=3, failed=2)
    result.stdout.fnmatch_lines(
        ["*assert 1 == 2*", "*the process ended in this test, with exit code -9*"]
    )
    result = project.runpytest_subprocess("--order-seed=off", "-n2", "--exitfirst")
    result.assert_outcomes(passed=2, failed=1)
