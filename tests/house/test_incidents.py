"""Each incident has a source, a lesson and a row in the index."""

import re

from tools.incidents import FOLDER, read

INCIDENTS = [read(path) for path in sorted(FOLDER.glob("test_*.py"))]


def test_incident_index_lists_each_incident_with_its_client_releases() -> None:
    """The releases in the index are those that `make incidents` installs."""
    index = (FOLDER / "README.md").read_text("utf-8")
    rows = re.findall(r"\]\((test_\w+\.py)\) \|[^|]+\|(?: (\S+) \| (\S+) \|)?$", index, re.MULTILINE)
    assert sorted(rows) == [(e.path.name, e.old or "", e.fixed or "") for e in INCIDENTS]


def test_each_incident_has_a_source_and_a_lesson() -> None:
    """The source is the address of one report."""
    assert INCIDENTS
    for incident in INCIDENTS:
        text = incident.path.read_text("utf-8")
        assert re.search(r"^Source: https://\S+\d$", text, re.MULTILINE), incident.name
        assert '"""Lesson: ' in text, incident.name
