"""Lists the public members of the exported classes. Anything that is not listed here is internal.

`reference.py` writes the reference pages from these lists, and `tests/release/surface.py` compares them with the
latest release. Each class is named as users import it, and its members are in the order of the page.
"""

import inspect
import re
from annotationlib import Format
from collections.abc import Mapping
from pkgutil import resolve_name
from typing import Any

__all__ = ["CALLED", "IN_OTHER_PAGES", "MEMBERS", "has_member", "public_parameters", "resolve"]


def _table(rows: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the words of each value, under each of the names in its key."""
    return {name: words.split() for names, words in rows.items() for name in names.split()}


MEMBERS = _table({
    "Cluster AsyncCluster": """
        start close bootstrap_servers bootstrap_server load_balancer listeners addresses ca_file schema_registry_url
        brokers voters network clock faults requests events connections on_fault broker client service
        wait_until wait_for_records client_settings fail_next lose_response produce add_broker retire_broker
        stop crash restart pause resume isolate replace_disk freeze_metadata thaw_metadata rotate_certificate
        create_topic delete_topic set_config reassign move_leader elect_leader coordinator move_coordinator compact
        leader controller isr describe records lost_records committed_by missed_records duplicate_records trace log_bytes overview
        status group groups summary
        wait_for_group wait_consumed wait_for_reader wait_for_leader wait_in_sync snapshot restore
        add_voter remove_voter allow deny set_quotas subscribe_client_metrics client_metrics stop_schema_registry
        start_schema_registry fail_schema_registry heal_schema_registry set_schema_registry_users""",
    "SyncBroker BrokerHandle": """
        stop crash restart pause resume isolate replace_disk freeze_metadata thaw_metadata rotate_certificate""",
    "Service AsyncService": "output port wait_for_port kill stop start restart wait",
    "SyncNetwork ClusterNetwork": "partition set_link disconnect drop_idle drop_connects heal",
    "SyncClock ClusterClock": "advance",
    "SyncClient Client": "produce fetch call list_offsets init_producer_id",
    "RequestFaults": "add clear",
    "ActiveFault": "number fired remove",
    "RequestLog": "filter clear",
    "RecordedRequest": "time_ms api version client_id broker connection topics partitions request response errors "
    "faults closed",
    "RecordedPartition": "topic partition start_offset end_offset",
    "EventLog": "filter clear dropped",
    "HttpServer": "url token console_url start preload close",
    "SchemaRegistryServer": "url start stop set_users",
    "Record": "topic partition offset timestamp_ms key value headers",
    "MissedRange": "topic partition start_offset end_offset reason was_sent cause",
    "Duplicate": "record first client_id reason cause",
    "PartitionState": "topic partition leader leader_epoch partition_epoch replicas isr elr replica_states",
    "ReplicaState": "log_start_offset log_end_offset high_watermark last_stable_offset",
    "Overview": """
        cluster_id controller metadata_offset brokers topics timestamp_ms controllers quorum_problem topics_problem""",
    "BrokerState": "id condition fenced host port rack halt_reason",
    "TopicState": "name topic_id internal config partitions log_bytes",
    "Group": "name state members kind protocol_type coordinator offsets assignment committed lag is_stable",
    "GroupMember": "member_id instance_id client_id client_host partitions",
    "GroupOffset": "committed metadata high_watermark lag",
    "ConnectionRecord": "id broker listener client_id address state reason opened_ms closed_ms",
    "PushedMetrics": "broker client_id client_instance_id received_ms terminating payload value",
    "ClientMetric": "name value labels",
    "ProduceResult": "base_offset log_append_time_ms log_start_offset",
    "FetchResult": "records high_watermark last_stable_offset log_start_offset next_offset",
    "ListOffsetsResult": "offset timestamp_ms leader_epoch",
    "ProducerIdResult": "producer_id producer_epoch",
    "TopicPartition": "topic partition",
    "KafkaError": "code message retriable",
    "Verdict": "basis runs findings accepted remarks covered not_covered seconds interrupted episodes",
    "Finding": """
        kind record seed story cause cures records seeds tried output episode episodes faults is_avoidable
        alternative_causes has_kept_running""",
    "sim.Result": "error value hash virtual simulation details violations timeline picture sentence text story",
    "sim.Simulation": """
        cluster seed rng down_at_once faults config topics network on_fault bootstrap_servers brokers broker add_broker
        host now sleep wait_until standstill note violated acked records lost_records committed_by missed_records duplicate_records
        check converged at chaos calm""",
    "sim.Host": "network name endpoint disk powered up spawn start crash restart pause resume busy signal clock_skew",
    "sim.BrokerHost": """
        id host disk running up crash stop replace_disk restart pause resume isolate freeze_metadata thaw_metadata
        clock_skew""",
    "sim.SimDisk": "fsync_s capacity_bytes forgets_fsync fail_next slow_fsync mend rot cut lose put",
    "sim.SimNetwork": "partition heal reconnect set_link reset disconnect drop_idle drop_connects refuse is_cut",
})  # fmt: skip
"""The attributes and methods that the generated pages describe."""

IN_OTHER_PAGES = _table({
    "Cluster AsyncCluster SyncBroker BrokerHandle sim.BrokerHost": "kill",
    "Event": "kind reason time_ms broker topic partition group",
    "sim.Outcome": "value error hash",
    "testcontainers.KafkaContainer": "cluster get_bootstrap_server",
    "testcontainers.RedpandaContainer": "cluster get_bootstrap_server get_schema_registry_address",
})  # fmt: skip
"""The members that have no entry of their own, because a sentence or a handwritten page describes them."""

CALLED = [
    "Cluster",
    "AsyncCluster",
    "FaultRule",
    "Record",
    "TopicPartition",
    "KafkaError",
    "HttpServer",
    "SchemaRegistryServer",
    "run_check",
    "sim.test",
    "sim.sometimes",
    "sim.run",
    "sim.simulate",
    "sim.check_application",
]
"""The functions, and the classes whose instances users create. The constructor of any other class is internal."""

_ONLY_PARAMETERS = _table({
    "HttpServer": "cluster host port token hosts without_token",
    "sim.simulate": "main seed time_limit_s",
})  # fmt: skip
"""The public parameters of the functions that also have internal ones."""


def resolve(name: str) -> Any:
    """Return the object with a name such as `sim.Host` or `Cluster.crash`."""
    return resolve_name(f"minikafka.{name}")


def public_parameters(name: str) -> list[inspect.Parameter]:
    """Return the public parameters of a function, a method or a constructor."""
    only = inspect.signature(resolve("Cluster")).parameters if name == "AsyncCluster" else _ONLY_PARAMETERS.get(name)
    found = inspect.signature(resolve(name), annotation_format=Format.STRING).parameters.values()
    return [each for each in found if each.name != "self" and (only is None or each.name in only)]


def has_member(kind: type, name: str) -> bool:
    """Return True if the instances of a class have this member, which may be one that a method assigns."""
    assignment = re.compile(rf"^ +self\.{name}(: .+)? = ", re.MULTILINE)
    ours = [base for base in kind.__mro__ if base.__module__.startswith("minikafka.")]
    return hasattr(kind, name) or any(
        name in inspect.get_annotations(base) or assignment.search(inspect.getsource(base)) for base in ours
    )
