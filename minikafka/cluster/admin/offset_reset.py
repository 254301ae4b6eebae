"""Resets the offsets of a group, as `kafka-consumer-groups.sh --reset-offsets` does."""

from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple

from minikafka.cluster.client.admin_client import EARLIEST, LATEST, AdminClient
from minikafka.cluster.waits.group_view import Group
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count


class ResetTarget(NamedTuple):
    """The position to which a group is reset.

    Args:
        value: the offset, the milliseconds since 1970, or the number of offsets to add.
    """

    kind: Literal["earliest", "latest", "offset", "timestamp", "shift"]
    value: int = 0


class LogPosition(NamedTuple):
    """The place of a `ResetTarget` in one partition.

    Args:
        wanted: can be outside the log; None for a time after the last record.
        start, end: the log start offset and the high watermark.
    """

    wanted: int | None
    start: int
    end: int

    @property
    def offset(self) -> int:
        """The nearest offset within the log."""
        return self.end if self.wanted is None else min(max(self.wanted, self.start), self.end)


async def plan_offset_reset(
    admin: AdminClient, group: Group, topic: str, partitions: Sequence[int], target: ResetTarget
) -> dict[TopicPartition, LogPosition]:
    """Return the positions whose offsets are to be committed.

    Raises:
        KafkaError: NON_EMPTY_GROUP; INVALID_REQUEST for a share group, or if there is no offset
            to shift.
    """
    if group.kind == "share":
        message = "a share group has no committed offsets; use kafka-share-groups.sh"
        raise KafkaError(ErrorCode.INVALID_REQUEST, message)
    if group.members:
        members = format_count(len(group.members), "member")
        message = f"the group {group.name!a} has {members}; stop its consumers first"
        raise KafkaError(ErrorCode.NON_EMPTY_GROUP, message)
    if target.kind != "shift":
        return await find_log_positions(admin, topic, partitions, target)
    at_end = await find_log_positions(admin, topic, partitions, ResetTarget("latest"))
    return {
        partition: position._replace(wanted=_committed_offset(group, *partition) + target.value)
        for partition, position in at_end.items()
    }


def refuse_offset_beyond_all_ends(target: ResetTarget, positions: Mapping[TopicPartition, LogPosition]) -> None:
    """Raise OFFSET_OUT_OF_RANGE for an offset that no partition has reached; it would skip all unread records."""
    end = max(position.end for position in positions.values())
    if target.kind == "offset" and target.value > end:
        raise KafkaError(
            ErrorCode.OFFSET_OUT_OF_RANGE,
            f"offset {target.value} is beyond the end of each partition, and the highest end is {end}; "
            "choose a lower offset or a time, or latest to skip all records",
        )


async def find_log_positions(
    admin: AdminClient, topic: str, partitions: Sequence[int], target: ResetTarget
) -> dict[TopicPartition, LogPosition]:
    """Return the place of a target in each partition. The target must not be a shift."""
    starts = await admin.list_offsets(topic, partitions, EARLIEST)
    ends = await admin.list_offsets(topic, partitions, LATEST)
    match target.kind:
        case "earliest":
            wanted = starts
        case "latest":
            wanted = ends
        case "timestamp":
            at_time = await admin.list_offsets(topic, partitions, target.value)
            wanted = {number: offset for number, offset in at_time.items() if offset >= 0}
        case _:
            wanted = dict.fromkeys(partitions, target.value)
    return {
        TopicPartition(topic, number): LogPosition(wanted.get(number), start, ends[number])
        for number, start in sorted(starts.items())
    }


def _committed_offset(group: Group, topic: str, partition: int) -> int:
    offset = group.offsets.get(TopicPartition(topic, partition))
    if offset is None or offset.committed is None:
        message = f"the group has no offset in {topic}-{partition} to shift; choose one"
        raise KafkaError(ErrorCode.INVALID_REQUEST, message)
    return offset.committed
