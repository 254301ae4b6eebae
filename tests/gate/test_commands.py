"""The Makefile and `.ci/run`."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.house.tree import ROOT

TARGETS = ["setup", "check", "test", "long", "browser"]


@pytest.mark.parametrize("failing", [None, *TARGETS])
def test_ci_script_runs_and_reports_every_make_target_even_after_a_failure(failing, tmp_path):
    """A failure decides the exit code, and does not hide the targets after it."""
    for name in ("make", "kcat", "curl"):
        (tmp_path / name).write_text(f'#!/bin/sh\ntest "$1" != "{failing}"\n')
        (tmp_path / name).chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    done = subprocess.run([ROOT / ".ci" / "run"], env=environment, capture_output=True, text=True, check=False)
    summary = done.stdout.partition("=== Summary\n")[2].splitlines()
    assert [line.partition(" in ")[0] for line in summary] == [
        f"make {target}: {'FAILED' if target == failing else 'passed'}" for target in TARGETS
    ]
    assert done.returncode == (failing is not None)


def test_ci_script_runs_the_test_command_of_the_readme_without_options():
    assert "\n$ make test " in (ROOT / "README.md").read_text("utf-8")
    assert "run test" in (ROOT / ".ci" / "run").read_text("utf-8").splitlines()


def test_ci_script_runs_all_browser_tests():
    assert "run browser" in (ROOT / ".ci" / "run").read_text("utf-8").splitlines()


@pytest.mark.parametrize("has_package", [True, False])
@pytest.mark.skipif(not shutil.which("make"), reason="make is not installed")
def test_make_browser_installs_a_missing_browser_or_says_how_to_name_one(has_package, tmp_path):
    """The Python packages are installed already, and `true` stands in for pytest."""
    browser = tmp_path / "browser"
    install = f'cp "$0" "{browser}"' if has_package else "exit 100"
    (tmp_path / "apt-get").write_text(f'#!/bin/sh\ncase "$*" in install*chromium) {install};; esac\n')
    (tmp_path / "apt-get").chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "MINIKAFKA_CHROMIUM": str(browser)}
    command = ["make", "-f", ROOT / "Makefile", "--assume-old=.venv/.installed-browser", "browser", "PY=true"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert (done.returncode == 0, browser.exists()) == (has_package, has_package)
    assert ("MINIKAFKA_CHROMIUM" in done.stderr) != has_package


@pytest.mark.parametrize(("old", "message"), [("3.14", "is older than Python 3.15"), ("", "No Python >= 3.15 found")])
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
