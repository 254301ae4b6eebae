"""The Kafka classes of testcontainers, served without Docker."""

import asyncio
import socket
from urllib.request import urlopen

import pytest
from aiokafka import AIOKafkaProducer

from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.testcontainers import KafkaContainer, RedpandaContainer
from minikafka.testcontainers.container_settings import kafka_release_of_image, parse_exported_variables

pytestmark = pytest.mark.realtime


@pytest.fixture(autouse=True)
def _no_docker(monkeypatch, tmp_path):
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/none")


async def send(container, **settings):
    servers = [container.get_bootstrap_server()]
    async with AIOKafkaProducer(bootstrap_servers=servers, **settings) as producer:
        await producer.send_and_wait("orders", b"tea")
    return [record.value for record in container.cluster.records("orders")]


async def test_kafka_container_honors_env_variables_port_bindings_and_injected_faults():
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    container = KafkaContainer().with_kraft().with_env("KAFKA_NUM_PARTITIONS", 4)
    with container.with_bind_ports(9093, port):
        assert container.get_bootstrap_server() == f"localhost:{port}"
        fault = container.cluster.fail_next("Produce", "NOT_LEADER_OR_FOLLOWER")
        assert await send(container) == [b"tea"]
        assert fault.fired == 1
        overview = container.cluster.overview()
        assert len(overview.topics["orders"].partitions) == 4
        assert overview.cluster_id == container.cluster_id
    with pytest.raises(RuntimeError, match="closed"):
        container.cluster.records("orders")


async def test_redpanda_container_provides_a_schema_registry():
    with RedpandaContainer() as container:
        assert await send(container) == [b"tea"]
        with urlopen(f"{container.get_schema_registry_address()}/subjects") as response:  # noqa: ASYNC210
            assert response.read() == b"[]"


@pytest.mark.parametrize("container_class", [KafkaContainer, RedpandaContainer])
async def test_paused_container_responds_only_after_unpause(container_class):
    with container_class() as container:
        wrapped = container.get_wrapped_container()
        wrapped.pause()
        sending = asyncio.create_task(send(container))
        await asyncio.wait([sending], timeout=0.5)
        assert (wrapped.status, sending.done()) == ("paused", False)
        wrapped.unpause()
        assert (wrapped.status, await sending) == ("running", [b"tea"])


def test_container_with_a_custom_ready_line_starts_without_a_warning(caplog):
    with KafkaContainer(wait_strategy_check_string="Awaiting socket connections") as container:
        assert container.cluster.controller() == 1
    assert "no effect" not in caplog.text


async def test_mounted_jaas_file_defines_the_users(tmp_path):
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    (tmp_path / "jaas.conf").write_text(f'KafkaServer {{ {module} required user_ann="pw"; }};')
    container = KafkaContainer(listener_name="OUTSIDE", security_protocol="SASL_PLAINTEXT")
    container.with_volume_mapping(tmp_path, "/etc/kafka/secrets").with_envs(
        KAFKA_SASL_ENABLED_MECHANISMS="PLAIN",
        KAFKA_OPTS="-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf",
    )
    login = {"sasl_plain_username": "ann", "sasl_plain_password": "pw"}
    with container:
        assert await send(container, security_protocol="SASL_PLAINTEXT", **login) == [b"tea"]


def test_container_calls_that_need_docker_raise_a_clear_error(tmp_path):
    with KafkaContainer().with_exposed_ports(2181) as container:
        for call in (
            lambda: container.exec("ls"),
            lambda: container.get_wrapped_container().top(),
            lambda: container.get_exposed_port(2181),
            container.get_docker_client,
            KafkaContainer().with_network(object()).start,
            KafkaContainer().with_volume_mapping(tmp_path, "/var/lib/kafka/data").start,
            lambda: parse_exported_variables("kafka-storage format --add-scram x"),
            lambda: parse_exported_variables("echo num.partitions=2 >> /etc/kafka/kafka.properties"),
            lambda: parse_exported_variables("export KAFKA_BROKER_RACK=$(hostname)"),
        ):
            with pytest.raises(NotImplementedError, match="needs a real container"):
                call()


@pytest.mark.parametrize(
    ("image", "release"),
    [
        ("confluentinc/cp-kafka:8.0.1.arm64", "4.0"),
        ("confluentinc/cp-server:7.4.0@sha256:12", "3.4"),
        ("confluentinc/cp-kafka:5.4.3", "2.8"),
        ("wurstmeister/kafka:2.13-2.8.1", "2.8"),
        ("confluentinc/cp-kafka:latest", NEWEST_RELEASE),
        ("mirror:5000/kafka", NEWEST_RELEASE),
    ],
)
def test_docker_image_tag_determines_the_emulated_kafka_version(image, release):
    assert kafka_release_of_image(image) == release


CONFTEST = """
import sys
assert "testcontainers.core" not in sys.modules  # it would have read its variables already
from testcontainers.kafka import KafkaContainer

class OwnContainer(KafkaContainer):
    def start(self):
        super().start()
        self.cluster.create_topic("orders")
        return self

NEVER_STOPPED = OwnContainer().start()
"""
TESTS = """
import docker, pytest
from conftest import NEVER_STOPPED
from testcontainers.core.container import DockerContainer
from minikafka.testcontainers import RedpandaContainer

def test_subclass():
    assert NEVER_STOPPED.cluster.records("orders") == []

def test_our_import_works_beside_the_option():
    with RedpandaContainer() as container:
        assert container.cluster.brokers == (1,)

def test_other_containers_use_docker():
    with pytest.raises(docker.errors.DockerException):
        DockerContainer("redis").start()
"""


@pytest.mark.long
@pytest.mark.parametrize(
    "option", ["--kafka-testcontainers", pytest.param("-okafka_testcontainers=true", marks=pytest.mark.long)]
)
def test_pytest_option_runs_an_unmodified_testcontainers_suite_on_minikafka(pytester, option):
    pytester.makeconftest(CONFTEST)
    pytester.makepyfile(TESTS)
    plugins = ("--disable-plugin-autoload", "-p", "minikafka.pytest_plugin")
    pytester.runpytest_subprocess(*plugins, option).assert_outcomes(passed=3)
