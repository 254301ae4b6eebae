"""Records what a release promises, by running the code of its commit.

python -m tests.release.record VERSION COMMIT

The command replaces `latest/`, empties `breaks.toml`, and writes the archives of stored data that the release lacks.
"""

import io
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import replace
from itertools import takewhile
from pathlib import Path

from tests.house.tree import ROOT
from tests.release import breaks
from tests.release.documented import code_in_manual, shown_facts
from tests.release.examples import examples_text, manual_examples, run_examples
from tests.release.releases import ARCHIVES, LATEST, version_key
from tests.release.running import GROUPS, run_probes, run_python
from tests.release.shapes import Facts

RECORDERS = {f"{kind}.tar.xz": f"stored_{kind}" for kind in ("data", "security", "cluster", "protection")}
"""The module in tests/release that writes each archive."""
PAGES = {"benchmarks": "minikafka bench", "checks": "minikafka check", "simulations": "minikafka matrix"}
"""For a group of probes, a text that the pages about its outputs contain. Other groups use the whole manual."""


def record(version: str, commit: str) -> None:
    """Make a commit the latest release."""
    version_key(version)  # raises ValueError if the arguments are swapped
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    with tempfile.TemporaryDirectory() as name:
        tree, code = Path(name, "tree").resolve(), Path(name, "code").resolve()
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
            tar.extractall(tree, filter="data")
        # The recorders are those of the current tests, so the tests of the release must not hide them.
        shutil.copytree(tree / "minikafka", code / "minikafka")
        record_stored_data(code, ARCHIVES / version)
        record_surface(tree, code, LATEST)
        record_outputs(tree, code, LATEST)
        record_examples(tree, code, LATEST)
    heading = takewhile(lambda line: line.startswith("#"), breaks.FILE.read_text("utf-8").splitlines(keepends=True))
    breaks.FILE.write_text("".join(heading), "utf-8")


def _output(arguments: list[str], code: Path) -> str:
    done = run_python(arguments, code, code)
    assert done.returncode == 0, done.stderr
    return done.stdout


def record_stored_data(code: Path, target: Path) -> None:
    """Write the archives that the release does not have yet."""
    target.mkdir(exist_ok=True)
    for name, module in RECORDERS.items():
        if not (target / name).exists():
            _output(["-m", f"tests.release.{module}", str(target / name)], code)


def record_surface(tree: Path, code: Path, target: Path) -> None:
    """Write the names, parameters, options and routes."""
    (target / "surface.txt").write_text(_output(["-m", "tests.release.surface", str(tree)], code), "utf-8")


def record_outputs(tree: Path, code: Path, target: Path) -> None:
    """Write the facts of all probes, without the keys and columns that neither the manual nor OpenAPI names."""
    described = _output(["-c", "from tests.release.surface import openapi; print(openapi())"], code)
    outputs: dict[str, dict[str, Facts]] = {}
    for group in GROUPS:
        with tempfile.TemporaryDirectory() as folder:
            probes = run_probes(group, Path(folder), code)
        manual = code_in_manual(tree, PAGES.get(group, ""))
        outputs[group] = {}
        for probe, facts in probes.items():
            shown = manual + described if re.match(r"[A-Z]+ /", probe) else manual
            # The manual promises Confluent's API for the registry, so it does not repeat the keys.
            outputs[group][probe] = facts if probe.startswith("registry: ") else shown_facts(facts, shown)
        print(f"{group}: {len(probes)} probes")
    text = json.dumps(outputs, indent=1, sort_keys=True)
    (target / "outputs.json").write_text(f"{text}\n", "utf-8")


def record_examples(tree: Path, code: Path, target: Path) -> None:
    """Write the examples of the manual, each with its outcome."""
    manual = list(manual_examples(tree))
    with tempfile.TemporaryDirectory() as folder:
        outcomes, _ = run_examples(manual, manual, Path(folder), code)
    recorded = []
    for each in manual:
        outcome = outcomes[each.place]
        # A page names the file of a failing test in order to show its report. Any other example
        # that fails needs something from the page, such as a variable or a shell command.
        if outcome != "passes" and not each.file.startswith("test_"):
            outcome = "not run"
        if outcome != "passes":
            print(f"{each.place}: {outcomes[each.place]}; recorded as: {outcome}")
        recorded.append(replace(each, outcome=outcome))
    (target / "examples.txt").write_text(examples_text(recorded), "utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: python -m tests.release.record VERSION COMMIT")
    record(*sys.argv[1:])
