"""The manual has each example once, and names options that exist."""

import ast
import io
import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import redirect_stdout
from functools import cache
from itertools import takewhile
from pathlib import Path

import pytest

from minikafka.cli import main
from tests.house.markdown import code_blocks, commands, documents
from tests.house.tree import ROOT, Rule, functions, modules, plant

STATEMENTS_MIN = 3
"""Shorter functions may be equal: such helpers let each example run alone."""


def programs(root: Path) -> Iterator[tuple[Path, str]]:
    """Yield the Python code of the pages and of examples/, each piece with its file."""
    for path in documents(root):
        yield from ((path, code) for code in code_blocks(path.read_text("utf-8"), "python"))
    yield from ((path, path.read_text("utf-8")) for path in modules(root, "examples"))


def repeated_examples(root: Path) -> list[str]:
    """Return the tests that two files have: with the same name, or with the same statements."""
    homes: dict[str, dict[str, str]] = defaultdict(dict)
    for path, code in programs(root):
        for function in functions(ast.parse(code)):
            if not function.name.startswith("test_"):
                continue
            body = function.body[ast.get_docstring(function) is not None :]
            keys = [function.name]
            keys += ["\n".join(map(ast.dump, body))] if len(body) >= STATEMENTS_MIN else []
            for key in keys:
                homes[key][path.relative_to(root).as_posix()] = function.name
    return sorted(
        {
            " repeats ".join(f"{file}: {name}" for file, name in found.items())
            for found in homes.values()
            if len(found) > 1
        }
    )


@cache
def options_of(*verbs: str) -> frozenset[str]:
    """Return the options in the help of a command."""
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(io.StringIO()) as output:
        patch.setenv("COLUMNS", "300")
        main([*verbs, "--help"])
    return frozenset(re.findall(r"--[a-z][\w-]*", output.getvalue()))


def unknown_options(root: Path) -> list[str]:
    """Return the options of `minikafka` commands in the documents that these commands lack."""
    complaints = []
    for path in documents(root):
        for program, *words in commands(path.read_text("utf-8")):
            own = list(takewhile(lambda word: word not in ("--", "|", "&&"), words))
            verbs = list(takewhile(re.compile(r"[a-z][a-z-]*").fullmatch, own[:2]))
            complaints += [
                f"{path.relative_to(root)}: minikafka {' '.join(verbs)} has no {option}"
                for option in re.findall(r"(?<!\S)--[a-z][\w-]*", " ".join(own))
                if program == "minikafka" and option not in options_of(*verbs)
            ]
    return complaints


def missing_documents(root: Path) -> list[str]:
    """Return the pages that a docstring or a message names and that do not exist."""
    return [
        f"{path.relative_to(root)}: {name} is not there"
        for path in modules(root, "minikafka", "tools", "benchmarks", "examples")
        for name in re.findall(r"(?<![\w/])docs/[\w/-]+\.md", path.read_text("utf-8"))
        if not (root / name).exists()
    ]


@pytest.mark.parametrize("rule", [repeated_examples, unknown_options, missing_documents])
def test_manual_has_no_duplicate_examples_unknown_options_or_missing_pages(rule: Rule) -> None:
    assert rule(ROOT) == []


BODY = "    a = 1\n    b = a\n    assert b\n"


@pytest.mark.parametrize(
    ("rule", "name", "text", "count"),
    [
        (repeated_examples, "docs/b.md", "```python\ndef test_a(): ...\n```\n", 1),
        (repeated_examples, "examples/b.py", f'def test_b():\n    """B."""\n{BODY}', 1),
        (repeated_examples, "examples/b.py", f"def test_b():\n{BODY}    assert a\n", 0),
        (unknown_options, "docs/b.md", "`minikafka up --gone`", 1),
        (unknown_options, "docs/b.md", "`minikafka topics list --partitions 2`", 1),
        (unknown_options, "docs/b.md", "`minikafka run --port 0 -- pytest --lf`", 0),
        (missing_documents, "minikafka/a.py", "# docs/a.md, docs/gone.md", 1),
    ],
)
def test_duplicate_example_unknown_option_or_missing_page_is_reported(
    rule: Rule, name: str, text: str, count: int, tmp_path: Path
) -> None:
    plant(tmp_path, "docs/a.md", f"```python\ndef test_a():\n{BODY}```\n")
    assert len(rule(plant(tmp_path, name, text))) == count
