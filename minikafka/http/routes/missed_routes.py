"""The routes that list the records which a group has missed."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import asdict
from typing import Annotated

from minikafka.http.struct_parts import Count, Fields, Id, Name, openapi_description
lazy from minikafka.cluster.findings.finding import Finding
lazy from minikafka.cluster.findings.sentences import write_finding
lazy from minikafka.cluster.internals import brokers_of, waits_of
lazy from minikafka.cluster.missed.missed_range import MissedRange, MissReason
lazy from minikafka.cluster.reports.missed_report import total_misses
lazy from minikafka.cluster.waits.group_misses import find_misses
lazy from minikafka.core.base.ids import TopicPartition
lazy from minikafka.http.route import ApiRequest


class MissedQuery(Fields):
    """Selects a group."""

    group: Annotated[Name, openapi_description("The group id.")]


class MissedRangeBody(Fields):
    """Consecutive records that a group has missed, for one reason."""

    topic: str
    partition: Id
    start_offset: Count
    end_offset: Annotated[Count, openapi_description("Offset after the last record.")]
    reason: MissReason
    was_sent: Annotated[bool, openapi_description("True if the group has fetched them, but not committed them.")]
    cause: Annotated[str, openapi_description("The reason in words.")]


class MissedBody(Fields):
    """What a group has missed since the cluster's start."""

    group: str
    missed: list[MissedRangeBody]
    uncertain: Annotated[list[MissedRangeBody], openapi_description("The ranges that it may have missed.")]
    uncertainty: Annotated[str | None, openapi_description("Why `missed` may be incomplete; null if it is not.")]
    offline: Annotated[list[str], openapi_description("Partitions without a leader, whose ranges are incomplete.")]


class MissedTotalsQuery(Fields):
    """Selects groups."""

    group: Annotated[Name | None, openapi_description("A group id; the default is all groups.")] = None


class MissedTotalBody(Fields):
    """The records of one topic that a group has missed for one reason."""

    group_id: str
    topic: str
    reason: MissReason
    records: Count
    text: Annotated[str, openapi_description("A sentence with the group, the number and the cause.")]
    ranges: Annotated[list[MissedRangeBody] | None, openapi_description("Null unless the query names a group.")]


class MissedDoubtBody(Fields):
    """Why the totals of a group may be incomplete."""

    group_id: str
    uncertainty: Annotated[str | None, openapi_description("The reason and the fix, apart from `offline`.")]
    offline: Annotated[list[str], openapi_description("Its partitions without a leader.")]


class MissedTotalsBody(Fields):
    """What the groups have missed since the cluster's start."""

    totals: Annotated[list[MissedTotalBody], openapi_description("What they have certainly missed.")]
    uncertain: Annotated[list[MissedTotalBody], openapi_description("What they may have missed.")]
    doubts: list[MissedDoubtBody]
    offline: Annotated[list[str], openapi_description("Partitions without a leader, whose totals are incomplete.")]


async def get_missed_totals(call: ApiRequest) -> MissedTotalsBody:
    """Return the numbers of missed records, by group, topic and reason."""
    brokers, wanted = brokers_of(call.cluster), call.given["group"]
    brokers.view.image()  # raises an error if the topics are unknown
    totals: list[MissedTotalBody] = []
    uncertain: list[MissedTotalBody] = []
    doubts = []
    offline: set[TopicPartition] = set()
    brokers.clients.guard.require_intact()
    for name in sorted(brokers.clients.ledger.groups) if wanted is None else [wanted]:
        misses = find_misses(brokers, name)
        totals += _describe_totals(name, misses.certain, "has missed", with_ranges=wanted is not None)
        uncertain += _describe_totals(name, misses.uncertain, "may have missed", with_ranges=wanted is not None)
        if (uncertainty := misses.describe_uncertainty()) or misses.offline:
            doubts.append(
                MissedDoubtBody(group_id=name, uncertainty=uncertainty, offline=list(map(str, misses.offline)))
            )
        offline.update(misses.offline)
        await asyncio.sleep(0)  # a group takes about a millisecond, and the brokers share this loop
    return MissedTotalsBody(totals=totals, uncertain=uncertain, doubts=doubts, offline=list(map(str, sorted(offline))))


def _describe_totals(
    name: str, ranges: list[MissedRange], verb: str, *, with_ranges: bool
) -> Iterator[MissedTotalBody]:
    for total in total_misses(ranges):
        yield MissedTotalBody(
            group_id=name,
            topic=total.topic,
            reason=total.reason,
            records=total.records,
            text=write_finding(Finding(total.state(name, verb))),
            ranges=list(map(_describe_range, total.ranges)) if with_ranges else None,
        )


def _describe_range(missed: MissedRange) -> MissedRangeBody:
    return MissedRangeBody(**asdict(missed), cause=missed.cause)


async def get_missed(call: ApiRequest) -> MissedBody:
    """Return the certain and the uncertain ranges of a group."""
    name = call.given["group"]
    misses = waits_of(call.cluster).misses_of_existing_group(name)
    return MissedBody(
        group=name,
        missed=list(map(_describe_range, misses.certain)),
        uncertain=list(map(_describe_range, misses.uncertain)),
        uncertainty=misses.describe_uncertainty(),
        offline=list(map(str, misses.offline)),
    )
