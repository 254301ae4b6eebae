"""Trials that reach a state which few seeds reach. They run in a worker, whose string hashes are fixed."""

from unittest.mock import AsyncMock, patch

import pytest

from minikafka.broker.lifecycle import BrokerLifecycle
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.sim.simulation import Simulation
from tests.trials.trial import Trial, run_trial
from tests.trials.workloads.transaction_workload import TransactionWorkload

pytestmark = pytest.mark.long


def verdict(seed, profile, target="tests.trials.trial:run_trial", seconds=30):
    (report,) = run_seeds(Job(target, {"profile": profile, "seconds": seconds}), [seed])
    return report.verdict


def run_with_slow_shutdowns(seed, trace_file=None, **options):
    """The seed of the first test reaches its state only if a shutdown takes as long as on Kafka."""
    with patch.object(BrokerLifecycle, "_hurries_shutdowns", False):
        return run_trial(seed, trace_file, **options)


def run_without_elections(seed, trace_file=None, **options):
    with patch.object(Trial, "_elect_leaders_of_stranded_partitions", AsyncMock()):
        return run_with_slow_shutdowns(seed, trace_file, **options)


def run_without_waiting_for_results(seed, trace_file=None, **options):
    with patch.object(TransactionWorkload, "wait_until_converged", AsyncMock()):
        return run_trial(seed, trace_file, **options)


def run_without_restarts(seed, trace_file=None, **options):
    with patch.object(Simulation, "_restart_displaced_brokers"):
        return run_trial(seed, trace_file, **options)


def test_converged_restarts_a_broker_whose_former_process_has_registered_late():
    assert verdict(130031, "storm", seconds=60) == "ok"
    stuck = verdict(130031, "storm", f"{__name__}:run_without_restarts", seconds=60)
    assert stuck == "violation:L2", "find another seed"


def test_checkpoint_of_a_replica_that_was_moved_away_and_back_is_no_violation():
    assert verdict(130037, "admin", seconds=60) == "ok"


def test_trial_requests_an_unclean_election_if_only_a_removed_replica_is_eligible():
    assert verdict(70013, "storm", f"{__name__}:run_with_slow_shutdowns") == "ok"
    assert verdict(70013, "storm", f"{__name__}:run_without_elections") == "violation:R21", "find another seed"


def test_trial_waits_for_all_results_if_the_transaction_log_has_lost_only_an_uncommitted_tail():
    assert verdict(70061, "kafka") == "ok"
    impatient = verdict(70061, "kafka", f"{__name__}:run_without_waiting_for_results")
    assert impatient == "violation:exactly-once", "find another seed"


def test_refused_renewal_of_a_share_lock_is_no_violation():
    assert verdict(70097, "groups") == "ok"
