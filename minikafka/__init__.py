"""minikafka: a replicated Kafka cluster in one Python process, for any Kafka client.

This module has only the public names. Each is imported on first use, so an import for the
pytest plugin or the version does not load the broker.
"""

from minikafka.unpatched import files as _files  # noqa: F401 - before a test can fake the file system
from minikafka.unpatched.modules import hide_lazy_names, install_module_keeper
from minikafka.version import __version__
lazy from minikafka.broker.net.connection_log import ConnectionRecord
lazy from minikafka.broker.requests.client_metric import ClientMetric, PushedMetrics
lazy from minikafka.broker.requests.fault_rule import FaultRule
lazy from minikafka.broker.requests.fault_rules import ActiveFault
lazy from minikafka.broker.requests.recorded_partition import RecordedPartition
lazy from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
lazy from minikafka.check.checking import run_check
lazy from minikafka.check.judging.findings import Finding
lazy from minikafka.check.judging.verdict import ApplicationFailed, Verdict
lazy from minikafka.cluster.client.single_requests import (
    Client,
    FetchResult,
    ListOffsetsResult,
    ProduceResult,
    ProducerIdResult,
)
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.duplicates.duplicate import Duplicate
lazy from minikafka.cluster.faults.broker_faults import BrokerHandle
lazy from minikafka.cluster.faults.network_faults import ClusterNetwork
lazy from minikafka.cluster.faults.request_faults import RequestFaults
lazy from minikafka.cluster.missed.missed_range import MissedRange
lazy from minikafka.cluster.overview import BrokerState, Overview, TopicState
lazy from minikafka.cluster.polling import ServiceFailed
lazy from minikafka.cluster.services.service import AsyncService, Service
lazy from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
lazy from minikafka.cluster.sync import Cluster, SyncBroker, SyncClock, SyncNetwork
lazy from minikafka.cluster.sync_client import SyncClient
lazy from minikafka.cluster.timing.cluster_clock import ClusterClock
lazy from minikafka.cluster.views.event_log import EventLog
lazy from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
lazy from minikafka.cluster.waits.group_view import Group, GroupMember, GroupOffset
lazy from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
lazy from minikafka.core.base.events import Event
lazy from minikafka.core.base.ids import TopicPartition
lazy from minikafka.core.config.keys import ConfigWarning
lazy from minikafka.core.config.values import ConfigError
lazy from minikafka.core.wire.versions import ApiKey
lazy from minikafka.faults import Fault
lazy from minikafka.http.server import HttpServer
lazy from minikafka.schema_registry.registry_server import SchemaRegistryServer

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
hide_lazy_names(globals(), __all__)
