"""Metadata and markers that arrive late break no rule under faults."""

import pytest

from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds


def trials(seeds: range) -> list[str]:
    """Return the verdicts of short trials with both delays."""
    job = Job("tests.trials.trial:run_trial", {"profile": "late", "seconds": 15})
    return [report.verdict for report in run_seeds(job, seeds)]


@pytest.mark.long
def test_delayed_metadata_and_transaction_markers_violate_no_invariant() -> None:
    """The model follows the commits of metadata, which no broker has applied yet."""
    assert trials(range(2)) == ["ok", "ok"]
