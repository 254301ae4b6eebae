"""`MissedRange`: records that a group has passed over or can no longer read."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, TypeAlias, override

from minikafka.core.base.words import format_offsets

MissReason: TypeAlias = Literal[
    "latest",
    "new-partition",
    "expired",
    "out-of-range",
    "retention",
    "delete-records",
    "truncation",
    "recreated",
    "reset",
    "seek",
    "beyond-end",
]

_CAUSES: Mapping[MissReason, str] = {
    "latest": "the group had no committed offset, and began at the end (auto.offset.reset=latest)",
    "new-partition": "the partition was new, and the group began at its end (auto.offset.reset=latest)",
    "expired": "the group's offset had expired or was deleted, and it began at the end (auto.offset.reset=latest)",
    "out-of-range": "the group's position was no longer in the log, and it went to the end (auto.offset.reset=latest)",
    "retention": "retention deleted them before the group had committed them",
    "delete-records": "DeleteRecords deleted them before the group had committed them",
    "truncation": "the log was truncated, and they reuse offsets that the group had already passed",
    "recreated": "the topic was created again, and the group kept its position from the deleted topic",
    "reset": "the group's offset was reset past them",
    "seek": "a consumer went to a later offset, or committed one",
    "beyond-end": "a consumer had committed an offset beyond the end of the log, before they were written",
}


@dataclass(frozen=True, slots=True)
class MissedRange:
    """Consecutive records that a group has missed.

    A range never includes transaction markers, aborted records, or records that compaction has removed.
    Its `reason` is one of these:

    - `"latest"`: the group had no committed offset, and `auto.offset.reset=latest` made it start at the end.
    - `"new-partition"`: the partition was new, and the group started at its end.
    - `"expired"`: the group's offset had expired or was deleted, and the group started again at the end.
    - `"out-of-range"`: the group's position was no longer in the log, and the group went to the end.
    - `"retention"`: retention deleted the records before the group had committed them.
    - `"delete-records"`: a DeleteRecords request deleted them before the group had committed them.
    - `"truncation"`: the log lost records that the group had read, and these records reuse their offsets.
    - `"recreated"`: the topic was deleted and created again, and the group kept its former position.
    - `"beyond-end"`: a consumer had committed an offset beyond the end of the log, and the records were
      later written below that offset.
    - `"reset"`: an admin request reset the group's offset past the records.
    - `"seek"`: a consumer went to a later offset, or committed one.

    Args:
        topic: name of the topic.
        partition: number of the partition.
        start_offset: the offset of the first record.
        end_offset: the offset after the last record.
        reason: why the group has missed the records.
        was_sent: False if the brokers never sent the records to the group. If it is True, the application may
            have seen them, but no commit confirms that.
    """

    topic: str
    partition: int
    start_offset: int
    end_offset: int
    reason: MissReason
    was_sent: bool

    @property
    def cause(self) -> str:
        """The reason in words, which may change in any release."""
        return _CAUSES[self.reason]

    @override
    def __str__(self) -> str:
        return f"{self.topic}-{self.partition} ({format_offsets(self.start_offset, self.end_offset)}): {self.cause}"
