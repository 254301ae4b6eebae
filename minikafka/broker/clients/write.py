"""What the history of clients keeps of one stored batch. Times are steady."""

from msgspec import Struct

from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.log.segment import AppendInfo

type Append = tuple[TopicPartition, TopicId, AppendInfo]
"""Where one batch of a request is. The request log keeps this, because a `Write` can span several requests."""


class Write(Struct, eq=False, gc=False):
    """A batch that a leader has stored, or has recognized as an idempotent retry.

    Consecutive batches of a shared round can be one write.

    Attributes:
        end: the exclusive end of its offsets.
        epoch: the leader epoch of the stored batch. After a loss, other records have these offsets.
        connection: the id in `cluster.connections`; 0 within this process.
        stored_ms: the time of the append on the cluster's wall clock.
        sent_ms: when the request began to wait for the broker, as far as the cluster knows.
        answered_ms: when the response reached the client; None until then.
        error_code: the error in the response.
        was_held: True if a fault has delayed the request or its response.
        queued_ms: how long the request may have waited before `sent_ms`, in a paused broker or behind another request.
    """

    partition: TopicPartition
    topic_id: TopicId
    start: Offset
    end: Offset
    epoch: LeaderEpoch
    client_id: str | None
    broker: int
    connection: int
    is_idempotent: bool
    acks: int
    stored_ms: int
    sent_ms: int
    answered_ms: int | None = None
    error_code: int = 0
    was_held: bool = False
    queued_ms: int = 0
