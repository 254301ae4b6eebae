"""Which of several settings applies to a listener."""

import pytest

from minikafka.core.security.listener_configs import ListenerConfigs


def test_mechanism_config_overrides_listener_config_which_overrides_broker_wide_config() -> None:
    """The listener and the mechanism, the listener, all listeners, Kafka's default."""
    name = "connections.max.reauth.ms"
    dynamic = {f"listener.name.out.{name}": "3"}
    static = {name: "1", f"listener.name.out.{name}": "2", f"listener.name.out.plain.{name}": "4"}
    configs = ListenerConfigs("OUT", (dynamic, static))
    assert [configs.get_int(name), configs.get_int(name, "PLAIN")] == [3, 4]
    assert ListenerConfigs("OTHER", (dynamic, static)).get_int(name) == 1
    assert ListenerConfigs("OTHER", ({},)).get_int(name) == 0


@pytest.mark.parametrize(
    ("given", "protocol", "expected"),
    [
        ({}, "SSL", "none"),
        ({"ssl.client.auth": "required"}, "SSL", "required"),
        ({"ssl.client.auth": "required"}, "SASL_SSL", "none"),
        ({"listener.name.a.ssl.client.auth": "requested"}, "SASL_SSL", "requested"),
    ],
)
def test_sasl_ssl_needs_a_listener_prefix_for_ssl_client_auth(
    given: dict[str, str], protocol: str, expected: str
) -> None:
    """As in Kafka (KIP-684)."""
    assert ListenerConfigs("A", (given,)).ssl_client_auth(protocol) == expected
