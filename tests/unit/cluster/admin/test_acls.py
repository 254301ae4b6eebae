"""`allow` and `deny` decide what a real client may do."""

import pytest
from confluent_kafka import KafkaError, Producer

from minikafka import Cluster

pytestmark = [pytest.mark.realtime, pytest.mark.client]
DENIED = KafkaError.TOPIC_AUTHORIZATION_FAILED


def sent(cluster, topic, user="app"):
    """Return the error code of one send; None if it succeeded."""
    errors = []
    producer = Producer(cluster.client_settings("confluent-kafka", user=user))
    producer.produce(topic, b"x", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return errors[0] and errors[0].code()


@pytest.mark.long
def test_adding_an_acl_turns_authorization_on_and_restoring_an_older_snapshot_turns_it_off():
    users = {"app": "secret", "other": "secret"}
    with Cluster(1, security="sasl_plaintext", users=users) as cluster:
        for topic in ("orders", "orders-eu", "audit"):
            cluster.create_topic(topic)
        snapshot = cluster.snapshot()
        cluster.allow("app", " Write", topic="orders*")
        cluster.deny("*", "write", topic="orders-eu")
        for _ in range(2):
            found = [sent(cluster, topic) for topic in ("orders", "orders-eu", "audit")]
            assert found == [None, DENIED, DENIED]
            assert sent(cluster, "orders", "other") == DENIED
            cluster.produce("audit", "the cluster's own methods need no ACL")
            cluster.stop(1)
            cluster.restart(1)
            cluster.wait_in_sync(timeout=120)
        cluster.restore(snapshot)
        assert sent(cluster, "audit", "other") is None


def test_acl_with_an_operation_invalid_for_its_resource_type_is_rejected():
    """The error lists the operations of the resource, and the authorizer stays off."""
    with Cluster(1) as cluster:
        with pytest.raises(ValueError, match=r"on a group must be 'all', 'read', .* not 'write'"):
            cluster.allow("app", "write", group="billing")
        cluster.create_topic("orders")
        assert sent(cluster, "orders", None) is None
