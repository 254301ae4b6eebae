"""Extracts the Python examples from the manual of a release, stores them, and runs them."""

import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.house.tree import ROOT
from tests.manual.blocks import blocks
from tests.release.running import run_python

__all__ = ["Example", "examples_text", "manual_examples", "read_examples", "run_examples"]

HEAD = re.compile(r"^#### (\S+) \| (\S+) \| (.*)\n", re.MULTILINE)
FOR_MAINTAINERS = "docs/maintainers/"
"""These pages use internal modules, which a release does not promise."""

CONFTEST = """
import gc, json, pytest

OUTCOMES = {}

def pytest_sessionstart():
    gc.freeze()

def pytest_runtest_makereport(item, call):
    OUTCOMES.setdefault(item.path.name, "passes")
    if call.excinfo is not None:
        OUTCOMES[item.path.name] = f"raises {call.excinfo.typename}"

def pytest_collection_finish():
    gc.collect()
    gc.freeze()

def pytest_runtest_logfinish():
    gc.collect()  # ends the clients that an example has left open

def pytest_sessionfinish():
    with open("outcomes.json", "w") as file:
        json.dump(OUTCOMES, file)
"""
SCRIPT = "import runpy\n\ndef test_script():\n    runpy.run_path({!r}, run_name='__main__')\n"


@dataclass(frozen=True)
class Example:
    """A block of Python code.

    Args:
        place: its page and line.
        file: the name under which the page tells the reader to save it, or one that we made up.
        outcome: with the code of its release: `passes`, `raises NAME` for a test that the
            manual shows failing, or `not run` for code that does not run by itself.
    """

    place: str
    file: str
    outcome: str
    code: str

    @property
    def test_file(self) -> str:
        """The file that pytest runs. It is named after the place, as two pages may give their files the same name."""
        return "test_" + re.sub(r"\W", "_", self.place) + ".py"


def manual_examples(tree: Path) -> Iterator[Example]:
    """Yield the examples in the README and the users' pages. Of a diff, yield the new side."""
    for path in [tree / "README.md", *sorted(tree.glob("docs/**/*.md"))]:
        page = path.relative_to(tree).as_posix()
        for block in [] if page.startswith(FOR_MAINTAINERS) else blocks(path.read_text("utf-8")):
            code = block.code
            if block.language == "diff":
                code = "".join(f"{line[1:]}\n" for line in code.splitlines() if line[:1] != "-")
            if block.language in ("python", "diff"):
                file = block.name or f"{path.stem.replace('-', '_')}_{block.line}.py"
                yield Example(f"{page}:{block.line}", file, "not run", code)


def examples_text(examples: Sequence[Example]) -> str:
    """Return examples as the text of one file."""
    return "".join(f"#### {e.place} | {e.file} | {e.outcome}\n{e.code}" for e in examples)


def read_examples(text: str) -> list[Example]:
    """Return the examples that `examples_text` wrote."""
    _, *parts = HEAD.split(text)
    return [Example(*parts[index : index + 4]) for index in range(0, len(parts), 4)]


def run_examples(
    chosen: Sequence[Example], manual: Sequence[Example], folder: Path, code: Path = ROOT
) -> tuple[dict[str, str], str]:
    """Run examples in one pytest process; return their outcomes by place, and pytest's report.

    Args:
        manual: all examples of the release. An example may import another one.
        code: the folder with the package minikafka.
    """
    _reject_programs_with_the_same_name(manual)
    for each in manual:
        (folder / each.file).write_text(each.code, "utf-8")
        test = each.code if "def test_" in each.code else SCRIPT.format(each.file)
        (folder / each.test_file).write_text(test, "utf-8")
    (folder / "conftest.py").write_text(CONFTEST, "utf-8")
    (folder / "pytest.ini").write_text("[pytest]\n", "utf-8")
    # Plugins that the examples do not use would only add to the time of the start.
    plugins = ["--disable-plugin-autoload", "-p", "minikafka.pytest_plugin", "-p", "asyncio"]
    options = ["-q", "--tb=short", "--continue-on-collection-errors", *plugins]
    # Without this option, the outcome would depend on whether the machine has Docker.
    if any("from testcontainers." in example.code for example in chosen):
        options.append("--kafka-testcontainers")
    # `sim.run` cannot share a process with a running cluster, such as that of `kafka_session`.
    files = [each.test_file for each in sorted(chosen, key=lambda e: "sim.run(" not in e.code)]
    done = run_python(["-m", "pytest", *options, *files], folder, code)
    report = done.stdout + done.stderr
    assert done.returncode in (0, 1), report
    outcomes = json.loads((folder / "outcomes.json").read_text("utf-8"))
    return {each.place: outcomes.get(each.test_file, "not run") for each in chosen}, report


def _reject_programs_with_the_same_name(manual: Sequence[Example]) -> None:
    """All examples share a folder, so an example would import or start the program of another page."""
    places: dict[str, str] = {}
    for each in manual:
        if "def test_" not in each.code and places.setdefault(each.file, each.place) != each.place:
            raise ValueError(f"{places[each.file]} and {each.place} are both saved as {each.file}: rename one")
