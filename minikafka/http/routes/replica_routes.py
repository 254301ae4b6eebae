"""Handlers that show the log of each replica of a partition, and single records of these logs.

They read the brokers' memory and disks, because Kafka's protocol shows neither the records above the
high watermark nor a broker that is down. They work only when they are asked, and end no race.
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

from minikafka.broker.net.http.errors import NOT_FOUND, UNAVAILABLE, HttpError
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.overview import broker_condition
from minikafka.cluster.replica_logs import LogUnknown, ReplicaLog, batches_between
from minikafka.cluster.views import divergence
from minikafka.cluster.views.disk_log import DiskLog
from minikafka.cluster.views.partition_state import ReplicaState
from minikafka.cluster.waits.partition_groups import committed_offsets_in
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import LogTruncated
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import decode_record_keys, decode_records_in_chunks
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.http.route import ApiRequest
from minikafka.http.routes.partition_records import describe_record

DISK_STEPS_MAX = 500
"""One request reads disks for about half a second. The next one continues there."""
MARKER_SEARCH_BATCHES_MAX = 1_000
"""How far beyond the listed offsets a request looks for the end of their transactions."""
_RECORDS_AT_ONCE = 250
_TRANSACTION_STATES = {"commit": "committed", "abort": "aborted"}


async def get_replicas(call: ApiRequest) -> dict[str, Any]:
    """Return the logs of all replicas of a partition, as they are at one moment."""
    brokers = brokers_of(call.cluster)
    name = TopicPartition(call.given["topic"], call.given["partition"])
    image, logs, problems = await _find_logs(call, name)
    open_logs = {broker: log for broker, log in logs.items() if not isinstance(log, DiskLog)}
    state = brokers.logs.partition_state(*name, image.topics[name.topic].partitions[name.partition], open_logs)
    winner = divergence.unclean_election_winner(image, name)
    # The disk of a leader that has just failed is unreliable: its successor may have more.
    reference = open_logs.get(state.leader) if winner is None else logs.get(winner)
    truncations = divergence.latest_truncations(brokers.events.events, name)
    detail = _detailed_offsets(call.given, logs, truncations)
    replicas = []
    for broker in state.replicas:
        log = None
        if broker in logs:
            log = _describe_log(brokers, logs[broker], state.replica_states.get(broker), reference)
            try:
                log["entries"] = list(_entries(logs[broker], detail))
            except (KafkaError, OSError) as error:
                problems[broker] = f"its records cannot be read: {error}"
        replicas.append(
            {
                "broker": broker,
                "state": broker_condition(brokers.view, broker),
                "log": log,
                "problem": problems.get(broker),
                "truncation": _describe_truncation(truncations[broker]) if broker in truncations else None,
            }
        )
    leading = state.replica_states.get(state.leader)
    groups, has_all_groups = committed_offsets_in(brokers.logs, image, name)
    return {
        "leader": state.leader,
        "leader_epoch": state.leader_epoch,
        "isr": sorted(state.isr),
        "elr": list(state.elr),
        "min_insync_replicas": image.topic_config(name.topic).min_insync_replicas,
        "last_stable_offset": None if leading is None else leading.last_stable_offset,
        "detail": _span(detail.start, detail.stop),
        "replicas": replicas,
        "unclean_election": None if winner is None else _describe_election(brokers, winner, state.replicas, logs),
        "groups": [{"group_id": group, "committed_offset": offset} for group, offset in groups.items()],
        "has_all_groups": has_all_groups,
    }


async def get_replica_record(call: ApiRequest) -> dict[str, Any]:
    """Return the record that one replica has at an offset."""
    name = TopicPartition(call.given["topic"], call.given["partition"])
    broker = call.given["broker"]
    offset = call.given["offset"]
    _, logs, problems = await _find_logs(call, name)
    if broker in problems:
        message = f"the log of broker {broker} is unknown, because {problems[broker]}; try again"
        raise HttpError(UNAVAILABLE, ErrorCode.REPLICA_NOT_AVAILABLE, message)
    log = logs.get(broker)
    batch = None
    if log is not None and offset >= log.log_start_offset:
        batch = next(batches_between(log, offset, offset + 1), None)
    if batch is not None:
        for records in decode_records_in_chunks(batch, _RECORDS_AT_ONCE):
            for record in (record for record in records if record.offset == offset):
                found = describe_record(record) | {"leader_epoch": batch.leader_epoch, "content": _content_of(batch)}
                if call.given["decode"] and not batch.is_control:
                    found |= (
                        await call.server.schemas.decode_records([record], dates_as_text=call.given["dates_as_text"])
                    )[0]
                return found
            await asyncio.sleep(0)
    message = f"broker {broker} has no record at offset {offset} of {name}; the route of all replicas shows its log"
    raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)


async def _find_logs(
    call: ApiRequest, name: TopicPartition
) -> tuple[MetadataImage, dict[int, ReplicaLog], dict[int, str]]:
    """Return the metadata, the known logs, and why the others are unknown, all of one moment."""
    steps = 0
    while True:
        image = _image_with(brokers_of(call.cluster), name)
        topic = image.topics[name.topic]
        logs = {}
        problems = {}
        is_reading = False
        for broker in topic.partitions[name.partition].replicas:
            try:
                log = call.server.replica_logs.find(broker, name, topic.topic_id)
            except LogUnknown as error:
                problems[broker] = str(error)
                continue
            if log is None:
                problems[broker] = "its disk is still being read"
                is_reading = True
                steps += 1
            else:
                logs[broker] = log
        if not is_reading or steps >= DISK_STEPS_MAX:
            return image, logs, problems
        await asyncio.sleep(0)


def _image_with(brokers: Brokers, name: TopicPartition) -> MetadataImage:
    """Return the newest metadata, even if all brokers are down; raise KafkaError if it lacks the partition."""
    try:
        brokers.view.partition_image(*name)
    except KafkaError as error:
        last = brokers.view.commits.newest_image()
        if error.code != ErrorCode.BROKER_NOT_AVAILABLE or last is None or last.partition(name) is None:
            raise
        return last
    return brokers.view.image()


def _detailed_offsets(
    query: Mapping[str, Any], logs: Mapping[int, ReplicaLog], truncations: Mapping[int, LogTruncated]
) -> range:
    """Return the requested offsets, or else the end of the logs with some of what they have lost."""
    limit: int = query["limit"]
    first = query["offset"]
    if first is None:
        end = max((log.log_end_offset for log in logs.values()), default=0)
        lost_end = max((event.end_offset for event in truncations.values()), default=0)
        end = max(end, min(lost_end, end + limit // 2))
        first = max(min((log.log_start_offset for log in logs.values()), default=0), end - limit)
    return range(first, min(first + limit, 2**63 - 1))


def _describe_log(
    brokers: Brokers, log: ReplicaLog, state: ReplicaState | None, reference: ReplicaLog | None
) -> dict[str, Any]:
    diverging_offset = None
    if reference is not None and reference is not log:
        diverging_offset = divergence.first_diverging_offset(log, reference)
    starts = log.epochs.entries
    ends = [*(start for _, start in starts[1:]), log.log_end_offset]
    return {
        "source": "disk" if isinstance(log, DiskLog) else "broker",
        "log_start_offset": log.log_start_offset,
        "log_end_offset": log.log_end_offset,
        "high_watermark": (state or log).high_watermark,
        "committed_end_offset": brokers.view.committed_end(log),
        "diverging_offset": diverging_offset,
        "epochs": [
            {"leader_epoch": epoch, "start_offset": start, "end_offset": end}
            for (epoch, start), end in zip(starts, ends, strict=False)
            if start < end
        ],
        "entries": None,
    }


def _entries(log: ReplicaLog, detail: range) -> Iterator[dict[str, Any]]:
    start = max(detail.start, log.log_start_offset)
    batches = list(batches_between(log, start, detail.stop))
    transactions = _transaction_states(log, batches)
    for batch in batches:
        offsets = list(range(max(start, batch.base_offset), min(detail.stop, batch.next_offset)))
        if batch.record_count < batch.next_offset - batch.base_offset:  # compaction has removed some
            kept = {offset for _, offset, _, _ in decode_record_keys(batch)}
            offsets = [offset for offset in offsets if offset in kept]
        for offset in offsets:
            yield {
                "offset": offset,
                "leader_epoch": batch.leader_epoch,
                "content": _content_of(batch),
                "transaction": transactions.get(batch.base_offset),
            }


def _transaction_states(log: ReplicaLog, shown: Sequence[Batch]) -> dict[Offset, str]:
    """Return the state of each transactional batch, by its base offset. The producer's next marker decides."""
    if not shown:
        return {}
    later = batches_between(log, shown[-1].next_offset, log.log_end_offset)
    states: dict[Offset, str] = {}
    undecided: dict[ProducerId, list[Offset]] = {}
    rest = "open"
    for count, batch in enumerate(chain(shown, later), 1):
        content = _content_of(batch)
        if content in _TRANSACTION_STATES:
            states |= dict.fromkeys(undecided.pop(batch.producer_id, ()), _TRANSACTION_STATES[content])
        elif content == "record" and batch.is_transactional and count <= len(shown):
            undecided.setdefault(batch.producer_id, []).append(batch.base_offset)
        if count >= len(shown) and not undecided:
            break
        if count > len(shown) + MARKER_SEARCH_BATCHES_MAX:
            rest = "unknown"
            break
    return states | dict.fromkeys(chain.from_iterable(undecided.values()), rest)


def _content_of(batch: Batch) -> str:
    if not batch.is_control:
        return "record"
    marker = decode_marker(batch)
    return "control" if marker is None else "commit" if marker.committed else "abort"


def _describe_truncation(event: LogTruncated) -> dict[str, Any]:
    return {
        **_span(event.start_offset, event.end_offset),
        "reason": event.reason,
        "committed_count": event.committed_count,
        "time_ms": event.time_ms,
        "text": event.detail(),
    }


def _describe_election(
    brokers: Brokers, winner: int, replicas: tuple[int, ...], logs: Mapping[int, ReplicaLog]
) -> dict[str, Any]:
    if winner not in logs:
        return {"leader": winner, "lost": None}
    commits = brokers.view.commits
    log = logs[winner]
    # The last process of a broker also knows the committed records that its disk has lost since.
    latest = [commits.latest_log(broker, log) or logs.get(broker) for broker in replicas]
    if None in latest:
        return {"leader": winner, "lost": None}
    lost = divergence.committed_offsets_missing_from(log, list(filter(None, latest)), commits)
    return {"leader": winner, "lost": [_span(start, end) for start, end in lost]}


def _span(start: Offset, end: Offset) -> dict[str, Any]:
    return {"start_offset": start, "end_offset": end}
