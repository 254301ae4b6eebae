"""What keeps a cluster from working."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


def reasons(scenario: object, **options: object) -> list[str]:
    """Run a scenario that returns the reasons at some moment."""
    result = run(scenario, seed=1, topics={"t": 1}, keep_trace=False, **options)  # type: ignore[arg-type]
    if result.error is not None:
        raise result.error
    found: list[str] = result.value
    return found


def test_healthy_cluster_is_reported_as_running_and_in_sync() -> None:
    """One line says so, because a wait can fail for another reason."""

    async def scenario(s: Simulation) -> list[str]:
        await s.converged()
        return s.standstill()

    assert reasons(scenario) == ["all brokers are running, and all replicas are in sync"]


@pytest.mark.long
def test_lost_quorum_report_names_the_missing_voters() -> None:
    async def scenario(s: Simulation) -> list[str]:
        await s.converged()
        s.broker(1).crash("power")
        s.broker(2).crash()
        await s.sleep(30)
        return s.standstill()

    first, second, votes, *partitions = reasons(scenario)
    assert first.startswith("broker 1 is down since ")
    assert first.endswith(" s: its machine lost power")
    assert second.endswith(" s: its process was killed")
    assert votes == (
        "no controller can be elected: that takes 2 of the voters 1, 2 and 3, and the votes of "
        "brokers 1 and 2 are missing"
    )
    assert all(line.startswith("t-0: ") for line in partitions)


@pytest.mark.long
def test_report_on_a_leaderless_partition_names_the_replica_with_all_records() -> None:
    """The other replicas lack records, so the controller waits."""

    async def scenario(s: Simulation) -> list[str]:
        await s.converged()
        state = s.cluster.describe("t", 0)
        assert state.leader is not None
        leader = s.broker(state.leader)
        (follower,) = [s.broker(each) for each in state.replicas if each != leader.id]
        follower.crash()
        await s.wait_until(lambda: len(s.cluster.describe("t", 0).isr) == 1)
        leader.crash()
        follower.restart()
        await s.sleep(30)
        return [*s.standstill(), str(leader.id)]

    *_, partition, complete = reasons(scenario, replication_factor=2)
    assert partition == f"t-0: no leader, because only broker {complete} has all records"


def test_network_partition_is_reported_as_one_line_per_isolated_host() -> None:
    async def scenario(s: Simulation) -> list[str]:
        await s.converged()
        s.host("shop")
        s.network.partition("b2", ["b1", "b3", "shop"])
        found = s.standstill()
        s.network.heal()
        return found

    assert reasons(scenario) == ["broker 2 is cut off from brokers 1 and 3 and shop"]


def test_failed_start_report_names_the_damaged_file() -> None:
    async def scenario(s: Simulation) -> list[str]:
        await s.converged()
        broker = s.broker(3)
        broker.crash()
        name = "__cluster_metadata-0/quorum-state"
        store = broker.disk._store
        saved = b"".join(store.read(name, 0, store.size(name)))
        store.truncate(name, 5)
        broker.restart()
        await s.sleep(1)
        found = s.standstill()
        store.truncate(name, 0)
        store.append(name, saved)
        broker.crash()
        broker.restart()
        return found

    first = reasons(scenario)[0]
    assert first.startswith("broker 3 cannot start: DamagedFile: __cluster_metadata-0/quorum-state is damaged")
