"""The argument `topics` creates topics before the cluster admits clients."""

import pytest

from minikafka import Cluster, KafkaError

pytestmark = pytest.mark.realtime


def test_topics_have_the_forms_of_the_marker():
    topics = {"orders": 6, "customers": {"replication_factor": 2, "cleanup.policy": "compact"}}
    with Cluster(topics=topics) as cluster:
        orders, customers = map(cluster.overview().topics.get, topics)
    assert [len(state.replicas) for state in orders.partitions] == [3] * 6
    assert [len(state.replicas) for state in customers.partitions] == [2]
    assert customers.config == {"cleanup.policy": "compact"}


@pytest.mark.parametrize("topics", ["orders", {"orders": 0}, {"orders": {"partition": 2}}, [1]])
def test_wrong_topics_are_refused_before_the_start(topics):
    with pytest.raises((TypeError, ValueError), match="topics"):
        Cluster(topics=topics)


def test_start_fails_if_the_controller_refuses_a_topic():
    with pytest.raises(KafkaError, match="INVALID_REPLICATION_FACTOR"):
        Cluster(1, topics={"orders": {"replication_factor": 2}}).start()


@pytest.mark.long
def test_stored_topic_keeps_its_records_and_must_have_the_same_settings(tmp_path):
    with Cluster(data=tmp_path, topics=["orders"]) as cluster:
        cluster.produce("orders", "tea")
    with Cluster(data=tmp_path, topics=["orders", "invoices"]) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]
        assert cluster.records("invoices") == []
    with pytest.raises(ValueError, match="the stored topic 'orders' has 1 partition"):
        Cluster(data=tmp_path, topics={"orders": 2}).start()
