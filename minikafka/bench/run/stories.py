"""Puts a row into sentences: its figures, one record's story, conditions and limits. Pure."""

import math
from bisect import bisect_left
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping
from itertools import chain, pairwise
from typing import Literal, NamedTuple

from msgspec import structs

from minikafka.bench.clients.client_configs import acks_of, client_setting_value, is_transactional
from minikafka.bench.clients.events import AckedRun
from minikafka.bench.clients.producing import LATE_S
from minikafka.bench.experiment import RECORD_BYTES, ClusterPlan, Experiment
from minikafka.bench.results import (
    ExperimentRow,
    Explanation,
    OutcomeCause,
    RoleChange,
    RowStory,
    WriteFigures,
    condition,
    note,
)
from minikafka.bench.run.backlogs import find_backlogs
from minikafka.bench.run.causes import MIN_ISR, Observations, without_contained_cures
from minikafka.bench.run.command_losses import CommandCount
from minikafka.bench.run.coordinator_watch import OFFSETS_TOPIC, CoordinatorKey
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.fidelity import rules_of
from minikafka.bench.run.ledger import Ledger, StallList, StreamKey
from minikafka.bench.run.load import LoadClient
from minikafka.bench.run.record_states import RecordStates
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.base.story import Story, sort_by_time
from minikafka.core.base.words import format_count, format_list

LATE_PART_MAX = 0.05  # with more late records, the cluster did not get the planned load
CPU_PART_MAX = 0.9  # an event loop can use only one core, so it is then nearly saturated
STALLED_PART_MAX = 0.1  # stalls of the machine count as pauses and latency of the cluster
_KAFKA_TIMEOUTS_MS = {
    "broker.session.timeout.ms": 9_000,
    "controller.quorum.fetch.timeout.ms": 2_000,
}
"""The defaults that decide how long a failover takes."""
_SESSION_CONFIGS = ("broker.session.timeout.ms", "broker.heartbeat.interval.ms")
"""If the file sets one of these, it has chosen the length of a failover."""
_COUNTED = {"lost": "lost records", "duplicated": "duplicates", "reordered": "records out of order"}
_LIMITS = {"busy-brokers": "The brokers were", "stalled-machine": "The machine was"}
_NEVER = 2**63 - 1
_STEPS_MAX = 12
_AROUND_S = 1.0


class _Loss(NamedTuple):
    """The first lost record with its cause."""

    key: StreamKey
    number: int
    acked: AckedRun | None
    cause: OutcomeCause


def add_explanations(
    row: ExperimentRow,
    experiment: Experiment,
    ledger: Ledger,
    states: RecordStates,
    observations: Observations,
    coordinators: Mapping[CoordinatorKey, TopicPartition],
    by_commands: Mapping[str, CommandCount],
) -> None:
    """Fill in the causes, the sentence, the story and the violations of a row."""
    losses = _first_loss_per_cause(ledger, states, observations)
    row.causes = [*(loss.cause for loss in losses), *row.causes]
    if any(cause.kind == "ruled out" for cause in row.causes):
        row.violations.append("lost-write")
    for index, plan in enumerate(experiment.producers):
        for of in () if plan.command else ("duplicated", "reordered"):
            if records := getattr(row.producers[plan.name], of):
                cause = observations.explain_duplicates_or_reordering(of, index)
                row.causes.append(structs.replace(cause, records=records))
    for name, streams in states.reads.items():
        skips = (observations.explain_skipped_records(name, key, own["skipped"]) for key, own in streams.items())
        offsets_partition = coordinators.get(CoordinatorKey(OFFSETS_TOPIC, name))
        row.causes += chain(*skips, observations.explain_reprocessed_records(name, offsets_partition))
    row.causes = _merge_equal_causes(row.causes)
    row.story = (
        _history_of_lost_record(row, experiment, ledger, losses[0])
        if losses
        else _history_of_duplicate_record(row, experiment, ledger)
        or _history_of_skipped_or_repeated_record(row, experiment, ledger, states)
    )
    has_writes = experiment.producers or any(count.causes or count.doubt for count in by_commands.values())
    parts = list(_describe_writes(row, ledger, by_commands)) if has_writes else []
    parts += [*_describe_backlogs(experiment, ledger), *_describe_partitioning(experiment, ledger)]
    for name in row.groups:
        parts += [*_describe_reads(row, name), *_describe_group_delays(row, name, experiment, ledger)]
    for move in (each.span for each in observations.history.faults if each.effect.reassigns):
        took = "had not finished at the end of the load"
        took = took if move.ended_s is None else f"took {move.ended_s - move.at_s:.1f} s"
        parts.append(Explanation("delay", "move", (), f"As planned, {move.text}. The move {took}."))
    row.extend_sentence(parts)


def _merge_equal_causes(causes: Iterable[OutcomeCause]) -> list[OutcomeCause]:
    merged: dict[str, OutcomeCause] = {}
    for cause in causes:
        uncounted = structs.replace(cause, records=0)
        merged.setdefault(repr(uncounted), uncounted).records += cause.records
    return list(merged.values())


def _first_loss_per_cause(ledger: Ledger, states: RecordStates, observations: Observations) -> list[_Loss]:
    """Return the first lost record of each cause, beginning with a loss that Kafka rules out."""
    first_losses: dict[Hashable, _Loss] = {}
    for key, own in states.writes.items():
        for loss in _losses_of_stream(key, own["lost"], ledger, observations):
            first = first_losses.setdefault(loss.cause.finding, loss)
            if first is not loss:
                first.cause.records += loss.cause.records
    return sorted(first_losses.values(), key=lambda loss: loss.cause.kind != "ruled out")


def _losses_of_stream(
    key: StreamKey, lost: NumberRanges, ledger: Ledger, observations: Observations
) -> Iterator[_Loss]:
    """Yield the first record of each part of a loss, with a cause that counts the part."""

    def explain(number: int, run: AckedRun | None, records: int) -> _Loss:
        offset = -1 if run is None or run.offset < 0 else run.offset + number - run.first
        cause = observations.explain_loss(key, number, offset)
        return _Loss(key, number, run, structs.replace(cause, records=records))

    sampled = [
        explain(part.start, run, len(part))
        for run in (ledger.streams[key].samples if lost else ())
        for part in lost.ranges_within(run.first, run.first + run.count)
    ]
    sampled.sort(key=lambda loss: loss.number)
    numbers = [loss.number for loss in sampled]
    for gap in lost:
        within = sampled[bisect_left(numbers, gap.start) : bisect_left(numbers, gap.stop)]
        # A long run keeps only some acknowledgements, so the others have no offset.
        rest = len(gap) - sum(loss.cause.records for loss in within)
        if len({loss.cause.kind for loss in within}) == 1:
            within[0].cause.records += rest
        elif rest:
            within.append(explain(gap.start, None, rest))
        yield from within


def _describe_causes(row: ExperimentRow, outcome: str, group: str | None = None) -> str:
    """Return the end of a sentence about an outcome: its causes, their evidence and their cures.

    It leaves out that a cause is unknown, because the results say so once for all rows.
    """
    causes = [cause for cause in row.causes if (cause.of, cause.group) == (outcome, group)]
    counts = Counter[str]()
    for cause in causes:
        counts[cause.reason] += cause.records
    known = [reason for reason in counts if reason]
    if len(counts) > 1:
        shares = "; ".join(f"{counts[reason]:,} because {reason}" for reason in known)
        parts = [f": {shares}."]
    else:
        parts = [f", because {known[0]}." if known else "."]
    for cause in sorted(causes, key=lambda cause: not cause.reason):
        if cause.kind == "ruled out":
            parts.append("Kafka rules this loss out for these settings.")
        parts.append(cause.evidence)
    cures = [cause.cure for cause in without_contained_cures(causes)]
    return " ".join(filter(None, dict.fromkeys([*parts, *cures])))


def _at_least(row: ExperimentRow, path: str) -> str:
    return "at least " if path in row.lower_bounds else ""


def _describe_longest_pause(row: ExperimentRow, stalls: StallList, group: str | None, partitions: int) -> str:
    """Return the end of a sentence about the longest pause, with its extent and its cause."""
    own = (stall for stall in row.stalls if stall.group == group)
    longest = max(own, key=lambda stall: stall.to_s - stall.from_s)
    count = sum(length_s >= stalls.longest_s / 2 for length_s in stalls.by_partition.values())
    extent = f" {count} of {partitions} partitions paused for at least half as long."
    at_least = _at_least(row, "longest_pause_s" if group is None else f"groups.{group}.longest_pause_s")
    cause = longest.observed and f" {longest.observed}"
    return f"paused for {at_least}{stalls.longest_s:.1f} s.{extent if partitions > 1 else ''}{cause}"


def _describe_latency(figures: WriteFigures, at_least: str) -> str:
    latency = figures.latency_ms
    if latency.p50 is None:
        return ""
    text = f"{at_least}{latency.p50:,.0f} ms, and the p99 was {at_least}{latency.p99:,.0f} ms"
    if left_out := figures.planned - (figures.acknowledged or 0):
        text += f", not counting {format_count(left_out, 'record')} without an acknowledgement"
    return text


def _format_count_with_was_or_were(count: int, noun: str = "record") -> str:
    return f"{format_count(count, noun)} {'was' if count == 1 else 'were'}"


def _warning(kind: str, *about: str, text: str, brief: str = "", cure: str = "") -> Explanation:
    return Explanation("warning", kind, about, text, brief, cure)


def _describe_outcomes(row: ExperimentRow, by_commands: CommandCount) -> Iterator[str | Explanation]:
    if row.failed:
        stored = row.states["failed_but_stored"]
        anyway = f", although the log has {stored:,} of them" if stored else ""
        text = f"{format_count(row.failed, 'record')} got no acknowledgement{anyway}."
        yield (
            _warning("failed-but-stored", text=text, brief="The log has records whose write failed.")
            if stored
            else text
        )
    if row.states.get("unsent"):
        unsent = _format_count_with_was_or_were(row.states["unsent"])
        yield _warning("unsent", text=f"{unsent} never sent, because a producer was down or blocked.")
    if row.acknowledged is None:
        yield f"The brokers stored {format_count(row.stored, 'record')}."
    yield from _describe_losses(row, by_commands)
    if row.unknown:
        text = f"The run cannot tell whether {_format_count_with_was_or_were(row.unknown)} stored."
        yield _warning("unknown-writes", text=text, brief="The unknown records may have been lost.")


def _describe_losses(row: ExperimentRow, by_commands: CommandCount) -> Iterator[str | Explanation]:
    own = sum(figures.lost or 0 for figures in row.producers.values())
    of_commands = by_commands.records
    shares = [f"{own:,} of {format_count(row.acknowledged or 0, 'acknowledged record')}"] if own else []
    shares += [f"{format_count(of_commands, 'acknowledged record')} of a command"] if of_commands else []
    if shares:
        yield f"{' and '.join(shares)} {'was' if own + of_commands == 1 else 'were'} lost{_describe_causes(row, 'lost')}"
    elif not (row.unknown or by_commands.doubt):
        nothing = _warning("nothing-acknowledged", text="No record was acknowledged.")
        yield nothing if row.acknowledged == 0 else "No acknowledged record was lost."


def _describe_doubts(by_commands: Mapping[str, CommandCount]) -> Iterator[Explanation]:
    """Yield each reason for which the records of commands could not be counted, with the figures that it affects."""
    subjects: dict[tuple[str, str, bool], list[str]] = {}
    for figure, count in by_commands.items():
        if count.doubt:
            subjects.setdefault((count.doubt, count.cure, count.is_lower_bound), []).append(_COUNTED[figure])
    for (doubt, cure, is_lower_bound), names in subjects.items():
        subject = f"numbers of {format_list(names)} are" if len(names) > 1 else f"number of {names[0]} is"
        text = f"The {subject} {'a lower bound' if is_lower_bound else 'unknown'}, because {doubt}."
        yield _warning("uncounted", *names, doubt, text=f"{text} {cure}" if cure else text, brief=text, cure=cure)


def _describe_writes(
    row: ExperimentRow, ledger: Ledger, by_commands: Mapping[str, CommandCount]
) -> Iterator[str | Explanation]:
    yield from _describe_outcomes(row, by_commands.get("lost", CommandCount([])))
    yield from _describe_doubts(by_commands)
    if row.unanswered_faults and not row.lost:
        faults = "; ".join(row.unanswered_faults)
        yield _warning(
            "unanswered",
            *row.unanswered_faults,
            text=f"But the load ended, and the run repaired a fault, before the cluster had reacted to it "
            f"({faults}). To see whether that fault loses records, set a higher value of "
            "seconds at the top of the file.",
            brief=f"The load ended before the cluster had reacted to a fault ({faults}), so a loss may not show.",
            cure="Set a higher value of seconds at the top of the file.",
        )
    if ledger.stalls.stalls():
        partitions = {partition for _, partition in ledger.streams} or ledger.ends
        yield f"Writes {_describe_longest_pause(row, ledger.stalls, None, len(partitions))}"
    if latency := _describe_latency(row, _at_least(row, "latency_ms.p50")):
        yield f"The median write took {latency}."
    for name, own in row.producers.items() if len(row.producers) > 1 else ():
        latency = _describe_latency(own, _at_least(row, f"producers.{name}.latency_ms.p50"))
        median = latency and f"; its median write took {latency}"
        yield f"{name} got {format_count(own.acknowledged or 0, 'acknowledgement')}{median}."
    # A figure that is unknown as a whole can still have a part that is certain.
    if duplicated := sum(cause.records for cause in row.causes if cause.of == "duplicated"):
        at_least = "at least " if row.duplicated is None else ""
        yield f"The log has {at_least}{format_count(duplicated, 'duplicate')}{_describe_causes(row, 'duplicated')}"
    if reordered := sum(cause.records for cause in row.causes if cause.of == "reordered"):
        yield f"{_format_count_with_was_or_were(reordered)} stored out of order{_describe_causes(row, 'reordered')}"


def _describe_backlogs(experiment: Experiment, ledger: Ledger) -> Iterator[Explanation]:
    for index, plan in enumerate(experiment.producers):
        streams = (stream for (of, _), stream in ledger.streams.items() if of == index)
        if backlogs := [*find_backlogs(stream) for stream in streams]:
            worst = max(backlogs, key=lambda backlog: backlog.latency_s)
            yield Explanation(
                "delay",
                "backlog",
                (plan.name, f"{worst.latency_s:.1f}"),
                f"From {worst.from_s:.1f} s, {plan.name} built up a backlog: its records were "
                f"acknowledged more slowly than they were due, and took up to {worst.latency_s:.1f} s.",
                f"{plan.name} built up a backlog, and its records took up to {worst.latency_s:.1f} s.",
            )


def _describe_partitioning(experiment: Experiment, ledger: Ledger) -> Iterator[str]:
    for index, plan in enumerate(experiment.producers):
        counts = {key[1]: len(stream.acked) for key, stream in ledger.streams.items() if key[0] == index}
        if plan.partitioner == "client" and len(counts) > 1 and any(counts.values()):
            least, *_, most = sorted(counts, key=counts.__getitem__)
            yield (
                f"{plan.client} chose the partitions for {plan.name}: {most} acknowledged the most records "
                f"({counts[most]:,}), and {least} the fewest ({counts[least]:,})."
            )


def _describe_reads(row: ExperimentRow, name: str) -> Iterator[str | Explanation]:
    figures = row.groups[name]
    yield f"Group {name} processed {format_count(round(figures.records_per_s), 'record')} a second."
    if figures.skipped:
        yield f"It skipped {format_count(figures.skipped, 'record')}{_describe_causes(row, 'skipped', name)}"
    elif figures.skipped is None:
        yield _warning(
            "unknown-skips",
            name,
            text=f"The number of records that group {name} skipped is unknown, because the cluster has no list of them.",
        )
    if figures.repeated:
        again = f"It processed {format_count(figures.repeated, 'record')} again"
        yield f"{again}{_describe_causes(row, 'repeated', name)}"
    if figures.dirty:
        yield f"{_format_count_with_was_or_were(figures.dirty, 'processed record')} later lost or aborted."
    if figures.results_missing is not None:
        twice = _format_count_with_was_or_were(figures.results_duplicated or 0, "result")
        yield f"{_format_count_with_was_or_were(figures.results_missing, 'result')} missing, and {twice} duplicated."
    if figures.unknown:
        text = f"The run cannot tell whether it missed {format_count(figures.unknown, 'record')}."
        yield _warning("unknown-reads", name, text=text, brief=f"Group {name} may have missed the unknown records.")


def _describe_group_delays(
    row: ExperimentRow, name: str, experiment: Experiment, ledger: Ledger
) -> Iterator[str | Explanation]:
    figures = row.groups[name]
    topics = {plan.topic for plan in experiment.consumers if plan.group == name}
    if figures.rebalances:
        revoked = f", in which {_format_count_with_was_or_were(figures.revoked or 0, 'partition')} revoked"
        rebalances = format_count(figures.rebalances, "rebalance")
        yield f"It went through {rebalances}{revoked if figures.revoked else ''}."
    if figures.stopped_s:
        at_least = _at_least(row, f"groups.{name}.stopped_s")
        yield f"Its partitions had no working member for {at_least}{figures.stopped_s:.1f} s in all."
    if ledger.groups[name].stalls.stalls():
        partitions = sum(experiment.topics[topic].partitions for topic in topics)
        yield f"It {_describe_longest_pause(row, ledger.groups[name].stalls, name, partitions)}"
    if figures.caught_up_s:
        yield f"It needed {figures.caught_up_s:.1f} s to catch up."
    elif figures.caught_up_s is None and figures.lag and any(p.topic in topics for p in experiment.producers):
        text = f"It was {format_count(figures.lag, 'record')} behind at the end of the load."
        yield Explanation("delay", "behind", (name,), text, f"Group {name} did not catch up during the load.")


def _role_changes_between(row: ExperimentRow, partition_name: str, from_s: float, to_s: float) -> list[RoleChange]:
    """Return the state of a partition at a time, and its changes until another."""
    changes = [change for change in row.roles if change.of == partition_name]
    first = max(0, sum(change.at_s <= from_s for change in changes) - 1)
    return [change for change in changes[first:] if change.at_s <= to_s or change is changes[first]]


def _events_between(row: ExperimentRow, partition_name: str, from_s: float, to_s: float) -> Story:
    """Return the faults and the new leaders of a partition in a time."""
    steps: Story = [
        (fault.at_s, f"As planned, {fault.text}.")
        for fault in row.faults
        if fault.at_s <= to_s and (fault.at_s >= from_s or (fault.ended_s is not None and fault.ended_s >= from_s))
    ]
    changes = _role_changes_between(row, partition_name, from_s, to_s)
    for old, new in pairwise(changes):
        if new.leader != old.leader:
            text = f"Broker {new.leader} became the leader of {partition_name}."
            steps.append((new.at_s, text if new.leader is not None else f"{partition_name} had no leader."))
    return steps[:_STEPS_MAX]


def _build_record_history(
    row: ExperimentRow,
    kind: Literal["lost", "duplicated", "skipped", "repeated"],
    title: str,
    steps: Story,
    group: str | None = None,
) -> RowStory:
    return RowStory(kind, title, sort_by_time(steps), f"Records were {kind}{_describe_causes(row, kind, group)}")


def _record_label(experiment: Experiment, key: StreamKey, record_number: int) -> str:
    if key[0] < 0:
        return f"The record at offset {record_number} of {key[1]}"
    return f"Record {record_number} of {experiment.producers[key[0]].name} in {key[1]}"


def _history_of_lost_record(row: ExperimentRow, experiment: Experiment, ledger: Ledger, loss: _Loss) -> RowStory:
    of = str(loss.key[1])
    name = experiment.producers[loss.key[0]].name
    planned_s = ledger.streams[loss.key].planned_s(loss.number)
    at_s = planned_s if loss.acked is None else loss.acked.at_s
    before, *later = _role_changes_between(row, of, at_s, math.inf)
    steps: Story = [(planned_s, f"{name} was due to send the record.")]
    if loss.acked is not None and loss.acked.offset < 0:
        steps.append((at_s, f"{name} counted it as written, without a response."))
    elif loss.acked is not None:
        offset = loss.acked.offset + loss.number - loss.acked.first
        # A deposed leader can acknowledge, too, so the run does not know which broker it was.
        roles = f"broker {before.leader} led, with the ISR {format_list(before.isr)}"
        roles = "there was no leader" if before.leader is None else roles
        steps.append((at_s, f"It was acknowledged at offset {offset}, while {roles}."))
    elected = (change.at_s for change in later if change.leader not in (None, before.leader))
    steps += _events_between(row, of, planned_s - _AROUND_S, next(elected, row.seconds))
    steps.append((None, f"{of} does not have the record."))
    title = f"{_record_label(experiment, loss.key, loss.number)} was lost"
    return _build_record_history(row, "lost", title, steps)


def _history_of_duplicate_record(row: ExperimentRow, experiment: Experiment, ledger: Ledger) -> RowStory | None:
    for partition, stored in ledger.stored.items():
        copy = stored.second_copy
        if copy is None or (key := (copy.producer, partition)) not in ledger.streams:
            continue
        stream = ledger.streams[key]
        name = experiment.producers[copy.producer].name
        planned_s = stream.planned_s(copy.number)
        steps: Story = [(planned_s, f"{name} was due to send the record.")]
        acks = (run.at_s for run in stream.samples if 0 <= copy.number - run.first < run.count)
        if (acked_s := next(acks, None)) is not None:
            steps.append((acked_s, f"{name} got the acknowledgement."))
        steps += _events_between(row, str(partition), planned_s - _AROUND_S, acked_s or planned_s + _AROUND_S)
        first = "earlier" if copy.first_offset is None else f"at offset {copy.first_offset}"
        steps.append((None, f"{partition} has the record {first}, and again at offset {copy.offset}."))
        title = f"{_record_label(experiment, key, copy.number)} was stored twice"
        return _build_record_history(row, "duplicated", title, steps)
    return None


def _history_of_skipped_or_repeated_record(
    row: ExperimentRow, experiment: Experiment, ledger: Ledger, states: RecordStates
) -> RowStory | None:
    def describe_planned_send(key: StreamKey, record_number: int) -> tuple[float, Story]:
        if key not in ledger.streams:
            return 0.0, []
        planned_s = ledger.streams[key].planned_s(record_number)
        return planned_s, [(planned_s, "The producer was due to send the record.")]

    for group, account in ledger.groups.items():
        for key, own in states.reads[group].items() if row.groups[group].skipped else ():
            if (first := next(iter(own["skipped"]), None)) is not None:
                from_s, steps = describe_planned_send(key, first.start)
                steps += _events_between(row, str(key[1]), from_s - _AROUND_S, from_s + 10)
                steps.append((None, f"{group} is past the record's offset in {key[1]}."))
                title = f"{_record_label(experiment, key, first.start)} was skipped by {group}"
                return _build_record_history(row, "skipped", title, steps, group)
        if account.first_repeat is not None:
            key, number, at_s, member = account.first_repeat
            from_s, steps = describe_planned_send(key, number)
            steps += _events_between(row, str(key[1]), from_s, at_s)
            steps.append((at_s, f"{member} processed the record a second time."))
            title = f"{_record_label(experiment, key, number)} was processed twice by {group}"
            return _build_record_history(row, "repeated", title, steps, group)
    return None


def describe_implicit_settings(
    experiment: Experiment, broker: Mapping[str, str], topics: Mapping[str, Mapping[str, str]]
) -> Iterator[Explanation]:
    """Yield the settings that the file does not show, given the configs of a broker and the topics."""
    cluster = experiment.cluster
    shorter = [
        f"{name}={broker[name]} (Kafka: {default})"
        for name, default in _KAFKA_TIMEOUTS_MS.items()
        if broker.get(name, "").isdecimal() and int(broker[name]) < default and name not in cluster.config
    ]
    is_our_session = cluster.defaults == "minikafka" and not any(name in cluster.config for name in _SESSION_CONFIGS)
    if shorter and experiment.faults and is_our_session and cluster.bootstrap_servers is None:
        faster = "Failovers are faster than with Kafka's"
        yield Explanation(
            "condition",
            "short-timeouts",
            (),
            f"{faster} defaults, because of {format_list(shorter)}.",
            f"{faster} default timeouts.",
        )
    for plan in experiment.producers:
        if not plan.command and client_setting_value(plan, "acks") is None and acks_of(plan) == 1:
            yield condition("default-acks", plan.name, text=f"{plan.name} has acks=1, the default of {plan.client}.")
        if plan.value is not None and client_setting_value(plan, "compression.type", "none") != "none":
            text = f"{plan.name} repeats one value, which compresses far better than real data; record_bytes varies it."
            yield condition("one-value", plan.name, text=text)
    for group in experiment.consumers:
        if group.writes_to and group.client == "aiokafka" and not is_transactional(group):
            text = f"{group.name} writes its results with acks=1, the default of aiokafka."
            yield condition("default-acks", group.name, text=text)
    for name, topic in experiment.topics.items():
        least = int(topics[name].get(MIN_ISR, 1))
        replicas = topic.replication_factor or 3
        if least > replicas and rules_of(experiment.cluster).caps_min_isr:
            text = f"{name} has {replicas} replicas, so {MIN_ISR}={least} counts as {replicas}."
            yield condition("capped-min-isr", name, text=text)
        is_in_memory = not (experiment.cluster.processes or experiment.cluster.bootstrap_servers)
        if is_in_memory and int(topics[name].get("flush.messages", _NEVER)) < _NEVER:
            text = f"{name} has flush.messages, but a flush takes no time here, unlike on a disk."
            yield condition("free-flush", name, text=text)


def describe_virtual_rates(experiment: Experiment) -> Iterator[Explanation]:
    """Yield the consumers that work off a backlog in no time, which no real consumer can do."""
    for plan in experiment.consumers:
        if not plan.work_ms and (plan.start or experiment.topics[plan.topic].records):
            text = (
                f"In virtual time, {plan.name} needs no time to process a record, so only its requests limit its rate."
            )
            yield condition("free-processing", plan.name, text=text)


def describe_measurement_limits(
    experiment: Experiment, row: ExperimentRow, ledger: Ledger, clients: Iterable[LoadClient], history: FaultHistory
) -> Iterator[Explanation]:
    """Yield what the run could not see, and the producers that could not keep their schedule."""
    if row.producers and any(plan.command for plan in experiment.producers):
        yield note(
            "figures-of-commands",
            text="Among the figures of writes, only lost, duplicated and reordered include the records of a command. For "
            f"a built-in producer alone, use a figure such as producers.{next(iter(row.producers))}.acknowledged.",
        )
    for doubt in dict.fromkeys(log.doubt for log in ledger.stored.values() if log.doubt):
        text = f"The logs may not be final, so a missing record counts as unknown: {doubt}."
        yield note("unsettled-logs", doubt, text=text)
    if unread := sum(len(log.unread) for log in ledger.stored.values()):
        deleted = f"Retention deleted {unread:,} offsets before the run could count them"
        yield note("unread-offsets", text=f"{deleted}, so a loss among them does not show.")
    for client in clients:
        if (status := client.status) is None or not status.cpu:  # no processor in virtual time
            continue
        planned = max(1, row.producers[client.name].planned)
        limit = f"The load generator was the limit, not the cluster: {client.name}"
        faster = "" if client.plan.client == "confluent-kafka" else " use confluent-kafka,"
        cure = f"Lower its rate,{faster} or free a core."
        fix = f"That distorts counts as well as times. {cure}"
        brief = f"{client.name} was the limit, not the cluster, which distorts counts and times."
        # A producer that the file has paused is late until it has caught up.
        own = [run for run in client.delays.late if not history.at(run.due_s + LATE_S).fault_stopping(client.name)]
        if (count := sum(run.count for run in own)) > LATE_PART_MAX * planned:
            late = f"{count / planned:.0%} of its records more than {LATE_S:g} s late"
            text = f"{limit} sent {late}, by up to {max(run.late_max_s for run in own):.1f} s. {fix}"
            yield Explanation("note", "slow-producer", (client.name, client.plan.client), text, brief, cure)
        elif status.cpu > CPU_PART_MAX:
            text = f"{limit} used {status.cpu:.0%} of a core. {fix}"
            yield Explanation("note", "slow-producer", (client.name, client.plan.client), text, brief, cure)


def describe_unused_settings(experiment: Experiment) -> Iterator[Explanation]:
    """Yield a note for the keys that had no effect. A file may serve both kinds of cluster."""
    plan = experiment.cluster
    default = ClusterPlan()
    if plan.bootstrap_servers is None:
        names = ["client_config", "commands"]
        words = "Without bootstrap_servers, the run did not use {}."
    else:
        names = ["brokers", "config", "racks", "voters", "controllers", "version", "defaults", "security"]
        words = "The running cluster kept its own {}."
    if unused := [name for name in names if getattr(plan, name) != getattr(default, name)]:
        yield note("unused-keys", *unused, text=words.format(format_list(unused)))
    for producer in experiment.producers:
        if producer.value is not None and producer.record_bytes != RECORD_BYTES:
            text = f"{producer.name} has a value, so its record_bytes had no effect."
            yield note("unused-record-bytes", producer.name, text=text)


def describe_overload(experiment: Experiment, row: ExperimentRow, late_s: float, cpu_s: float) -> Iterator[Explanation]:
    """Yield the signs that the brokers or the machine were the limit.

    Args:
        late_s: the time during the load in which the run was stalled, or waited for a processor.
        cpu_s: the processor time of the brokers of this process during the load.
    """
    cure = (
        "Lower the load, free a core, or add --virtual."
        if experiment.accepts_virtual
        else "Lower the load, or free a core."
    )
    if cpu_s > CPU_PART_MAX * row.seconds:
        yield _describe_limit("busy-brokers", f"they used {cpu_s / row.seconds:.0%} of a core", cure)
    elif late_s > STALLED_PART_MAX * row.seconds:
        yield _describe_limit("stalled-machine", f"it stalled the run for {late_s:.1f} of {row.seconds:.1f} s", cure)
    first_s = min((fault.at_s for fault in row.faults), default=row.seconds)
    if early := [change for change in row.roles if 0 < change.at_s < first_s]:
        what = "controller" if early[0].of == "controller" else f"leader or ISR of {early[0].of}"
        yield note("early-change", text=f"At {early[0].at_s:.1f} s, the {what} changed without a fault of the file.")


def _describe_limit(kind: str, evidence: str, cure: str) -> Explanation:
    limit = f"{_LIMITS[kind]} the limit"
    text = (
        f"{limit} of this run: {evidence}. Its times are too long, and its counts can be wrong in either "
        f"direction, because a fault meets other records than planned. {cure}"
    )
    return Explanation(
        "note", kind, (), text, f"{limit}, so the times are too long, and the counts can be wrong.", cure
    )
