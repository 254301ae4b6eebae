"""Rules about records that a group was sent again. The brokers cannot know which of them it has processed."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from string.templatelib import Template

from minikafka.advice import cures
from minikafka.advice.reasons import DEPARTURES, DepartureReason
from minikafka.broker.clients.handovers import MemberLifetime
from minikafka.cluster.findings.finding import Advice, Finding, Level, rule
from minikafka.cluster.findings.sentences import Client, Member, Records
from minikafka.cluster.reports.departure_words import state_departure, state_rewind
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.repeated_delivery import STUCK_DELIVERIES, Repeat, RepeatReason
from minikafka.core.base.ids import Offset, TopicPartition


def _find_repeats(facts: Facts, reason: RepeatReason) -> Iterator[tuple[str, Sequence[Repeat]]]:
    """Yield each group with its repeats for one reason. A group that is stuck on the records has a line for that."""
    for group, by_reason in facts.deliveries.repeats.items():
        stalls = facts.deliveries.stalls.get(group, {}) if reason in ("killed", "uncommitted", "last-record") else {}
        if repeats := [each for each in by_reason.get(reason, ()) if each.partition not in stalls]:
            yield group, repeats


def _name_members(tenures: Iterable[MemberLifetime], *, each: bool = False) -> Template:
    members = list(dict.fromkeys(Member(lifetime.client_id, lifetime.member_id) for lifetime in tenures))
    return t"member {members}" if len(members) == 1 else t"{'each of ' * each}members {members}"


def _state_repeats(group: str, repeats: Sequence[Repeat], event: Template, *, is_partial: bool = False) -> Template:
    """Return the evidence, with the event that came between the two deliveries."""
    places = Records((each.partition, each.records) for each in repeats)
    times = 1 + max(Counter((each.partition, each.records.start) for each in repeats).values())
    often = t", up to {times:time}" if times > 2 else t""
    successors = _name_members(each.handover.successor for each in repeats)
    return (
        t"group {group} was sent the same records again, {'at least ' * is_partial}in {places}{often}, "
        t"so they may have been processed twice: {event}, and {successors} got them again"
    )


# --- a member has dropped out ---


def _find_departures(facts: Facts, reason: DepartureReason) -> Iterator[Finding]:
    for group, repeats in _find_repeats(facts, reason):
        # Members share a line only if the same words hold for each.
        alike: defaultdict[tuple[bool, bool, float], list[Repeat]] = defaultdict(list)
        for each in repeats:
            former = each.handover.former
            is_inferred = reason == "slow" and not former.leave_reason
            timeout_ms = former.rebalance_timeout_ms if is_inferred or reason == "late" else 0
            alike[is_inferred, reason == "killed" and former.is_static, timeout_ms].append(each)
        for (is_inferred, _, _), own in alike.items():
            formers = [each.handover.former for each in own]
            event = t"{_name_members(formers, each=True)} {state_departure(reason, formers[-1])}"
            evidence = _state_repeats(group, own, event)
            if is_inferred:
                evidence += t". Either it took longer than max.poll.interval.ms, or it was closed or unsubscribed then"
            elif reason == "silent":
                evidence += t". Either it was blocked or frozen, or the network has lost its heartbeats"
            program = facts.program_of_member(group, formers[-1].member_id)
            yield Finding(evidence, (Advice(DEPARTURES[reason].cure, program),), (group,))


@rule(
    "killed",
    "The former member disconnected without leaving the group. It was killed, was not closed, or is a static member.",
    DEPARTURES["killed"].cure,
)
def _killed(facts: Facts) -> Iterator[Finding]:
    return _find_departures(facts, "killed")


@rule(
    "slow",
    "The former member left because it had not polled in time, or after it had held the records for its rebalance timeout.",
    DEPARTURES["slow"].cure,
)
def _slow(facts: Facts) -> Iterator[Finding]:
    return _find_departures(facts, "slow")


@rule(
    "late", "The former member did not take part in a rebalance within its rebalance timeout.", DEPARTURES["late"].cure
)
def _late(facts: Facts) -> Iterator[Finding]:
    return _find_departures(facts, "late")


@rule(
    "silent",
    "The former member stayed connected, but sent no heartbeat until its session expired.",
    DEPARTURES["silent"].cure,
)
def _silent(facts: Facts) -> Iterator[Finding]:
    return _find_departures(facts, "silent")


@rule(
    "unreachable",
    "The former member had no working connection to its coordinator until its session expired.",
    DEPARTURES["unreachable"].cure,
)
def _unreachable(facts: Facts) -> Iterator[Finding]:
    return _find_departures(facts, "unreachable")


# --- a member has not committed all that it was sent ---


@rule(
    "uncommitted",
    "The former member left without any commit. Either it had not finished the records, or it does not commit them. "
    "A commit just before it closes would skip a record that has failed.",
)
def _uncommitted(facts: Facts) -> Iterator[Finding]:
    for group, repeats in _find_repeats(facts, "uncommitted"):
        formers = _name_members((each.handover.former for each in repeats), each=True)
        event = t"{formers} {state_departure('uncommitted', repeats[-1].handover.former)}"
        yield Finding(
            t"{_state_repeats(group, repeats, event)}. Either it had not finished them, for example because its handler "
            t"failed or outlasted max.poll.interval.ms, or it does not commit what it has processed; your log tells which",
            groups=(group,),
        )


@rule(
    "last-record",
    "More than once, a member has left only its last record uncommitted. Either it had not finished that record, or it "
    "commits the record's own offset, which is one too low.",
)
def _last_record(facts: Facts) -> Iterator[Finding]:
    for group, repeats in _find_repeats(facts, "last-record"):
        formers = _name_members((each.handover.former for each in repeats), each=True)
        event = t"{formers} had committed all but its last record"
        yield Finding(
            t"{_state_repeats(group, repeats, event, is_partial=True)}. Either it had not finished that record, or it "
            t"commits the offset of a processed record instead of that offset plus 1; your log tells which",
            groups=(group,),
        )


# --- the committed offset has gone back ---


def _find_rewinds(facts: Facts, reason: RepeatReason, advice: Advice) -> Iterator[Finding]:
    for group, repeats in _find_repeats(facts, reason):
        rewind = repeats[-1].handover.rewind
        assert rewind is not None
        event = t"after {_name_members(each.handover.former for each in repeats)} had got them, {state_rewind(rewind)}"
        yield Finding(_state_repeats(group, repeats, event), (advice,), (group,))


@rule(
    "backward-commit",
    "A member or a transaction has committed a lower offset than the group had, without a seek that explains it.",
    cures.COMMIT_IN_ORDER,
)
def _backward_commit(facts: Facts) -> Iterator[Finding]:
    advice = Advice(cures.COMMIT_IN_ORDER, condition="Unless that was intended")
    yield from _find_rewinds(facts, "commit", advice)
    for group, partitions in facts.deliveries.partitions.items():
        explained = [each.handover.rewind for each in facts.deliveries.repeats[group].get("commit", ())]
        rewinds = {
            progress.partition: rewind
            for progress, _, _ in partitions
            if (rewind := progress.rewind) is not None and rewind.kind == "commit" and not rewind.is_deliberate
            if rewind not in explained and (progress.committed or 0) < rewind.previous
        }
        if rewinds:
            first, *others = sorted(rewinds)
            likewise = t", and likewise in {others}" if others else t""
            yield Finding(
                t"group {group}: in {first}, {state_rewind(rewinds[first])}{likewise}. "
                t"The next member gets those records again, so they may be processed twice",
                (advice,),
                (group,),
            )


@rule("reset", "A client outside the group has reset its offset to an earlier one.", cures.IDEMPOTENT_HANDLER)
def _reset(facts: Facts) -> Iterator[Finding]:
    return _find_rewinds(facts, "reset", Advice(cures.IDEMPOTENT_HANDLER, condition="For a replay"))


@rule("lost-commit", "A new coordinator lacked the group's last commit.", cures.IDEMPOTENT_HANDLER)
def _lost_commit(facts: Facts) -> Iterator[Finding]:
    return _find_rewinds(facts, "lost", Advice(cures.IDEMPOTENT_HANDLER, condition="To tolerate that"))


# --- other repeats ---


@rule("aborted", "A group reads with `read_uncommitted`, and was sent aborted records.", cures.READ_COMMITTED)
def _aborted(facts: Facts) -> Iterator[Finding]:
    for group, partitions in facts.deliveries.partitions.items():
        records, is_complete = facts.deliveries.aborted_reads(group)
        if records:
            count = sum(len(offsets) for _, offsets in records)
            hypotheses = (*each.hypotheses for each in partitions)
            reader = next(
                (hypothesis.fetcher.connection for hypothesis in hypotheses if hypothesis.fetcher is not None), None
            )
            program = facts.program_of(None) if reader is None else facts.program_of(reader.client_id, reader.id)
            yield Finding(
                t"group {group} reads with read_uncommitted, and was sent {'' if is_complete else 'at least '}"
                t"{count:aborted record} in {Records(records)}. A transaction that is repeated writes them again, "
                t"so they may have been processed twice",
                (Advice(cures.READ_COMMITTED, program),),
                (group,),
            )


@rule("refetch", "A reader goes back to one offset again and again, perhaps on purpose.", level=Level.NOTE)
def _refetch(facts: Facts) -> Iterator[Finding]:
    starts: Counter[tuple[str | tuple[str | None, int], TopicPartition, Offset]] = Counter()
    for connection in facts.connections:
        consumer = connection.facts.consumer
        reader = (connection.client_id, connection.id) if consumer is None else consumer.group
        for partition, fetcher in connection.fetchers.items():
            for run in fetcher.all_runs():
                starts[reader, partition, run.start] += run.times
    for (reader, partition, offset), times in starts.most_common(1):
        is_stuck = isinstance(reader, str) and partition in facts.deliveries.stalls.get(reader, {})
        if times >= STUCK_DELIVERIES and not is_stuck:
            name = t"group {reader}" if isinstance(reader, str) else t"{Client(reader[0])} (connection {reader[1]})"
            yield Finding(
                t"{name} has fetched {partition} from offset {offset} {times:time}: it seeks back, pauses or starts again"
            )
