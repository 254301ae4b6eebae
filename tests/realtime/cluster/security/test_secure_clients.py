"""Unmodified clients connect with each security protocol and each mechanism."""

import asyncio

import pytest

from minikafka import AsyncCluster, Cluster

aiokafka = pytest.importorskip("aiokafka", reason="aiokafka is not installed")
confluent_kafka = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
AdminClient = pytest.importorskip("confluent_kafka.admin").AdminClient
kafka = pytest.importorskip("kafka", reason="kafka-python is not installed")

pytestmark = pytest.mark.client

SASL = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
WAYS = [("ssl", "PLAIN"), *((each, way) for each in ("sasl_plaintext", "sasl_ssl") for way in SASL)]
USERS = {"app": "secret", "al, ice=": 'p"a\\ss'}


@pytest.fixture(scope="module")
def clusters() -> object:
    """One cluster with all protocols."""
    config = {
        "listeners": "SSL://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0",
        "inter.broker.listener.name": "SSL",
        "sasl.enabled.mechanisms": ",".join(SASL),
    }
    with Cluster(2, config, users=USERS) as cluster:
        cluster.create_topic("orders")
        yield cluster


@pytest.mark.wide
@pytest.mark.parametrize(("protocol", "mechanism"), WAYS)
def test_confluent_kafka_connects_with_each_security_mechanism(
    clusters: Cluster, protocol: str, mechanism: str
) -> None:
    settings = clusters.client_settings("confluent-kafka", mechanism=mechanism, listener=protocol)
    admin = AdminClient(settings)
    assert len(admin.list_topics(timeout=30).brokers) == 2


@pytest.mark.wide
@pytest.mark.parametrize(("protocol", "mechanism"), WAYS)
def test_kafka_python_connects_with_each_security_mechanism(clusters: Cluster, protocol: str, mechanism: str) -> None:
    settings = clusters.client_settings("kafka-python", mechanism=mechanism, listener=protocol)
    admin = kafka.KafkaAdminClient(**settings)
    assert len(admin.describe_cluster()["brokers"]) == 2
    admin.close()


@pytest.mark.wide
@pytest.mark.parametrize(("protocol", "mechanism"), WAYS)
async def test_aiokafka_connects_with_each_security_mechanism(clusters: Cluster, protocol: str, mechanism: str) -> None:
    settings = clusters.client_settings("aiokafka", mechanism=mechanism, listener=protocol)
    producer = aiokafka.AIOKafkaProducer(**settings)
    await producer.start()
    # Meanwhile the end of the first connection arrives, for which aiokafka does not wait.
    await producer.send_and_wait("orders", b"one coffee")
    await producer.stop()


@pytest.mark.parametrize("mechanism", SASL[:3])
def test_user_names_and_passwords_can_contain_special_characters(clusters: Cluster, mechanism: str) -> None:
    """They are quoted in configs, and escaped in SCRAM."""
    settings = clusters.client_settings(
        "confluent-kafka", user="al, ice=", mechanism=mechanism, listener="SASL_PLAINTEXT"
    )
    admin = AdminClient(settings)
    assert len(admin.list_topics(timeout=30).brokers) == 2


@pytest.mark.long
async def test_client_authenticates_again_over_the_same_connection() -> None:
    """The session lasts a second, and the client works on (KIP-368)."""
    config = {"connections.max.reauth.ms": 1500}
    async with AsyncCluster(1, config, security="sasl_plaintext") as cluster:
        await cluster.create_topic("t")
        settings = cluster.client_settings("confluent-kafka", mechanism="SCRAM-SHA-256")
        producer = confluent_kafka.Producer(settings)

        def produce() -> int:
            producer.produce("t", b"x")
            return int(producer.flush(30))

        for _ in range(3):
            assert await asyncio.to_thread(produce) == 0
            await asyncio.sleep(1)
        handshakes = cluster.requests.filter(api="SaslHandshake")
    assert len(handshakes) > 2
