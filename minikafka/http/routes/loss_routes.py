"""The route that lists the lost records with their causes."""

import asyncio
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated

from msgspec import Meta

from minikafka.core.base.event_reasons import LossReason
from minikafka.http.struct_parts import (
    FETCH_BYTES_MAX,
    RECORDS_MAX,
    Count,
    Fields,
    Id,
    Name,
    RecordBody,
    openapi_description,
)
lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.internals import brokers_of
lazy from minikafka.cluster.losses.lost_batches import Loss
lazy from minikafka.cluster.losses.lost_records import describe_unknown
lazy from minikafka.cluster.losses.replay_plan import ReplayPlan, fill_plan
lazy from minikafka.cluster.views.partition_state import Record
lazy from minikafka.http.route import ApiRequest
lazy from minikafka.http.routes.partition_records import describe_record

_RECORDS_AT_ONCE = 1_000
"""The number of records in one step of a response, which takes a few milliseconds."""


class LossesQuery(Fields):
    """Selects losses, and a page of their records."""

    topic: Annotated[Name | None, openapi_description("The default is all topics but the internal ones.")] = None
    skip: Annotated[Count, openapi_description("Leave out so many of the first records.")] = 0
    limit: Annotated[int, Meta(ge=0, le=RECORDS_MAX), openapi_description("The most records of all losses.")] = 10_000


class CommittedBody(Fields):
    """A group that had committed past lost records."""

    group: str
    count: Annotated[Count, openapi_description("Number of these records.")]


class LossBody(Fields):
    """The records that one election has cost a partition, for one reason."""

    topic: str
    partition: Id
    start_offset: Count
    end_offset: Annotated[Count, openapi_description("Offset after the last lost record.")]
    count: Annotated[Count, openapi_description("Number of lost records.")]
    reason: LossReason
    cause: Annotated[str, openapi_description("The reason in words.")]
    setting: Annotated[str | None, openapi_description("What would have prevented the loss; null if nothing.")]
    text: Annotated[str, openapi_description("All of the above as one sentence.")]
    not_kept: Annotated[Count, openapi_description("Number of records whose content is unknown.")]
    committed_by: Annotated[list[CommittedBody], openapi_description("The commits at the moment of the loss.")]
    records: Annotated[list[RecordBody], openapi_description("Those on this page, with their former offsets.")]


class ReplayBody(Fields):
    """How to write a topic's lost records again. An index counts the records of all pages, from 0."""

    count: Annotated[Count, openapi_description("Number of records to write.")]
    superseded: Annotated[list[Count], openapi_description("Leave out these indexes: their keys have newer records.")]
    keyless: Annotated[list[Count], openapi_description("Leave out these indexes: the topic now requires keys.")]
    compression: Annotated[str, openapi_description("The codec with which each record fits the topic.")]
    configs: Annotated[dict[str, str], openapi_description("The topic configs to set first.")]
    below_min_isr: Annotated[list[str], openapi_description("The partitions that need another in-sync replica first.")]


class LossesBody(Fields):
    """What the cluster has lost since its start."""

    losses: list[LossBody]
    doubts: Annotated[list[str], openapi_description("The partitions whose losses are not final, and why.")]
    problem: Annotated[str | None, openapi_description("The doubts that can never be settled; null if none.")]
    next_skip: Annotated[Count | None, openapi_description("The `skip` of the next page; null after the last.")]
    replay: Annotated[ReplayBody | None, openapi_description("Only on the first page of one topic with losses.")]


async def get_losses(call: ApiRequest) -> LossesBody:
    """Return all losses of one topic or of all, with one page of their records."""
    brokers = brokers_of(call.cluster)
    report = brokers.losses.report(call.given["topic"])
    bodies = [_describe_loss(loss) for loss in report.losses]
    skip, limit = call.given["skip"], call.given["limit"]
    has_replay = call.given["topic"] is not None and bool(report.losses) and not skip
    replay = await _describe_replay(brokers, report.losses) if has_replay else None
    count = size = 0
    for index, record in _records_after(report.losses, skip) if limit else ():
        bodies[index].records.append(RecordBody(**describe_record(record)))
        count += 1
        size += sum(len(part or b"") for part in (record.key, record.value, *(value for _, value in record.headers)))
        if count == limit or size >= FETCH_BYTES_MAX:
            break
        if count % _RECORDS_AT_ONCE == 0:
            await asyncio.sleep(0)
    kept = sum(body.count - body.not_kept for body in bodies)
    return LossesBody(
        losses=bodies,
        doubts=[f"{partition} {reason}" for partition, reason in (report.unsettled | report.unknown).items()],
        problem=describe_unknown(report.unknown) if report.unknown else None,
        next_skip=skip + count if skip + count < kept else None,
        replay=replay,
    )


async def _describe_replay(brokers: Brokers, losses: Sequence[Loss]) -> ReplayBody:
    plan = ReplayPlan()
    image = brokers.view.commits.newest_image()
    assert image is not None
    for _ in fill_plan(plan, brokers.losses, image, losses, brokers.hosting.clock.wall_ms()):
        await asyncio.sleep(0)
    return ReplayBody(
        count=plan.count,
        superseded=plan.superseded,
        keyless=plan.keyless,
        compression=plan.codec.name.lower(),
        configs={name: str(value) for name, value in plan.configs.items()},
        below_min_isr=list(map(str, plan.below_min_isr)),
    )


def _describe_loss(loss: Loss) -> LossBody:
    event = loss.event
    counts: Counter[str] = Counter()
    for lost in loss.batches:
        for group, end in lost.commits.items():
            counts[group] += lost.count_below(end)
    committed = [CommittedBody(group, count) for group, count in sorted(counts.items()) if count]
    span = event.start_offset, event.end_offset, event.count
    return LossBody(
        *loss.partition, *span, event.reason, event.cause(), event.setting, str(event), loss.not_kept, committed, []
    )


def _records_after(losses: Iterable[Loss], skip: int) -> Iterator[tuple[int, Record]]:
    """Yield the index of its loss with each kept record. Skipped batches are not decoded."""
    for index, loss in enumerate(losses):
        for batch in loss.batches:
            count = 0 if batch.batch is None else batch.record_count
            if skip < count:
                yield from ((index, record) for record in batch.records(loss.partition)[skip:])
            skip = max(0, skip - count)
