"""A new broker finds the voters of a running cluster."""

import re

import pytest

from minikafka.cluster.client import voter_discovery
from minikafka.cluster.client.voter_discovery import find_voters
from minikafka.core.base.errors import ErrorCode, KafkaError

pytestmark = pytest.mark.realtime

VOTERS = {1: ("127.0.0.1", 9093)}


async def test_voter_discovery_retries_each_server_in_turn_until_one_returns_the_quorum_voters(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """One server has failed, one knows no voters yet, and later it does."""
    answers = [KafkaError(ErrorCode.NOT_CONTROLLER), {}, KafkaError(ErrorCode.NOT_CONTROLLER)]
    asked = []

    async def answer(server: tuple[str, int], connect: object) -> dict[int, tuple[str, int]]:
        asked.append(server)
        found = answers.pop(0) if answers else VOTERS
        if isinstance(found, KafkaError):
            raise found
        return found

    monkeypatch.setattr(voter_discovery, "_ask_for_voters", answer)
    assert await find_voters([("a", 1), ("b", 2)], 30) == VOTERS
    assert asked == [("a", 1), ("b", 2)] * 2


async def test_voter_discovery_times_out_if_no_server_answers() -> None:
    with pytest.raises(TimeoutError, match=re.escape("no controller found within 0.2 s")):
        await find_voters([("127.0.0.1", 1)], 0.2)
