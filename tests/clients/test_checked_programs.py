"""Mistakes of programs in other processes are found and named, and correct ones are not accused."""

from __future__ import annotations

import asyncio
import shutil
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest

from minikafka.check.process import program_run
from minikafka.check.process.program_baseline import Baseline, CheckedProgram
from minikafka.check.process.program_causes import ProgramCause
from minikafka.check.process.program_check import program_findings
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.record_story import STORY_LINES_MAX
from tests.house.tree import ROOT

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.time_limit(60)]

PYTHON = (sys.executable, str(ROOT / "tests" / "support" / "program_with_mistake.py"))
NODE = ROOT / "tests" / "clients" / "node" / "orders.mjs"
MODULES = ROOT / "build" / "node" / "node_modules"
RECORDS = 12
STEPS = dict.fromkeys(("received", "sent", "committed"), RECORDS)
CALM = Baseline(["invoices"], steps=STEPS)
TIMED = Baseline(["invoices"], steps={**STEPS, "committed": 1}, work_s=2.0, commit_s=1.0)
PRINTS = Baseline(steps=STEPS)

KILLED_AT_COMMIT, STOPPED, RESPONSE_LOST, KILLED_AT_RESULT, _, _, INPUT_ABORTED = range(7)
"""Seeds, by their fault."""

LATE = {("duplicated", ProgramCause.COMMIT_LATE)}


async def found(
    command: Iterable[str], seed: int, baseline: Baseline = CALM
) -> set[tuple[str, ProgramCause]]:
    """Run a program with one seed; return what is found."""
    program = CheckedProgram(list(command), {"orders": 3}, RECORDS)
    run = await ProgramRun(program, seed, baseline).run()
    named = program_findings(run, "worker", baseline)
    assert all(len(each["story"]) <= STORY_LINES_MAX for each in named)
    causes = {cause.sentence: cause for cause in ProgramCause}
    return {(each["anomaly"], causes[each["cause"]]) for each in named}


MISTAKES = {
    "commit-first": (KILLED_AT_COMMIT, CALM, ("lost", ProgramCause.COMMITTED_FIRST)),
    "auto-commit": (KILLED_AT_COMMIT, TIMED, ("lost", ProgramCause.COMMITTED_BY_TIMER)),
    "no-flush": (STOPPED, TIMED, ("lost", ProgramCause.ENDED_UNSENT)),
    "no-idempotence": (RESPONSE_LOST, CALM, ("duplicated", ProgramCause.RETRY)),
    "read-uncommitted": (INPUT_ABORTED, CALM, ("aborted-read", ProgramCause.READ_ABORTED)),
    "prints": (KILLED_AT_COMMIT, PRINTS, ("lost", ProgramCause.COMMITTED_FIRST)),
}


@pytest.mark.parametrize("mistake", MISTAKES)
async def test_mistake_is_named(mistake: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The fault that shows a mistake shows its cause, too."""
    # However busy the machine is, a result without a leader does not arrive before the end.
    monkeypatch.setattr(program_run, "HICCUP_S", 60.0)
    seed, baseline, finding = MISTAKES[mistake]
    named = await found([*PYTHON, mistake], seed, baseline)
    if mistake == "auto-commit":
        for _ in range(4):  # the timer may have committed between two records, which loses none
            named = named or await found([*PYTHON, mistake], seed, baseline)
    assert named == {finding}


async def test_correct_program_loses_nothing() -> None:
    """A kill between the result and the commit repeats a record, as it does for all consumers."""
    command = [*PYTHON, "none"]
    runs = await asyncio.gather(*(found(command, seed) for seed in range(7)))
    assert runs[KILLED_AT_RESULT] == LATE
    assert set().union(*runs) == LATE


@pytest.fixture
def node_program(tmp_path: Path) -> list[str]:
    """The command of a program with kafkajs, without its mistake."""
    if not shutil.which("node"):
        pytest.skip("node is not installed")
    if not (MODULES / "kafkajs").exists():
        pytest.skip("kafkajs is not installed: make clients installs it")
    (tmp_path / "node_modules").symlink_to(MODULES)
    return ["node", shutil.copy(NODE, tmp_path)]


@pytest.mark.parametrize(
    ("mistake", "seed", "finding"),
    [
        ("commit-first", KILLED_AT_COMMIT, ("lost", ProgramCause.COMMITTED_FIRST)),
        ("auto-commit", KILLED_AT_COMMIT, ("lost", ProgramCause.COMMITTED_FIRST)),
        ("no-flush", STOPPED, ("lost", ProgramCause.ENDED_UNSENT)),
        ("no-idempotence", RESPONSE_LOST, ("duplicated", ProgramCause.RETRY)),
    ],
)
async def test_mistake_on_node_is_named(
    node_program: list[str],
    mistake: str,
    seed: int,
    finding: tuple[str, ProgramCause],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """kafkajs commits after each batch, so the time of its commits does not show auto-commit."""
    monkeypatch.setattr(program_run, "HICCUP_S", 60.0)
    assert await found([*node_program, mistake], seed) == {finding}


async def test_correct_program_on_node_loses_nothing(node_program: list[str]) -> None:
    """It repeats at most the record that it worked on."""
    command = [*node_program, "none"]
    runs = await asyncio.gather(*(found(command, seed) for seed in range(5)))
    assert set().union(*runs) == LATE
