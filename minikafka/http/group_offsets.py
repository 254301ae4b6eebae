"""Resets the offsets of a group, as `kafka-consumer-groups.sh --reset-offsets` does."""

from __future__ import annotations

from typing import Any

from minikafka.broker.net.http.errors import CONFLICT, HttpError, bad_request
from minikafka.cluster.client.errors import check
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import counted
from minikafka.core.wire.versions import ApiKey
from minikafka.http.coordinator_queries import ask_broker
from minikafka.http.partition_reader import PartitionReader
from minikafka.http.routes import Call
from minikafka.http.structs import OffsetResetBody
from minikafka.http.views import partitions_of

_OFFSET_COMMIT_VERSION = 8


async def reset_offsets(call: Call) -> dict[str, Any]:
    """Commit new offsets for a group without members; return them with the previous ones."""
    body: OffsetResetBody = call.body
    cluster = call.cluster
    numbers = partitions_of(cluster, body.topic, body.partition)
    group = cluster.group(body.group)
    if group.kind == "share":
        raise bad_request("a share group has no committed offsets; use kafka-share-groups.sh")
    if group.members:
        members = counted(len(group.members), "member")
        message = f"the group {body.group!a} has {members}; stop its consumers first"
        raise HttpError(CONFLICT, ErrorCode.NON_EMPTY_GROUP, message)
    committed, moved = group.committed, []
    for number in numbers:
        place = TopicPartition(body.topic, number)
        reader = PartitionReader(cluster, place, "read_uncommitted")
        previous = committed.get(place)
        offset = await _new_offset(body, reader, previous)
        moved.append({"partition": number, "previous_offset": previous, "offset": offset})
    if not body.dry_run:
        await _commit(call, moved)
    return {"offsets": moved}


async def _new_offset(
    body: OffsetResetBody, reader: PartitionReader, previous: int | None
) -> int:
    """Return the new offset; one outside of the log becomes its start or its end."""
    start, end = await reader.span()
    offset = start if body.to == "earliest" else body.value
    if body.to == "timestamp":
        offset = await reader.offset_at(body.value or 0)
    elif body.to == "shift":
        if previous is None:
            raise bad_request(f"the group has no offset in {reader.place} to shift; choose one")
        offset = previous + (body.value or 0)
    return end if offset is None else min(max(offset, start), end)


async def _commit(call: Call, moved: list[dict[str, Any]]) -> None:
    body = call.body
    partitions = [
        {
            "partition_index": each["partition"],
            "committed_offset": each["offset"],
            "committed_leader_epoch": -1,
            "committed_metadata": "",
        }
        for each in moved
    ]
    shape = {
        "group_id": body.group,
        "generation_id_or_member_epoch": -1,
        "member_id": "",
        "topics": [{"name": body.topic, "partitions": partitions}],
    }
    coordinator = await call.cluster.coordinator(group=body.group)
    key, version = ApiKey.OFFSET_COMMIT, _OFFSET_COMMIT_VERSION
    answer = await ask_broker(call.cluster, coordinator, key, version, shape)
    for each in answer.topics[0].partitions:
        check(each.error_code)
