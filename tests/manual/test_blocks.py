"""Every code block of the manual runs as it is printed."""

from pathlib import Path

import pytest

from tests.house.markdown import documents
from tests.house.tree import ROOT, plant
from tests.manual.blocks import blocks, broken_blocks, matches

NOT_RUN_MAX = 3
"""Blocks that the gate cannot run: with Docker in docker/README.md, with Java in docs/maintainers/testing.md."""


def pages(root: Path) -> list[str]:
    """Return the README and the pages of the manual that have code blocks."""
    names = [str(path.relative_to(root)) for path in documents(root)]
    manual = [name for name in names if name.startswith(("docs/", "docker/", "README"))]
    return [name for name in manual if "```" in (root / name).read_text("utf-8")]


@pytest.mark.slow
@pytest.mark.parametrize("page", pages(ROOT))
def test_code_blocks_in_the_manual_produce_the_documented_output(page: str, tmp_path: Path) -> None:
    """Each command and each program of a page does what the page shows."""
    complaints = broken_blocks(ROOT / page, tmp_path)
    assert not complaints, "\n\n".join(complaints)


def test_nearly_every_code_block_in_the_manual_is_executed() -> None:
    """A block may only stay out of the gate if it needs what the gate does not have."""
    found = [
        f"{page}:{block.line}: {block.note}"
        for page in pages(ROOT)
        for block in blocks((ROOT / page).read_text("utf-8"))
        if block.note
    ]
    assert len(found) <= NOT_RUN_MAX, "\n".join(found)


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("```\nx\n```\n", "a.md:2: name the language after"),
        ("```sh not run: slow\nx\n```\n", "a.md:2: after the language"),
        ("```text\n$ minikafka up\n```\n", "a.md:2: mark commands"),
        ("~~~sh\nx\n~~~\n", "a.md: start every ```"),
        ("1. x\n\n   ```sh\n   x\n   ```\n", "a.md: start every ```"),
        ("```sh\ntrue\nfalse\ntrue\n```\n", "a.md:3: the command fails, exit code 1"),
        ("```console\n$ true\n$ test 1 = 2\n```\n", "a.md:3: the command fails, exit code 1"),
        ("```console\n$ false\n…\n```\n", "a.md:2: the command fails, exit code 1"),
        ("```console\n$ echo 3 teas\n3 coffees\n```\n", "a.md:2: the output differs"),
        (
            "```console\n$ minikafka up --brokers 1\n…\n$ curl -s 127.0.0.1:8080/v1/x\n…\n```\n",
            "a.md:4: the command fails, exit code 22",
        ),
        ("```diff\n x = 1\n-y = (\n+y = 2\n```\n", "a.md:3: '(' was never closed"),
        ("```diff\n-x = 1\n+x = 2\n assert x == 1\n```\n", "a.md:4: a python block fails"),
        ("```python\nimport quixstreams\nx = = 1\n```\n", "a.md:3: invalid syntax"),
        ("```console\n$ minikafka up --brokers 0\n```\n", "a.md:2: the command fails"),
    ],
)
def test_broken_code_block_is_reported_with_its_page_and_line(text: str, complaint: str, tmp_path: Path) -> None:
    plant(tmp_path, "a.md", text)
    folder = tmp_path / "folder"
    folder.mkdir()
    (found,) = broken_blocks(tmp_path / "a.md", folder)
    assert found.startswith(complaint)


def test_failing_python_block_is_reported_with_its_line(tmp_path: Path) -> None:
    script, test = "assert 1 == 2", "def test_x():\n    assert 3 == 4"
    plant(tmp_path, "a.md", f"```python\n{script}\n```\n\n```python\n{test}\n```\n")
    folder = tmp_path / "folder"
    folder.mkdir()
    (found,) = broken_blocks(tmp_path / "a.md", folder)
    assert "a.md:2: in <module>" in found
    assert "a.md:7: in test_x" in found


def test_documented_output_matches_despite_different_numbers_and_elided_lines(tmp_path: Path) -> None:
    command = "$ printf 'a\\nb\\nc 7 1.5s 0123456789abcdef\\n'"
    shown = "…\nc 12 0.25s fedcba9876543210"
    plant(tmp_path, "a.md", f"```console\n{command}\n{shown}\n```\n")
    folder = tmp_path / "folder"
    folder.mkdir()
    assert broken_blocks(tmp_path / "a.md", folder) == []


@pytest.mark.parametrize(("got", "fits"), [("a\nb", True), ("a\nnote\nb\nnote", True), ("a", False), ("ab", False)])
def test_ellipsis_in_expected_output_matches_zero_or_more_lines(got: str, fits: bool) -> None:
    assert matches("a\n…\nb\n…", got) is fits
