"""A trial as a written test, and the edits that simplify the test."""

import tempfile
from collections.abc import Iterable, Mapping
from contextlib import closing
from dataclasses import dataclass, field, is_dataclass, replace
from inspect import signature
from math import ceil, inf
from pathlib import Path
from typing import Any, ClassVar, Self, override

from minikafka.sim.reduction.candidate_runs import Budget, CandidateRuns
from minikafka.sim.reduction.recorded_faults import FaultFunctionCall, RecordedFaultRun
from minikafka.sim.reduction.shrinking import NotRepeated, report_shrunk_run, shrink_failing_run
from minikafka.sim.reduction.written_test import Edit, GeneratedTest, SourceCall, SourceName, format_source
from minikafka.sim.runner.job import Job, Report
from tests.trials.planting import with_planted_bug
from tests.trials.profiles import APPLIED, LEDGER
from tests.trials.trial import draw_trial
from tests.trials.trial_clients import run_clients

_BROKERS_MIN = 3
_PATIENCE_S = 60.0
"""Virtual seconds in which a cluster without faults recovers. Longer waits make runs slow."""
_PARTS = (16, 8, 4, 2)
"""Divisors of a run's duration that are tried, to make the run shorter."""
_END_S = 1.0
"""Virtual seconds for which clients go on after the last fault, or after the violation."""
_WITHOUT_BUG = "Without the planted bug, the test passes."


@dataclass(frozen=True)
class WrittenTrial(GeneratedTest):
    """A test whose scenario is `run_clients`.

    Args:
        clients: arguments of `run_clients`.
        bug: the planted bug, if any.
    """

    scenario: tuple[str, str] = run_clients.__module__, run_clients.__name__
    clients: Mapping[str, Any] = field(default_factory=dict)
    bug: str | None = None

    may_drop_configs: ClassVar[bool] = True

    @property
    @override
    def imported_modules(self) -> list[str]:
        """The modules that the file imports in any case."""
        return [*super().imported_modules, self.scenario[0]]

    @override
    def shortened(self, failed_s: float) -> list[Self]:
        """Return tests whose clients end soon after the failure, the shortest one first."""
        seconds = self.clients["seconds"]
        if failed_s < seconds:
            return [self._ending_at(ceil(failed_s + _END_S))]
        # The checks at the end of the run found the failure, so it may have begun at any time.
        last_s = max((step.seconds for step in self.faults_in_time_order), default=0.0)
        ends = {ceil(seconds / part) for part in _PARTS} | {ceil(last_s + _END_S)}
        test = self
        if min(failed_s - seconds, self.clients.get("patience_s", inf)) > _PATIENCE_S:
            test = replace(self, clients={**self.clients, "patience_s": _PATIENCE_S})
        return [test._ending_at(end) for end in sorted(ends) if end < seconds]  # noqa: SLF001

    def _ending_at(self, seconds: int) -> Self:
        return replace(self._with_faults_before(seconds), clients={**self.clients, "seconds": seconds})

    @override
    def _scenario_imports(self) -> list[tuple[str, str]]:
        named: list[Any] = referenced_dataclasses(self.clients.values())
        if self.bug is not None:
            named.append(with_planted_bug)
        return [self.scenario, *((each.__module__, each.__name__) for each in named)]

    @override
    def _decorator_lines(self, options: Mapping[str, Any]) -> list[str]:
        bug = [] if self.bug is None else format_source(SourceCall(with_planted_bug.__name__, (self.bug,)), prefix="@")
        return [*bug, *super()._decorator_lines(options)]

    @override
    def _scenario_lines(self) -> list[str]:
        return format_source(SourceCall(self.scenario[1], (SourceName("s"),), self.clients), prefix="await ", depth=1)


def referenced_dataclasses(values: Iterable[object]) -> list[type]:
    """Return the dataclasses that the source of these values names."""
    types: dict[type, None] = {}
    for value in values:
        if is_dataclass(value) and not isinstance(value, type):
            types[type(value)] = None
        elif isinstance(value, (list, tuple)):
            types.update(dict.fromkeys(referenced_dataclasses(value)))
    return list(types)


def shrink_trial(job: Job, failed_report: Report, *, seconds: float, write_to: str | None = None) -> str:
    """Return the text about the few faults that a failed trial needs.

    Args:
        job: a job with the options of `run_trial`.
        seconds: real time for the search.
        write_to: file for the shrunk run as a test; None to write none.
    """
    frame = build_test_from_trial(failed_report.seed, **job.options)
    try:
        result = shrink_failing_run(job, failed_report, frame, edits=EDITS, budget=Budget(seconds))
    except NotRepeated as problem:
        return f"not shrunk: {problem}"
    test = result.test
    assert isinstance(test, WrittenTrial)
    if test.bug is not None and _passes(job, replace(test, bug=None)):
        result = result._replace(test=replace(test, why=f"{test.why}\n\n{_WITHOUT_BUG}"))
    return report_shrunk_run(result, write_to)


def _passes(job: Job, test: WrittenTrial) -> bool:
    """Return True if a test violates nothing."""
    with tempfile.TemporaryDirectory() as folder:
        runs = CandidateRuns(Path(folder), job, [], Budget(), imports=test.imported_modules, jobs=1)
        with closing(runs):
            return runs.find_first_failing([test.render_source()]) is not None


def build_test_from_trial(
    seed: int, *, seconds: float, profile: str = "default", mutate: str | None = None
) -> WrittenTrial:
    """Return the test with the cluster and the clients of a trial, without faults."""
    drawn = draw_trial(seed, profile=profile, mutate=mutate)
    shape = drawn.shape
    cluster = {
        "brokers": shape.brokers,
        "topics": shape.all_topics,
        "config": shape.config,
        "racks": None if shape.racks is None else list(shape.racks),
        "races": shape.races or None,
        "replication_factor": shape.replication_factor,
    }
    clients = {
        "seconds": seconds,
        "acks": list(shape.acks),
        "consumers": drawn.profile.consumers,
        "gap_s": drawn.profile.gap_s,
        "rack": None if shape.racks is None else shape.racks[-1],
        "groups": list(shape.groups),
        "transactions": shape.transactions,
        "compacted": shape.compacted,
        "core": shape.core,
        "changes_voters": drawn.changes_voters,
        "patience_s": drawn.patience_s,
    }
    return _with_cluster_and_client_options(WrittenTrial(seed, {}, (), bug=mutate), cluster, clients)


def _with_cluster_and_client_options(
    test: WrittenTrial, cluster: Mapping[str, Any], clients: Mapping[str, Any]
) -> WrittenTrial:
    """Return the test with other arguments; those with the default value are left out."""
    defaults = {name: parameter.default for name, parameter in signature(run_clients).parameters.items()}
    defaults.update(acks=[], groups=[])
    return replace(
        test,
        cluster={
            name: value for name, value in {**test.cluster, **cluster}.items() if value is not None and value != {}
        },
        clients={name: value for name, value in {**test.clients, **clients}.items() if value != defaults[name]},
    )


def _make_edit_that_sets_client_options(**changes: Any) -> Edit:
    """Return the edit that changes arguments of `run_clients`."""
    return lambda test: _with_cluster_and_client_options(test, {}, changes)


def _without_transactions(test: WrittenTrial) -> WrittenTrial:
    topics = {name: count for name, count in test.cluster["topics"].items() if name not in (LEDGER, APPLIED)}
    return _with_cluster_and_client_options(test, {"topics": topics}, {"transactions": None})


def _with_one_group(test: WrittenTrial) -> WrittenTrial:
    return _with_cluster_and_client_options(test, {}, {"groups": test.clients.get("groups", [])[-1:]})


def _make_edit_that_limits_consumers(count: int) -> Edit:
    def limit_consumers(test: WrittenTrial) -> WrittenTrial | None:
        has_more = test.clients.get("consumers", 0) > count
        return _with_cluster_and_client_options(test, {}, {"consumers": count}) if has_more else None

    return limit_consumers


def _make_edit_that_keeps_producer_range(start: int, end: int) -> Edit:
    return lambda test: _with_cluster_and_client_options(test, {}, {"acks": test.clients.get("acks", [])[start:end]})


def _without_last_broker(test: WrittenTrial) -> WrittenTrial | None:
    """Remove the last broker, with the faults that name it."""
    count = test.cluster["brokers"]
    if count <= _BROKERS_MIN:
        return None
    racks = test.cluster.get("racks")
    fewer = _with_cluster_and_client_options(
        test, {"brokers": count - 1, "racks": None if racks is None else racks[:-1]}, {}
    )
    return replace(fewer, faults=tuple(kind for kind in test.faults if not _involves_broker(kind, count)))


def _involves_broker(kind: RecordedFaultRun, broker: int) -> bool:
    faults = (step.fault for step in kind.steps)
    return any(not isinstance(fault, FaultFunctionCall) and broker in fault.endpoints for fault in faults)


def _with_one_topic(test: WrittenTrial) -> WrittenTrial:
    topics = dict(test.cluster["topics"])
    topics.pop("events", None)
    return _with_cluster_and_client_options(test, {"topics": topics}, {})


def _with_one_partition(test: WrittenTrial) -> WrittenTrial:
    return _with_cluster_and_client_options(test, {"topics": dict.fromkeys(test.cluster["topics"], 1)}, {})


EDITS: tuple[Edit, ...] = (
    _without_transactions,
    _make_edit_that_sets_client_options(groups=[], compacted=False),
    _with_one_group,
    _make_edit_that_sets_client_options(compacted=False),
    _make_edit_that_sets_client_options(core=False),
    lambda test: _with_cluster_and_client_options(test, {"racks": None}, {"rack": None}),
    _make_edit_that_limits_consumers(0),
    _make_edit_that_limits_consumers(1),
    _make_edit_that_keeps_producer_range(0, 0),
    _make_edit_that_keeps_producer_range(0, 1),
    _make_edit_that_keeps_producer_range(1, 2),
    _without_last_broker,
    _with_one_topic,
    _with_one_partition,
    lambda test: _with_cluster_and_client_options(test, {"replication_factor": None}, {}),
    _make_edit_that_sets_client_options(changes_voters=False),
)
"""Edits in the order in which they are tried."""
