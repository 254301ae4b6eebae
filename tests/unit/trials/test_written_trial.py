"""A trial as a written test, and its simplifications."""

from dataclasses import replace

import pytest

from minikafka.faults import Crash, NetworkPartition
from minikafka.sim.reduction.recorded_faults import RecordedFaultRun, TimedFault
from tests.trials.profiles import GroupPlan, TransactionPlan
from tests.trials.written_trial import EDITS, WrittenTrial, build_test_from_trial, referenced_dataclasses


@pytest.mark.wide
@pytest.mark.parametrize("profile", ["default", "swarm", "groups", "transactions"])
def test_every_shrinking_edit_produces_a_test_that_compiles(profile: str) -> None:
    """All edits together leave a cluster with one partition and no clients."""
    for seed in range(5):
        test = build_test_from_trial(seed, seconds=30, profile=profile)
        for edit in EDITS:
            test = edit(test) or test
            compile(test.render_source(), "written", "exec")
        assert list(test.cluster["topics"].items()) == [("orders", 1)]
        assert not {"acks", "consumers", "groups", "transactions"} & set(test.clients)


def test_shrinking_a_test_by_one_broker_drops_the_faults_that_involve_that_broker() -> None:
    """A test with three brokers cannot kill the fourth."""
    test = next(
        found for seed in range(50) if (found := build_test_from_trial(seed, seconds=30)).cluster["brokers"] == 4
    )
    faults = tuple(RecordedFaultRun("kill", (TimedFault(1.0, Crash(broker)),)) for broker in (3, 4))
    cut = RecordedFaultRun("partition", (TimedFault(1.0, NetworkPartition((1,), (4, 2))),))
    (fewer,) = (
        each for edit in EDITS if (each := edit(replace(test, faults=(*faults, cut)))) and each.cluster["brokers"] == 3
    )
    assert fewer.faults == faults[:1]


def test_dataclass_types_in_nested_lists_are_collected_for_import() -> None:
    group = GroupPlan("g0", 2, "range", by_hand=True, static=False, rebalance_ms=3_000)
    assert referenced_dataclasses([1, [group, group], TransactionPlan(1, 1, 0, 1)]) == [GroupPlan, TransactionPlan]


def test_written_trial_plants_its_bug_and_runs_its_clients() -> None:
    lines = WrittenTrial(1, {}, (), clients={"seconds": 3}, bug="M30").render_source().splitlines()
    assert lines[3:] == [
        "from tests.trials.planting import with_planted_bug",
        "from tests.trials.trial_clients import run_clients",
        "",
        "",
        '@with_planted_bug("M30")',
        "@sim.test(seeds=[1])",
        "async def test_seed_1(s: sim.Simulation) -> None:",
        "    await run_clients(s, seconds=3)",
    ]
