"""Rules of assignments and committed offsets: G2, G4, G9 (docs/maintainers/invariants.md).

The responses to all members of a generation must agree, also if several coordinators send them.
Committed offsets must be equal to the result of the committed log.
"""

import struct
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_OFFSET, ZERO_ID, TopicPartition
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.groups.records.group_records import TOPIC_ID_RELEASE, CommittedOffset
from minikafka.core.wire.primitives import FrameError, read_legacy_count, read_legacy_string
from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.definitions import has_uncommitted_start
from minikafka.sim.model.group_model import OffsetsModel
from minikafka.sim.rules.invariants import (
    GroupEvent,
    RespondingCoordinator,
    ResponseEvent,
    register_check,
    responding_coordinator,
)
from minikafka.sim.rules.subjects import Problem

_INDEX = struct.Struct(">i")


# --- generations ---------------------------------------------------------------------------


@register_check("G1", "answered", ApiKey.SYNC_GROUP)
def _record_synced_generation(answer: ResponseEvent) -> str | None:
    """Store the generation of a delivered assignment. The group must not fall below it."""
    responder = _coordinator_of_successful_sync_group(answer)
    if responder is not None:
        history = responder.offsets.group_history(answer.request.group_id)
        history.synced = max(history.synced, answer.request.generation_id)
    return None


def _coordinator_of_successful_sync_group(answer: ResponseEvent) -> RespondingCoordinator | None:
    """Return the coordinator that sends an assignment; None for any other response."""
    if answer.response["error_code"] != ErrorCode.NONE:
        return None
    return responding_coordinator(answer, answer.request.group_id)


@register_check("G2", "answered", ApiKey.SYNC_GROUP)
def _check_partitions_have_one_owner(answer: ResponseEvent) -> str | None:
    """Each member receives the assignment from the group's leader, and no partition is shared.

    The rule holds within one generation.
    """
    responder = _coordinator_of_successful_sync_group(answer)
    if responder is None:
        return None
    request = answer.request
    assignment = bytes(answer.response["assignment"])
    instance_id = field_or_default(request, "group_instance_id", None)
    member = instance_id or request.member_id
    generation = request.generation_id
    history = responder.offsets.group_history(request.group_id)
    where = f"group {request.group_id}, generation {generation}: {member}"
    if history.given.setdefault((generation, member), assignment) != assignment:
        return f"{where} receives the assignment {assignment!r} after {history.given[generation, member]!r}"
    for topic, index in assigned_partitions(assignment):
        owner = history.owners.setdefault((generation, topic, index), member)
        if owner != member:
            return f"{where} receives {topic}-{index}, which {owner} has"
    seen = responder.offsets.seen.get(request.group_id)
    if seen is None or not responder.is_latest or seen.generation != generation:
        return None
    sent = seen.sent.get((generation, request.member_id))
    if sent is not None and sent != assignment:
        return f"{where} receives the assignment {assignment!r}, but the group's leader sent {sent!r}"
    return None


def assigned_partitions(assignment: bytes) -> Iterator[tuple[str, int]]:
    """Yield the partitions of a ConsumerProtocolAssignment; none if it cannot be parsed."""
    view = memoryview(assignment)
    try:
        topics, position = read_legacy_count(view, 2)
        for _ in range(topics):
            topic, position = read_legacy_string(view, position)
            count, position = read_legacy_count(view, position)
            for _ in range(count):
                yield topic, _INDEX.unpack_from(view, position)[0]
                position += _INDEX.size
    except struct.error, IndexError, FrameError:
        return


@register_check("G9", "answered", ApiKey.JOIN_GROUP)
def _check_group_leader_receives_all_members(answer: ResponseEvent) -> str | None:
    """A generation has one leader, which receives the list of all members that joined it.

    Static members are exempt: one that rejoins gets the previous leader, whose list has its
    previous member id.
    """
    request = answer.request
    response = answer.response
    if response["error_code"] != ErrorCode.NONE:
        return None
    responder = responding_coordinator(answer, request.group_id)
    if responder is None or field_or_default(request, "group_instance_id", None) is not None:
        return None
    history = responder.offsets.group_history(request.group_id)
    label = (responder.epoch, response["generation_id"])
    where = f"group {request.group_id}, generation {label[1]}"
    leader = history.leaders.setdefault(label, response["leader"])
    if leader != response["leader"] and not _has_static_members(responder, request.group_id):
        return f"{where}: the leaders are {response['leader']} and {leader}"
    joined = history.joined.setdefault(label, {})
    joined[response["member_id"]] = None
    if response["members"]:
        history.listed[label] = tuple(member["member_id"] for member in response["members"])
    listed = history.listed.get(label)
    missing = [] if listed is None else [member_id for member_id in joined if member_id not in listed]
    if missing:
        return f"{where}: the leader receives the members {listed}, without {missing[0]}"
    return None


@register_check("G16", "answered", ApiKey.JOIN_GROUP)
def _check_subscription_change_starts_new_generation(answer: ResponseEvent) -> str | None:
    """A member with a changed subscription gets a new generation, whose leader receives it."""
    request = answer.request
    response = answer.response
    if response["error_code"] != ErrorCode.NONE:
        return None
    responder = responding_coordinator(answer, request.group_id)
    generation = response["generation_id"]
    if responder is None or not response["leader"]:  # a group of the consumer protocol has none
        return None
    [own] = {protocol.metadata for protocol in request.protocols if protocol.name == response["protocol_name"]}
    listed = [(member["member_id"], member["metadata"]) for member in response["members"]]
    known = responder.offsets.group_history(request.group_id).subscribed
    for member, metadata in ((response["member_id"], own), *listed):
        if known.setdefault((responder.epoch, generation, member), metadata) != metadata:
            return f"group {request.group_id}: {member} has two subscriptions in generation {generation}"
    return None


def _has_static_members(responder: RespondingCoordinator, group_id: str) -> bool:
    seen = responder.offsets.seen.get(group_id)
    return seen is None or any(member.instance_id is not None for member in seen.members.values())


# --- offsets -------------------------------------------------------------------------------


@register_check("G4", "coordinated")
def _check_new_coordinator_loads_committed_offsets(event: GroupEvent) -> Problem | None:
    """A new coordinator has loaded exactly the offsets of the committed log."""
    if not event.first or not event.latest or has_uncommitted_start(event.groups.partition):
        return None
    loaded = event.groups.coordinator.all_offsets()
    true = event.offsets.last_committed_offsets()
    if loaded == true:
        return None
    label = next(key for key in (*true, *loaded) if loaded.get(key) != true.get(key))
    return Problem(
        f"broker {event.broker} starts to coordinate {label} with {loaded.get(label)}, "
        f"but {true.get(label)} is committed",
        label[1],
        broker=event.broker,
        group=label[0],
    )


@register_check("G4", "coordinated")
def _check_only_committed_offsets_are_visible(event: GroupEvent) -> Problem | None:
    """The offsets that a coordinator would return now are in the committed log."""
    if not event.latest or event.decision is None or not event.decision.records:
        return None
    coordinator = event.groups.coordinator
    broker = event.model.brokers.get(event.broker)
    release = NEWEST_RELEASE if broker is None else broker.config.release
    ids = [group.group_id for group in coordinator.classic_groups()]
    for group_id in (*ids, *coordinator.table.consumers, *coordinator.table.streams):
        for partition, value in coordinator.committed_offsets_of(group_id).items():
            if _drop_topic_id_if_not_stored(value, release) not in event.offsets.commits.get((group_id, partition), ()):
                return Problem(
                    f"broker {event.broker} returns {value} for {group_id}, {partition}",
                    partition,
                    broker=event.broker,
                    group=group_id,
                )
    return None


def _drop_topic_id_if_not_stored(value: CommittedOffset, release: str) -> CommittedOffset:
    """Return an offset as the log has it: older formats of the record have no topic id."""
    has_topic_id = value.expire_timestamp_ms < 0 and release >= TOPIC_ID_RELEASE
    return value if has_topic_id else replace(value, topic_id=ZERO_ID)


@register_check("G4", "coordinated")
def _check_responses_wait_for_commit(event: GroupEvent) -> str | None:
    """A successful response waits until the log is committed up to its decision."""
    answer = event.answer
    log = event.groups.partition.log
    if answer is None or not answer.done or log.high_watermark >= log.log_end_offset:
        return None
    try:
        answer.result()
    except KafkaError:
        return None
    return (
        f"broker {event.broker} responds although {log.partition} is written up to "
        f"{log.log_end_offset} and committed only up to {log.high_watermark}"
    )


@register_check("G4", "answered", ApiKey.OFFSET_COMMIT)
def _check_acknowledged_offsets_are_committed(answer: ResponseEvent) -> Problem | None:
    """An offset that OffsetCommit acknowledges is in the committed log."""
    request = answer.request
    responder = responding_coordinator(answer, request.group_id)
    if responder is None:
        return None
    for asked, topic in zip(request.topics, answer.response["topics"], strict=True):
        name = getattr(asked, "name", None)
        if name is None:
            name = answer.model.topic_ids.get(asked.topic_id, "")
        for wanted, result in zip(asked.partitions, topic["partitions"], strict=True):
            if result["error_code"] != ErrorCode.NONE:
                continue
            label = (request.group_id, TopicPartition(name, wanted.partition_index))
            shown = (wanted.committed_offset, wanted.committed_metadata or "")
            if not _record_seen_offset_if_valid(responder.offsets, label, shown, ordered=responder.is_latest):
                return Problem(
                    f"{label}: the commit of {shown} was acknowledged but is not committed",
                    label[1],
                    broker=answer.broker.node_id,
                    group=label[0],
                )
    return None


@register_check("G4", "answered", ApiKey.OFFSET_FETCH)
def _check_offset_fetch_returns_last_commit(answer: ResponseEvent) -> Problem | None:
    """OffsetFetch returns a committed offset, not older than any returned or acknowledged one.

    A deposed coordinator may still return an older committed offset. So may a new one until its
    high watermark has caught up, as in Kafka.
    """
    for group_id, topics in _offset_fetch_groups(answer):
        responder = responding_coordinator(answer, group_id)
        if responder is None:
            continue
        is_current = responder.is_latest and not _serves_before_commit(answer, group_id)
        for topic in topics:
            name = topic.get("name") or answer.model.topic_ids.get(topic["topic_id"], "")
            for partition in topic["partitions"]:
                if partition["error_code"] != ErrorCode.NONE:
                    continue
                label = (group_id, TopicPartition(name, partition["partition_index"]))
                shown = (partition["committed_offset"], partition["metadata"] or "")
                if not _record_seen_offset_if_valid(responder.offsets, label, shown, ordered=is_current):
                    return Problem(
                        f"{label}: broker {answer.broker.node_id} returns {shown}, but the last commits "
                        f"were {responder.offsets.commits.get(label, [])[-3:]}",
                        label[1],
                        broker=answer.broker.node_id,
                        group=label[0],
                    )
    return None


def _serves_before_commit(answer: ResponseEvent, group_id: str) -> bool:
    partition = answer.broker.replicas.partition((OFFSETS_TOPIC, answer.model.offsets_partition_of(group_id)))
    return partition is not None and has_uncommitted_start(partition)


def _offset_fetch_groups(answer: ResponseEvent) -> Iterator[tuple[str, Sequence[Mapping[str, Any]]]]:
    """Yield each group of an OffsetFetch response with its topics."""
    response = answer.response
    if "groups" not in response:
        yield answer.request.group_id, response["topics"]
        return
    for group in response["groups"]:
        yield group["group_id"], group["topics"]


def _record_seen_offset_if_valid(
    offsets: OffsetsModel, label: tuple[str, TopicPartition], shown: tuple[int, str], *, ordered: bool
) -> bool:
    """Store that a client has seen an offset; return False if it is uncommitted or too old.

    If the same value was committed more than once, the earliest commit that is not too old
    counts.
    """
    commits = offsets.commits.get(label, [])
    least = offsets.shown.get(label, -1)
    matches = [index for index, value in enumerate(commits) if _offset_and_metadata(value) == shown]
    if shown[0] == NO_OFFSET:
        matches.insert(0, -1)
    fitting = [index for index in matches if index >= least]
    if fitting:
        offsets.shown[label] = fitting[0]
    return bool(fitting) or (bool(matches) and not ordered)


def _offset_and_metadata(value: CommittedOffset | None) -> tuple[int, str]:
    return (NO_OFFSET, "") if value is None else (value.offset, value.metadata)
