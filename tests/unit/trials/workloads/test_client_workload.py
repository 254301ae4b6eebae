"""A trial's clients recover from failures inside aiokafka."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.histories.history import History
from tests.trials.workloads.client_workload import ClientWorkload


class DeadConsumer:
    """A stand-in for an aiokafka consumer whose fetcher dies; only `stop` raises the error."""

    def __init__(self, closed: list[str]) -> None:
        self._fetcher = SimpleNamespace(error_future=asyncio.get_running_loop().create_future())
        self._closed = closed
        self._client = self

    async def start(self) -> None:
        """Connect."""

    def assign(self, partitions: list[Any]) -> None:
        """Ignore the assignment."""

    def seek(self, partition: Any, offset: int) -> None:
        """Ignore the seek."""

    async def getmany(self, **_: object) -> dict[Any, Any]:
        """Return no records, and mark the fetcher as dead."""
        await asyncio.sleep(1.0)
        self._fetcher.error_future.set_result(None)
        return {}

    async def stop(self) -> None:
        """Raise the fetcher's error."""
        raise KeyError("connection")

    async def close(self) -> None:
        """Close what `stop` has left open."""
        self._closed.append("client")


def test_consumer_with_a_dead_fetcher_is_closed_and_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    made: list[DeadConsumer] = []
    closed: list[str] = []

    def consumer(*_: object, **options: object) -> DeadConsumer:
        made.append(DeadConsumer(closed))
        return made[-1]

    async def scenario(simulation: Simulation) -> None:
        workload = ClientWorkload(simulation, {"t": 1}, History(), simulation.now)
        workload.add_consumer("c0")
        await simulation.sleep(3.5)
        await workload.stop_consumers()

    monkeypatch.setattr(ClientWorkload, "_create_consumer", consumer)
    result = run(scenario, seed=1, brokers=1, topics={"t": 1}, keep_trace=False)
    assert result.error is None, result.text()
    assert len(made) == 4
    assert len(closed) == 4
