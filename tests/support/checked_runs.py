"""Runs of several applications in one job, because the start of a job takes longer than a run."""

import json
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import replace

from msgspec import to_builtins

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import build_input_records
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.simulated.application_trial import run_application
from minikafka.check.simulated.simulated_application import TrialSetup
from minikafka.core.base.story import STORY_LINES_MAX
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds

__all__ = ["Found", "all_found", "run_one"]

Found = set[tuple[str, AnomalyCause]]

RUNS_MAX = 100
STEP_S = {"commits_automatically": 5.0}
WEAK_ACKS = ("waits_for_the_leader_only", "waits_for_no_broker")
FIRST_SEED = {
    "commits_first": 1,
    "deduplicates_in_memory": 1,
    "commits_highest": 1,
    "fires_and_forgets": 2,
    "swallows_errors": 2,
    "never_flushes": 2,
    "stops_silently": 2,
    "waits_for_no_broker": 3,
    "waits_for_the_leader_only": 6,
    **dict.fromkeys(("has_one_replica", "needs_one_in_sync", "allows_unclean_elections", "needs_two_in_sync"), 16),
}
"""A seed with the fault that shows an application's mistake, so that fewer runs are enough."""
MIN_ISR = "min.insync.replicas"
CREATED = {
    "has_one_replica": {"replication.factor": "1"},
    "needs_one_in_sync": {MIN_ISR: "1"},
    "allows_unclean_elections": {MIN_ISR: "2", "unclean.leader.election.enable": "true"},
    "needs_two_in_sync": {MIN_ISR: "2"},
}
"""The settings of the topics that applications create."""
TRANSACTIONS = ("exactly_once", "reads_uncommitted")


def run_one(seed: int, trace_file: str | None = None, *, applications: list[str]) -> Report:
    """Run the application whose place in the list is the hundreds of the seed."""
    application = applications[seed // RUNS_MAX]
    name = application.partition(":")[2]
    options = CheckOptions(application=application)
    given = build_input_records(options, [], {"orders": 3})
    usage = KafkaUsage(
        client="aiokafka",
        commits=1,
        step_s=STEP_S.get(name, 0.5),
        transactional=name in TRANSACTIONS,
        ignores_copies=name == "deduplicates_in_memory",
        waits_for_replicas=name not in WEAK_ACKS,
        created={"invoices": CREATED.get(name, {})},
    )
    counts = {each.name: {"invoices": (1, 1)} for each in given.records}
    baseline = Baseline(["orders"], ["invoices"], usage=usage, counts=counts)
    setup = to_builtins(TrialSetup(options, given, baseline))
    report = run_application(seed % RUNS_MAX, setup=setup)
    return replace(report, seed=seed)


def all_found(enough: Mapping[str, Found | None], runs: int) -> dict[str, Found]:
    """Run each application until enough is found; return all that is found.

    Args:
        enough: by application; None for all runs.
        runs: the largest number of runs of an application.
    """
    applications = list(enough)
    found: dict[str, Found] = {name: set() for name in applications}

    def seeds() -> Iterator[int]:
        for run in range(runs):
            for number, name in enumerate(applications):
                wanted = enough[name]
                if wanted is None or not wanted <= found[name]:
                    first = FIRST_SEED.get(name.partition(":")[2], 0)
                    yield number * RUNS_MAX + (first + run) % RUNS_MAX

    job = Job(f"{__name__}:run_one", {"applications": applications}, imports=("aiokafka",))
    with closing(run_seeds(job, seeds())) as reports:
        for report in reports:
            assert report.ok, report.text
            for each in json.loads(report.text)["findings"]:
                cause = next(cause for cause in AnomalyCause if cause.sentence == each["cause"])
                found[applications[report.seed // RUNS_MAX]].add((each["kind"], cause))
                assert len(each["steps"]) <= STORY_LINES_MAX, each["steps"]
    return found
