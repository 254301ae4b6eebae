"""A cluster on simulated machines, as a scenario has it."""

from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.chaos import kill
from minikafka.sim.checks import no_acked_lost, no_duplicates, offsets_monotonic
from minikafka.sim.engine.sim_errors import Leak
from minikafka.sim.rules.invariants import Violation
from minikafka.sim.scenario import Result, run
from minikafka.sim.simulation import Simulation

CONFIG = {"broker.heartbeat.interval.ms": 500, "broker.session.timeout.ms": 2_000, "replica.lag.time.max.ms": 2_000}


def outcome(scenario: Callable[[Simulation], Coroutine[Any, Any, Any]], seed: int = 1) -> Result:
    """Run a scenario on three brokers with a topic."""
    return run(scenario, seed=seed, topics={"t": 1}, config=CONFIG)


def value(scenario: Callable[[Simulation], Coroutine[Any, Any, Any]], seed: int = 1) -> Any:
    """Return what it returns, or raise what it raised."""
    result = outcome(scenario, seed)
    if result.error is not None:
        raise result.error
    return result.value


@pytest.mark.parametrize("mode", ["kill", "power"])
def test_leader_that_dies_is_replaced_and_comes_back(mode: Any) -> None:
    """Another member of the ISR leads; the old one catches up; nothing acknowledged is gone."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        client = s.cluster.client()
        await client.produce("t", 0, [b"before"])
        old = s.cluster.leader("t", 0)
        assert old is not None
        await s.sleep(1)
        s.broker(old).crash(mode)
        if old == 1:  # the controller decides nothing while it is away
            await s.sleep(1)
            s.broker(old).restart()
        await s.wait_until(lambda: s.cluster.leader("t", 0) not in (old, None), timeout=60)
        await client.produce("t", 0, [b"meanwhile"])
        if not s.broker(old).up:
            s.broker(old).restart()
        await s.converged()
        s.check(no_acked_lost, no_duplicates, offsets_monotonic)
        return [record.value for record in s.acked("t")]

    assert value(scenario) == [b"before", b"meanwhile"]


def test_check_for_lost_acknowledged_records_reports_a_missing_one() -> None:
    async def scenario(s: Simulation) -> None:
        client = s.cluster.client()
        await client.produce("t", 0, [b"there"])
        sent = s._acked._sent[0]
        forged = memoryview(bytearray(sent.data))
        forged[7] = 9  # the base offset of a batch that nobody has
        s._acked._sent.append(sent._replace(base_offset=9, data=forged))
        s.check(no_acked_lost)

    error = outcome(scenario).error
    assert isinstance(error, Violation)
    assert error.name == "no_acked_lost"
    assert "t-0 has no record at offset 9" in str(error)


def test_custom_invariant_violation_stops_the_run() -> None:
    reached: list[str] = []

    async def scenario(s: Simulation) -> None:
        s.invariants.add_check("X1", "appended", lambda replica: "seen" if replica.is_current_leader else None)
        await s.cluster.client().produce("t", 0, [b"x"])
        await s.sleep(1)
        reached.append("went on")

    error = outcome(scenario).error
    assert isinstance(error, Violation)
    assert (error.name, str(error)) == ("X1", "X1: seen")
    assert reached == []


def test_real_clock_call_in_broker_code_fails_the_run() -> None:
    async def scenario(s: Simulation) -> None:
        names = {"__name__": "minikafka.broker.planted", "time": __import__("time")}
        exec(compile("time.time()", "planted.py", "exec"), names)

    error = outcome(scenario).error
    assert isinstance(error, Leak)
    assert "planted.py:1" in str(error)


def test_unhandled_broker_exception_is_reported_as_violation_d3() -> None:
    async def scenario(s: Simulation) -> None:
        s.loop.unhandled.append((s.broker(1).host.name, "planted", RuntimeError("nobody looks")))

    assert outcome(scenario).violations == ["D3"]


def test_wait_timeout_reports_the_cluster_state() -> None:
    async def scenario(s: Simulation) -> None:
        s.broker(2).pause()
        await s.wait_until(lambda: False, timeout=5)

    result = outcome(scenario)
    assert isinstance(result.error, TimeoutError)
    assert "timed out after 5 s: the condition is still false" in str(result.error)
    assert "  broker 2 is paused" in str(result.error).splitlines()
    assert "t-0" in result.details
    assert "tasks that wait:" in result.details


def test_timeline_shows_requests_faults_and_notes() -> None:
    async def scenario(s: Simulation) -> None:
        s.note("now")
        s.broker(2).pause(1)
        await s.sleep(3)

    timeline = outcome(scenario).timeline(last=400)
    assert "NOTE now" in timeline
    assert "FAULT broker 2 was paused for 1 s" in timeline
    assert "b2 -> b1" in timeline


def test_broker_with_a_failing_disk_halts_and_is_started_again() -> None:
    """As in Kafka, a broker cannot run without its log directory."""

    async def scenario(s: Simulation) -> tuple[bool, list[bytes | None]]:
        client = s.cluster.client()
        follower = next(b for b in (2, 3) if b != s.cluster.leader("t", 0))
        s.broker(follower).disk.fail_next("append")
        await client.produce("t", 0, [b"x"], timeout_ms=60_000)
        was_up = s.broker(follower).up
        s.broker(follower).restart()
        await s.converged()
        return was_up, [record.value for record in s.records("t")]

    assert value(scenario) == (False, [b"x"])


def test_each_listener_advertises_every_broker_host_with_its_port() -> None:
    config = {
        **CONFIG,
        "listeners": "PLAINTEXT://:9092,EXTERNAL://:9093",
        "advertised.listeners": "PLAINTEXT://kafka:9092,EXTERNAL://localhost:9093",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT",
    }

    async def brokers_at(host: str, port: int) -> list[str]:
        connection = await ClientConnection.open(host, port, "test", 5.0)
        answer = await connection.request_from_fields(ApiKey.METADATA, {"topics": []})
        await connection.close()
        return [f"{each.host}:{each.port}" for each in answer.brokers]

    async def scenario(s: Simulation) -> tuple[str, list[str], list[str]]:
        s.broker(2).crash()
        s.broker(2).restart()
        await s.converged()
        client = s.host("client")
        return (
            s.cluster.addresses("EXTERNAL"),
            await client.spawn(brokers_at("b2", 9092)),
            await client.spawn(brokers_at("b2", 9093)),
        )

    result = run(scenario, seed=1, config=config)
    inside, outside = [[f"b{broker}:{port}" for broker in (1, 2, 3)] for port in (9092, 9093)]
    assert result.value == (",".join(outside), inside, outside), result.error


@pytest.mark.long
def test_scheduled_calls_run_at_their_virtual_times() -> None:
    """Functions and coroutine functions are called; what is impossible becomes a note."""
    called: list[tuple[str, float]] = []

    async def scenario(s: Simulation) -> None:
        async def waits() -> None:
            called.append(("waits", s.now))
            await s.sleep(10)
            called.append(("never", s.now))

        s.at(3, s.broker(2).restart)
        s.at(4.5, lambda: called.append(("now", s.now)))
        s.at(2.25, waits)
        s.at(5, s.broker(2).crash, mode="power")
        await s.sleep(6)
        assert not s.broker(2).up
        s.calm()
        await s.wait_until(lambda: s.broker(2).running)
        await s.sleep(10)

    result = outcome(scenario)
    assert result.error is None
    assert [(name, round(at, 3)) for name, at in called] == [("waits", 2.25), ("now", 4.5)]
    assert "NOTE BrokerHost.restart has no effect: b2 is up" in result.timeline(500)


def test_scheduled_call_with_wrong_arguments_fails_the_run() -> None:
    """A mistake in a test must not pass for a fault without effect."""

    async def scenario(s: Simulation) -> None:
        s.at(1, s.broker(1).crash, "kill", "twice")
        await s.sleep(2)

    result = outcome(scenario)
    assert "s.at(1, BrokerHost.crash): TypeError" in str(result.error)


def test_chaos_with_random_faults_disabled_only_restarts_crashed_brokers() -> None:
    """The scenario causes its own faults, and `chaos` waits until its end."""

    async def scenario(s: Simulation) -> tuple[int, float, bool]:
        s.at(2, s.broker(3).crash)
        await s.chaos(kill, every=(0.1, 0.2), until=5)
        return s.faults, round(s.now, 3), s.broker(3).up

    result = run(scenario, seed=1, config=CONFIG, random_faults=False)
    assert result.value == (0, 5.0, True), result.error


def test_timeline_shows_a_fault_by_its_short_description() -> None:
    """The form is only for readers: a run that keeps no trace has the same hash."""

    async def scenario(s: Simulation) -> None:
        s.broker(1).crash()

    result = run(scenario, seed=1)
    assert "FAULT broker 1 was killed (crash b1 kill)" in result.timeline(last=400)
    assert result.hash == run(scenario, seed=1, keep_trace=False).hash
