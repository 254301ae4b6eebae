"""A record that repeats an earlier one, and the words for its cause."""

from typing import Literal, TypeAlias, override

from msgspec import Struct

from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode
lazy from minikafka.broker.clients.write import Write
lazy from minikafka.broker.clients.writes import Trouble

DuplicateReason: TypeAlias = Literal["unknown", "unacknowledged", "slow-response", "sent-again"]

UNKNOWN_CAUSE = "the cluster has no history of the earlier write, so the cause is unknown"
SENT_AGAIN_CAUSE = (
    "the brokers saw nothing wrong with the earlier write; the application has written an equal record, "
    "on purpose or because it has processed its input twice"
)
_WAIT = "wait for the result of a write, instead of sending it again after a timeout or an error"
_IDEMPOTENCE = "set enable.idempotence=true, or let the consumers drop repeats if the client lacks that"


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


def describe_cause(write: Write, trouble: Trouble) -> str:
    """Return what went wrong with a write whose records came again, and the cure."""
    if trouble == "slow-response":
        problem = "its response was slow"
    elif write.error_code in (ErrorCode.NONE, ErrorCode.NETWORK_EXCEPTION):
        problem = "it was not acknowledged, because its response was lost"
    else:
        problem = f"it was not acknowledged, because its response was {ErrorCode(write.error_code).name}"
    if write.is_idempotent:
        cure = f"The application may have resent it: {_WAIT}"
    elif trouble == "slow-response":
        cure = f"The application may have resent it: {_WAIT}. If the client has retried by itself, {_IDEMPOTENCE}"
    else:
        cure = f"The producer is not idempotent: {_IDEMPOTENCE}. Leave the retries to the client"
    return f"a write was stored and then sent again; {problem}. {cure}"
