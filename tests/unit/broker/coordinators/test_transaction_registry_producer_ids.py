"""Requesting blocks of producer ids from the controller."""

import asyncio
from collections.abc import Coroutine
from types import SimpleNamespace
from typing import Any, cast

import pytest

from minikafka.broker.coordinators.transaction_registry import ProducerIdManager
from minikafka.broker.purgatory import Purgatory
from minikafka.broker.services import BrokerServices
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.config.values import BrokerConfig
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey
from tests.support.manual_clock import ManualClock

BLOCK = 3
BROKER_EPOCH = 9


class Source:
    """A broker whose controller gives blocks of three, and what it was asked."""

    def __init__(self) -> None:
        self.asked: list[tuple[int, int]] = []
        self.failures: list[KafkaError | ErrorCode] = []
        self.tasks: list[asyncio.Task[None]] = []
        clock = ManualClock()
        self.services = SimpleNamespace(
            node_id=2,
            clock=clock,
            config=BrokerConfig.parse(2, {}),
            work=self,
            purgatory=Purgatory(clock, asyncio.get_running_loop()),
            metadata=self,
            channels=self,
        )
        self.ids = ProducerIdManager(cast("BrokerServices", self.services), lambda: BROKER_EPOCH)

    def spawn(self, coroutine: Coroutine[Any, Any, Any]) -> Deferred[Any]:
        """Run a coroutine as the broker does."""
        answer: Deferred[Any] = Deferred()

        async def run() -> None:
            try:
                answer.set_result(await coroutine)
            except KafkaError as error:
                answer.set_exception(error)

        self.tasks.append(asyncio.get_running_loop().create_task(run()))
        return answer

    async def wait_for_controller(self, deadline_ms: int) -> bool:
        """Say that there is a controller."""
        return True

    def send_to_controller(self, purpose: str, api_key: int, version: int, request: Any) -> Deferred[Any]:
        """Answer for the controller, a moment later."""
        assert api_key == ApiKey.ALLOCATE_PRODUCER_IDS
        self.asked.append((request.broker_id, request.broker_epoch))
        start = 1_000 * len(self.asked)
        shape = {"error_code": 0, "producer_id_start": start, "producer_id_len": BLOCK}
        answer: Deferred[Any] = Deferred()
        failure = self.failures.pop(0) if self.failures else ErrorCode.NONE
        loop = asyncio.get_running_loop()
        if isinstance(failure, KafkaError):
            loop.call_soon(answer.set_exception, failure)
            return answer
        if failure:
            shape = {"error_code": failure}
        loop.call_soon(answer.set_result, build_response(ApiKey.ALLOCATE_PRODUCER_IDS, version, shape))
        return answer


async def test_producer_id_block_is_exhausted_before_the_next_is_requested() -> None:
    source = Source()
    given = [await source.ids.generate_producer_id() for _ in range(BLOCK + 1)]
    assert given == [1_000, 1_001, 1_002, 2_000]
    assert source.asked == [(2, BROKER_EPOCH)] * 2


async def test_concurrent_callers_share_producer_id_blocks() -> None:
    source = Source()
    given = await asyncio.gather(*(source.ids.generate_producer_id() for _ in range(2 * BLOCK + 1)))
    assert sorted(given) == [1_000, 1_001, 1_002, 2_000, 2_001, 2_002, 3_000]
    assert len(source.asked) == 3


@pytest.mark.parametrize(
    "failure", [KafkaError(ErrorCode.REQUEST_TIMED_OUT), ErrorCode.STALE_BROKER_EPOCH], ids=["not reached", "refused"]
)
async def test_failed_allocate_producer_ids_request_fails_waiting_callers_but_not_later_ones(
    failure: KafkaError | ErrorCode,
) -> None:
    source = Source()
    source.failures.append(failure)
    results = await asyncio.gather(*(source.ids.generate_producer_id() for _ in range(3)), return_exceptions=True)
    code = failure.code if isinstance(failure, KafkaError) else failure
    assert [getattr(result, "code", None) for result in results] == [code] * 3
    assert await source.ids.generate_producer_id() == 2_000
