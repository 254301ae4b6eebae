"""Records what a release promises, by running the code of its commit.

python -m tests.release.record VERSION COMMIT

Names and stored data come from the recorders of that commit, and are written only once. Members, outputs
and examples are recorded again each time, so run the command for each release after adding a probe.
"""

from __future__ import annotations

import io
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import replace
from pathlib import Path

from tests.house.tree import ROOT
from tests.release.documented import promised_members
from tests.release.examples import examples_text, manual_examples, run_examples
from tests.release.own_suite import record_suite
from tests.release.releases import RECORDED, version_key
from tests.release.running import GROUPS, run_probes, run_python
from tests.release.surface import read_surface, surface_text

RECORDERS = {
    "surface.txt": "surface",
    "data.tar.xz": "stored_data",
    "security.tar.xz": "stored_security",
    "cluster.tar.xz": "stored_cluster",
}
"""The module in tests/release that writes each file."""


def record(version: str, commit: str) -> None:
    """Write the folder of a release."""
    version_key(version)  # raises ValueError if the arguments are swapped
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    target = RECORDED / version
    target.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as name:
        tree, code = Path(name, "tree").resolve(), Path(name, "code").resolve()
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
            tar.extractall(tree, filter="data")
        record_names_and_data(tree, target)
        record_suite(tree, target / "tests.tar.xz")
        # The probes are those of the current tests, so the tests of the release must not hide them.
        shutil.copytree(tree / "minikafka", code / "minikafka")
        record_members(version, tree, code, target)
        record_outputs(version, code, target)
        record_examples(tree, code, target)


def record_names_and_data(tree: Path, target: Path) -> None:
    """Write the files of `RECORDERS` that the release does not have yet."""
    for name, module in RECORDERS.items():
        file = target / name
        if file.exists():
            continue
        if not (tree / "tests" / "release" / f"{module}.py").exists():
            print(f"{name} is not recorded, because the commit has no {module}.py")
            continue
        done = run_python(["-m", f"tests.release.{module}", str(file)], tree, tree)
        assert done.returncode == 0, done.stderr
        if module == "surface":
            file.write_text(done.stdout, "utf-8")


def record_members(version: str, tree: Path, code: Path, target: Path) -> None:
    """Write the members of all objects that users get, except new ones that the manual lacks."""
    done = run_python(["-m", "tests.release.members"], code, code)
    assert done.returncode == 0, done.stderr
    members = read_surface(done.stdout)
    promised = promised_members(members, version, tree)
    for line, names in members.items():
        if internal := [name for name in names if name not in promised.get(line, ())]:
            print(f"{line} {', '.join(internal)}: undocumented, so not recorded")
    (target / "members.txt").write_text(surface_text(promised), "utf-8")


def record_outputs(version: str, code: Path, target: Path) -> None:
    """Write the facts of all probes."""
    outputs = {}
    for group in GROUPS:
        with tempfile.TemporaryDirectory() as folder:
            outputs[group] = run_probes(group, Path(folder), code, version)
        print(f"{group}: {len(outputs[group])} probes")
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
