"""SASL authentication of a trial's clients, with OAuth tokens that last a few seconds."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from minikafka.core.base.clock import Clock
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt

SECURE_CONFIG: Mapping[str, str] = {
    "listeners": "SASL_PLAINTEXT://:9092",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
}
"""The configs of a trial whose clients log in."""

_TOKEN_MS = 8_000


class Logins:
    """The tokens of all clients of a simulation.

    Attributes:
        tokens_have_expired: True while the token provider returns expired tokens.
    """

    def __init__(self, config: Mapping[str, object], clock: Clock) -> None:
        self._clock = clock
        self._is_needed = config.get("listeners") == SECURE_CONFIG["listeners"]
        self.tokens_have_expired = False

    def options(self) -> dict[str, Any]:
        """Return the SASL arguments of an aiokafka client; empty if clients do not log in."""
        if not self._is_needed:
            return {}
        from aiokafka.abc import AbstractTokenProvider

        logins = self

        class Tokens(AbstractTokenProvider):  # type: ignore[misc]  # aiokafka has no types
            async def token(self) -> str:
                valid_ms = -_TOKEN_MS if logins.tokens_have_expired else _TOKEN_MS
                return build_unsecured_jwt("app", logins._clock.wall_ms() + valid_ms)

        return {
            "security_protocol": "SASL_PLAINTEXT",
            "sasl_mechanism": "OAUTHBEARER",
            "sasl_oauth_token_provider": Tokens(),
        }
