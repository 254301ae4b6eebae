"""Plants bugs in a copy of the judge, one at a time, and shows that its quick tests catch each."""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[3]
JUDGE = Path("minikafka", "check")
TESTS = [
    f"tests/unit/check/{name}.py"
    for name in (
        "judging/test_run_findings",
        "judging/test_run_findings_recorded",
        "baselines/test_baseline_reading",
        "judging/test_baseline_losses",
        "judging/test_application_anomalies",
        "judging/test_verdict",
        "judging/test_record_facts",
    )
]


class PlantedBug(NamedTuple):
    """A text that occurs once in a file of the judge, and the wrong text that replaces it."""

    file: str
    right: str
    wrong: str


BUGS = {
    "one dead letter ends the wait for every record": PlantedBug(
        "baselines/baseline.py", "if name not in dead_lettered", "if not dead_lettered"
    ),
    "one dead letter hides every loss": PlantedBug(
        "judging/run_findings.py", "short = None if name in dead_lettered else", "short = None if dead_lettered else"
    ),
    "one repeat hides lost state": PlantedBug("judging/run_findings.py", 'anomaly.name != "repeated" for', "True for"),
    "usual dead letters excuse wrong totals": PlantedBug(
        "judging/run_findings.py", "count - self._baseline.dead_letter_count", "count"
    ),
    "one dead letter explains any number of missing results": PlantedBug(
        "judging/run_findings.py",
        "<= self._new_dead_letter_count() * results_per_record",
        "<= self._new_dead_letter_count() * 99",
    ),
    "the name of a topic excuses a loss": PlantedBug(
        "baselines/baseline.py", "result.sink in self.dead_letter_topics]", "result.looks_like_dead_letter]"
    ),
    "one of several results is enough": PlantedBug(
        "baselines/baseline.py", "< (min(least, 1) if sink in LOGS.values() else least)", "< min(least, 1)"
    ),
    "a single copy is no repeat": PlantedBug(
        "judging/run_findings.py",
        "0 < low == high < len(by_sink[candidate])",
        "0 < low == high < len(by_sink[candidate]) - 1",
    ),
    "a commit at the record passes it": PlantedBug(
        "judging/step_index.py",
        "if offset_of(commit) > position.offset)",
        "if offset_of(commit) >= position.offset)",
    ),
    "one result of an aborted record is allowed": PlantedBug(
        "judging/application_anomalies.py", "            if stored:\n", "            if stored > 1:\n"
    ),
    "the order of results is ignored": PlantedBug(
        "judging/application_anomalies.py",
        "in anomalies + list(finder.find_reordered_results())",
        "in anomalies",
    ),
    "a cause needs no evidence": PlantedBug("anomaly_cause.py", "self.evidence <= facts", "True"),
    "a stored result explains a missing one": PlantedBug(
        "judging/step_index.py", "step.number not in run.other_writes.get(record, ())", "True"
    ),
    "an accepted request needs no result": PlantedBug(
        "judging/application_anomalies.py", "AnomalyCause.ANSWERED_EARLY if is_request else None", "None"
    ),
    "every anomaly but a loss is a repeat": PlantedBug(
        "judging/findings.py", 'self.kind == "repeated" or', 'self.kind != "lost" or'
    ),
    "at-least-once accepts losses": PlantedBug(
        "judging/findings.py", "return self.is_repeat and (duplicate_tolerance", "return (duplicate_tolerance"
    ),
    "no value is compared": PlantedBug(
        "baselines/baseline_reading.py",
        "_find_auto_increment_fields(baseline, runs))",
        "{n for r in baseline.results for n in fields_of(r)})",
    ),
    "no record ends in a topic that is read back": PlantedBug(
        "baselines/baseline_reading.py", " if len(names) <= dead.count(())", ""
    ),
    "runs without faults need not agree": PlantedBug(
        "baselines/baseline_reading.py", "if agreed < AGREEMENT * (agreed + disputed) or not agreed:", "if not agreed:"
    ),
    "a loss that does not recur is forgotten": PlantedBug(
        "judging/baseline_losses.py", "    if not certain:", "    if all(gap.run < len(runs) for gap in certain):"
    ),
    "ids in raw bytes are trusted": PlantedBug(
        "baselines/baseline_reading.py", "        named = {}  #", "        pass  #"
    ),
    "a refused request makes totals wrong": PlantedBug(
        "judging/run_findings.py", " or baseline.counts.keys() - self._run.inputs.keys()", ""
    ),
    "lower totals count as repeats": PlantedBug(
        "observation/result_fields.py", "all(map(float.__ge__, candidate, numbers, strict=False))", "True"
    ),
}


def _exit_code(copy: Path) -> int:
    """Run the quick tests of the judge in a copy of the project."""
    command = [sys.executable, "-m", "pytest", "-qx", "--tier", "quick", *TESTS]
    return subprocess.run(command, cwd=copy, capture_output=True, check=False).returncode


def _is_caught(bug: PlantedBug, copy: Path) -> bool:
    """Return True if a test fails with the bug. An error in the import of the tests is not a catch."""
    path = copy / JUDGE / bug.file
    text = path.read_text("utf-8")
    try:
        _replace(path, text.replace(bug.right, bug.wrong))
        return _exit_code(copy) == 1
    finally:
        _replace(path, text)


def _replace(path: Path, text: str) -> None:
    path.write_text(text, "utf-8")
    for stale in path.parent.glob(f"__pycache__/{path.stem}.*"):
        stale.unlink()


def main() -> int:
    """Try each bug; return 1 if the tests miss one."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="try only these bugs")
    names = parser.parse_args().names or list(BUGS)
    if unknown := [name for name in names if name not in BUGS]:
        parser.error(f"there is no bug {unknown[0]!r}; the bugs are: {'; '.join(BUGS)}")
    caught = 0
    with tempfile.TemporaryDirectory(prefix="judge-") as folder:
        copy = Path(folder)
        for name in ("minikafka", "tests"):
            shutil.copytree(ROOT / name, copy / name)
        shutil.copy(ROOT / "pyproject.toml", copy)
        if _exit_code(copy):
            sys.exit(f"the tests fail without a planted bug: run pytest {' '.join(TESTS)}")
        for name in names:
            is_caught = _is_caught(BUGS[name], copy)
            caught += is_caught
            print("caught" if is_caught else "MISSED", name, flush=True)
    print(f"The quick tests catch {caught} of {len(names)} planted bugs.")
    return int(caught < len(names))


if __name__ == "__main__":
    sys.exit(main())
