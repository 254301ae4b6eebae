"""Finds the file `minikafka.toml` that declares the cluster of the current directory."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Literal

from minikafka.system import is_owned_by_user
lazy from minikafka.cli.settings.project_file import is_meant_for_up

PROJECT_FILE = "minikafka.toml"
_REPOSITORY_MARKS = (".git", ".hg")

SkipReason = Literal["other user", "other purpose"]


def repository_root(folder: Path) -> Path | None:
    """Return the nearest folder, from this one upwards, that is the root of a repository."""
    for candidate in (folder, *folder.parents):
        if any(os.path.exists(candidate / mark) for mark in _REPOSITORY_MARKS):
            return candidate
    return None


def folders_up_to_repository_root() -> list[Path]:
    """Return the current directory and its parents, without those outside of its repository."""
    try:
        here = Path.cwd()
    except FileNotFoundError:
        return []
    root = repository_root(here)
    return [folder for folder in (here, *here.parents) if root is None or folder.is_relative_to(root)]


def find_project_file(report_skipped: Callable[[Path, SkipReason], object] = lambda path, reason: None) -> Path | None:
    """Return the nearest file that is meant for `up`, even if it has a mistake."""
    for level, folder in enumerate(folders_up_to_repository_root()):
        path = folder / PROJECT_FILE
        if not os.path.lexists(path):
            continue
        # In a shared folder such as /tmp, anyone could otherwise choose our folders and ports.
        if level and not is_owned_by_user(path):
            report_skipped(path, "other user")
            return None
        if is_meant_for_up(path):
            return path
        report_skipped(path, "other purpose")
    return None
