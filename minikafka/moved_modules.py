"""The module paths of earlier releases, and the importer that keeps them working."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType

__all__ = ["ABOVE_SIM", "MOVED", "MovedModules"]

_CORE = (
    "base", "groups", "log", "metadata", "quorum", "quotas", "records", "replication", "security",
    "shares", "transactions", "wire",
)  # fmt: skip
_AIMED = (
    "disk", "group", "producer", "quorum", "rare", "rare_client", "rare_group", "replication",
    "security", "transaction",
)  # fmt: skip
_CLUSTER = {
    "faults": ("broker_changes", "broker_faults", "request_faults"),
    "nodes": ("data_directory", "file_hosting", "file_storage", "hosting", "local_hosting", "node", "open_files"),
    "runtime": ("loop_thread", "system_threads"),
    "snapshots": ("restored_logs", "restored_metadata", "restoring", "rewinding", "saved_cluster"),
    "views": ("fetched_records", "observe", "partition_state", "replica_reading"),
}

MOVED = {
    **{name: f"core.{name}" for name in _CORE},
    **{name: f"broker.{name}" for name in ("apis", "net", "requests")},
    **{f"cluster.{name}": f"cluster.{package}.{name}" for package, names in _CLUSTER.items() for name in names},
    "cli.broker_settings": "cli.settings.broker_settings",
    "cluster.broker_links": "cluster.client.inter_broker",
    "cluster.calls": "cluster.local_requests",
    "cluster.client.remote_cluster": "cluster.client.cluster_connections",
    "cluster.links": "cluster.faults.network_faults",
    "cluster.method_calls": "cluster.exposed_methods",
    "cluster.timing.seed_and_clock": "cluster.runtime.seed_and_clock",
    "cluster.voter_discovery": "cluster.client.voter_discovery",
    "cluster.waiting": "cluster.polling",
    "pytest_support": "pytest_plugin",
    "report": "harness",
    "sim.faults": "selftest.faults",
    "sim.faults.common_faults": "sim.chaos",
    **{f"sim.faults.{name}_faults": f"selftest.faults.{name}" for name in _AIMED},
    "sim.profiles": "selftest.profiles",
    "sim.trial_clients": "selftest.trial_clients",
}
"""The current path below `minikafka` by the released one. A package stands for its modules.

The manual named some of these paths, and `minikafka trial --write` wrote others into tests.
"""
ABOVE_SIM = {
    "ApplicationFailed": "minikafka.check.judging.verdict",
    "check_application": "minikafka.check.checking",
    "mutated": "minikafka.selftest.mutations.all_mutations",
}
"""The homes of what `minikafka.sim` has released from higher layers; the last serves `mutate`."""


def _current_module_name(name: str) -> str | None:
    """Return the current name of a moved module; None for any other module."""
    package, _, path = name.partition(".")
    while path and package == "minikafka":
        if path in MOVED:
            return name.replace(path, MOVED[path], 1)
        path = path.rpartition(".")[0]
    return None


class MovedModules:
    """Finds and loads a module by its released path; an entry of `sys.meta_path`."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Return the spec of an alias; None if `name` is not a released path."""
        present = _current_module_name(name)
        if present is None:
            return None
        from importlib.util import find_spec

        spec = find_spec(present)
        if spec is None:
            return None
        # An alias of a package has an empty path, so Python cannot load a module a second time.
        is_package = spec.submodule_search_locations is not None
        return ModuleSpec(name, self, loader_state=present, is_package=is_package)  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python create the module."""

    def exec_module(self, module: ModuleType) -> None:
        """Put the current module in place of its alias."""
        spec = module.__spec__
        if spec is not None and spec.submodule_search_locations is None:
            sys.modules[spec.name] = import_module(spec.loader_state)
