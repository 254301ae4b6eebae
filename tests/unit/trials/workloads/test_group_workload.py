"""A trial's group member restarts after its client fails."""

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.scenario import Result, run
from minikafka.sim.simulation import Simulation
from tests.trials.profiles import GroupPlan
from tests.trials.workloads import group_workload
from tests.trials.workloads.group_workload import GroupWorkload

PLANS = (GroupPlan("g0", 1, "range", by_hand=False, static=False, rebalance_ms=3_000),)


class Client:
    """A consumer that does what it is told, in place of aiokafka's."""

    def __init__(self, *, work: Callable[[], None], stop: Callable[[], None]) -> None:
        self._work = work
        self._stop = stop
        self._fetcher = SimpleNamespace(error_future=asyncio.get_running_loop().create_future())

    async def start(self) -> None:
        """Join."""

    async def getmany(self, **_: object) -> dict[Any, Any]:
        """Call `work`, and return no records."""
        await asyncio.sleep(1.0)
        self._work()
        return {}

    async def stop(self) -> None:
        """Leave, if it can."""
        self._stop()


def nothing() -> None:
    """Do nothing."""


def failing(error: Exception) -> Callable[[], None]:
    """Return what raises an error whenever it is called."""

    def fail() -> None:
        raise error

    return fail


def lives(
    monkeypatch: pytest.MonkeyPatch, work: Callable[[], None], stop: Callable[[], None]
) -> tuple[Result, list[str]]:
    """Let one member live for a minute; return the process in which each client was made."""
    made: list[str] = []

    async def scenario(simulation: Simulation) -> None:
        host = simulation.host("member-g0-0")

        def client(*_: object) -> Client:
            made.append(f"process {host.incarnation.number}")
            return Client(work=work, stop=stop)

        monkeypatch.setattr(group_workload._AiokafkaMember, "_create_consumer", client)
        groups = GroupWorkload(simulation, {"t": 1}, PLANS, simulation.now)
        groups.start()
        await simulation.sleep(60.0)
        groups.stop()

    return run(scenario, seed=1, brokers=1, topics={"t": 1}, keep_trace=False), made


def test_member_restarts_its_process_if_its_client_fails_to_close(monkeypatch: pytest.MonkeyPatch) -> None:
    from aiokafka.errors import KafkaError

    error = KafkaError("Unexpected error during data retrieval")
    result, made = lives(monkeypatch, work=failing(error), stop=failing(error))
    assert result.error is None, result.text()
    assert made[:3] == ["process 1", "process 2", "process 3"]


@pytest.mark.long
@pytest.mark.parametrize("stop", [nothing, failing(KeyError("connection"))])
def test_member_recreates_its_client_after_a_lost_connection(
    stop: Callable[[], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    """aiokafka raises a KeyError in this case."""
    result, made = lives(monkeypatch, work=failing(KeyError("connection")), stop=stop)
    assert result.error is None, result.text()
    assert len(made) > 2


def test_unexpected_member_error_fails_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the group would lack a member, with no sign of the cause."""
    result, made = lives(monkeypatch, work=failing(ValueError("bug")), stop=nothing)
    assert isinstance(result.error, SimError)
    assert "member-g0-0 has ended: ValueError('bug')" in result.text()
    assert made == ["process 1"]
