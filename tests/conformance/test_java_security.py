"""Kafka's tools create delegation tokens, and Java clients log in with them."""

from pathlib import Path

import pytest

from minikafka import Cluster
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import missing_tools

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]


def run(tools: Tools, settings: dict[str, str], folder: Path, tool: str, *arguments: str) -> tuple[int, str]:
    """Return the exit status and the output of a tool."""
    path = folder / "client.properties"
    more = {"default.api.timeout.ms": "60000", "request.timeout.ms": "30000"}
    path.write_text("".join(f"{name}={text}\n" for name, text in (settings | more).items()))
    where = ("--bootstrap-server", settings["bootstrap.servers"], "--command-config", str(path))
    outcome = tools.run(tool, *where, *arguments)
    return outcome.status, outcome.out + outcome.err


def test_java_logs_in_with_a_delegation_token(tmp_path: Path) -> None:
    """`kafka-delegation-tokens.sh` creates, renews and expires the token."""
    config = {"delegation.token.secret.key": "secret"}
    with Tools() as tools, Cluster(3, config, security="sasl_ssl") as cluster:
        cluster.create_topic("orders")
        settings = cluster.client_settings("java", mechanism="SCRAM-SHA-512")

        def tokens(*arguments: str) -> str:
            status, output = run(tools, settings, tmp_path, "DelegationTokenCommand", *arguments)
            assert status == 0, output
            return output

        created = tokens("--create", "--max-life-time-period", "-1")
        token_id, proof, owner = created.strip().splitlines()[-1].split()[:3]
        assert owner == "User:app"
        holder = settings | {
            "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule "
            f'required username="{token_id}" password="{proof}" tokenauth="true";'
        }
        assert run(tools, holder, tmp_path, "TopicCommand", "--list") == (0, "orders\n")
        assert token_id in tokens("--describe", "--owner-principal", "User:app")
        renewed = tokens("--renew", "--hmac", proof, "--renew-time-period", "-1")
        assert "Completed renew" in renewed
        expired = tokens("--expire", "--hmac", proof, "--expiry-time-period", "-1")
        assert "Completed expire" in expired
        assert run(tools, holder, tmp_path, "TopicCommand", "--list")[0] == 1
