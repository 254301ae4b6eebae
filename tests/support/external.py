"""A running cluster outside the tests, with the methods of `Cluster` that client tests need.

`MINIKAFKA_TEST_BOOTSTRAP=host:port,…` runs the client tests on it, Apache Kafka included.
What needs a look inside a broker is skipped there by name.
"""

import os

import pytest

__all__ = ["BOOTSTRAP_VARIABLE", "ExternalCluster", "external_bootstrap"]

BOOTSTRAP_VARIABLE = "MINIKAFKA_TEST_BOOTSTRAP"


def external_bootstrap() -> str | None:
    """Return the addresses of a cluster to test instead of a fresh one, or None."""
    return os.environ.get(BOOTSTRAP_VARIABLE) or None


class ExternalCluster:
    """An external cluster; topics are created with Kafka's requests, and new in each run."""

    def __init__(self, bootstrap_servers: str) -> None:
        self.bootstrap_servers = bootstrap_servers

    def create_topic(self, name: str, *, partitions: int = 1, replication_factor: int | None = None) -> None:
        """Create the topic, and delete the one of an earlier run first."""
        admin = pytest.importorskip("confluent_kafka.admin", reason=f"{BOOTSTRAP_VARIABLE} needs confluent-kafka")
        client = admin.AdminClient({"bootstrap.servers": self.bootstrap_servers})
        if name in client.list_topics().topics:
            client.delete_topics([name])[name].result()
        new = admin.NewTopic(name, partitions, replication_factor or 3)
        client.create_topics([new])[name].result()
