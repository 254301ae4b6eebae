"""Handlers that reset and delete groups, empty topics, and add partitions."""

from typing import Any

from minikafka.cluster.admin.offset_reset import (
    LogPosition,
    ResetTarget,
    plan_offset_reset,
    refuse_offset_beyond_all_ends,
)
from minikafka.cluster.internals import admin_of, brokers_of, waits_of
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.http.route import ApiRequest
from minikafka.http.routes.actions import translate_cluster_errors
from minikafka.http.routes.views import partition_indexes_of
from minikafka.http.structs import OffsetResetBody

_RETRY_S = 10.0
"""Long enough for a failover, and below the time limit of a handler."""


async def reset_offsets(call: ApiRequest) -> dict[str, Any]:
    """Commit new offsets for a group without members; return them with the previous ones."""
    body: OffsetResetBody = call.body
    admin = admin_of(call.cluster, _RETRY_S)
    numbers = partition_indexes_of(call.cluster, body.topic, body.partition)
    if body.offsets is not None:
        numbers = [partition_indexes_of(call.cluster, body.topic, new.partition)[0] for new in body.offsets]
    await waits_of(call.cluster).catch_up.wait_for_leaders(body.topic, numbers[0] if len(numbers) == 1 else None)
    group = call.cluster.group(body.group)
    previous = group.committed
    target = ResetTarget("latest" if body.to == "offsets" else body.to, body.value or 0)
    positions = await plan_offset_reset(admin, group, body.topic, numbers, target)
    refuse_offset_beyond_all_ends(target, positions)
    if body.offsets is None:
        offsets = {partition: position.offset for partition, position in positions.items()}
    else:
        offsets = {TopicPartition(body.topic, new.partition): new.offset for new in body.offsets}
        _refuse_offsets_outside_logs(offsets, positions)
    if not body.dry_run:
        await admin.commit_offsets(body.group, offsets)
    return {
        "offsets": [
            {"partition": partition.partition, "previous_offset": previous.get(partition), "offset": offset}
            for partition, offset in offsets.items()
        ]
    }


def _refuse_offsets_outside_logs(
    offsets: dict[TopicPartition, int], positions: dict[TopicPartition, LogPosition]
) -> None:
    """Raise OFFSET_OUT_OF_RANGE instead of moving an offset, because the caller has asked for exactly this one."""
    for partition, offset in offsets.items():
        _, start, end = positions[partition]
        if not start <= offset <= end:
            raise KafkaError(
                ErrorCode.OFFSET_OUT_OF_RANGE,
                f"offset {offset} is outside the log of {partition.topic}-{partition.partition}, "
                f"which now starts at {start} and ends at {end}; choose the offsets again",
            )


async def delete_group(call: ApiRequest) -> dict[str, Any]:
    """Delete a group without members, and its offsets."""
    await admin_of(call.cluster, _RETRY_S).delete_group(call.body.group)
    return {}


async def delete_all_records(call: ApiRequest) -> dict[str, Any]:
    """Delete all records of a topic."""
    await admin_of(call.cluster, _RETRY_S).delete_all_records(call.given["topic"])
    return {}


async def add_partitions(call: ApiRequest) -> dict[str, Any]:
    """Add partitions to a topic; return when the metadata has them."""
    name = call.given["topic"]
    await admin_of(call.cluster).add_partitions(name, call.body.partitions)

    def has_new_partitions(image: MetadataImage) -> bool:
        topic = image.topics.get(name)
        return topic is None or len(topic.partitions) >= call.body.partitions

    view = brokers_of(call.cluster).view
    with translate_cluster_errors(call):
        await call.cluster.wait_until(
            lambda: all(map(has_new_partitions, view.metadata_of_reachable_brokers())), _RETRY_S
        )
    return {}
