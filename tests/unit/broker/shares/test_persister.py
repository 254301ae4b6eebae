"""Retries of requests to the share coordinator."""

from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

import pytest

from minikafka.broker.shares.persister import Persister
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.shares.share_state_records import ShareKey

KEY = ShareKey("g", UUID(int=7), 0)


class Refused(Persister):
    """A persister whose requests always fail with NOT_COORDINATOR."""

    def __init__(self) -> None:
        services = SimpleNamespace(purgatory=SimpleNamespace(sleep=self._go_on))
        super().__init__(cast("Any", services), cast("Any", None))
        self.attempts = 0

    async def _send_to_coordinator(self, *arguments: Any) -> Any:
        self.attempts += 1
        raise KafkaError(ErrorCode.NOT_COORDINATOR)

    async def _go_on(self, pause_ms: int) -> None:
        """Go on at once."""


@pytest.mark.parametrize(("wanted_for", "attempts"), [(0, 1), (2, 3), (99, 5)])
async def test_failed_share_state_write_is_retried_until_the_caller_gives_up_or_five_attempts_fail(
    wanted_for: int, attempts: int
) -> None:
    """Otherwise a former leader would write stale state."""
    persister = Refused()
    with pytest.raises(KafkaError):
        await persister.write_state(KEY, 1, 0, 0, 0, (), lambda: persister.attempts <= wanted_for)
    assert persister.attempts == attempts
