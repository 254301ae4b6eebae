"""A trial as a written test, and its simplifications."""

from __future__ import annotations

import pytest

from minikafka.faults import Crash, NetworkPartition
from minikafka.selftest.trial_test import EDITS, build_test_from_trial
from minikafka.sim.reduction.recorded_faults import RecordedFaultRun, TimedFault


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
        each
        for edit in EDITS
        if (each := edit(test.__class__(1, test.cluster, (*faults, cut), test.clients)))
        and each.cluster["brokers"] == 3
    )
    assert fewer.faults == faults[:1]
