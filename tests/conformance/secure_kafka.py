"""Apache Kafka with a listener for each security protocol."""

from collections.abc import Mapping
from pathlib import Path

from tests.conformance.kafka import ApacheKafka
from tests.support.processes import free_ports

__all__ = ["LISTENERS", "SecureKafka", "security_configs"]

LISTENERS = {each: each for each in ("SSL", "SASL_PLAINTEXT", "SASL_SSL")}
"""The protocol of each listener."""
_PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
_SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"
_OAUTH = "org.apache.kafka.common.security.oauthbearer"


def security_configs(keystore: str, truststore: str, users: dict[str, str]) -> dict[str, object]:
    """Return the configs of Kafka for listeners with these certificates and users of PLAIN."""
    options = "".join(f' user_{name}="{password}"' for name, password in users.items())
    configs: dict[str, object] = {
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": keystore,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": truststore,
    }
    for name in ("sasl_plaintext", "sasl_ssl"):
        prefix = f"listener.name.{name}"
        configs[f"{prefix}.plain.sasl.jaas.config"] = f"{_PLAIN} required{options};"
        for number in ("256", "512"):
            configs[f"{prefix}.scram-sha-{number}.sasl.jaas.config"] = f"{_SCRAM} required;"
        configs[f"{prefix}.oauthbearer.sasl.jaas.config"] = (
            f'{_OAUTH}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="admin";'
        )
        configs[f"{prefix}.oauthbearer.sasl.server.callback.handler.class"] = (
            f"{_OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
        )
    return configs


class SecureKafka(ApacheKafka):
    """One node with the listener PLAINTEXT and others.

    Args:
        config: `security_configs` and others.
        listeners: the protocol of each.
    """

    def __init__(self, config: dict[str, object], listeners: Mapping[str, str] = LISTENERS) -> None:
        super().__init__(1, config)
        self._protocols = {"CONTROLLER": "PLAINTEXT", "PLAINTEXT": "PLAINTEXT", **listeners}
        self._secure = dict(zip(listeners, free_ports(len(listeners)), strict=True))

    def address(self, listener: str) -> str:
        """Return `host:port` of a listener."""
        if listener == "PLAINTEXT":
            return self.bootstrap_servers
        return f"127.0.0.1:{self._secure[listener]}"

    def _write_properties(self, node: int) -> None:
        port, controller = self._ports[node]
        ends = [f"{name}://127.0.0.1:{port}" for name, port in self._secure.items()]
        clients = ",".join([f"PLAINTEXT://127.0.0.1:{port}", *ends])
        self.config |= {
            "listeners": f"{clients},CONTROLLER://127.0.0.1:{controller}",
            "advertised.listeners": clients,
            "listener.security.protocol.map": ",".join(map(":".join, self._protocols.items())),
        }
        super()._write_properties(node)

    def file(self, name: str) -> Path:
        """Return a path in the folder of the node."""
        return self._dir / name
