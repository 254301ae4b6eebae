"""Links, paths and names in the documents exist."""

import re
from pathlib import Path

import pytest

from tests.house.markdown import anchors, code_blocks, documents, headings, links, named_paths, prose
from tests.house.tree import ROOT, Rule, modules, plant

DESIGN_HEADINGS = ["Context", "Options", "Decision", "Cost"]
DESIGN_LINES_MAX = 150
README_WORDS_MAX = 850
GUIDE_WORDS_MAX = 1_200
"""The prose of one page. Examples do not count, so that no sentence is squeezed to make room for one."""
MARKER = re.compile(r"DIVERGENCE\(([\w-]+)\)")
ENTRY = re.compile(r'^\| <a id="([\w-]+)"></a>`\1` \|', re.MULTILINE)
"""The first cell of a divergence's row, with its anchor and its name."""


def broken_links(root: Path) -> list[str]:
    """Return the links to files, folders and headings that do not exist."""
    complaints = []
    for path in documents(root):
        for target in links(path.read_text("utf-8")):
            name, _, anchor = target.partition("#")
            goal = (path.parent / name).resolve() if name else path
            if not goal.exists():
                complaints.append(f"{path.relative_to(root)}: {target} does not exist")
            elif anchor and anchor not in anchors(goal.read_text("utf-8")):
                complaints.append(f"{path.relative_to(root)}: {target} has no such heading")
    return complaints


def wrong_paths(root: Path) -> list[str]:
    """Return the files and folders that a document names in backticks and that do not exist."""
    return [
        f"{path.relative_to(root)}: `{name}` is not there"
        for path in documents(root)
        for name in named_paths(path.read_text("utf-8"))
        if not any((base / name).exists() for base in (root, root / "minikafka", path.parent))
    ]


def design_notes(root: Path) -> list[Path]:
    """Return the design notes, in order of their number."""
    return sorted((root / "docs" / "maintainers" / "design").glob("*.md"))


def misshapen_design_notes(root: Path) -> list[str]:
    """Return the design notes that are too long, badly numbered or lack a heading."""
    complaints = []
    for number, path in enumerate(design_notes(root), start=1):
        text = path.read_text("utf-8")
        if not path.name.startswith(f"{number:04d}-"):
            complaints.append(f"{path.name}: number {number:04d} comes here")
        if headings(text, 2) != DESIGN_HEADINGS:
            complaints.append(f"{path.name}: its headings are not {', '.join(DESIGN_HEADINGS)}")
        if len(text.splitlines()) > DESIGN_LINES_MAX:
            complaints.append(f"{path.name}: more than {DESIGN_LINES_MAX} lines")
    return complaints


def unmatched_divergences(root: Path) -> list[str]:
    """Return the divergences that are only in the code, or only in docs/divergence.md."""
    marked = {*MARKER.findall(path.read_text("utf-8")) for path in modules(root, "minikafka")}
    named = marked | {
        *re.findall(r'entry="([\w-]+)"', path.read_text("utf-8")) for path in modules(root, "tests/conformance")
    }
    described = ENTRY.findall((root / "docs" / "divergence.md").read_text("utf-8"))
    complaints = [f"{name}: not in docs/divergence.md" for name in sorted(named - set(described))]
    complaints += [f"{name}: no marker in the code" for name in sorted(set(described) - marked)]
    complaints += [f"{name}: twice" for name in sorted({n for n in described if described.count(n) > 1})]
    return complaints


def broken_diagrams(root: Path) -> list[str]:
    """Return the code blocks that are opened and not closed."""
    return [
        f"{path.relative_to(root)}: an odd number of code fences"
        for path in documents(root)
        if len(re.findall(r"^\s*```", path.read_text("utf-8"), re.MULTILINE)) % 2
    ]


def glossary_identifiers(text: str) -> list[str]:
    """Return the identifiers in the second column of the glossary's tables of terms."""
    rows = [line.split("|") for line in text.splitlines() if line.startswith("|")]
    cells = [row[2] for row in rows if len(row) > 3]
    return [*re.findall(r"`(\w+)", cell) for cell in cells]


def unused_words(root: Path) -> list[str]:
    """Return the identifiers that the glossary defines and no code uses."""
    code = "\n".join(path.read_text("utf-8") for path in modules(root, "minikafka", "tests/trials"))
    words = set(re.findall(r"\w+", code))
    text = (root / "docs" / "maintainers" / "glossary.md").read_text("utf-8")
    return [f"{name}: defined, not used" for name in glossary_identifiers(text) if name not in words]


@pytest.mark.parametrize(
    "rule",
    [
        broken_links,
        wrong_paths,
        misshapen_design_notes,
        unmatched_divergences,
        broken_diagrams,
        unused_words,
    ],
)
def test_links_paths_and_names_in_documents_exist(rule: Rule) -> None:
    assert rule(ROOT) == []


def test_readme_is_short() -> None:
    assert len((ROOT / "README.md").read_text("utf-8").split()) <= README_WORDS_MAX


def test_each_guide_is_short() -> None:
    pages = [*ROOT.glob("docs/start/*.md"), *ROOT.glob("docs/guides/*.md")]
    words = {page.name: len(prose(page.read_text("utf-8")).split()) for page in pages}
    assert words
    assert {name: count for name, count in words.items() if count > GUIDE_WORDS_MAX} == {}


def test_changelog_has_an_unreleased_section() -> None:
    """Changes that users notice are added with the change itself."""
    assert "[Unreleased]" in headings((ROOT / "CHANGELOG.md").read_text("utf-8"), 2)


def test_documentation_checks_discover_the_documents_and_design_notes() -> None:
    """The checks above find the design notes."""
    assert len(design_notes(ROOT)) >= 8
    assert len(documents(ROOT)) >= 15


GOOD_NOTE = "# T\n\n## Context\n\n## Options\n\n## Decision\n\n## Cost\n"
KNOWN_ROW = '| <a id="known"></a>`known` | a |\n'


@pytest.mark.parametrize(
    ("rule", "name", "text"),
    [
        (broken_links, "a.md", "see [b](b.md)"),
        (broken_links, "a.md", "# Top\n\nsee [b](#bottom)"),
        (wrong_paths, "docs/a.md", "see `core/log/gone.py`"),
        (wrong_paths, "docs/a.md", "see `gone/`"),
        (wrong_paths, "docs/a.md", "run `make test T=tests/gone`"),
        (wrong_paths, "docs/a.md", "```text\nnet/gone.py  reads frames\n```\n"),
        (misshapen_design_notes, "docs/maintainers/design/0001-a.md", "# T\n\n## Context\n"),
        (misshapen_design_notes, "docs/maintainers/design/0002-a.md", GOOD_NOTE),
        (misshapen_design_notes, "docs/maintainers/design/0001-a.md", GOOD_NOTE + "x\n" * 150),
        (unmatched_divergences, "minikafka/a.py", "# DIVERGENCE(no-quotas): none"),
        (unmatched_divergences, "tests/conformance/a.py", 'entry="no-quotas"'),
        (unmatched_divergences, "docs/divergence.md", KNOWN_ROW + KNOWN_ROW.replace("known", "gone")),
        (unmatched_divergences, "docs/divergence.md", KNOWN_ROW * 2),
        (unmatched_divergences, "docs/divergence.md", "| `known` | a row without an anchor |\n"),
        (broken_diagrams, "a.md", "```text\nno end\n"),
        (unused_words, "docs/maintainers/glossary.md", "| record | `never_used` | x | y |\n"),
    ],
)
def test_each_kind_of_documentation_error_is_reported(rule: Rule, name: str, text: str, tmp_path: Path) -> None:
    plant(tmp_path, "docs/divergence.md", KNOWN_ROW)
    plant(tmp_path, "minikafka/known.py", "# DIVERGENCE(known): why\n")
    assert len(rule(plant(tmp_path, name, text))) == 1


def test_valid_links_and_paths_are_not_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/a.py", "record = 1\n")
    text = "# Top\n\n[a](#top) [b](docs/b.md#part-two) [c](https://kafka.apache.org) `core/log/a.py`\n"
    plant(tmp_path, "a.md", text)
    plant(tmp_path, "docs/b.md", "## Part two\n")
    assert broken_links(tmp_path) + wrong_paths(tmp_path) == []
    assert code_blocks("```python\nx\n```\n```sh\ny\n```\n", "python") == ["x\n"]
