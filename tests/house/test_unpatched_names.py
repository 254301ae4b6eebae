"""The code of the brokers uses no name of the standard library that tests replace."""

import ast
from pathlib import Path

import pytest

from tests.house.calls import dotted, imported_names
from tests.house.tree import ROOT, modules, parsed, plant

FOLDERS = ("minikafka/core", "minikafka/broker", "minikafka/cluster", "minikafka/schema_registry")
EXEMPT = (
    "minikafka/cluster/remote",  # clients of an existing cluster
    "minikafka/cluster/runtime/system_threads.py",  # it tells a real `Thread` from a mock
    "minikafka/cluster/cluster_config.py",  # it warns in the constructor, which runs in the caller's thread
    "minikafka/cluster/runtime/loop_thread.py",  # it passes warnings to the caller's thread
    "minikafka/core/base/extras.py",  # it only words an error message
)
REPLACEMENTS = {
    "asyncio": "minikafka.unpatched.asyncio",
    "os": "minikafka.unpatched.files",
    "pathlib": "minikafka.unpatched.files",
    "shutil": "minikafka.unpatched.files",
    "socket": "minikafka.unpatched.sockets",
}
CALLS = {
    "open": "minikafka.unpatched.files.Path",
    "logging.getLogger": "BrokerLogger",
    "ssl.SSLContext": "minikafka.unpatched.tls",
    "threading.Thread": "SystemThread",
    "warnings.warn": "warn_caller",
}


def replaceable_names(root: Path) -> list[str]:
    """Return the imports and calls that a mock, or the application's code, would reach."""
    complaints = []
    for path in modules(root, *FOLDERS):
        if path.relative_to(root).as_posix().startswith(EXEMPT):
            continue
        tree = parsed(path)
        names = imported_names(tree)
        for node in ast.walk(tree):
            if isinstance(node, ast.Call):
                cures = [CALLS.get(dotted(node.func, names))]
            elif isinstance(node, ast.Import):
                cures = [REPLACEMENTS.get(alias.name) for alias in node.names]
            else:
                cures = [REPLACEMENTS.get(node.module)] if isinstance(node, ast.ImportFrom) else []
            complaints += [f"{path.relative_to(root)}:{node.lineno}: use {cure}" for cure in cures if cure]
    return complaints


def test_brokers_use_no_name_that_tests_replace():
    assert replaceable_names(ROOT) == []


@pytest.mark.parametrize(
    "text", ["import asyncio", "from pathlib import Path", "open('a')", "from logging import getLogger\ngetLogger()"]
)
def test_use_of_a_replaceable_name_is_reported(text, tmp_path):
    assert len(replaceable_names(plant(tmp_path, "minikafka/broker/a.py", text))) == 1
