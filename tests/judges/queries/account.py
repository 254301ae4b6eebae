"""What the judge writes to a cluster. Each fact has a name or a number that no answer contains by chance."""

import json
from urllib.request import Request, urlopen

from tests.support.patience import PATIENCE_S

CONFIG = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
}
EARLY_END, END = 1_213, 1_279
EARLY_COMMIT, COMMIT = 101, 127
LAG = END - COMMIT
VALUES = [b"first-order", *[b"-"] * (EARLY_END - 2), b"early-order", *[b"-"] * (END - EARLY_END - 1), b"last-order"]
DUPLICATES = len(VALUES) - len(set(VALUES))
TOPICS = ["_schemas", "invoices", "orders", "receipts"]
GROUPS = ["auditors", "billing", "shipping"]
TRANSACTIONAL_IDS = ["early-till", "late-till"]

FACTS = {
    "topics": [
        "orders",
        "invoices",
        "receipts",
        "86400077",
        "late-user",
        "early-user",
        "early-subject",
        "late-subject",
    ],
    "groups": GROUPS,
    "transactions": TRANSACTIONAL_IDS,
    "ends": [str(END), str(LAG), "first-order", "last-order", "first-invoice"],
    "losses": ["lost-receipt"],
}
"""The words by which the judge recognizes each part of the cluster in an answer."""
OUTDATED = ["drafts", "86400011"]
"""A topic that was deleted, and a config value that was replaced."""


def _retry(cluster, step):
    """Repeat a step while a leader or a coordinator is taking over."""
    cluster.wait_until(lambda: step() or True, PATIENCE_S)


def _call_coordinator(cluster, api, version, request, error_of, **key):
    def is_done():
        return not error_of(cluster.client().call(cluster.coordinator(**key), api, version, request))

    cluster.wait_until(is_done, PATIENCE_S)


def commit_request(group, offset):
    partition = {"partition_index": 0, "committed_offset": offset, "committed_metadata": ""}
    topics = [{"name": "orders", "partitions": [partition]}]
    return {"group_id": group, "generation_id_or_member_epoch": -1, "member_id": "", "topics": topics}


def _commit(cluster, group, offset):
    request = commit_request(group, offset)
    _call_coordinator(cluster, "OffsetCommit", 8, request, lambda r: r.topics[0].partitions[0].error_code, group=group)


def _register_producer(cluster, name):
    request = {"transactional_id": name, "transaction_timeout": 60_000, "producer_id": -1, "producer_epoch": -1}
    _call_coordinator(cluster, "InitProducerId", 4, request, lambda r: r.error_code, transactional_id=name)


def _register_schema(cluster, subject):
    body = json.dumps({"schema": '"string"'}).encode()
    url = f"{cluster.schema_registry_url}/subjects/{subject}/versions"
    urlopen(Request(url, body, {"Content-Type": "application/json"}), timeout=PATIENCE_S).close()


def give_all_roles_to(cluster, broker):
    """Make one broker the leader of every partition, and so the coordinator of everything."""
    for topic in cluster.overview().topics.values():
        for state in topic.partitions:
            if state.leader != broker:
                cluster.move_leader(topic.name, state.partition, broker)


def write_early_facts(cluster):
    """Write what all brokers know in every state."""
    cluster.create_topic("orders", config={"retention.ms": 86400011})
    cluster.create_topic("drafts")
    cluster.produce("orders", VALUES[:EARLY_END])
    _commit(cluster, "billing", EARLY_COMMIT)
    _commit(cluster, "auditors", 0)
    _commit(cluster, "auditors", 50)  # so the group has missed records
    _register_producer(cluster, "early-till")
    _register_schema(cluster, "early-subject")
    cluster.allow("early-user", "describe")
    cluster.create_topic("receipts")
    cluster.reassign("receipts", 0, [3, 2])
    cluster.move_leader("receipts", 0, 3)
    cluster.network.partition(3, 2)
    cluster.produce("receipts", b"lost-receipt", acks=1)
    cluster.move_leader("receipts", 0, 2)
    cluster.network.heal()
    cluster.reassign("receipts", 0, [2, 3, 1])
    cluster.wait_in_sync(timeout=PATIENCE_S)
    give_all_roles_to(cluster, 1)


def write_late_facts(cluster):
    """Write what a broker misses if it is cut off by now."""
    cluster.wait_for_leader("orders", timeout=PATIENCE_S)
    _retry(cluster, lambda: cluster.produce("orders", VALUES[EARLY_END:]))
    cluster.create_topic("invoices")
    _retry(cluster, lambda: cluster.produce("invoices", b"first-invoice"))
    cluster.delete_topic("drafts")
    cluster.set_config({"retention.ms": 86400077}, topic="orders")
    _commit(cluster, "billing", COMMIT)
    _commit(cluster, "shipping", END)
    _register_producer(cluster, "late-till")
    _register_schema(cluster, "late-subject")
    cluster.allow("late-user", "describe")
