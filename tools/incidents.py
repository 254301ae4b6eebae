"""`make incidents`: runs each incident with the release of a client that has the bug, and the fix.

    python -m tools.incidents [--jobs N] [WORD ...]

Words choose the files of examples/incidents that have one of them in their name. The docstring of
a file names the releases and the symptom. Releases and logs are kept in build/incidents.

Old releases of the compiled clients have no wheels for the current Python. Their tests run on `OLD_PYTHON`, with
the fixtures of incident_plugin.py, while the cluster runs on the current one.
"""

import argparse
import ast
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from xml.etree import ElementTree

from tools.versions import UV, find_python

ROOT = Path(__file__).resolve().parents[1]
FOLDER = ROOT / "examples" / "incidents"
HOME = ROOT / "build" / "incidents"
RUN_S_MAX = 300
OLD_PYTHON = "3.11"
"""The newest Python for which all those releases have wheels."""
COMPILED_CLIENTS = ("aiokafka", "confluent-kafka")
RELEASES = re.compile(r"^Fails: (\S+) (\S+), with `(.+)`\nPasses: \1 (\S+)$", re.MULTILINE)


@dataclass(frozen=True)
class Incident:
    """One file of incidents. `client` is None if it compares settings and not releases."""

    path: Path
    client: str | None = None
    old: str | None = None
    symptom: str = ""
    fixed: str | None = None

    @property
    def name(self) -> str:
        """The name of the file without `test_` and `.py`."""
        return self.path.stem.removeprefix("test_")


@dataclass(frozen=True)
class Outcome:
    """The result of one run: `passes`, `fails` with an exception's text, or another problem."""

    kind: str
    message: str = ""


def read(path: Path) -> Incident:
    """Return the incident that the docstring of a file describes."""
    text = ast.get_docstring(ast.parse(path.read_text("utf-8"))) or ""
    if found := RELEASES.search(text):
        return Incident(path, *found.groups())
    if re.search(r"^Setting: \S", text, re.MULTILINE):
        return Incident(path)
    raise ValueError(
        f"the docstring of {path.name} needs the lines 'Fails: CLIENT RELEASE, with `SYMPTOM`' "
        "and 'Passes: CLIENT RELEASE', or a line 'Setting: ...'"
    )


def install(client: str, release: str) -> Outcome | None:
    """Install a release into a folder of its own, once. Return the problem if that fails."""
    target = folder_of(client, release)
    if target.exists():
        return None
    partial = target.with_name(f"{target.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    if client == "kafkajs":
        npm = [shutil.which("npm") or "npm", "install", "--ignore-scripts", "--no-audit"]
        command = [*npm, "--prefix", str(partial), f"{client}@{release}"]
    else:
        command = [*UV, "pip", "install", "--python", python_of(client), "--target", str(partial)]
        command += ["--only-binary", ":all:", f"{client}=={release}"]
        command += ["pytest", "pytest-asyncio", "rpyc"] * is_compiled(client)
    try:
        subprocess.run(command, capture_output=True, text=True, check=True)
    except OSError as error:
        return Outcome("cannot be installed", f"{command[0]}: {error.strerror}")
    except subprocess.CalledProcessError as error:
        return Outcome("cannot be installed", error.stderr.strip().rpartition("\n")[2])
    partial.rename(target)
    return None


def is_compiled(client: str) -> bool:
    """Return True if the client, which may have extras, runs on `OLD_PYTHON`."""
    return client.startswith(COMPILED_CLIENTS)


@cache
def python_of(client: str) -> str:
    """Return the interpreter for the tests of a client. The old one gets an environment without packages."""
    if not is_compiled(client):
        return sys.executable
    venv = HOME / f"python{OLD_PYTHON}"
    create = [*UV, "venv", "--no-project", "--allow-existing", "--python", find_python(OLD_PYTHON), str(venv)]
    if subprocess.run(create, check=False).returncode:
        sys.exit(f"the old releases of {client} need Python {OLD_PYTHON}: install it, or micromamba")
    return str(venv / "bin" / "python")


def folder_of(client: str, release: str) -> Path:
    """Return the folder of a release. Wheels belong to one version of Python."""
    python = OLD_PYTHON if is_compiled(client) else sysconfig.get_python_version()
    return HOME / python / f"{client}-{release}"


def run(incident: Incident, release: str | None) -> Outcome:
    """Run the tests of an incident in a new process; None is the installed release."""
    log = HOME / "logs" / f"{incident.name}-{release or 'installed'}.txt"
    report = log.with_suffix(".xml")
    log.parent.mkdir(parents=True, exist_ok=True)
    report.unlink(missing_ok=True)
    environment = dict(os.environ)
    if incident.client and release:
        folder = folder_of(incident.client, release)
        environment |= {"PYTHONPATH": str(folder), "NODE_PATH": str(folder / "node_modules")}
    command = [python_of(incident.client or ""), "-m", "pytest", str(incident.path), f"--junitxml={report}"]
    if is_compiled(incident.client or ""):
        # The project's own settings load plugins that need the current Python.
        command += ["-c", os.devnull, f"--rootdir={FOLDER}", f"--confcutdir={FOLDER}", "--asyncio-mode=auto"]
        command += ["-p", "tools.incident_plugin", f"--cluster-python={sys.executable}"]
    with log.open("wb") as output:
        try:
            subprocess.run(
                [*command, "-p", "no:cacheprovider"],
                cwd=ROOT,
                env=environment,
                stdout=output,
                stderr=output,
                timeout=RUN_S_MAX,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return Outcome("does not end", f"stopped after {RUN_S_MAX} s")
    return outcome_of(report) if report.exists() else Outcome("crashes", "pytest left no report")


def outcome_of(report: Path) -> Outcome:
    """Read a JUnit report. Only the exception counts, because a traceback quotes the test."""
    tree = ElementTree.parse(report)
    for tag, kind in (("error", "cannot run"), ("skipped", "is skipped"), ("failure", "fails")):
        if (found := tree.find(f".//testcase/{tag}")) is not None:
            return Outcome(kind, found.get("message", ""))
    if tree.find(".//testcase") is None:
        return Outcome("cannot run", "the file has no test")
    return Outcome("passes")


def judge(outcome: Outcome, symptom: str | None) -> tuple[bool, str]:
    """Return whether a run failed with the symptom, or passed if there is none; and its text."""
    if outcome.kind == "passes":
        return symptom is None, "passes"
    if outcome.kind == "fails" and symptom is not None:
        if symptom in outcome.message:
            return True, f"fails: {symptom}"
        outcome = Outcome("fails for another reason", outcome.message)
    return False, f"{outcome.kind}: {outcome.message.partition(chr(10))[0][:120]}"


def compare(incidents: Sequence[Incident], jobs: int) -> bool:
    """Print a line for each run, and a count. Return True if each run is as its file states."""
    releases = {
        (each.client, release) for each in incidents for release in (each.old, each.fixed) if each.client and release
    }
    problems = {key: install(*key) for key in sorted(releases)}

    def row(incident: Incident) -> tuple[bool, str]:
        plan = [(incident.old, incident.symptom)] if incident.client else []
        is_shown, lines = True, []
        for release, symptom in [*plan, (incident.fixed, None)]:
            problem = problems.get((incident.client or "", release or ""))
            is_right, text = judge(problem or run(incident, release), symptom)
            client = f"{incident.client} {release}" if release else "both settings"
            lines.append(f"{'ok ' if is_right else 'BAD'} {incident.name:34} {client:23} {text}")
            is_shown &= is_right
        return is_shown, "\n".join(lines)

    shown = []
    with ThreadPoolExecutor(jobs) as pool:
        for incident, (is_shown, text) in zip(incidents, pool.map(row, incidents), strict=True):
            print(text, flush=True)
            shown += [incident] if is_shown else []
    bugs = sum(each.client is not None for each in shown)
    print(
        f"{len(shown)} of {len(incidents)} incidents are shown: {bugs} with an old and a fixed "
        f"release, {len(shown) - bugs} with two settings. Logs: {HOME / 'logs'}"
    )
    return len(shown) == len(incidents)


def main(words: Sequence[str]) -> int:
    """Compare the incidents that the words choose, or all."""
    parser = argparse.ArgumentParser(prog="python -m tools.incidents")
    parser.add_argument("words", nargs="*", metavar="WORD", help="a part of a file's name")
    parser.add_argument("--jobs", type=int, default=4, help="incidents at a time; default: 4")
    options = parser.parse_args(words)
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    paths = sorted(FOLDER.glob("test_*.py"))
    for word in options.words:
        if not any(word in path.name for path in paths):
            parser.error(f"no file in {FOLDER} has {word!r} in its name")
    chosen = [path for path in paths if any(w in path.name for w in options.words or [""])]
    try:
        incidents = [read(path) for path in chosen]
    except ValueError as error:
        parser.error(str(error))
    return int(not compare(incidents, options.jobs))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
