"""Probes the routes of the HTTP API. `running_cluster.py` calls these functions in their order."""

import json
import re
from http.client import HTTPResponse

from confluent_kafka import admin

from tests.release.probes.http_client import HttpClient
from tests.release.probes.prober import Prober
from tests.release.shapes import json_shape
from tests.support.patience import PATIENCE_S, until

__all__ = [
    "REPLICAS",
    "probe_changes",
    "probe_ends",
    "probe_faults",
    "probe_history",
    "probe_past_events",
    "probe_state",
    "probe_waits",
    "probe_writes",
]

RECORDS = "/v1/topics/{topic}/partitions/{partition}/records"
REPLICAS = "/v1/topics/{topic}/partitions/{partition}/replicas"


def probe_writes(prober: Prober, api: HttpClient) -> None:
    """Create the topics and write the records that later probes read."""
    api.probe("POST /v1/topics", {"name": "orders", "config": {"retention.ms": "-1"}})
    # This route, unlike the command, responds only when every broker knows the topic.
    api.ask("POST /v1/topics", {"name": "notes", "config": {"retention.ms": "-1"}})
    api.ask("POST /v1/topics", {"name": "payments"})
    api.ask("POST /v1/topics", {"name": "spread", "partitions": 3})
    api.probe("POST /v1/topics", {"name": "orders"}, case="exists")
    api.probe("POST /v1/topics", {"partitions": "x"}, case="invalid")
    api.probe("GET /v1/topics/{topic}", topic="missing", case="missing")
    api.probe("GET /v1/cluster", headers={"Host": "other.example"}, case="other host name")
    api.probe("POST /v1/producers")
    record = {"key": "k", "value": "tea", "headers": [{"key": "source", "value": "shop"}]}
    api.probe(f"POST {RECORDS}", {"acks": -1, "records": [record]})
    api.probe(f"GET {RECORDS}?offset=0")
    api.probe(f"GET {RECORDS}?offset=9", case="out of range")


def probe_state(prober: Prober, api: HttpClient, bootstrap: str) -> None:
    """Read the state while a group has a member and a transaction is open."""
    for path in ("cluster", "brokers", "brokers/{broker}", "topics", "topics/{topic}"):
        api.probe(f"GET /v1/{path}")
    api.probe("GET /v1/groups")
    api.probe("GET /v1/transactions")
    description = api.ask("GET /v1/openapi.json")
    prober.add("GET /v1/openapi.json", dict.fromkeys(description, "present"))
    with api.open("GET /metrics") as response:
        samples = re.findall(r"^(\w+)(\{.*\})? ", response.read().decode(), re.MULTILINE)
    prober.add("GET /metrics", {name: re.findall(r'(\w+)="', labels) for name, labels in samples})
    api.probe("GET /v1/requests?api=OffsetCommit&limit=1")
    _add_acl(bootstrap)
    until(lambda: api.ask("GET /v1/acls")["acls"], "no broker has the ACL")
    until(lambda: "billing" in str(api.ask("GET /v1/groups/lag")), "the lag has no sample")
    for path in ("acls", "broker-faults", "connections", "groups/lag", "subjects"):
        api.probe(f"GET /v1/{path}")
    api.probe("GET /v1/schema?subject=payments-value&version=1")
    api.probe("GET /v1/topics/{topic}/configs")
    api.probe("GET /v1/brokers/{broker}/configs")
    api.probe("POST /v1/topics/{topic}/search", {"text": "tea"})
    api.probe(f"GET {REPLICAS}")
    api.probe(f"GET {REPLICAS}/{{broker}}/record?offset=0")


def probe_waits(prober: Prober, api: HttpClient) -> None:
    """Wait for states that the cluster has while a group has a member, and for one in vain."""
    bodies = {
        "for-group": {"group": "billing", "members": 1},
        "consumed": {"group": "billing"},
        "for-records": {"topic": "orders", "count": 1},
        "in-sync": {"topic": "orders"},
        "for-leader": {"topic": "orders", "partition": 0},
        "for-reader": {"topic": "orders"},
    }
    for route, body in bodies.items():
        api.probe(f"POST /v1/waits/{route}", {**body, "timeout": PATIENCE_S})
    unmet = {"topic": "orders", "count": 9, "timeout": 0.01}
    api.probe("POST /v1/waits/for-records", unmet, case="timeout")


def _add_acl(bootstrap: str) -> None:
    client = admin.AdminClient({"bootstrap.servers": bootstrap})
    resource = admin.ResourceType.TOPIC, "orders", admin.ResourcePatternType.LITERAL
    permission = admin.AclOperation.READ, admin.AclPermissionType.ALLOW
    acl = admin.AclBinding(*resource, "User:app", "*", *permission)
    client.create_acls([acl])[acl].result()


def probe_changes(prober: Prober, api: HttpClient) -> None:
    """Change records, configs, offsets and time."""
    encoded = {"value": '{"item": "tea"}', "value_schema": {"subject": "payments-value"}}
    api.probe("POST /v1/topics/{topic}/records", encoded, topic="payments")
    api.probe(f"GET {RECORDS}?offset=0&decode=true", topic="payments")
    api.probe("POST /v1/topics/{topic}/configs", {"config": {"segment.ms": "3600000"}})
    api.probe("POST /v1/brokers/{broker}/configs", {"config": {"log.retention.ms": "-1"}})
    until(lambda: not api.ask("GET /v1/groups")["groups"][0]["members"], "a member stays")
    reset = {"group": "billing", "topic": "orders", "to": "earliest"}
    api.probe("POST /v1/groups/reset-offsets", reset)
    rule = {"api": "Produce", "error": "NOT_LEADER_OR_FOLLOWER", "times": 1}
    fault = api.probe("POST /v1/faults", rule)["id"]
    api.probe("GET /v1/faults")
    api.probe("DELETE /v1/faults/{fault}", fault=fault)
    api.probe("DELETE /v1/faults")
    api.probe("POST /v1/clock/advance", {"seconds": 1})
    snapshot = api.probe("POST /v1/snapshots")["id"]
    api.probe("POST /v1/snapshots/{id}/restore", id=snapshot)
    api.probe("POST /v1/snapshots/{id}/restore?keep_clients=true", id=snapshot)
    added = api.probe("POST /v1/cluster/add-broker", {"rack": "east"})["id"]
    api.probe("POST /v1/cluster/retire-broker", {"broker": added})
    api.probe("POST /v1/cluster/stop-schema-registry")
    api.probe("POST /v1/cluster/start-schema-registry")
    api.ask("POST /v1/groups/reset-offsets", reset | {"group": "retired"})
    api.probe("POST /v1/groups/delete", {"group": "retired"})
    api.probe("POST /v1/topics/{topic}/partitions", {"partitions": 4}, topic="notes")
    api.probe("DELETE /v1/topics/{topic}/records", topic="notes")


def probe_faults(prober: Prober, api: HttpClient) -> None:
    """Cause the faults after which all brokers run again, and read the events that follow."""
    _probe_later_faults(api)
    with api.open("GET /v1/events") as events:
        _events(prober, events, "hello")
        api.ask("POST /v1/topics", {"name": "brief"})
        _events(prober, events, "topic_created")
        api.ask(f"POST {RECORDS}", {"records": [{"value": "tea"}]}, topic="brief")
        _events(prober, events, "watermark")
        api.probe("DELETE /v1/topics/{topic}", topic="brief")
        _events(prober, events, "topic_deleted")
        api.probe("POST /v1/network/partition", {"a": [2], "b": [3]})
        _events(prober, events, "partition")
        for verb in ("pause", "resume", "isolate"):
            api.probe(f"POST /v1/brokers/{{broker}}/{verb}")
        api.probe("POST /v1/network/heal")
        _events(prober, events, "heal")
        api.probe("POST /v1/brokers/{broker}/stop")
        _events(prober, events, "broker", "leader", "isr")
    api.probe("POST /v1/brokers/{broker}/restart")
    until(lambda: api.ask("GET /v1/brokers/{broker}")["fenced"] is False, "broker 3 is fenced")


def probe_ends(prober: Prober, api: HttpClient) -> None:
    """Start broker 3, which is down, and end it again in each way."""
    api.probe("POST /v1/brokers/{broker}/crash", case="down")
    for verb in ("crash", "kill"):
        api.ask("POST /v1/brokers/{broker}/restart")
        api.probe(f"POST /v1/brokers/{{broker}}/{verb}")
    api.probe("POST /v1/brokers/{broker}/replace-disk")


def probe_history(prober: Prober, api: HttpClient) -> None:
    """Add a repeated write to a history that has a requested election and a truncation, and read their events."""
    producer = api.ask("POST /v1/producers")
    for _ in range(2):
        api.ask(f"POST {RECORDS}", {"records": [{"value": "tea"}], "base_sequence": 0, **producer})
    probe_past_events(prober, api, "truncation", "producer", "injection")


def probe_past_events(prober: Prober, api: HttpClient, *names: str) -> None:
    """Read the first event with each name from the cluster's history."""
    with api.open("GET /v1/events?past=true") as events:
        _events(prober, events, *names)


def _probe_later_faults(api: HttpClient) -> None:
    api.probe("POST /v1/cluster/move-leader", {"topic": "orders", "partition": 0, "to": 2})
    api.probe("POST /v1/cluster/move-coordinator", {"group": "billing", "to": 2})
    api.probe("POST /v1/cluster/load-balancer")
    api.probe("POST /v1/brokers/{broker}/freeze-metadata")
    api.probe("POST /v1/brokers/{broker}/thaw-metadata")
    api.probe("POST /v1/network/set-link", {"a": [2], "b": [3], "latency": 0.001})
    api.probe("POST /v1/network/disconnect", {"client": "shop"})
    api.probe("POST /v1/network/drop-idle", {"after": 3600})
    api.probe("POST /v1/network/drop-connects", {"broker": 3})
    api.ask("POST /v1/network/heal")


def _events(prober: Prober, stream: HTTPResponse, *names: str) -> None:
    """Read server-sent events until one with each name has come, and store their shapes."""
    missing, name = set(names), ""
    while missing:
        line = stream.readline().decode()
        assert line, f"the stream ended without the events {missing}"
        field, _, value = line.strip().partition(": ")
        if field == "event":
            name = value
        elif field == "data" and name in missing:
            missing.remove(name)
            prober.add(f"GET /v1/events ({name})", json_shape(json.loads(value)))
