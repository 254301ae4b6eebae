"""Computes the figures of a row from the ledger and the states of its records. Pure."""

import statistics
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from msgspec import structs

from minikafka.bench.experiment import Experiment
from minikafka.bench.results import AffectedRecords, ExperimentRow, FaultSpan, GroupFigures, RoleChange, WriteFigures
from minikafka.bench.run.command_losses import CommandCount
from minikafka.bench.run.ledger import Ledger, StreamKey
from minikafka.bench.run.lower_bounds import LowerBounds
from minikafka.bench.run.rates import Rates
from minikafka.bench.run.record_states import RecordNumbersByState, RecordStates
from minikafka.bench.run.time_series import LatencyHistogram
from minikafka.core.base.number_ranges import NumberRanges

_HARMS_MAX = 200
"""The limit for each kind. Harms are merged if a drawing could not tell them apart."""
_WITHOUT_COMMANDS = ("planned", "sent", "acknowledged", "failed")
"""The totals that leave out the records of commands."""


def build_result_row(
    experiment: Experiment,
    ledger: Ledger,
    states: RecordStates,
    end_s: float,
    roles: Sequence[RoleChange],
    faults: list[FaultSpan],
    lower_bounds: LowerBounds,
) -> ExperimentRow:
    """Return the row of a run that has ended, without its notes and sentences."""
    own = [index for index, plan in enumerate(experiment.producers) if not plan.command]
    rates = Rates(experiment, ledger, end_s, lower_bounds.behind)
    totals = structs.asdict(_compute_write_figures(ledger, states, own, rates)) if own else {}
    row = ExperimentRow(seconds=round(end_s, 3), roles=list(roles), faults=faults, **totals)
    row.producers = {
        experiment.producers[index].name: _compute_write_figures(ledger, states, [index], rates) for index in own
    }
    row.stored = sum(log.count for log in ledger.stored.values())
    if not own:
        results = {plan.writes_to for plan in experiment.consumers}
        written = sum(log.count for p, log in ledger.stored.items() if p.topic not in results)
        written -= sum(topic.records for topic in experiment.topics.values())
        row.records_per_s = round(min(written, ledger.grown_in_load) / end_s, 1)
    row.longest_pause_s = round(ledger.stalls.longest_s, 3)
    for phase in dict.fromkeys(phase for _, phase in ledger.latencies):
        histograms = (histogram for key, histogram in ledger.latencies.items() if key[1] == phase)
        row.latency_by_phase_ms[phase] = LatencyHistogram(histograms).percentiles()
    row.series = ledger.series.to_series(end_s, list(ledger.groups), roles)
    sizes = (len(role.isr) for role in roles if role.of != "controller" and role.at_s <= end_s)
    row.isr_min = min(sizes, default=None)
    stall_lists = [ledger.stalls, *(account.stalls for account in ledger.groups.values())]
    row.stalls = sorted((stall for each in stall_lists for stall in each.stalls()), key=lambda stall: stall.from_s)
    for name in ledger.groups:
        row.groups[name] = _compute_group_figures(experiment, ledger, states, name, rates)
        if name not in lower_bounds.paused:
            row.groups[name].caught_up_s = _catch_up_time_s(experiment, row, name)
    row.harms = list(_find_records_with_anomalies(ledger, states, end_s))
    _set_recovery_times(row)
    lower_bounds.mark(row)
    return row


def add_counts_of_commands(row: ExperimentRow, experiment: Experiment, by_commands: Mapping[str, CommandCount]) -> None:
    """Let some figures cover all programs, and mark the totals that cannot do so as lower bounds."""
    for figure, count in by_commands.items():
        row.causes += count.causes
        is_unknown = count.doubt and not count.is_lower_bound
        setattr(row, figure, None if is_unknown else (getattr(row, figure) or 0) + count.records)
        row.lower_bounds += [figure] * count.is_lower_bound
    if row.producers and any(plan.command for plan in experiment.producers):
        row.lower_bounds += _WITHOUT_COMMANDS


def _set_recovery_times(row: ExperimentRow) -> None:
    resumptions = (round(fault.resumed_s - fault.at_s, 3) for fault in row.faults if fault.resumed_s is not None)
    row.next_write_s = max(resumptions, default=None)
    if row.faults:
        ends = [fault.in_sync_s or fault.ended_s or fault.at_s for fault in row.faults]
        row.recovered_s = max(*ends, *(role.at_s for role in row.roles))


def _count_by_state(streams: Iterable[RecordNumbersByState]) -> Counter[str]:
    totals: Counter[str] = Counter()
    for states in streams:
        totals.update({name: len(numbers) for name, numbers in states.items()})
    return totals


def _compute_write_figures(
    ledger: Ledger, states: RecordStates, producers: Sequence[int], rates: Rates
) -> WriteFigures:
    streams = {key: stream for key, stream in ledger.streams.items() if key[0] in producers}
    totals = _count_by_state(states.writes[key] for key in streams)
    acknowledged = sum(len(stream.acked) for stream in streams.values())
    sent = totals.total() - totals["unsent"]
    latencies = (histogram for key, histogram in ledger.latencies.items() if key[0] in producers)
    return WriteFigures(
        planned=totals.total(),
        sent=sent,
        acknowledged=acknowledged,
        failed=sent - acknowledged,
        lost=totals["lost"],
        unknown=totals["unknown"],
        duplicated=sum(ledger.stored[partition].duplicated[producer] for producer, partition in streams),
        reordered=sum(ledger.stored[partition].reordered[producer] for producer, partition in streams),
        records_per_s=rates.of_producers(producers),
        longest_pause_s=round(max(stream.longest_pause_s for stream in streams.values()), 3),
        latency_ms=LatencyHistogram(latencies).percentiles(),
        states=dict(totals),
    )


def _compute_group_figures(
    experiment: Experiment, ledger: Ledger, states: RecordStates, name: str, rates: Rates
) -> GroupFigures:
    account = ledger.groups[name]
    plans = [plan for plan in experiment.consumers if plan.group == name]
    figures = GroupFigures(
        processed=account.processed,
        records_per_s=rates.of_group(name),
        longest_pause_s=round(account.stalls.longest_s, 3),
        lag=account.lag_at_end,
        lag_max=account.lag_max,
    )
    if all(plan.command for plan in plans):
        return figures
    after_ends = account.repeats[1:] or [0]
    totals = _count_by_state(states.reads[name].values())
    figures.states = dict(totals)
    figures.repeated = sum(account.repeats)
    figures.repeated_median = statistics.median_low(after_ends)
    figures.repeated_max = max(after_ends)
    figures.skipped = totals["skipped"]
    figures.pending = totals["pending"]
    figures.unknown = totals["unknown"]
    figures.dirty = states.count_dirty_reads(name)
    if any(plan.command for plan in plans):  # a command reports no records
        figures.unknown = totals["unknown"] + totals["skipped"]
        figures.skipped = 0
        figures.states |= {"skipped": 0, "unknown": figures.unknown}
    if writers := {plan.writes_to: plan for plan in plans if plan.writes_to}:
        counts = map(sum, zip(*map(states.count_missing_duplicate_unknown_outputs, writers.values()), strict=True))
        figures.results_missing, figures.results_duplicated, unknown = counts
        figures.unknown += unknown
    figures.revoked = account.revoked.total()
    figures.revoked_partitions = len(account.revoked)
    if None not in account.generations:
        figures.rebalances = sum(account.generations.values())
    figures.stopped_s = round(account.stopped_s, 3)
    figures.joined_s = None if account.joined_s is None else round(account.joined_s, 3)
    figures.latency_ms = account.latencies.percentiles()
    return figures


def _catch_up_time_s(experiment: Experiment, row: ExperimentRow, group: str) -> float | None:
    """Return None if the group was still behind at the end of the load, when catching up is easy."""
    plans = [plan for plan in experiment.consumers if plan.group == group]
    topics = {plan.topic for plan in plans}
    step_s = row.series.step_s
    usual = sum(plan.rate for plan in experiment.producers if plan.topic in topics)
    if row.groups[group].lag > usual:
        return None
    lags = row.series.lag[group][: round(row.seconds / step_s)]
    behind = (index + 1 for index, lag in enumerate(lags) if lag is not None and lag > usual)
    ends = [*(fault.ended_s or fault.at_s for fault in row.faults), *(plan.start for plan in plans)]
    return round(max(0.0, max(behind, default=0) * step_s - max(ends)), 3)


def _find_records_with_anomalies(ledger: Ledger, states: RecordStates, end_s: float) -> Iterator[AffectedRecords]:
    spans_by_outcome: dict[tuple[Any, str | None], list[tuple[float, float, int]]] = defaultdict(list)

    def add_send_time_spans(kind: str, group: str | None, key: StreamKey, numbers: NumberRanges) -> None:
        time_s = ledger.streams[key].planned_s
        spans_by_outcome[kind, group] += [(time_s(p.start), time_s(p.stop - 1), len(p)) for p in numbers]

    for key, own in states.writes.items():
        add_send_time_spans("lost", None, key, own["lost"])
        add_send_time_spans("failed", None, key, own["failed"] | own["failed_but_stored"])
        add_send_time_spans("unknown", None, key, own["unknown"])
        add_send_time_spans("duplicated", None, key, ledger.stored[key[1]].copies[key[0]])
        for group, reads in states.reads.items():
            if key in reads:
                add_send_time_spans("skipped", group, key, reads[key]["skipped"])
                add_send_time_spans("repeated", group, key, ledger.groups[group].again[key])
    for (kind, group_name), spans in spans_by_outcome.items():
        last: AffectedRecords | None = None
        for from_s, to_s, count in sorted(spans):
            if last is None or from_s > last.to_s + end_s / _HARMS_MAX:
                yield (last := AffectedRecords(kind, round(from_s, 3), 0.0, 0, group_name))
            last.to_s = max(last.to_s, round(to_s, 3))
            last.count = last.count + count
