"""SASL authentication of a trial's clients, with OAuth tokens that last a few seconds."""

from collections.abc import Mapping
from typing import Any

from aiokafka.abc import AbstractTokenProvider

from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.sim.simulation import Simulation
from tests.trials.fault_state import fault_state

SECURE_CONFIG: Mapping[str, str] = {
    "listeners": "SASL_PLAINTEXT://:9092",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
}
"""The configs of a trial whose clients log in."""

_TOKEN_MS = 8_000


class _Tokens(AbstractTokenProvider):  # type: ignore[misc]  # aiokafka has no types
    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation

    async def token(self) -> str:
        valid_ms = -_TOKEN_MS if fault_state(self._simulation).tokens_have_expired else _TOKEN_MS
        return build_unsecured_jwt("app", self._simulation.hosting.clock.wall_ms() + valid_ms)


def login_options(simulation: Simulation) -> dict[str, Any]:
    """Return the SASL arguments of an aiokafka client; empty if clients do not log in."""
    if simulation.config.get("listeners") != SECURE_CONFIG["listeners"]:
        return {}
    return {
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_mechanism": "OAUTHBEARER",
        "sasl_oauth_token_provider": _Tokens(simulation),
    }
