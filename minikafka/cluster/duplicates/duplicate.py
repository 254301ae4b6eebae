"""A record that repeats an earlier one."""

from typing import Literal, TypeAlias, override

from msgspec import Struct

from minikafka.cluster.views.partition_state import Record

DuplicateReason: TypeAlias = Literal["unknown", "unacknowledged", "slow-response", "sent-again"]


class Duplicate(Struct, frozen=True, gc=False):
    """A record that equals an earlier one.

    Args:
        record: the copy.
        first: the equal record that was written first.
        client_id: the `client.id` of the copy's producer; None if the cluster has no history of that write.
        reason: what went wrong with the previous write of this record; see `duplicate_records`.
        cause: a sentence for people, with the cure if there is one. Its wording may change in any release.
    """

    record: Record
    first: Record
    client_id: str | None
    reason: DuplicateReason
    cause: str

    @override
    def __repr__(self) -> str:
        record, first = self.record, self.first
        return (
            f"<Duplicate {record.topic}-{record.partition} offset {record.offset} "
            f"of {first.topic}-{first.partition} offset {first.offset}: {self.reason}>"
        )
