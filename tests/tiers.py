"""Sorts the tests into the tiers of the gate: check, quick, test and long.

`pytest --tier quick,test` runs two of them, and so does a plain `pytest`. A test's markers decide its
tier, and most tests get their markers from their folder. Except for the browser tests, every test
of the gate is in exactly one tier, so a new test cannot be forgotten. The two cheap tiers stay cheap,
because their tests fail if they open a port or start a program.
"""

import _socket
import os
import re
import socket
import subprocess
import sys
from collections.abc import Collection, Generator, Iterable
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from minikafka.unpatched import sockets

TIERS = ("check", "quick", "test", "long")

TIER_OF_MARKER = {
    "nightly": None,
    "conformance": None,
    "browser": None,
    "image": None,
    "schemathesis": None,
    "systems": None,
    "long": "long",
    "house": "check",
    "realtime": "test",
    "client": "test",
    "slow": "test",
}
"""The first of these markers that a test has decides. None is outside the tiers, and has a target of its own."""

MARKER_OF_PATH = {
    "examples": "realtime",
    "examples/incidents": "long",
    "examples/recipes/test_groups.py": "long",
    "examples/recipes/test_processes.py": "long",
    "tests/ablations": "long",
    "tests/browser": "browser",
    "tests/conformance/test_conformance.py": "conformance",
    "tests/gate": "long",
    "tests/house": "house",
    "tests/image": "image",
    "tests/manual": "long",
    "tests/realtime": "realtime",
    "tests/release": "long",
    "tests/screens": "long",
    "tests/simulation": "slow",
    "tests/stateful": "slow",
}
"""The marker of all tests in a folder or a file."""

_CHOSEN = pytest.StashKey[Collection[str] | None]()
_REAL_ACTIONS = pytest.StashKey[list[str]]()


def tier_of(markers: Iterable[str]) -> str | None:
    """Return the tier of a test with these markers, or None if it has a target of its own."""
    names = set(markers)
    return next((tier for name, tier in TIER_OF_MARKER.items() if name in names), "quick")


@cache
def _path_markers(path: Path, root: Path) -> list[str]:
    # Comparing strings is several times as fast as `is_relative_to`, and each worker asks for every file.
    text, prefix = f"{path.as_posix()}/", root.as_posix().rstrip("/")
    return [name for place, name in MARKER_OF_PATH.items() if text.startswith(f"{prefix}/{place}/")]


@cache
def _tiers_in(path: Path, root: Path) -> set[str | None]:
    """Return the tiers that the tests of a file may have, without importing the file."""
    given = _path_markers(path, root)
    written = re.findall(r"\bmark\.(\w+)", path.read_text("utf-8"))
    if "wide" in written:
        written.append("long")
    return {tier_of(given), *(tier_of([*given, name]) for name in written)}


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--tier`."""
    parser.getgroup("minikafka's own tests").addoption(
        "--tier", help=f"run only these tiers of the gate, separated by commas: {', '.join(TIERS)}"
    )


@pytest.hookimpl(wrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> Generator[None, object, object]:
    """Without a path or `-m`, run the tiers of `make test` in several processes, unless options say otherwise."""
    option = config.option
    if not option.file_or_dir and option.markexpr in config.getini("addopts") and _is_in_root(config):
        option.tier = option.tier or "quick,test"
        needs_one_process = option.usepdb or option.trace or option.capture == "no" or hasattr(config, "workerinput")
        if option.numprocesses is None and not needs_one_process:
            # Tests that wait leave cores idle. But each worker collects all tests, which a small machine feels.
            option.numprocesses = 6 if (os.cpu_count() or 1) > 2 else 3
    return (yield)


def _is_in_root(config: pytest.Config) -> bool:
    return config.invocation_params.dir == config.rootpath


def pytest_report_header(config: pytest.Config) -> list[str]:
    """Say which tiers run, because a plain `pytest` leaves some out."""
    return [f"tiers: --tier {config.option.tier} (of {','.join(TIERS)})"] if config.option.tier else []


def pytest_configure(config: pytest.Config) -> None:
    """Refuse an unknown tier, which would select no test."""
    option = config.getoption("tier")
    config.stash[_CHOSEN] = chosen = None if option is None else option.split(",")
    if unknown := [name for name in chosen or () if name not in TIERS]:
        raise pytest.UsageError(f"there is no tier {unknown[0]!r}: choose from {', '.join(TIERS)}")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip the files without a test for this run, because every worker imports all the others."""
    markers, chosen = _path_markers(collection_path, config.rootpath), config.stash[_CHOSEN]
    if any(f"not {name}" in config.option.markexpr for name in markers):
        return True
    if chosen is None or not collection_path.match("test_*.py"):
        return None
    return _tiers_in(collection_path, config.rootpath).isdisjoint(chosen) or None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Add the implied markers before `-m` selects by them, and select the tiers."""
    for item in items:
        _add_implied_markers(item)
    chosen = config.stash[_CHOSEN]
    if chosen is None:
        return
    kept: list[pytest.Item] = []
    others: list[pytest.Item] = []
    for item in items:
        # The run of its own tier would never import a hidden test, so it fails in this run.
        (kept if _tier_of_item(item) in chosen or _is_hidden(item) else others).append(item)
    config.hook.pytest_deselected(items=others)
    items[:] = kept


def _add_implied_markers(item: pytest.Item) -> None:
    for name in _path_markers(item.path, item.config.rootpath):
        item.add_marker(name)
    case = max(item.callspec.indices.values()) if hasattr(item, "callspec") else 0
    if case and item.get_closest_marker("wide"):
        item.add_marker("long")
    sampled = item.get_closest_marker("sampled")
    if sampled and case % sampled.args[0] and not item.get_closest_marker("nightly"):
        item.add_marker("costly")
    if item.get_closest_marker("costly"):
        item.add_marker("nightly")


def _tier_of_item(item: pytest.Item) -> str | None:
    return tier_of(marker.name for marker in item.iter_markers())


def _is_hidden(item: pytest.Item) -> bool:
    """Return True if a test's tier comes from a marker that its file does not spell out."""
    return _tier_of_item(item) not in {None, *_tiers_in(item.path, item.config.rootpath)}


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Fail a test that the run of its tier would not find."""
    if _is_hidden(item):
        pytest.fail(
            f"--tier {_tier_of_item(item)} would not find this test: write its marker in this file", pytrace=False
        )


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Note if a test of `make check` or `make quick` starts a server or a program."""
    item.stash[_REAL_ACTIONS] = actions = []
    # The README lets a newcomer save a test beside this folder.
    is_ours = item.path.is_relative_to(item.config.rootpath / "tests")
    # On Windows, every event loop listens on a port for a moment to make its pair of sockets.
    if not is_ours or sys.platform == "win32" or _tier_of_item(item) not in ("check", "quick"):
        return (yield)
    start, listen = subprocess.Popen.__init__, _socket.socket.listen

    def noting_start(process: Any, args: Any, *more: Any, **options: Any) -> None:
        if args[0] != "git":  # the house tests ask it for the project's files
            actions.append("starts a program")
        start(process, args, *more, **options)

    def noting_listen(server: socket.socket, *backlog: int) -> None:
        actions.append("listens on a port")
        listen(server, *backlog)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(subprocess.Popen, "__init__", noting_start)
        for socket_class in (socket.socket, sockets.socket.socket):
            patch.setattr(socket_class, "listen", noting_listen)
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Fail such a test at its end. The code under test could swallow an earlier exception."""
    yield
    for action in item.stash[_REAL_ACTIONS]:
        advice = "mark it `realtime`, or `long` if it is a house test"
        pytest.fail(f"this test {action}: {advice}", pytrace=False)
