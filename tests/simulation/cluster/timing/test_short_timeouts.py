"""The fixture's short timeouts under faults."""

import pytest

from minikafka import sim
from minikafka.cluster.timing.fast_defaults import short_failover_timeouts
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds

CHANGES = [{}, {}, {"broker.session.timeout.ms": 1000}, {"controller.quorum.fetch.timeout.ms": 2000}]
NIGHTLY_SEEDS = [pytest.param(seed, marks=pytest.mark.nightly) for seed in range(2, 100)]


@pytest.mark.wide
@pytest.mark.parametrize("seed", [0, 1, *NIGHTLY_SEEDS])
def test_fault_of_the_controller_fences_no_other_broker_whatever_its_duration(seed):
    async def scenario(s):
        cluster = s.cluster
        # The links of the fixture deliver as soon as they are healed.
        s.network.retransmission_max_s = 0.01
        await cluster.create_topic("witness", partitions=5, replication_factor=1)

        def epochs_of_others():
            partitions = cluster.overview().topics["witness"].partitions
            return [each.leader_epoch for each in partitions if victim not in each.replicas]

        for fault in s.rng.sample(["pause", "isolate", "stop", "crash", "power"], 5):
            victim = cluster.controller()
            before = epochs_of_others()
            broker = cluster.broker(victim)
            if injection := broker.crash("power") if fault == "power" else getattr(broker, fault)():
                await injection
            await s.sleep(s.rng.uniform(0.2, s.rng.choice([1, 4])))
            s.calm()
            await s.sleep(s.rng.uniform(4, 5))
            assert epochs_of_others() == before, fault

    changes = CHANGES[seed % len(CHANGES)]
    config = short_failover_timeouts(changes) | changes
    result = sim.run(scenario, seed=seed, brokers=5, config=config, keep_trace=False)
    assert result.error is None, result.text()


@pytest.mark.long
def test_trials_with_short_timeouts_violate_no_invariant():
    job = Job("tests.trials.trial:run_trial", {"profile": "fixture", "seconds": 15})
    assert [report.verdict for report in run_seeds(job, range(2))] == ["ok", "ok"]
