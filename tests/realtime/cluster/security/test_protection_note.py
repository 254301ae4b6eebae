"""A data folder is not served with less protection than at its last start."""

import json
from contextlib import nullcontext

import pytest
from confluent_kafka import KafkaError, Producer, admin

from minikafka import Cluster
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from minikafka.core.base.addresses import ClientListener
from tests.support.patience import PATIENCE_S
from tests.support.processes import free_ports
from tests.support.projects import project_in

DEFAULT = {"security": "sasl_plaintext"}
SASL = DEFAULT | {"users": {"app": "a-long-password"}}
PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_shop="a-long-password";'
JAAS = DEFAULT | {"config": {"listener.name.sasl_plaintext.plain.sasl.jaas.config": PLAIN}}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


@pytest.mark.parametrize(
    ("first", "later", "problem"),
    [
        (SASL, {}, "required a login"),
        (SASL, DEFAULT, "kept out the default user app.*--user"),
        (JAAS, DEFAULT, "kept out the default user"),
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


def write_note_of_release_0_12(folder):
    (folder / "protection.json").write_text(json.dumps({"login": True, "authorizer": False, "acls": False}))


@pytest.mark.parametrize("later", [DEFAULT, {}], ids=["default user", "no login"])
@pytest.mark.parametrize("first", [SASL, DEFAULT | {"users": {"app": "secret", "shop": "pw"}}, JAAS])
def test_folder_of_release_0_12_with_named_or_unknown_users_opens_only_with_them(tmp_path, first, later):
    with Cluster(1, data=tmp_path, topics=["orders"], **first) as cluster:
        cluster.produce("orders", b"tea")
    write_note_of_release_0_12(tmp_path)
    for _ in range(2):  # the refused start has not replaced the users
        with pytest.raises(DataDirectoryRefused, match=r"repeat .*user.*delete .*protection\.json"):
            Cluster(1, data=tmp_path, **later).start()
    with Cluster(1, data=tmp_path, **first) as cluster:
        assert len(cluster.records("orders")) == 1


@pytest.mark.parametrize("later", [DEFAULT, {}], ids=["default user", "no login"])
@pytest.mark.parametrize("is_of_release_0_12", [False, True])
def test_login_of_the_default_user_need_not_be_repeated(tmp_path, later, is_of_release_0_12):
    with Cluster(1, data=tmp_path, topics=["orders"], **DEFAULT) as cluster:
        cluster.produce("orders", b"tea")
    if is_of_release_0_12:
        write_note_of_release_0_12(tmp_path)
    with Cluster(1, data=tmp_path, **later) as cluster:
        assert len(cluster.records("orders")) == 1


def test_user_of_the_admin_api_keeps_the_login_in_force(tmp_path):
    with Cluster(1, data=tmp_path, **DEFAULT) as cluster:
        client = admin.AdminClient(cluster.client_settings("confluent-kafka"))
        kind = admin.ScramCredentialInfo(admin.ScramMechanism.SCRAM_SHA_256, 4096)
        user = admin.UserScramCredentialUpsertion("shop", kind, b"a-long-password")
        client.alter_user_scram_credentials([user])["shop"].result(PATIENCE_S)
    with pytest.raises(DataDirectoryRefused, match="required a login"):
        Cluster(1, data=tmp_path).start()
    with Cluster(1, data=tmp_path, **DEFAULT):
        pass


@pytest.mark.parametrize("name", ["protection.json", "retention.json", "settings.json", "losses.json", "cluster.json"])
def test_deeply_nested_file_is_refused_as_damaged(tmp_path, name):
    with Cluster(1, data=tmp_path):
        pass
    (tmp_path / name).write_text('{"other": ' + "[" * 100_000)
    with pytest.raises(RuntimeError, match=f"{name} is damaged"):
        Cluster(1, data=tmp_path).start()


@pytest.mark.parametrize("content", ["{", "{}", '{"logn": true, "authorizer": false, "acls": false}'])
def test_folder_starts_whole_after_its_damaged_note_is_deleted(tmp_path, content):
    with Cluster(1, data=tmp_path, topics=["orders"], **SASL) as cluster:
        cluster.produce("orders", b"tea")
    (tmp_path / "protection.json").write_text(content)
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


@pytest.mark.parametrize("is_of_release_0_12", [False, True])
@pytest.mark.parametrize("users", [None, {"shop": "a-long-password"}])
async def test_single_broker_drops_only_the_login_of_the_default_user(tmp_path, users, is_of_release_0_12):
    voters = {1: ("127.0.0.1", *free_ports(1))}
    listeners = (ClientListener("127.0.0.1", 0, name="SASL_PLAINTEXT", protocol="SASL_PLAINTEXT"),)

    async def run(**options):
        broker = StandaloneBroker(StandaloneOptions(1, voters, ("127.0.0.1", 0), data=tmp_path, **options))
        try:
            await broker.start()
            await broker.ready()
        finally:
            await broker.stop()

    await run(listeners=listeners, users=users)
    if is_of_release_0_12:
        write_note_of_release_0_12(tmp_path)
    for options in ({"listeners": listeners}, {}):
        with pytest.raises(DataDirectoryRefused, match="an earlier start") if users else nullcontext():
            await run(**options)


@pytest.mark.long
def test_detached_cluster_keeps_running_if_up_forgets_the_security(tmp_path):
    up = "up -d --brokers 1 --port 0 --data .kafka"
    with project_in(tmp_path / "shop") as shop:
        secured = f"{up} --security sasl_plaintext --user shop=a-long-password"
        shop.run(secured)
        for weaker, problem in ((up, "required a login"), (f"{up} --security sasl_plaintext", "default user")):
            refusal = shop.run(weaker, code=1)[1]
            assert "the cluster keeps running" in refusal
            assert problem in refusal
        assert "already running" in shop.run(secured)[1]
