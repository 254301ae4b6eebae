"""The cluster recovers from every kind of fault."""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import aiokafka  # noqa: F401 - clients are plugged where they are loaded before the run
import pytest

from minikafka.sim.chaos import ALL_KINDS
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.faults import group as group_faults
from tests.trials.faults.all_kinds import KINDS
from tests.trials.faults.group import GROUP_KINDS
from tests.trials.faults.rare import late_marker
from tests.trials.faults.rare_group import RARE_GROUP_KINDS
from tests.trials.faults.transaction import TRANSACTION_KINDS
from tests.trials.profiles import APPLIED, CONSUMER_TIMES, LEDGER, GroupPlan, TransactionPlan
from tests.trials.workloads.group_workload import GroupWorkload
from tests.trials.workloads.transaction_workload import TransactionWorkload

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("buried")]

CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "replica.lag.time.max.ms": 2_000,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    **CONSUMER_TIMES,
}
END_S = 5
PLAN = TransactionPlan(writers=1, own_writers=1, appliers=1, partitions=1)
GROUP = (GroupPlan("g0", 2, "range", by_hand=True, static=False, rebalance_ms=3_000),)
CONSUMERS = (replace(GROUP[0], assignor="uniform", protocol="consumer"),)
PLANS = {
    **dict.fromkeys(TRANSACTION_KINDS, PLAN),
    # Two thirds of these writers give each transaction an epoch of its own.
    late_marker: TransactionPlan(writers=0, own_writers=4, appliers=0, partitions=1),
}
"""The transactional applications that a kind needs."""


@pytest.mark.filterwarnings("ignore:Unclosed AIOKafka:ResourceWarning")
@pytest.mark.parametrize("kind", KINDS.values(), ids=lambda kind: kind.__name__)
@pytest.mark.long
@pytest.mark.sampled(5)
def test_cluster_recovers_from_each_kind_of_fault(kind: Callable[..., Any]) -> None:
    async def scenario(simulation: Simulation) -> int:
        await simulation.cluster.client().produce("t", 0, [b"x"])
        plans = GROUP if kind in GROUP_KINDS else CONSUMERS if kind in RARE_GROUP_KINDS else ()
        groups = GroupWorkload(simulation, {"t": 2}, plans, END_S)
        groups.start()
        transactions = TransactionWorkload(simulation, {"t": 2}, PLANS.get(kind), END_S)
        transactions.start()
        await simulation.chaos(kind, every=(0.3, 1), until=END_S)
        await groups.wait_until_converged(60)
        groups.stop()
        await transactions.wait_until_converged(60)
        await transactions.stop()
        assert transactions.find_violation() is None
        await simulation.converged()
        assert all(broker.up for broker in simulation.brokers)
        return simulation.faults

    topics = {"t": 2, LEDGER: 1, APPLIED: 1} if kind in PLANS else {"t": 2}
    result = run(scenario, seed=1, topics=topics, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    # Those that aim come one at a time, or need a leader that is well.
    assert result.value >= (2 if kind in ALL_KINDS else 1)


def test_chaos_kills_only_one_broker_at_a_time() -> None:
    down: list[int] = []

    async def scenario(simulation: Simulation) -> None:
        from minikafka.sim.chaos import kill

        def count() -> None:
            down.append(sum(not other.up for other in simulation.brokers))

        for broker in simulation.brokers:
            broker.host.on_crash.append(count)
        await simulation.chaos(kill, every=(0.1, 0.3), until=20)

    assert run(scenario, seed=2, config=CONFIG, keep_trace=False).error is None
    assert set(down) == {1}


@pytest.mark.long
def test_faulty_member_that_never_sends_sync_group_keeps_running_if_its_topic_is_unknown() -> None:
    """After a full restart, brokers have no metadata until a controller is elected."""

    async def scenario(simulation: Simulation) -> bool:
        mute = asyncio.ensure_future(group_faults._heartbeat_without_syncing(simulation, ()))
        await simulation.sleep(5.0)
        waits = not mute.done()
        mute.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await mute
        return waits

    result = run(scenario, seed=1, brokers=1, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value
