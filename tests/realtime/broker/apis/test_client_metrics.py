"""A real client pushes its metrics, and a test reads them."""

from confluent_kafka import Producer

from minikafka import Cluster

SENT = "org.apache.kafka.producer.connection.creation.total"


def test_producer_pushes_its_metrics() -> None:
    """librdkafka finds the subscription when it connects, and pushes at the end as well."""
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("orders")
        cluster.subscribe_client_metrics("org.apache.kafka.producer.", interval_ms=100)
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "client.id": "shop"})

        def pushed() -> bool:
            producer.produce("orders", b"x")
            producer.flush(120)
            return bool(cluster.client_metrics("shop"))

        cluster.wait_until(pushed)
        assert cluster.client_metrics("shop")[0].value(SENT) is not None
        assert cluster.client_metrics("other") == []
