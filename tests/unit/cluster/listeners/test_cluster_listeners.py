"""The listeners of all brokers, from the configs of one and from arguments."""

import pytest

from minikafka import Cluster
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners, resolve_cluster_listeners
from minikafka.core.base.addresses import ClientListener
from minikafka.core.config.values import BrokerConfig

LISTENERS = {"listeners": "PLAINTEXT://10.0.0.1:9092"}
ADVERTISED = {"advertised.listeners": "PLAINTEXT://proxy:19092"}
PROTOCOLS = {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT"}


def told(config: dict[str, str], *arguments: object, brokers: int = 1) -> list[list[str]]:
    """Return where each broker listens, and the address that clients get."""
    found = resolve_cluster_listeners(BrokerConfig.parse(1, config), brokers, *arguments)  # type: ignore[arg-type]
    return [
        [
            f"{each.host}:{each.port} {each.advertised_listener.host}:{each.advertised_listener.port}"
            for each in found.for_broker(broker)
        ]
        for broker in range(1, brokers + 1)
    ]


@pytest.mark.parametrize(
    ("config", "arguments", "expected"),
    [
        ({}, (None, None, None), "127.0.0.1:0 127.0.0.1:0"),
        ({}, ("::", 5, None), ":::5 localhost:5"),
        ({}, ("::1", None, "kafka"), "::1:0 kafka:0"),
        (LISTENERS, (None, None, None), "10.0.0.1:9092 10.0.0.1:9092"),
        (LISTENERS, (None, 0, None), "127.0.0.1:0 127.0.0.1:0"),
        (ADVERTISED, (None, None, None), "127.0.0.1:0 proxy:19092"),
        (LISTENERS | ADVERTISED, (None, None, None), "10.0.0.1:9092 proxy:19092"),
        (LISTENERS | ADVERTISED, ("", 7, "other"), ":7 other:19092"),
    ],
)
def test_arguments_and_configs_determine_bound_and_advertised_addresses(
    config: dict[str, str], arguments: tuple[str | None, int | None, str | None], expected: str
) -> None:
    """`host` and `port` replace `listeners`; `advertised.listeners` applies in any case."""
    assert told(config, *arguments) == [[expected]]


def test_brokers_get_consecutive_ports_on_every_listener() -> None:
    """A proxy has one port for each broker, too."""
    config = {
        "listeners": "PLAINTEXT://10.0.0.1:9092,EXTERNAL://10.0.0.1:0",
        "advertised.listeners": "PLAINTEXT://kafka:9092,EXTERNAL://localhost:19092",
    }
    assert told(config | PROTOCOLS, brokers=2) == [
        ["10.0.0.1:9092 kafka:9092", "10.0.0.1:0 localhost:19092"],
        ["10.0.0.1:9093 kafka:9093", "10.0.0.1:0 localhost:19093"],
    ]


@pytest.mark.parametrize(("second", "brokers", "step"), [(9093, 1, 1), (9093, 2, 2), (9094, 3, 3)])
def test_ports_of_listeners_with_adjacent_base_ports_do_not_collide(second: int, brokers: int, step: int) -> None:
    """Ports 9092 and 9094 are common, with 9093 for controllers."""
    config = {"listeners": f"PLAINTEXT://:9092,EXTERNAL://:{second}"} | PROTOCOLS
    found = resolve_cluster_listeners(BrokerConfig.parse(1, config), brokers)
    assert found.step == step
    ports = [each.port for broker in range(1, brokers + 1) for each in found.for_broker(broker)]
    assert len(ports) == len(set(ports)) == 2 * brokers


def test_port_range_that_exceeds_65535_is_refused() -> None:
    expected = r"^port must be between 0 and 65533 for 3 brokers, not 65534$"
    with pytest.raises(ValueError, match=expected):
        Cluster(port=65534)
    config = {"advertised.listeners": "PLAINTEXT://proxy:65535"}
    with pytest.raises(ValueError, match=r"^the advertised port must be"):
        Cluster(config=config)


def test_security_argument_sets_the_protocol_and_name_of_the_only_listener() -> None:
    found = resolve_cluster_listeners(BrokerConfig.parse(1, {}), 1, security="sasl_SSL").first[0]
    assert (found.name, found.protocol) == ("SASL_SSL", "SASL_SSL")


@pytest.mark.parametrize(
    ("config", "security", "message"),
    [
        ({}, "tls", "security must be 'plaintext', 'ssl', 'sasl_plaintext' or 'sasl_ssl', not 'tls'"),
        (LISTENERS, "ssl", "give security or the config `listeners`, not both"),
    ],
)
def test_invalid_or_conflicting_security_argument_is_refused(
    config: dict[str, str], security: str, message: str
) -> None:
    with pytest.raises(ValueError, match=message):
        resolve_cluster_listeners(BrokerConfig.parse(1, config), 1, security=security)


def test_default_listener_is_named_plaintext() -> None:
    found = resolve_cluster_listeners(BrokerConfig.parse(1, {}), 1, "127.0.0.1", 9092)
    assert found == ClusterListeners((ClientListener("127.0.0.1", 9092, name="PLAINTEXT"),))
