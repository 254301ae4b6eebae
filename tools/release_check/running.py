"""Runs the steps that have not passed since the package last changed."""

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from benchmarks.page import RESULT_KEYS
from tools.release_check.record import (
    Result,
    current_commit,
    current_version,
    has_uncommitted_code,
    package_digest,
    read_record,
    store_result,
)
from tools.release_check.steps import Step

# Make exports its own options, and they would reach the targets that the steps run.
_MAKE_VARIABLES = ("MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "ARGS", "T", "TIERS", "ONLY")


def states_of(steps: Sequence[Step], root: Path) -> dict[str, str]:
    """Return each step's state: passed, failed, skipped, not run, outdated, pending, or what it needs to run."""
    record = read_record(root)
    digest = package_digest(root)

    def is_current(step: Step, result: Result) -> bool:
        if step.group == "readme" and result["version"] != current_version(root):
            return False
        return result["package"] == digest and [run["command"] for run in result["runs"]] == step.commands

    def state(step: Step) -> str:
        result = record.get(step.name)
        if result and is_current(step, result):
            return str(result["outcome"])
        if missing := step.missing_needs():
            return f"needs {', '.join(missing)}"
        return "outdated" if result else "pending"

    return {step.name: state(step) for step in steps}


def run_steps(steps: Sequence[Step], root: Path, *, again: bool = False) -> None:
    """Run the steps one at a time, and store each result at once. A failure does not stop the others."""
    if has_uncommitted_code(root):
        sys.exit("release-check: a result must belong to a commit; commit your changes first")
    states = states_of(steps, root)
    for step in steps:
        if states[step.name] == "passed" and not again:
            continue
        if reason := step.obstacle and step.obstacle():
            runs = [{"command": command} for command in step.commands]
            result = _origin(root) | {"outcome": "not run", "reason": reason, "seconds": 0, "runs": runs}
            store_result(root, step.name, result)
        elif not step.missing_needs():
            result = _run_step(step, root)
            if has_uncommitted_code(root) or package_digest(root) != result["package"]:
                sys.exit(f"release-check: the code changed during the step {step.name!r}; commit it and run again")
            store_result(root, step.name, result)


def _origin(root: Path) -> Result:
    return {"commit": current_commit(root), "version": current_version(root), "package": package_digest(root)}


def _run_step(step: Step, root: Path) -> Result:
    result = _origin(root)
    work = root / "build" / "release-check" / result["package"] / step.name
    work.mkdir(parents=True, exist_ok=True)
    print(f"{step.name}: the output is in {work.relative_to(root)}", flush=True)
    runs = []
    for number, command in enumerate(step.commands, 1):
        runs.append(run := _run_command(step, command, root, work / f"output-{number}.txt"))
        print(f"    {run['outcome']} in {run['seconds']} s", *run["figures"], sep="; ", flush=True)
    outcome = min((run["outcome"] for run in runs), key=("failed", "skipped", "passed").index)
    return result | {"outcome": outcome, "seconds": sum(run["seconds"] for run in runs), "runs": runs}


def _run_command(step: Step, command: str, root: Path, log: Path) -> Result:
    environment = {name: value for name, value in os.environ.items() if name not in _MAKE_VARIABLES}
    environment |= {"WORK": str(log.parent), "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    result: Result = {"command": command, "load_average_before": round(os.getloadavg()[0], 1)}
    began = time.monotonic()  # noqa: TID251 - measuring is reading the clock
    with log.open("wb") as file:
        exit_code = subprocess.call(
            command, shell=True, cwd=root, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file
        )
    result["seconds"] = round(time.monotonic() - began)  # noqa: TID251
    return result | _outcome(step, exit_code, log.read_text("utf-8", errors="replace"))


def _outcome(step: Step, exit_code: int, output: str) -> Result:
    """Return the outcome and the figures of a command, and the tables of a benchmark."""
    figures = re.findall(step.figures, output, re.MULTILINE) if step.figures else []
    if exit_code not in step.exit_codes or (step.figures and not figures):
        return {"outcome": "failed", "figures": figures}
    if figures and all(re.match(r"\d+ skipped", figure) for figure in figures):
        return {"outcome": "skipped", "figures": figures}
    result: Result = {"outcome": "passed", "figures": figures}
    if written := re.search(r"^written: (.+\.json)$", output, re.MULTILINE):
        samples = json.loads(Path(written[1]).read_text("utf-8"))
        result |= {key: samples[key] for key in RESULT_KEYS}
    return result
