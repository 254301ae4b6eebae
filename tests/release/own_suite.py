"""Stores a release's own tests of the public API, and runs them against the current package.

The current tests change together with the code, so they cannot show that a change breaks users.
"""

from __future__ import annotations

import re
import subprocess
import tarfile
from pathlib import Path

from tests.release.running import run_python

__all__ = ["GATE", "NIGHTLY", "record_suite", "run_suite"]

GATE = (
    "tests/unit/pytest_plugin/test_pytest_plugin.py",
    "tests/realtime/cluster/test_sync_cluster.py",
    "tests/realtime/cluster/waits/test_waits_and_timeouts.py",
    "tests/realtime/cluster/test_wrong_calls.py",
    "tests/realtime/cluster/snapshots/test_restoring.py",
    "examples/recipes/test_brokers_fail.py",
    "examples/recipes/test_snapshots.py",
    "examples/recipes/test_transactions.py",
)
NIGHTLY = (
    "examples/recipes",
    "tests/realtime/cluster/snapshots/test_clients_after_a_restore.py",
    "tests/realtime/cluster/test_async_cluster.py",
    "tests/realtime/broker/replicas/test_compaction.py",
    "tests/realtime/pytest_plugin/test_existing_cluster.py",
    "tests/realtime/cluster/timing/test_clock_with_consumers.py",
    "tests/realtime/cluster/waits/test_group_waits.py",
    "tests/realtime/pytest_plugin/test_running_application.py",
    "tests/realtime/schema_registry/test_confluent_serializers.py",
)
_EARLIER_PATHS = {
    "tests/realtime/broker/replicas/test_compaction.py": "tests/cluster/test_compaction.py",
    "tests/realtime/cluster/snapshots/test_clients_after_a_restore.py": "tests/clients/test_restored_cluster.py",
    "tests/realtime/cluster/snapshots/test_restoring.py": "tests/cluster/test_restoring.py",
    "tests/realtime/cluster/test_async_cluster.py": "tests/cluster/test_async_cluster.py",
    "tests/realtime/cluster/test_sync_cluster.py": "tests/cluster/test_sync_cluster.py",
    "tests/realtime/cluster/test_wrong_calls.py": "tests/cluster/test_wrong_calls.py",
    "tests/realtime/cluster/timing/test_clock_with_consumers.py": "tests/clients/test_clock.py",
    "tests/realtime/cluster/waits/test_group_waits.py": "tests/clients/test_group_waits.py",
    "tests/realtime/cluster/waits/test_waits_and_timeouts.py": "tests/cluster/test_ready_waits.py",
    "tests/realtime/conftest.py": "tests/clients/conftest.py",
    "tests/realtime/pytest_plugin/test_existing_cluster.py": "tests/cluster/test_existing_cluster.py",
    "tests/realtime/pytest_plugin/test_running_application.py": "tests/clients/test_running_application.py",
    "tests/realtime/schema_registry/test_confluent_serializers.py": "tests/clients/test_schema_registry.py",
    "tests/unit/pytest_plugin/test_pytest_plugin.py": "tests/unit/test_pytest_plugin.py",
}
"""Where earlier releases have a file, by its current path."""
_SETUP = (
    "pyproject.toml",
    "tests/conftest.py",
    "tests/realtime/conftest.py",
    "tests/tiers.py",
    "tests/support/relay_app.py",
)


def record_suite(tree: Path, archive: Path) -> None:
    """Store the chosen tests of a release, with the modules of `tests` that they import."""
    pending = [tree / name for name in (*GATE, *NIGHTLY, *_EARLIER_PATHS.values(), *_SETUP)]
    files: set[Path] = set()
    while pending:
        path = pending.pop()
        if path.is_dir():
            pending += path.glob("*.*")
        elif path.exists() and path not in files:
            files.add(path)
            modules = re.findall(r"from (tests\.[\w.]+) import", path.read_text("utf-8"))
            pending += [tree / f"{module.replace('.', '/')}.py" for module in modules]
    with tarfile.open(archive, "w:xz") as tar:
        for path in sorted(files):
            entry = tarfile.TarInfo(path.relative_to(tree).as_posix())
            entry.size = path.stat().st_size
            with path.open("rb") as content:
                tar.addfile(entry, content)


def run_suite(archive: Path, folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Extract the tests of a release, and run pytest on them with that release's settings."""
    with tarfile.open(archive) as tar:
        tar.extractall(folder, filter="data")
    moved = {present: earlier for present, earlier in _EARLIER_PATHS.items() if (folder / earlier).exists()}
    words = [moved.get(word, word) for word in arguments]
    return run_python(["-m", "pytest", "-q", "--tb=short", *words], folder)
