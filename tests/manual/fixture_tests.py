"""Runs the tests that the manual prints, and the recipes, with further options of pytest."""

import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.house.tree import ROOT
from tests.manual.blocks import blocks, programs_of
from tests.manual.test_blocks import pages

__all__ = ["RECIPES", "outcomes_of", "problems_in", "write_tests_of_the_manual"]

RECIPES = ROOT / "examples" / "recipes"
RUN_SECONDS_MAX = 1200
USES_FIXTURE = re.compile(r"def test_\w+\([^)]*\b(?:async_kafka|kafka|kafka_session)\b")
WRITES_SETTINGS = re.compile(r"^cat > pytest.ini <<'END'\n(.*?)^END$", re.MULTILINE | re.DOTALL)
FAILING_ON_PURPOSE = {"test_stuck.py"}
"""The files with which the manual shows the report of a failure."""
SKIP_REASON = re.compile(r"needs a cluster of minikafka|the test needs (?!a new topic|the new topics)")
"""The skips of `--kafka-bootstrap`, except those for a leftover topic."""


def write_tests_of_the_manual(folder: Path, wanted: re.Pattern[str] = USES_FIXTURE) -> list[Path]:
    """Write the programs of each page into a folder of its own, and return those whose code matches `wanted`.

    Each of these has its pytest settings beside it, in a file with the suffix `.ini`.
    """
    files = []
    for page in pages(ROOT):
        page_folder = folder / page.removesuffix(".md")
        page_folder.mkdir(parents=True)
        for name, code in programs_of(ROOT / page).items():
            (page_folder / name).write_text(code, "utf-8")
            if wanted.search(code):
                files.append(page_folder / name)
                (page_folder / name).with_suffix(".ini").write_text(_pytest_settings_for(name, ROOT / page), "utf-8")
    return files


def _pytest_settings_for(name: str, page: Path) -> str:
    """Return the pytest.ini that a page writes before it runs the file of this name, or an empty one."""
    for block in blocks(page.read_text("utf-8")):
        if name in block.code and (settings := WRITES_SETTINGS.search(block.code)):
            return settings[1]
    return "[pytest]\n"


def outcomes_of(tests: Path, report: Path, *options: str) -> dict[str, str]:
    """Run pytest on a file or a folder, and return each test's outcome: passed, skipped, or else its problem."""
    command = [sys.executable, "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", *options]
    command += [f"--junitxml={report}", tests.name]
    done = subprocess.run(
        command, cwd=tests.parent, capture_output=True, text=True, timeout=RUN_SECONDS_MAX, check=False
    )
    assert done.returncode in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED), done.stdout + done.stderr
    outcomes = {}
    for case in ElementTree.parse(report).iter("testcase"):
        name = f"{tests.parent.name}/{case.get('classname')}::{case.get('name')}"
        problems = [
            f"{part.tag}: {part.get('message')}\n{part.text}"
            for part in case
            if not (part.tag == "skipped" and SKIP_REASON.search(part.get("message", "")))
        ]
        if tests.name in FAILING_ON_PURPOSE:
            is_as_shown = [problem.startswith("failure: TimeoutError") for problem in problems] == [True]
            problems = [] if is_as_shown else [f"it should time out: {problems}"]
        outcomes[name] = "\n".join(problems) or ("passed" if case.find("skipped") is None else "skipped")
    return outcomes


def problems_in(outcomes: dict[str, str]) -> str:
    """Return the name and the problem of each test that has one."""
    return "\n\n".join(f"{name}: {text}" for name, text in outcomes.items() if text not in ("passed", "skipped"))
