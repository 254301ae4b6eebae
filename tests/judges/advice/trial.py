"""Checks a broken service, follows the first cure, and checks the service again."""

import json
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from tests.judges.advice.broken_services import Service
from tests.judges.advice.literal_reader import CannotFollow, follow

FOLDER = Path(__file__).parent
ROOT = FOLDER.parents[2]
CURED = "cured"
_REBALANCE_REPEAT = "the consumer received the record again"
"""The `Reader` of kafka-go gives a program no way to commit before a rebalance."""


class Trial(NamedTuple):
    """What happened when the first cure of a verdict was followed.

    Args:
        outcome: `cured`, or what went wrong.
    """

    outcome: str
    cause: str = ""
    cure: str = ""


@cache
def _build_go_service() -> Path:
    """Build the service in a copy, because Go writes the checksums of modules beside the source."""
    folder = ROOT / "build" / "advice-judge"
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("go.mod", "service.go"):
        shutil.copy(FOLDER / name, folder)
    subprocess.run(["go", "build", "-mod=mod", "-o", "service"], cwd=folder, check=True)
    return folder / "service"


def _program(service: Service) -> list[str]:
    if service.client == "kafka-go":
        return [str(_build_go_service())]
    if service.client == "kafkajs":
        return ["node", str(FOLDER / "service.cjs")]
    return [sys.executable, str(FOLDER / "service.py")]


def _avoidable_findings(service: Service, python: str) -> list[dict[str, Any]]:
    """Run the default check, and return its findings, the worst first."""
    options = ["--json", "--topic", "orders", "--repeats", "unavoidable"]
    options += ["--env", f"NODE_PATH={ROOT / 'build' / 'node' / 'node_modules'}", "--env", f"PYTHONPATH={ROOT}"]
    if service.sink == "http":
        options += ["--env", "URL={http}", "--results", "http"]
    command = [python, "-m", "minikafka", "check", *options, "--", *_program(service), json.dumps(service._asdict())]
    with tempfile.TemporaryDirectory(
        prefix="judge-"
    ) as folder:  # in the project, any Python would import its minikafka
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        raise CannotFollow(f"the check has no verdict: {done.stderr[-500:]}")
    findings = json.loads(done.stdout)["findings"]
    return [f for f in findings if not (service.client == "kafka-go" and f["cause"].startswith(_REBALANCE_REPEAT))]


def try_first_cure(service: Service, python: str = sys.executable) -> Trial:
    """Follow the advice of the minikafka that `python` imports.

    The service is cured if the finding is gone, and no avoidable harm has appeared that the first verdict lacked.
    """
    cause = cure = ""
    try:
        before = _avoidable_findings(service, python)
        if not before:
            return Trial("the check found nothing")
        cause, cure = before[0]["cause"], before[0]["cures"][0]
        after = _avoidable_findings(follow(cure, service), python)
    except CannotFollow as error:
        return Trial(str(error), cause, cure)
    others = {finding["cause"] for finding in before[1:]}
    for finding in after:
        if finding["cause"] not in others:
            what = "still" if finding["cause"] == cause else "now"
            return Trial(f"{what} {finding['kind']} in {finding['episode']}: {finding['cause']}", cause, cure)
    return Trial(CURED, cause, cure)
