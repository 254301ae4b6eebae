"""Checks generated services with the default faults and runs, and compares each verdict with the truth.

The results file gets one line of JSON for each service. A second call skips the services that the
file has.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Lock
from typing import Any

from minikafka.check.anomaly_cause import AnomalyCause
from tests.judges.verdicts.design import Design
from tests.judges.verdicts.generator import design_of
from tests.judges.verdicts.practices import objection_to
from tests.judges.verdicts.servers import Servers, running_servers, store_options
from tests.judges.verdicts.truth import mistakes_of, outcome_of, true_causes

ROOT = Path(__file__).parents[3]
INPUT = '{"id": "{id}", "customer": "customer-{n%7}", "cents": {n}}'
FOUND_SHARE_MIN = 0.95
UNKNOWN_SHARE_MAX = 0.15

_CAUSE_NAMES = {cause.sentence: cause.name for cause in AnomalyCause}


def check_arguments(design: Design, servers: Servers) -> list[str]:
    """Return the arguments of `minikafka check` for a service. None of them chooses a fault."""
    options = ["--topic", "orders", "--input", INPUT, "--key", "customer-{n%7}"]
    options += ["--env", "RUN={run}", *store_options(design, servers)]
    options += ["--at-least-once"] * (design.repeats == "accepted")
    options += ["--dead-letters", "parked"] * (design.errors == "dead-letter")
    options += ["--dead-letters", "declined"] * (design.declines != "none")
    options += ["--repeats", "unavoidable"] * (design.repeats == "unavoidable")
    options += ["--env", "INSTANCE={instance}"] * design.has_transactions
    program = [sys.executable, "-m", "tests.judges.verdicts.service"]
    if design.client == "kafkajs":
        options += ["--env", f"NODE_PATH={ROOT / 'build' / 'node' / 'node_modules'}"]
        program = ["node", "tests/judges/verdicts/service.cjs"]
    return [*options, "--", *program, json.dumps(design._asdict())]


def checked(design: Design, servers: Servers, more: Sequence[str]) -> dict[str, Any]:
    """Check a service, and return the fields of its line that the check decides."""
    command = [sys.executable, "-m", "minikafka", "check", "--json", *more]
    began_s = time.monotonic()
    with (
        tempfile.TemporaryFile("w+") as output,
        tempfile.TemporaryFile("w+") as errors,
        tempfile.TemporaryDirectory(prefix="judge-") as folder,
    ):
        command += ["--env", f"STARTS={Path(folder, 'starts')}"] * (design.speed == "cold")
        process = subprocess.Popen(
            [*command, *check_arguments(design, servers)], cwd=ROOT, stdout=output, stderr=errors
        )
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = code = os.waitstatus_to_exitcode(status)
        output.seek(0)
        errors.seek(0)
        verdict = json.loads(output.read() or "{}")
        error = "" if verdict.get("basis") else errors.read()[-2000:]
    causes = sorted({_CAUSE_NAMES[each["cause"]] for each in verdict.get("findings", ())})
    return {
        "outcome": outcome_of(design, code, causes),
        "exit_code": code,
        "causes": causes,
        "seconds": round(time.monotonic() - began_s),
        "processor_seconds": round(usage.ru_utime + usage.ru_stime),
        "load": round(os.getloadavg()[0], 1),
        "verdict": verdict,
        "error": error,
    }


def read_lines(path: Path, seed: int) -> dict[int, dict[str, Any]]:
    """Return the lines of a results file for a seed, by the number of their service."""
    lines = map(json.loads, path.read_text("utf-8").splitlines() if path.exists() else ())
    return {line["number"]: line for line in lines if line["seed"] == seed}


def brief(line: Mapping[str, Any]) -> str:
    """Return a line of the results file in a few words."""
    design = line["design"]
    return (
        f"{line['number']:3} {line['outcome']:10} {design['client']}, {design['sink']}, "
        f"{', '.join(line['mistakes']) or 'right'}: {' '.join(line['causes']) or 'no finding'} "
        f"({line['seconds']} s, load {line['load']})"
    )


def report(lines: Sequence[Mapping[str, Any]]) -> bool:
    """Print the outcomes; return True if the verdicts, the causes and the fixes are all good enough."""
    wrong = Counter(line["outcome"] for line in lines if line["mistakes"])
    right = Counter(line["outcome"] for line in lines if not line["mistakes"])
    for name, counts in (("wrong", wrong), ("right", right)):
        parts = ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common())
        print(f"{counts.total()} {name} services: {parts}")
    for line in lines:
        if line["outcome"] not in ("found", "passed"):
            print(brief(line))
    findings = [(line, finding) for line in lines for finding in line["verdict"].get("findings", ())]
    unknown = sum(finding["cause"] == AnomalyCause.UNKNOWN.sentence for _, finding in findings)
    useless = [
        f"{line['number']:3} a fix {objection}: {fix}"
        for line, finding in findings
        for fix in finding["cures"]
        if (objection := objection_to(fix, Design(**line["design"])))
    ]
    print(*useless, f"{len(findings)} findings: {unknown} without a cause, {len(useless)} useless fixes", sep="\n")
    is_keen = wrong["found"] + wrong["partly"] >= FOUND_SHARE_MIN * wrong.total()
    is_exact = not (wrong["partly"] or wrong["misnamed"] or useless) and unknown <= UNKNOWN_SHARE_MAX * len(findings)
    return is_keen and is_exact and right["passed"] == right.total()


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.judges verdicts", description=__doc__)
    parser.add_argument("numbers", type=int, nargs="*", help="check only these services")
    parser.add_argument("--services", type=int, default=100, help="number of services")
    parser.add_argument("--seed", type=int, default=0, help="chooses their designs")
    parser.add_argument("--parallel", type=int, default=1, help="checks at a time")
    parser.add_argument("--results", type=Path, default=ROOT / "benchmarks/results/judge.jsonl")
    parser.add_argument("--add", action="append", default=[], help="option for each check, as in --add=--seed=3")
    return parser.parse_args()


def main() -> int:
    """Check the services that the results file lacks, and report on all of them."""
    given = _arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers end, too
    numbers = given.numbers or range(given.services)
    lines, lock = read_lines(given.results, given.seed), Lock()
    describe = ["git", "describe", "--always", "--dirty", "--exclude=*"]
    commit = subprocess.check_output(describe, cwd=ROOT, text=True).strip()
    given.results.parent.mkdir(parents=True, exist_ok=True)

    def measure(number: int) -> None:
        design = design_of(given.seed, number)
        line = {"seed": given.seed, "number": number, "commit": commit, "added": given.add}
        line |= {"design": design._asdict(), "mistakes": mistakes_of(design)}
        line |= {"true_causes": true_causes(design), **checked(design, servers, given.add)}
        with lock, given.results.open("a", encoding="utf-8") as file:
            if line["exit_code"] in (0, 1, 2):  # otherwise a signal has ended the check
                lines[number] = line
                print(json.dumps(line), file=file)
                print(brief(line), flush=True)

    if missing := [number for number in numbers if number not in lines]:
        with running_servers() as servers, ThreadPoolExecutor(given.parallel) as pool:
            list(pool.map(measure, missing))
    return 0 if report([lines[number] for number in numbers]) else 1
