"""Writes the folder of a small `Cluster(data=…)`, and reads what a user finds in one.

python -m tests.release.stored_cluster FILE.tar.xz     write one with the installed package
"""

import json
import sys
import tarfile
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from minikafka import Cluster
from tests.release.probes.http_client import HttpClient
from tests.release.probes.prober import Prober
from tests.release.running import run_python
from tests.support.patience import PATIENCE_S

__all__ = ["cluster_in", "contents", "recovered", "register", "set_records_aside", "write"]

CONFIG = {
    # One partition keeps the archive small.
    "offsets.topic.num.partitions": 1,
    # Records and offsets must not expire before a later release reads them.
    "log.retention.ms": -1,
    "offsets.retention.minutes": 2**31 - 1,
    # No broker loses its role because the machine is busy.
    "broker.session.timeout.ms": 600_000,
    "replica.lag.time.max.ms": 600_000,
    "controller.quorum.fetch.timeout.ms": 600_000,
}
PARTITIONS = (0, 1)


def cluster_in(data: Path, *, schema_registry: bool = True) -> Cluster:
    """Return a cluster that began with two brokers. Broker 1 is its only voter."""
    return Cluster(2, CONFIG, data=data, schema_registry=schema_registry)


def set_records_aside(cluster: Cluster) -> None:
    """Delete a topic while broker 2 is down, so that the broker sets its two records aside."""
    cluster.create_topic("deleted", replication_factor=len(cluster.brokers))
    cluster.produce("deleted", ["tea", "coffee"], key="k", headers={"source": "shop"})
    cluster.stop(2)
    cluster.delete_topic("deleted")
    cluster.restart(2)
    cluster.wait_in_sync(timeout=PATIENCE_S)


def register(cluster: Cluster, subject: str, kind: str) -> int:
    """Register a primitive type of Avro, and return the id of the schema."""
    body = {"schema": json.dumps(kind)}
    answer = _registry(cluster).ask("POST /subjects/{subject}/versions", body, subject=subject)
    return int(answer["id"])


def _registry(cluster: Cluster) -> HttpClient:
    return HttpClient(Prober(), cluster.schema_registry_url, {})


def _consumer(cluster: Cluster) -> closing[Consumer]:
    config = {"bootstrap.servers": cluster.bootstrap_servers, "group.id": "billing"}
    return closing(Consumer(config))


def fill(cluster: Cluster) -> None:
    """Store records, a config, offsets and schemas; add broker 3, and add and retire broker 4."""
    cluster.create_topic("orders", partitions=2, config={"max.message.bytes": 2_000_000})
    for partition in PARTITIONS:
        values = [f"order {partition}-{number}" for number in range(3)]
        cluster.produce("orders", values, key="k", partition=partition)
    cluster.coordinator(group="billing")
    with _consumer(cluster) as consumer:
        offsets = [TopicPartition("orders", each, 1 + each) for each in PARTITIONS]
        consumer.commit(offsets=offsets, asynchronous=False)
    for kind in ("int", "long"):
        register(cluster, "orders-value", kind)
    _registry(cluster).ask("PUT /config/orders-value", {"compatibility": "FULL"})
    set_records_aside(cluster)
    cluster.add_broker("east")
    cluster.retire_broker(cluster.add_broker())


def contents(cluster: Cluster) -> dict[str, Any]:
    """Return the brokers, records, offsets and schemas that `fill` stored, as JSON has them."""
    records = cluster.wait_for_records("orders", 1, timeout=PATIENCE_S)
    with _consumer(cluster) as consumer:
        places = [TopicPartition("orders", each) for each in PARTITIONS]
        offsets = [each.offset for each in consumer.committed(places, PATIENCE_S)]
    overview, registry = cluster.overview(), _registry(cluster)
    return {
        "cluster id": overview.cluster_id,
        "racks": {str(each.id): each.rack for each in overview.brokers},
        "topic ids": {name: each.topic_id for name, each in overview.topics.items()},
        "config": dict(overview.topics["orders"].config),
        "records": sorted(
            [each.partition, each.offset, each.timestamp_ms, repr(each.key), repr(each.value)] for each in records
        ),
        "offsets": offsets,
        "schemas": [
            [each["subject"], each["version"], each["id"], each["schema"]] for each in registry.ask("GET /schemas")
        ],
        "compatibility": registry.ask("GET /config/orders-value")["compatibilityLevel"],
    }


def recovered(data: Path) -> list[dict[str, Any]]:
    """Return the records that `minikafka recover` prints."""
    done = run_python(["-m", "minikafka", "recover", str(data)], data)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def write(archive: Path) -> None:
    """Write an archive with the folder `data`, `contents.json` and `set-aside.json`."""
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        with cluster_in(root / "data") as cluster:
            fill(cluster)
            (root / "contents.json").write_text(json.dumps(contents(cluster)), "utf-8")
        (root / "set-aside.json").write_text(json.dumps(recovered(root / "data")), "utf-8")
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(root, ".")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
