"""Says if the figures of a run depend on where its faults fell between periodic events. Pure.

A run that starts all timers at once can meet the best case every time, such as a crash just after a commit.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from minikafka.bench.clients.client_configs import CommitPolicy
from minikafka.bench.experiment import ClientPlan, ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.results import ExperimentRow, Explanation, RoleChange
from minikafka.bench.run.connectivity import InjectedFault
from minikafka.bench.run.phases import HEARTBEAT_INTERVAL, REPLICA_LAG_TIME, Phases, broker_period_s
from minikafka.core.base.words import format_list

_BROKER_PERIOD_MIN_S = 1.0
"""A shorter period moves a pause too little for a note."""
_LAST_FETCH_S = 0.5
"""A follower's lag counts from its last fetch, which can be this long before the fault."""


class _Period(NamedTuple):
    """A periodic event on which the cost of a fault depends.

    Attributes:
        events: a plural that can follow "between".
        is_shifted_by_runs: each of several runs meets the event in another phase, even at the same time of the file.
        is_known: False for the commits of a user's program, which need not be periodic.
    """

    events: str
    fault: InjectedFault
    is_shifted_by_runs: bool = True
    is_known: bool = True


def describe_fixed_timing(
    experiment: Experiment,
    row: ExperimentRow,
    faults: Sequence[InjectedFault],
    clients: Mapping[str, ClientPlan],
    broker_configs: Mapping[str, str],
) -> Iterator[Explanation]:
    """Yield a note if the cost of a fault depends on its moment, and the file does not vary that moment.

    Args:
        clients: the plan of each client, by its client id.
    """
    periods = [*_commit_periods(experiment, faults, clients), *_detection_periods(row, faults, broker_configs)]
    fixed = [period for period in periods if not _is_varied(period, experiment, faults)]
    if not fixed:
        return
    events = format_list(dict.fromkeys(period.events for period in fixed))
    needs_only_runs = all(period.is_shifted_by_runs or period.fault.has_random_time for period in fixed)
    if needs_only_runs:
        advice = "To vary it, add --runs 5."
    else:
        advice = "To vary it, give the fault a range such as after = [10, 15], and use at least 5 runs."
    is_known = any(period.is_known for period in fixed)
    verb = "depend" if is_known else "may depend"
    depends = f"The figures {verb} on the fault's exact moment"
    about = (str(is_known), str(needs_only_runs))
    yield Explanation("note", "fixed-timing", about, f"{depends} between {events}. {advice}", f"{depends}. {advice}")


def _is_varied(period: _Period, experiment: Experiment, faults: Sequence[InjectedFault]) -> bool:
    fault = period.fault
    if (experiment.runs or 1) > 1:
        return period.is_shifted_by_runs or fault.has_random_time
    repetitions = sum(each.has_random_time and each.span.do == fault.span.do for each in faults)
    return fault.has_random_time and repetitions > 1


def _commit_periods(
    experiment: Experiment, faults: Sequence[InjectedFault], clients: Mapping[str, ClientPlan]
) -> Iterator[_Period]:
    """Yield the commits of each client that a fault has interrupted without a chance to commit."""
    phases = Phases(experiment)
    for fault in faults:
        effect = fault.effect
        for name, plan in clients.items():
            is_stopped = name in effect.stops and not effect.is_orderly
            if is_stopped or effect.cuts.touches(name):
                if isinstance(plan, ProducerPlan) and (plan.transaction_records or 0) > 1:
                    yield _Period(f"the transactions of {plan.name}", fault)
                elif isinstance(plan, ConsumerPlan) and plan.command:
                    yield _Period(f"the commits of group {plan.group}", fault, is_shifted_by_runs=False, is_known=False)
                elif isinstance(plan, ConsumerPlan) and CommitPolicy.parse(plan.commit).every != 1:
                    yield _Period(f"the commits of group {plan.group}", fault, phases.shifts_commits_of(plan))


def _detection_periods(
    row: ExperimentRow, faults: Sequence[InjectedFault], configs: Mapping[str, str]
) -> Iterator[_Period]:
    """Yield the timer by which the cluster has noticed a fault, if that has ended a pause of clients."""
    heartbeat_s = broker_period_s(HEARTBEAT_INTERVAL, configs)
    isr_check_s = broker_period_s(REPLICA_LAG_TIME, configs)
    of_cluster = [fault for fault in faults if fault.fault is not None and fault.span.client is None]
    for old, new in _removals_of_replicas(row.roles):
        fault = next((each for each in reversed(of_cluster) if each.span.at_s <= new.at_s), None)
        if fault is None or not _needs_timeout(fault):
            continue
        at_s = fault.span.at_s
        repaired_s = math.inf if fault.ended_s is None else fault.ended_s
        if not any(stall.from_s <= new.at_s < repaired_s and at_s <= stall.to_s < repaired_s for stall in row.stalls):
            continue
        if new.leader == old.leader and new.at_s - at_s >= 2 * isr_check_s - _LAST_FETCH_S:
            if isr_check_s >= _BROKER_PERIOD_MIN_S:
                yield _Period("the leader's checks of its ISR", fault)
        elif heartbeat_s >= _BROKER_PERIOD_MIN_S:
            yield _Period("a broker's heartbeats", fault)


def _removals_of_replicas(roles: Sequence[RoleChange]) -> Iterator[tuple[RoleChange, RoleChange]]:
    """Yield the state before and after each change in which a partition lost its leader or an in-sync replica."""
    by_partition: dict[str, list[RoleChange]] = {}
    for role in roles:
        if role.of != "controller":
            by_partition.setdefault(role.of, []).append(role)
    for own in by_partition.values():
        yield from ((old, new) for old, new in pairwise(own) if new.leader is None or set(old.isr) - set(new.isr))


def _needs_timeout(fault: InjectedFault) -> bool:
    """Return True if the cluster can notice a fault only because a broker stays silent or falls behind."""
    effect = fault.effect
    has_bad_link = any((effect.isolates, effect.cuts.endpoints, effect.slows.endpoints))
    return has_bad_link or bool(effect.stops and not effect.is_orderly)
