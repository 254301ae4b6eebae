"""A data folder is not served with less protection than at its last start."""

import pytest
from confluent_kafka import KafkaError, Producer

from minikafka import Cluster
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from minikafka.core.base.addresses import ClientListener
from tests.support.patience import PATIENCE_S
from tests.support.processes import free_ports
from tests.support.projects import project_in

SASL = {"security": "sasl_plaintext"}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


@pytest.mark.parametrize(
    ("first", "later", "problem"),
    [
        (SASL, {}, "required a login"),
        ({"security": "ssl", "users": {"shop": ""}}, {"security": "ssl"}, "required a login"),
        (SASL | {"config": AUTHORIZER}, SASL, "enforced ACLs"),
    ],
)
def test_start_with_less_protection_is_refused_until_the_named_file_is_deleted(tmp_path, first, later, problem):
    with Cluster(1, data=tmp_path, topics=["orders"], **later) as cluster:
        cluster.produce("orders", b"tea")
    for _ in range(2):
        with Cluster(1, data=tmp_path, **first):
            pass
        with pytest.raises(DataDirectoryRefused, match=problem) as refusal:
            Cluster(1, data=tmp_path, **later).start()
    (tmp_path / str(refusal.value).rpartition("delete ")[2]).unlink()
    with Cluster(1, data=tmp_path, **later) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]


def test_folder_starts_whole_after_its_damaged_note_is_deleted(tmp_path):
    with Cluster(1, data=tmp_path, topics=["orders"], **SASL) as cluster:
        cluster.produce("orders", b"tea")
    (tmp_path / "protection.json").write_text("{")
    with pytest.raises(RuntimeError, match=r"protection\.json is damaged.*Delete it"):
        Cluster(1, data=tmp_path, **SASL).start()
    (tmp_path / "protection.json").unlink()
    with Cluster(1, data=tmp_path, **SASL) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]
    with pytest.raises(RuntimeError, match="required a login"):
        Cluster(1, data=tmp_path).start()


def test_failed_start_adds_no_protection(tmp_path):
    with Cluster(1, data=tmp_path, topics=["orders"]):
        pass
    with pytest.raises(ValueError, match="orders"):
        Cluster(1, data=tmp_path, topics={"orders": 2}, **SASL).start()
    with Cluster(1, data=tmp_path) as cluster:
        assert cluster.records("orders") == []


def test_acls_of_allow_stay_in_force(tmp_path):
    with Cluster(1, data=tmp_path, topics=["orders", "audit"], **SASL) as cluster:
        cluster.allow("app", "write", topic="orders")
    for _ in range(2):
        errors = {}
        with Cluster(1, data=tmp_path, **SASL) as cluster:
            producer = Producer(cluster.client_settings("confluent-kafka"))
            for topic in ("orders", "audit"):
                producer.produce(topic, b"tea", on_delivery=lambda e, m, to=errors: to.update({m.topic(): e}))
            producer.flush(PATIENCE_S)
        assert errors["orders"] is None
        assert errors["audit"].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED


async def test_single_broker_refuses_to_drop_its_login(tmp_path):
    voters = {1: ("127.0.0.1", *free_ports(1))}
    listeners = (ClientListener("127.0.0.1", 0, name="SASL_PLAINTEXT", protocol="SASL_PLAINTEXT"),)
    broker = StandaloneBroker(StandaloneOptions(1, voters, ("127.0.0.1", 0), data=tmp_path, listeners=listeners))
    try:
        await broker.start()
        await broker.ready()
    finally:
        await broker.stop()
    with pytest.raises(DataDirectoryRefused, match="required a login"):
        StandaloneBroker(StandaloneOptions(1, voters, ("127.0.0.1", 0), data=tmp_path))


@pytest.mark.long
def test_detached_cluster_keeps_running_if_up_forgets_the_security(tmp_path):
    up = "up -d --brokers 1 --port 0 --data .kafka"
    with project_in(tmp_path / "shop") as shop:
        shop.run(f"{up} --security sasl_plaintext")
        refusal = shop.run(up, code=1)[1]
        assert "the cluster keeps running" in refusal
        assert "required a login" in refusal
        assert "already running" in shop.run(f"{up} --security sasl_plaintext")[1]
