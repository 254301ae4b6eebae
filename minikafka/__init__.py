"""minikafka: a replicated Kafka cluster in one Python process, for any Kafka client.

This module has only the public names. Each is imported on first use, so an import for the
pytest plugin or the version does not load the broker.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import TYPE_CHECKING

from minikafka.moved_modules import MovedModules
from minikafka.unpatched import files as _files  # noqa: F401 - before a test can fake the file system
from minikafka.unpatched.modules import install_module_keeper

if TYPE_CHECKING:
    from minikafka.broker.requests.fault_rule import FaultRule
    from minikafka.check.checking import run_check
    from minikafka.cluster.client.single_requests import Client, FetchResult, ProduceResult
    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.services.service import AsyncService, Service
    from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
    from minikafka.cluster.sync import Cluster
    from minikafka.cluster.sync_client import SyncClient
    from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
    from minikafka.core.base.config import ConfigError
    from minikafka.core.base.config_keys import ConfigWarning
    from minikafka.core.base.errors import ErrorCode, KafkaError

__all__ = [
    "AsyncCluster",
    "AsyncService",
    "Client",
    "Cluster",
    "ClusterSnapshot",
    "ConfigError",
    "ConfigWarning",
    "ErrorCode",
    "FaultRule",
    "FetchResult",
    "KafkaError",
    "PartitionState",
    "ProduceResult",
    "Record",
    "ReplicaState",
    "Service",
    "SyncClient",
    "__version__",
    "run_check",
]

__version__ = "0.10.0.dev0"

sys.meta_path.append(MovedModules())
install_module_keeper()

_HOMES = {
    "AsyncCluster": "minikafka.cluster.cluster",
    "AsyncService": "minikafka.cluster.services.service",
    "Client": "minikafka.cluster.client.single_requests",
    "Cluster": "minikafka.cluster.sync",
    "ClusterSnapshot": "minikafka.cluster.snapshots.saved_cluster",
    "ConfigError": "minikafka.core.base.config",
    "ConfigWarning": "minikafka.core.base.config_keys",
    "ErrorCode": "minikafka.core.base.errors",
    "FaultRule": "minikafka.broker.requests.fault_rule",
    "FetchResult": "minikafka.cluster.client.single_requests",
    "KafkaError": "minikafka.core.base.errors",
    "PartitionState": "minikafka.cluster.views.partition_state",
    "ProduceResult": "minikafka.cluster.client.single_requests",
    "Record": "minikafka.cluster.views.partition_state",
    "ReplicaState": "minikafka.cluster.views.partition_state",
    "Service": "minikafka.cluster.services.service",
    "SyncClient": "minikafka.cluster.sync_client",
    "run_check": "minikafka.check.checking",
}
"""The module that defines each public name."""


def __getattr__(name: str) -> object:
    """Import a public name on first use (PEP 562)."""
    home = _HOMES.get(name)
    if home is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    value: object = getattr(import_module(home), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    # freezegun reads each listed name of each module, which would import the whole package.
    is_scanned = "freezegun" in sys.modules
    return sorted(name for name in __all__ if not is_scanned or name in globals())
