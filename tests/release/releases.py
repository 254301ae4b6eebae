"""Finds the recording of the latest release, the stored data of every release, and the code of a release."""

import io
import re
import subprocess
import sys
import tarfile
import tomllib
from pathlib import Path

from tests.house.tree import ROOT

__all__ = ["ARCHIVES", "LATEST", "archives", "extract_package", "released_versions", "version_key"]

LATEST = Path(__file__).with_name("latest")
"""What the manual of the latest release shows."""
ARCHIVES = Path(__file__).with_name("recorded")
"""The stored data of every release, in one folder for each version."""


def version_key(version: str) -> tuple[int, ...]:
    """Return a key that sorts versions such as 0.9.0 and 0.10.0."""
    return tuple(map(int, version.split(".")))


def archives(name: str) -> dict[str, Path]:
    """Return the archive with this name of each release that has one, oldest release first."""
    found = {path.parent.name: path for path in ARCHIVES.glob(f"*/{name}")}
    return {version: found[version] for version in sorted(found, key=version_key)}


def _commits() -> dict[str, str]:
    """Return the commit of each release. One without changes of its own is named in the section of another."""
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    return dict(re.findall(r"(\d+\.\d+\.\d+)(?:\n\nCommit| \(commit) `(\w+)`", changelog))


def released_versions() -> list[str]:
    """Return the releases in the changelog, oldest first."""
    return sorted(_commits(), key=version_key)


def extract_package(version: str, parent: Path) -> Path:
    """Return a new folder that contains the package of a release, from the commit that the changelog names.

    The folder also gets the kio that the release requires, because kio renames fields when Kafka does.
    """
    commit = _commits()[version]
    archive = subprocess.run(["git", "archive", commit, "minikafka"], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        tar.extractall(parent / version, filter="data")
    project = tomllib.loads(subprocess.check_output(["git", "show", f"{commit}:pyproject.toml"], cwd=ROOT, text=True))
    (kio,) = (requirement for requirement in project["project"]["dependencies"] if requirement.startswith("kio"))
    install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", str(parent / version)]
    subprocess.run([*install, kio], check=True)
    return parent / version
