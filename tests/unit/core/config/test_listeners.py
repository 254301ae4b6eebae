"""`listeners` and the configs that go with them, with the rules and messages of Kafka.

Values and messages are those of Apache Kafka 4.1.1.
"""

import pytest

from minikafka.core.base.addresses import ClientListener
from minikafka.core.config.keys import ConfigError
from minikafka.core.config.listeners import client_listeners, controller_listener

COMBINED = {
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "advertised.listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
}
MAP = "listener.security.protocol.map"
INTER_BROKER = "inter.broker.listener.name"
PROTOCOLS = {MAP: "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"}


def test_combined_node_separates_client_and_controller_listeners() -> None:
    assert client_listeners(COMBINED) == (ClientListener("", 9092, "localhost", 9092),)
    assert controller_listener(COMBINED) == ("", 9093)


def test_each_listener_gets_its_protocol_and_advertised_address() -> None:
    found = client_listeners(
        {
            "listeners": "internal://[::1]:29092 , External://0.0.0.0:9092,",
            "advertised.listeners": "INTERNAL://:9092,EXTERNAL://kafka.example:19092",
            MAP: "INTERNAL:plaintext, external : ssl",
            INTER_BROKER: "internal",
        }
    )
    assert found == (
        ClientListener("::1", 29092, None, 9092, "INTERNAL"),
        ClientListener("0.0.0.0", 9092, "kafka.example", 19092, "EXTERNAL", "SSL"),
    )
    assert [each.advertised_listener.host for each in found] == ["::1", "kafka.example"]


def test_listener_missing_from_advertised_listeners_is_still_a_client_listener() -> None:
    """Clients can connect to it, but its name has no addresses."""
    given = {"listeners": "PLAINTEXT://:9092,EXTERNAL://:19092", "advertised.listeners": "PLAINTEXT://kafka:9092"}
    found = client_listeners(given | PROTOCOLS)
    assert [(each.name, each.is_advertised) for each in found] == [("PLAINTEXT", True), ("EXTERNAL", False)]


def test_no_listeners_are_derived_without_listener_configs() -> None:
    assert client_listeners({"num.partitions": "3"}) == ()
    assert controller_listener({"controller.listener.names": "CONTROLLER"}) is None


def test_a_node_that_is_only_a_controller_has_no_listener_for_clients() -> None:
    given = COMBINED | {"process.roles": "controller", "listeners": "CONTROLLER://:9093"}
    assert client_listeners(given) == ()
    assert controller_listener(given) == ("", 9093)


def test_ipv4_and_ipv6_listeners_may_share_a_port() -> None:
    listeners = "PLAINTEXT://127.0.0.1:9092,EXTERNAL://[::1]:9092"
    assert len(client_listeners({"listeners": listeners} | PROTOCOLS)) == 2


def test_advertised_host_argument_replaces_the_wildcard_address() -> None:
    """Without it, clients would get 0.0.0.0."""
    given = {"listeners": "PLAINTEXT://0.0.0.0:9092"}
    assert client_listeners(given, "kafka") == (ClientListener("0.0.0.0", 9092, "kafka"),)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (
            {"listeners": "localhost:9092"},
            (
                "Error creating broker listeners from 'localhost:9092': Unable to parse "
                "localhost:9092 to a broker endpoint"
            ),
        ),
        (
            {"listeners": "PLAINTEXT:// :9092"},
            (
                "Error creating broker listeners from 'PLAINTEXT:// :9092': Unable to parse "
                "PLAINTEXT:// :9092 to a broker endpoint"
            ),
        ),
        (
            {"listeners": "OUTSIDE://:9092"},
            (
                "Error creating broker listeners from 'OUTSIDE://:9092': No security protocol "
                "defined for listener OUTSIDE"
            ),
        ),
        (
            COMBINED | {MAP: "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT"},
            (
                "Error creating broker listeners from 'PLAINTEXT://:9092,CONTROLLER://:9093': No "
                "security protocol defined for listener CONTROLLER"
            ),
        ),
        (
            COMBINED | {"listeners": "SSL://:9092,CONTROLLER://:9093"},
            (
                "Error creating broker listeners from 'SSL://:9092,CONTROLLER://:9093': No "
                "security protocol defined for listener CONTROLLER"
            ),
        ),
        (
            {"listeners": "PLAINTEXT://:70000"},
            (
                "Error creating broker listeners from 'PLAINTEXT://:70000': the port must be "
                "between 0 and 65535, not 70000"
            ),
        ),
        (
            {"listeners": "PLAINTEXT://:1,PLAINTEXT://:2"},
            "Each listener must have a different name, listeners: PLAINTEXT://:1,PLAINTEXT://:2",
        ),
        (
            {"listeners": "PLAINTEXT://:1,SSL://:1"},
            "Each listener must have a different port, listeners: PLAINTEXT://:1,SSL://:1",
        ),
        (
            {"listeners": "PLAINTEXT://127.0.0.1:1,SSL://127.0.0.2:1"},
            (
                "If you have two listeners on the same port then one needs to be IPv4 and the "
                "other IPv6, listeners: PLAINTEXT://127.0.0.1:1,SSL://127.0.0.2:1, port: 1"
            ),
        ),
        (
            {"listeners": "PLAINTEXT://localhost:1,SSL://[::1]:1"},
            (
                "Each listener must have a different port unless exactly one listener has an IPv4 "
                "address and the other IPv6 address, listeners: "
                "PLAINTEXT://localhost:1,SSL://[::1]:1, port: 1"
            ),
        ),
        (
            {"advertised.listeners": "PLAINTEXT://0.0.0.0:9092"},
            ("advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address."),
        ),
        (
            {"listeners": "PLAINTEXT://0.0.0.0:9092"},
            ("advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address."),
        ),
        (
            COMBINED | PROTOCOLS | {"advertised.listeners": "PLAINTEXT://h:1,EXTERNAL://h:2"},
            (
                "advertised.listeners listener names must be equal to or a subset of the ones "
                "defined in listeners. Found PLAINTEXT,EXTERNAL. The valid options based on the "
                "current configuration are PLAINTEXT,CONTROLLER"
            ),
        ),
        (
            COMBINED | {"advertised.listeners": ""},
            (
                "There must be at least one broker advertised listener. Perhaps all listeners "
                "appear in controller.listener.names?"
            ),
        ),
        (
            {"listeners": "A://:1", MAP: "A:TLS"},
            "Invalid security protocol `TLS` defined in listener.security.protocol.map",
        ),
        (
            {"listeners": "A://:1", MAP: "PLAINTEXT"},
            (
                "Invalid value PLAINTEXT for configuration listener.security.protocol.map: it "
                "must look like NAME:PROTOCOL, with one of the protocols PLAINTEXT, SSL, "
                "SASL_PLAINTEXT, SASL_SSL"
            ),
        ),
        (
            {"listeners": "EXTERNAL://:1"} | PROTOCOLS,
            (
                "inter.broker.listener.name must be a listener name defined in "
                "advertised.listeners. The valid options based on currently configured listeners "
                "are EXTERNAL"
            ),
        ),
        (
            {INTER_BROKER: "INTERNAL"},
            (
                "Listener with name INTERNAL defined in inter.broker.listener.name not found in "
                "listener.security.protocol.map."
            ),
        ),
        (
            {INTER_BROKER: "PLAINTEXT", "security.inter.broker.protocol": "PLAINTEXT"},
            ("Only one of inter.broker.listener.name and security.inter.broker.protocol should be set."),
        ),
        (
            COMBINED | {"listeners": "PLAINTEXT://:9092"},
            (
                "controller.listener.names must contain at least one value appearing in the "
                "'listeners' configuration when running the KRaft controller role"
            ),
        ),
        (
            COMBINED | {"controller.listener.names": "CONTROLLER,OTHER"},
            (
                "controller.listener.names must only contain values appearing in the 'listeners' "
                "configuration when running the KRaft controller role"
            ),
        ),
        (
            COMBINED | {"process.roles": "broker"},
            (
                "controller.listener.names must not contain a value appearing in the 'listeners' "
                "configuration when running KRaft with just the broker role"
            ),
        ),
        (
            COMBINED | {"process.roles": "controller"},
            (
                "The listeners config must only contain KRaft controller listeners from "
                "controller.listener.names when process.roles=controller"
            ),
        ),
    ],
)
def test_inconsistent_listener_configs_are_rejected(given: dict[str, str], message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        client_listeners(given)
    assert str(raised.value) == message
