"""The listeners that the variables of a compose file get outside of a container."""

from typing import Any

import pytest

from minikafka.cli.serving import without_docker
from minikafka.cli.serving.without_docker import rewrite_listeners_for_localhost
from minikafka.cli.settings.up_options import UpOptions
from minikafka.core.config.listeners import client_listeners


def test_advertised_port_setting_does_not_change_the_listening_port() -> None:
    """The image wurstmeister/kafka listens on port 9092, whatever it advertises."""
    config = {"advertised.port": "29092"}
    rewrite_listeners_for_localhost(config, UpOptions(), has_client=False)
    (listener,) = client_listeners(config)
    assert (listener.host, listener.port) == ("127.0.0.1", 9092)
    assert (listener.advertised_listener.host, listener.advertised_listener.port) == ("127.0.0.1", 29092)
    assert "advertised.port" not in config


@pytest.mark.parametrize("port", range(9088, 9097))
def test_no_broker_advertises_the_port_of_another(port: int) -> None:
    """Three brokers use consecutive ports, and serve both the advertised port and 9092."""
    config = {"advertised.port": str(port)}
    rewrite_listeners_for_localhost(config, UpOptions(), has_client=False, brokers=3)
    (listener,) = client_listeners(config)
    bound, advertised = ({*range(n, n + 3)} for n in (listener.port, listener.advertised_listener.port))
    assert bound == advertised or not bound & advertised
    assert {port, 9092} <= bound | advertised


@pytest.mark.parametrize(
    ("more", "options"),
    [
        ({"listeners": "PLAINTEXT://127.0.0.1:9094"}, {}),
        ({"advertised.port": "${PORT}"}, {}),
        ({}, {"port": 0}),
        ({}, {"security": "ssl"}),
    ],
)
def test_advertised_port_is_ignored_if_not_numeric_or_if_listeners_port_or_security_are_set(
    more: dict[str, str], options: dict[str, Any]
) -> None:
    """It stays in the config, so it is listed as a setting without effect."""
    given = {"advertised.port": "29092", **more}
    config = dict(given)
    rewrite_listeners_for_localhost(config, UpOptions(**options), has_client=False)
    assert config == given


@pytest.mark.parametrize(("names", "has_note"), [(("INTERNAL", "EXTERNAL"), True), (("EXTERNAL", "INTERNAL"), False)])
def test_note_names_the_address_for_this_machine_unless_it_comes_first(
    names: tuple[str, str], has_note: bool, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(without_docker, "is_this_machine", lambda host: host != "kafka")  # no name is looked up
    addresses = {"INTERNAL": "kafka:29092", "EXTERNAL": "localhost:9092"}
    listeners = ",".join(f"{name}://{addresses[name]}" for name in names)
    config = {"listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "INTERNAL"}
    config["listener.security.protocol.map"] = "INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT"
    rewrite_listeners_for_localhost(config, UpOptions(), has_client=False)
    assert ("for clients on this machine, use bootstrap.servers.EXTERNAL" in capsys.readouterr().err) == has_note
