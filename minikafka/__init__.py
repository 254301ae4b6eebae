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

if TYPE_CHECKING:  # `X as X` exports a name that `__all__` lacks
    from minikafka.broker.net.connection_log import ConnectionRecord as ConnectionRecord
    from minikafka.broker.requests.client_metric import ClientMetric as ClientMetric
    from minikafka.broker.requests.client_metric import PushedMetrics as PushedMetrics
    from minikafka.broker.requests.fault_rule import FaultRule
    from minikafka.broker.requests.fault_rules import ActiveFault as ActiveFault
    from minikafka.broker.requests.request_log import RecordedRequest as RecordedRequest
    from minikafka.broker.requests.request_log import RequestLog as RequestLog
    from minikafka.check.checking import run_check
    from minikafka.check.judging.findings import Finding as Finding
    from minikafka.check.judging.verdict import ApplicationFailed as ApplicationFailed
    from minikafka.check.judging.verdict import Verdict as Verdict
    from minikafka.cluster.client.errors import ConnectionLost as ConnectionLost
    from minikafka.cluster.client.single_requests import Client, FetchResult, ProduceResult
    from minikafka.cluster.client.single_requests import ListOffsetsResult as ListOffsetsResult
    from minikafka.cluster.client.single_requests import ProducerIdResult as ProducerIdResult
    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.faults.broker_faults import BrokerHandle as BrokerHandle
    from minikafka.cluster.faults.network_faults import ClusterNetwork as ClusterNetwork
    from minikafka.cluster.faults.request_faults import RequestFaults as RequestFaults
    from minikafka.cluster.overview import BrokerState as BrokerState
    from minikafka.cluster.overview import Overview as Overview
    from minikafka.cluster.overview import TopicState as TopicState
    from minikafka.cluster.polling import ServiceFailed as ServiceFailed
    from minikafka.cluster.services.service import AsyncService, Service
    from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
    from minikafka.cluster.sync import Cluster
    from minikafka.cluster.sync import SyncBroker as SyncBroker
    from minikafka.cluster.sync import SyncClock as SyncClock
    from minikafka.cluster.sync import SyncNetwork as SyncNetwork
    from minikafka.cluster.sync_client import SyncClient
    from minikafka.cluster.timing.cluster_clock import ClusterClock as ClusterClock
    from minikafka.cluster.views.event_log import EventLog as EventLog
    from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
    from minikafka.cluster.waits.group_view import Group as Group
    from minikafka.cluster.waits.group_view import GroupMember as GroupMember
    from minikafka.cluster.waits.group_view import GroupOffset as GroupOffset
    from minikafka.core.base.config import ConfigError
    from minikafka.core.base.config_keys import ConfigWarning
    from minikafka.core.base.errors import ErrorCode, KafkaError
    from minikafka.core.base.events import Event as Event
    from minikafka.core.base.ids import TopicPartition as TopicPartition
    from minikafka.core.quorum.voters import Voter as Voter
    from minikafka.core.quorum.voters import VoterSet as VoterSet
    from minikafka.core.wire.versions import ApiKey as ApiKey
    from minikafka.faults import Fault as Fault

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

__version__ = "0.12.0.dev0"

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
    # These are not in `__all__`, so that `import *` shadows no name of a client or an application.
    "ActiveFault": "minikafka.broker.requests.fault_rules",
    "ApiKey": "minikafka.core.wire.versions",
    "ApplicationFailed": "minikafka.check.judging.verdict",
    "BrokerHandle": "minikafka.cluster.faults.broker_faults",
    "BrokerState": "minikafka.cluster.overview",
    "ClientMetric": "minikafka.broker.requests.client_metric",
    "ClusterClock": "minikafka.cluster.timing.cluster_clock",
    "ClusterNetwork": "minikafka.cluster.faults.network_faults",
    "ConnectionLost": "minikafka.cluster.client.errors",
    "ConnectionRecord": "minikafka.broker.net.connection_log",
    "Event": "minikafka.core.base.events",
    "EventLog": "minikafka.cluster.views.event_log",
    "Fault": "minikafka.faults",
    "Finding": "minikafka.check.judging.findings",
    "Group": "minikafka.cluster.waits.group_view",
    "GroupMember": "minikafka.cluster.waits.group_view",
    "GroupOffset": "minikafka.cluster.waits.group_view",
    "ListOffsetsResult": "minikafka.cluster.client.single_requests",
    "Overview": "minikafka.cluster.overview",
    "ProducerIdResult": "minikafka.cluster.client.single_requests",
    "PushedMetrics": "minikafka.broker.requests.client_metric",
    "RecordedRequest": "minikafka.broker.requests.request_log",
    "RequestFaults": "minikafka.cluster.faults.request_faults",
    "RequestLog": "minikafka.broker.requests.request_log",
    "ServiceFailed": "minikafka.cluster.polling",
    "SyncBroker": "minikafka.cluster.sync",
    "SyncClock": "minikafka.cluster.sync",
    "SyncNetwork": "minikafka.cluster.sync",
    "TopicPartition": "minikafka.core.base.ids",
    "TopicState": "minikafka.cluster.overview",
    "Verdict": "minikafka.check.judging.verdict",
    "Voter": "minikafka.core.quorum.voters",
    "VoterSet": "minikafka.core.quorum.voters",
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
