"""`make incidents` counts an old release only if it fails for the incident's reason."""

import re
from pathlib import Path

import pytest

from tools import incidents

pytestmark = pytest.mark.long

INCIDENT = '''"""A client loses a record.

Fails: shop {old}, with `a record is lost`
Passes: shop {fixed}
"""
import shop

def test_send():
    assert shop.send(), "a record is lost"
'''
RELEASES = {
    "bug": "def send(): return False",
    "fix": "def send(): return True",
    "other-api": "",
    "no-import": "import a_missing_module",
    "skips": "import pytest\ndef send(): pytest.skip('no Node')",
}


@pytest.fixture
def incident(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The path of the only incident. The releases of its client are installed."""
    monkeypatch.setattr(incidents, "HOME", tmp_path / "build")
    monkeypatch.setattr(incidents, "FOLDER", tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    for release, source in RELEASES.items():
        folder = incidents.folder_of("shop", release)
        folder.mkdir(parents=True)
        (folder / "shop.py").write_text(source, "utf-8")
    return tmp_path / "test_loss.py"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "fixed", "lines"),
    [
        ("bug", "fix", ["ok .* fails: a record is lost", "ok .* passes", "1 of 1 .*: 1 with an"]),
        ("fix", "bug", ["BAD .* passes", "BAD .* fails: .*a record is lost", "0 of 1"]),
        ("other-api", "skips", ["BAD .* another reason: Attrib", "BAD .* skipped", "0 of 1"]),
        ("no-import", "fix", ["BAD .* cannot run", "ok .* passes", "0 of 1 .*: 0 with an"]),
    ],
)
def test_known_client_bug_counts_as_reproduced_only_if_the_old_release_fails_as_described(
    old: str, fixed: str, lines: list[str], incident: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Another error does not count, although its traceback quotes the symptom."""
    incident.write_text(INCIDENT.format(old=old, fixed=fixed), "utf-8")
    assert incidents.main([]) == int(old != "bug")
    for pattern, line in zip(lines, capsys.readouterr().out.splitlines(), strict=True):
        assert re.match(pattern, line)


def test_failed_client_installation_is_reported(
    incident: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Without npm, no test runs with another release by mistake, and no folder is kept."""
    monkeypatch.setenv("PATH", str(incident.parent))
    text = INCIDENT.format(old="1.0.0", fixed="1.0.1").replace(": shop", ": kafkajs")
    incident.write_text(text, "utf-8")
    assert incidents.main([]) == 1
    assert capsys.readouterr().out.count("cannot be installed: npm: ") == 2
    assert not incidents.folder_of("kafkajs", "1.0.0").exists()


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["los", "gone"], "has 'gone' in its name"),
        (["--jobs", "0"], "--jobs must be at least 1"),
        ([], "the docstring of test_loss.py needs the lines"),
    ],
)
def test_invalid_argument_or_incident_file_fails_before_any_run(
    words: list[str], problem: str, incident: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    incident.write_text('"""Fails: shop 1.0"""', "utf-8")
    with pytest.raises(SystemExit, match="2"):
        incidents.main(words)
    assert problem in capsys.readouterr().err
