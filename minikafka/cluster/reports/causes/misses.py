"""Rules about records that a group has passed over, or will pass over."""

from collections.abc import Iterator

from minikafka.advice import cures
from minikafka.cluster.findings.finding import Advice, Finding, Level, rule
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.missed_report import MissedTotal, total_misses
from minikafka.cluster.waits.group_view import describe_negative_lag
from minikafka.core.base.events import OffsetsExpired

_ON_PURPOSE = ("reset", "seek")


@rule("offset-beyond-end", "A group's committed offset is beyond the end of the log.")
def _offset_beyond_end(facts: Facts) -> Iterator[Finding]:
    for group in facts.groups.values():
        if (fact := describe_negative_lag(group)) is not None:
            yield Finding(t"{fact}", groups=(group.name,))


@rule(
    "missed",
    "A group has [missed records](cluster.md#missed_records). After a reset or a seek, that is no likely cause. "
    "The cure applies if the line says that the group may have missed them.",
    cures.OWN_CLIENT_ID,
)
def _missed(facts: Facts) -> Iterator[Finding]:
    for name, misses in facts.misses.items():
        for total in total_misses(misses.certain):
            evidence = total.state(name, "has missed" if misses.is_exact else "has missed up to")
            yield Finding(evidence, groups=(name,), level=_level_of(total))
    for name, misses in facts.misses.items():
        for total in total_misses(misses.uncertain)[:1]:
            advice = Advice(cures.OWN_CLIENT_ID, condition="To be certain")
            yield Finding(total.state(name, "may have missed"), (advice,), (name,), _level_of(total))
    if dropped := [name for name, misses in facts.misses.items() if misses.is_dropped]:
        evidence = t"the missed records of {dropped} are unknown, because the cluster has had too many groups"
        yield Finding(evidence, level=Level.DOUBT)


def _level_of(total: MissedTotal) -> Level:
    return Level.NOTE if total.reason in _ON_PURPOSE else Level.CAUSE


@rule(
    "expired-offsets",
    "A group's offsets have expired, and its next consumer has skipped records or begun at the start again.",
    cures.LONGER_OFFSET_RETENTION,
)
def _expired_offsets(facts: Facts) -> Iterator[Finding]:
    latest = {(event.group, event.partitions): event for event in facts.events(OffsetsExpired)}
    for event in latest.values():
        name = event.group or ""
        missed = facts.misses[name].certain if name in facts.misses else []
        harmed = {(each.topic, each.partition) for each in missed}
        for expected in facts.starts:
            is_affected = expected.group == name and expected.partition in event.partitions
            if not is_affected or expected.offset_request is None or expected.offset_request.offset is not None:
                continue
            fetchers = (
                each for each in expected.possible_fetchers() if expected.started_fetchers[each].origin == "earliest"
            )
            if expected.partition in harmed or any(any(each.all_runs()) for each in fetchers):
                yield Finding(t"{event}", (Advice(cures.LONGER_OFFSET_RETENTION),), (name,))
                break
