"""Fetch requests and responses as values, the same for all versions.

Times are milliseconds and codes are plain numbers. A response has stored batches, whose bytes
are sent unchanged. `fetch_codec` and `fetch_response_codec` encode and decode them.
Counterpart: FetchRequestData, FetchResponseData. KIP-74, KIP-98, KIP-227, KIP-320, KIP-392,
KIP-516, KIP-595, KIP-903, KIP-951.
"""

from collections.abc import Sequence
from typing import Protocol
from uuid import UUID

from msgspec import Struct

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.endpoints import NodeEndpoint

# `FetchPartition.high_watermark` of a fetcher that does not send its own (KIP-1166).
HIGH_WATERMARK_UNSUPPORTED = 2**63 - 1

FINAL_EPOCH = -1
"""The epoch that ends a session."""
INITIAL_EPOCH = 0
"""The epoch that starts a session."""


def next_session_epoch(epoch: int) -> int:
    """Return the session epoch after `epoch`; 1 follows the largest (KIP-227).

    >>> next_session_epoch(0), next_session_epoch(2**31 - 1)
    (1, 1)
    """
    return 1 if epoch >= 2**31 - 1 else epoch + 1


class HasView(Protocol):
    """An object with bytes to send: a stored record batch."""

    @property
    def view(self) -> memoryview | bytes:
        """The bytes to send."""
        ...


class FetchPartition(Struct):
    """The request for one partition. `fetch_offset` is inclusive."""

    index: int
    current_leader_epoch: int = -1
    fetch_offset: int = 0
    # Epoch of the fetcher's last record, version 12 on (KIP-595).
    last_fetched_epoch: int = -1
    # Of a follower; -1 from a consumer. Version 5 on.
    log_start_offset: int = -1
    max_bytes: int = 0
    # Version 17 on (KIP-853).
    replica_directory_id: UUID = ZERO_ID
    # The follower's own, version 18 on (KIP-1166).
    high_watermark: int = HIGH_WATERMARK_UNSUPPORTED


class FetchTopic(Struct):
    """One topic: by name up to version 12, by id from version 13 on; the other field is None."""

    name: str | None
    topic_id: UUID | None
    partitions: list[FetchPartition]


class ForgottenTopic(Struct):
    """Partitions to remove from a fetch session (KIP-227); name and id as in `FetchTopic`."""

    name: str | None
    topic_id: UUID | None
    partitions: list[int]


class FetchRequest(Struct):
    """A request; `replica_id` is a follower's broker id, or -1 for a consumer."""

    replica_id: int = -1
    replica_epoch: int = -1
    max_wait_ms: int = 0
    min_bytes: int = 0
    max_bytes: int = 2**31 - 1
    # 0 reads uncommitted, 1 reads committed.
    isolation_level: int = 0
    session_id: int = 0
    session_epoch: int = -1
    topics: list[FetchTopic] = []
    forgotten: list[ForgottenTopic] = []
    rack_id: str = ""
    cluster_id: str | None = None


class FetchPartitionResponse(Struct):
    """The response for one partition. All end offsets are exclusive."""

    index: int
    error_code: int = 0
    high_watermark: int = -1
    last_stable_offset: int = -1
    log_start_offset: int = -1
    # (producer id, first offset), sorted by first offset; None is null.
    aborted_transactions: list[tuple[int, int]] | None = None
    preferred_read_replica: int = -1
    # Invariant: size == sum of the sizes of the views in `batches`.
    batches: Sequence[HasView] = ()
    size: int = 0
    # The records as received. Sent if there are no batches; None is sent as empty.
    records: memoryview | None = None
    # (epoch, end offset), version 12 on (KIP-595).
    diverging_epoch: tuple[int, int] | None = None
    # (leader id, leader epoch), version 12 on.
    current_leader: tuple[int, int] | None = None
    # (end offset, epoch), version 12 on (KIP-630).
    snapshot_id: tuple[int, int] | None = None


class FetchTopicResponse(Struct):
    """The partitions of one topic; name and id as in the request."""

    name: str | None
    topic_id: UUID | None
    partitions: list[FetchPartitionResponse]


class FetchResponse(Struct):
    """A response; `node_endpoints` has the addresses of the leaders in it (version 16 on)."""

    throttle_time_ms: int = 0
    error_code: int = 0
    session_id: int = 0
    topics: list[FetchTopicResponse] = []
    node_endpoints: Sequence[NodeEndpoint] = ()
