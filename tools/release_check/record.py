"""The record of the release check, which is kept in git: the last result of each step."""

import hashlib
import json
import re
import subprocess
from pathlib import Path
from typing import Any, TypeAlias

ROOT = Path(__file__).resolve().parents[2]
RECORD = Path("docs", "maintainers", "release-check.json")

Result: TypeAlias = dict[str, Any]


def read_record(root: Path = ROOT) -> dict[str, Result]:
    """Return the last result of each step that has run."""
    path = root / RECORD
    return dict(json.loads(path.read_text("utf-8"))) if path.exists() else {}


def recorded_runs(record: dict[str, Result]) -> list[Result]:
    """Return the result of each command, with the commit of its step."""
    return [{"commit": result["commit"], **run} for result in record.values() for run in result["runs"]]


def store_result(root: Path, step: str, result: Result) -> None:
    """Replace the result of one step. An interruption leaves the record whole."""
    record = dict(sorted({**read_record(root), step: result}.items()))
    partial = (root / RECORD).with_suffix(".partial")
    partial.write_text(json.dumps(record, indent=1, ensure_ascii=False) + "\n", "utf-8")
    partial.replace(root / RECORD)


def package_digest(root: Path = ROOT) -> str:
    """Identify the content of the package. The version number is left out, so that it can be set last."""
    digest = hashlib.sha256()
    for name in _git(root, "ls-files", "minikafka", "pyproject.toml").splitlines():
        content = re.sub(rb"(?m)^__version__ = .*", b"", (root / name).read_bytes())
        digest.update(name.encode() + hashlib.sha256(content).digest())
    return digest.hexdigest()[:12]


def current_version(root: Path = ROOT) -> str:
    """Return the version number that a figure measured now belongs to."""
    (version,) = re.findall(r'(?m)^__version__ = "(.+)"', (root / "minikafka" / "version.py").read_text("utf-8"))
    return str(version)


def has_uncommitted_code(root: Path = ROOT) -> bool:
    """Return True if anything but documents, which some steps write, differs from the last commit."""
    return bool(_git(root, "status", "--porcelain", "--", ".", ":!docs", ":!*.md"))


def current_commit(root: Path = ROOT) -> str:
    """Return the commit that a figure measured now belongs to."""
    return _git(root, "rev-parse", "--short=8", "HEAD") + ("-dirty" if has_uncommitted_code(root) else "")


def _git(root: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True).strip()
