"""The names in the documents exist: folders, `make` targets, `minikafka` commands."""

import re
from pathlib import Path

import pytest

from minikafka.cli import main
from tests.house.markdown import code_blocks, commands, documents, links
from tests.house.tree import ROOT, packages, plant

TARGET = re.compile(r"^([a-z][\w-]*):", re.MULTILINE)


def wrong_layout(root: Path) -> list[str]:
    """Return the folders that the layout in CONTRIBUTING.md lacks, or that do not exist."""
    diagram = next(iter(code_blocks((root / "CONTRIBUTING.md").read_text("utf-8"), "text")))
    named = {*re.findall(r"(\w+)/", line[:28]) for line in diagram.splitlines()}
    present = set(packages(root))
    return [f"{name}/ is not in the layout" for name in sorted(present - named)] + [
        f"{name}/ is not there" for name in sorted(named - present)
    ]


def unknown_targets(root: Path) -> list[str]:
    """Return the `make` commands in the documents that the Makefile does not have."""
    targets = set(TARGET.findall((root / "Makefile").read_text("utf-8")))
    return [
        f"{path.relative_to(root)}: make {command[1]}"
        for path in documents(root)
        for command in commands(path.read_text("utf-8"))
        if command[0] == "make" and command[1] not in targets
    ]


def missing_pages(root: Path) -> list[str]:
    """Return the pages of the manual that its index does not link to."""
    docs = root / "docs"
    index = (docs / "README.md").read_text("utf-8")
    linked = {target.partition("#")[0] for target in links(index)} | {"README.md"}
    pages = [page for page in docs.glob("**/*.md") if page.parent.name != "design"]  # the index links to that folder
    return sorted({page.relative_to(docs).as_posix() for page in pages} - linked)


def verbs_in_documents() -> list[str]:
    """Return the verbs of the `minikafka` commands in the documents, each once, sorted."""
    found = {
        command[1]
        for path in documents(ROOT)
        for command in commands(path.read_text("utf-8"))
        if command[0] == "minikafka" and command[1][0].islower()
    }
    return sorted(found)


def test_documented_layout_matches_the_package_folders() -> None:
    assert wrong_layout(ROOT) == []


def test_index_links_to_every_page() -> None:
    assert missing_pages(ROOT) == []


def test_page_missing_from_the_index_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "docs/README.md", "See [a](a.md#b).\n")
    plant(tmp_path, "docs/a.md", "")
    plant(tmp_path, "docs/guides/b.md", "")
    assert missing_pages(tmp_path) == ["guides/b.md"]


def test_make_targets_mentioned_in_the_documentation_exist() -> None:
    assert unknown_targets(ROOT) == []


@pytest.mark.parametrize("verb", verbs_in_documents())
def test_cli_commands_mentioned_in_the_documentation_exist(verb: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Every `minikafka` command in the documents has a help page."""
    assert main([verb, "--help"]) == 0
    assert capsys.readouterr().err == ""


def test_output_line_in_a_console_block_is_not_parsed_as_a_command() -> None:
    text = "```console\n$ minikafka up\nminikafka up: the port is in use\n```\n"
    assert commands(text) == [["minikafka", "up"]]


def test_unknown_cli_verb_is_refused() -> None:
    """The check above can fail: an unknown command has no help page."""
    assert main(["no-such-verb", "--help"]) != 0


def test_outdated_layout_diagram_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/a.py", "")
    plant(tmp_path, "CONTRIBUTING.md", "```text\ngone/   y\n```\n")
    assert wrong_layout(tmp_path) == ["core/ is not in the layout", "gone/ is not there"]


def test_unknown_make_target_in_a_document_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "Makefile", "test:\n\tpytest\n")
    plant(tmp_path, "README.md", "Run `make tests`, or\n\n```sh\nmake up\nmake test\n```\n")
    assert unknown_targets(tmp_path) == ["README.md: make up", "README.md: make tests"]
