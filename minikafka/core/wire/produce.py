"""Produce requests and responses as values, the same for all versions.

Times are milliseconds and codes are plain numbers. Records are views of the frame, not copies.
The values are in no reference cycle, so the garbage collector does not track them.
`produce_codec` encodes and decodes them. Counterpart: ProduceRequestData, ProduceResponseData.
KIP-98, KIP-467, KIP-951, KIP-890, KIP-516.
"""

from collections.abc import Sequence
from uuid import UUID

from msgspec import Struct

from minikafka.core.wire.endpoints import NodeEndpoint


class ProducePartition(Struct, gc=False):
    """The records for one partition.

    `records` is a view of the request's frame, writable if the frame is; None is null.
    """

    index: int
    records: memoryview | None


class ProduceTopic(Struct, gc=False):
    """One topic: by name up to version 12, by id from version 13 on; the other field is None."""

    name: str | None
    topic_id: UUID | None
    partitions: list[ProducePartition]


class ProduceRequest(Struct, gc=False):
    """A request; valid values of `acks` are -1, 0 and 1."""

    transactional_id: str | None
    acks: int
    timeout_ms: int
    topics: list[ProduceTopic]


class ProducePartitionResult(Struct, gc=False):
    """The result for one partition."""

    index: int
    error_code: int = 0
    base_offset: int = -1
    # Wall-clock time of the append; -1 unless message.timestamp.type is LogAppendTime.
    log_append_time_ms: int = -1
    log_start_offset: int = -1
    # (index of the record in its batch, message), version 8 on.
    record_errors: Sequence[tuple[int, str | None]] = ()
    error_message: str | None = None
    # (leader id, leader epoch), version 10 on.
    current_leader: tuple[int, int] | None = None


class ProduceTopicResult(Struct, gc=False):
    """The results of one topic; name and id as in the request."""

    name: str | None
    topic_id: UUID | None
    partitions: list[ProducePartitionResult]


class ProduceResponse(Struct, gc=False):
    """A response; `node_endpoints` has the addresses of the leaders in it (version 10 on)."""

    topics: list[ProduceTopicResult] = []
    throttle_time_ms: int = 0
    node_endpoints: Sequence[NodeEndpoint] = ()
