"""minikafka: a replicated Kafka cluster in one Python process, for any Kafka client.

This module has only the public names. Each is imported on first use, so an import for the
pytest plugin or the version does not load the broker.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import TYPE_CHECKING

from minikafka.unpatched import files as _files  # noqa: F401 - before a test can fake the file system
from minikafka.unpatched.modules import install_module_keeper
from minikafka.version import __version__

if TYPE_CHECKING:
    from minikafka.broker.net.connection_log import ConnectionRecord
    from minikafka.broker.requests.client_metric import ClientMetric, PushedMetrics
    from minikafka.broker.requests.fault_rule import FaultRule
    from minikafka.broker.requests.fault_rules import ActiveFault
    from minikafka.broker.requests.recorded_partition import RecordedPartition
    from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
    from minikafka.check.checking import run_check
    from minikafka.check.judging.findings import Finding
    from minikafka.check.judging.verdict import ApplicationFailed, Verdict
    from minikafka.cluster.client.single_requests import (
        Client,
        FetchResult,
        ListOffsetsResult,
        ProduceResult,
        ProducerIdResult,
    )
    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.duplicates.duplicate import Duplicate
    from minikafka.cluster.faults.broker_faults import BrokerHandle
    from minikafka.cluster.faults.network_faults import ClusterNetwork
    from minikafka.cluster.faults.request_faults import RequestFaults
    from minikafka.cluster.missed.missed_range import MissedRange
    from minikafka.cluster.overview import BrokerState, Overview, TopicState
    from minikafka.cluster.polling import ServiceFailed
    from minikafka.cluster.services.service import AsyncService, Service
    from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
    from minikafka.cluster.sync import Cluster, SyncBroker, SyncClock, SyncNetwork
    from minikafka.cluster.sync_client import SyncClient
    from minikafka.cluster.timing.cluster_clock import ClusterClock
    from minikafka.cluster.views.event_log import EventLog
    from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
    from minikafka.cluster.waits.group_view import Group, GroupMember, GroupOffset
    from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
    from minikafka.core.base.events import Event
    from minikafka.core.base.ids import TopicPartition
    from minikafka.core.config.keys import ConfigWarning
    from minikafka.core.config.values import ConfigError
    from minikafka.core.wire.versions import ApiKey
    from minikafka.faults import Fault
    from minikafka.http.server import HttpServer
    from minikafka.schema_registry.registry_server import SchemaRegistryServer

__all__ = [
    "ActiveFault",
    "ApiKey",
    "ApplicationFailed",
    "AsyncCluster",
    "AsyncService",
    "BrokerHandle",
    "BrokerState",
    "Client",
    "ClientMetric",
    "Cluster",
    "ClusterClock",
    "ClusterNetwork",
    "ClusterSnapshot",
    "ConfigError",
    "ConfigWarning",
    "ConnectionLost",
    "ConnectionRecord",
    "Duplicate",
    "ErrorCode",
    "Event",
    "EventLog",
    "Fault",
    "FaultRule",
    "FetchResult",
    "Finding",
    "Group",
    "GroupMember",
    "GroupOffset",
    "HttpServer",
    "KafkaError",
    "ListOffsetsResult",
    "MissedRange",
    "Overview",
    "PartitionState",
    "ProduceResult",
    "ProducerIdResult",
    "PushedMetrics",
    "Record",
    "RecordedPartition",
    "RecordedRequest",
    "ReplicaState",
    "RequestFaults",
    "RequestLog",
    "SchemaRegistryServer",
    "Service",
    "ServiceFailed",
    "SyncBroker",
    "SyncClient",
    "SyncClock",
    "SyncNetwork",
    "TopicPartition",
    "TopicState",
    "Verdict",
    "__version__",
    "run_check",
]

install_module_keeper()

_HOMES = {
    "ActiveFault": "minikafka.broker.requests.fault_rules",
    "ApiKey": "minikafka.core.wire.versions",
    "ApplicationFailed": "minikafka.check.judging.verdict",
    "AsyncCluster": "minikafka.cluster.cluster",
    "AsyncService": "minikafka.cluster.services.service",
    "BrokerHandle": "minikafka.cluster.faults.broker_faults",
    "BrokerState": "minikafka.cluster.overview",
    "Client": "minikafka.cluster.client.single_requests",
    "ClientMetric": "minikafka.broker.requests.client_metric",
    "Cluster": "minikafka.cluster.sync",
    "ClusterClock": "minikafka.cluster.timing.cluster_clock",
    "ClusterNetwork": "minikafka.cluster.faults.network_faults",
    "ClusterSnapshot": "minikafka.cluster.snapshots.saved_cluster",
    "ConfigError": "minikafka.core.config.values",
    "ConfigWarning": "minikafka.core.config.keys",
    "ConnectionLost": "minikafka.core.base.errors",
    "ConnectionRecord": "minikafka.broker.net.connection_log",
    "ErrorCode": "minikafka.core.base.errors",
    "Event": "minikafka.core.base.events",
    "EventLog": "minikafka.cluster.views.event_log",
    "Fault": "minikafka.faults",
    "FaultRule": "minikafka.broker.requests.fault_rule",
    "FetchResult": "minikafka.cluster.client.single_requests",
    "Finding": "minikafka.check.judging.findings",
    "Group": "minikafka.cluster.waits.group_view",
    "GroupMember": "minikafka.cluster.waits.group_view",
    "GroupOffset": "minikafka.cluster.waits.group_view",
    "HttpServer": "minikafka.http.server",
    "KafkaError": "minikafka.core.base.errors",
    "ListOffsetsResult": "minikafka.cluster.client.single_requests",
    "Duplicate": "minikafka.cluster.duplicates.duplicate",
    "MissedRange": "minikafka.cluster.missed.missed_range",
    "Overview": "minikafka.cluster.overview",
    "PartitionState": "minikafka.cluster.views.partition_state",
    "ProduceResult": "minikafka.cluster.client.single_requests",
    "ProducerIdResult": "minikafka.cluster.client.single_requests",
    "PushedMetrics": "minikafka.broker.requests.client_metric",
    "Record": "minikafka.cluster.views.partition_state",
    "RecordedPartition": "minikafka.broker.requests.recorded_partition",
    "RecordedRequest": "minikafka.broker.requests.request_log",
    "ReplicaState": "minikafka.cluster.views.partition_state",
    "RequestFaults": "minikafka.cluster.faults.request_faults",
    "RequestLog": "minikafka.broker.requests.request_log",
    "SchemaRegistryServer": "minikafka.schema_registry.registry_server",
    "Service": "minikafka.cluster.services.service",
    "ServiceFailed": "minikafka.cluster.polling",
    "SyncBroker": "minikafka.cluster.sync",
    "SyncClient": "minikafka.cluster.sync_client",
    "SyncClock": "minikafka.cluster.sync",
    "SyncNetwork": "minikafka.cluster.sync",
    "TopicPartition": "minikafka.core.base.ids",
    "TopicState": "minikafka.cluster.overview",
    "Verdict": "minikafka.check.judging.verdict",
    "run_check": "minikafka.check.checking",
}
"""The module that defines each public name."""


if not TYPE_CHECKING:  # a type checker would accept every name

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
    return sorted(name for name in (*_HOMES, "__version__") if not is_scanned or name in globals())
