"""Sends requests about share-partitions to their share coordinators.

Leaders of partitions and group coordinators use it. Counterpart: PersisterStateManager,
DefaultStatePersister. KIP-932.

DIVERGENCE(share-unknown-partition): an unknown partition is an error at once.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

from minikafka.broker.coordinators.share_registry import ShareCoordinatorRegistry
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.purgatory import wait_for
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.shares.share_state_records import ShareKey, StoredShareState
from minikafka.core.shares.state_batches import StateBatch
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

_ATTEMPTS = 5
_BACKOFF_MS = 1_000
_BACKOFF_MAX_MS = 30_000
# Without this wait, the first member would wait for another attempt and another heartbeat.
_TOPIC_WAIT_MS = 5_000
_SHARE_KEY_TYPE = 2
_FIND_VERSION = 6
_BATCH_FIELDS = ("first_offset", "last_offset", "delivery_state", "delivery_count")
_BATCH_VALUES = attrgetter(*_BATCH_FIELDS)
_AGAIN = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)


class ShareSummary(NamedTuple):
    """The progress of a share-partition; offset and count are -1 if they were never set."""

    start_offset: Offset
    leader_epoch: LeaderEpoch
    complete_count: int


async def back_off(services: BrokerServices, attempt: int) -> None:
    """Wait before a retry, twice as long for each further attempt."""
    await services.purgatory.sleep(min(_BACKOFF_MS << (attempt - 1), _BACKOFF_MAX_MS))


def parse_state_batches(partition: Any) -> tuple[StateBatch, ...]:
    """Return the state batches in a partition of a request or response."""
    return tuple(StateBatch(*_BATCH_VALUES(batch)) for batch in partition.state_batches)


def state_batch_fields(batches: Iterable[StateBatch]) -> list[Shape]:
    """Return state batches for a request or response."""
    return [dict(zip(_BATCH_FIELDS, batch, strict=True)) for batch in batches]


class Persister:
    """Reads and writes the state of share-partitions, with at most five attempts each."""

    def __init__(self, services: BrokerServices, coordinators: ShareCoordinatorRegistry) -> None:
        self._coordinators = coordinators
        self._services = services

    async def initialize_state(self, key: ShareKey, state_epoch: int, start_offset: Offset = -1) -> None:
        """Create or reset the state of a share-partition.

        Raises:
            KafkaError: the error of the share coordinator, or COORDINATOR_NOT_AVAILABLE if no
                coordinator responded. The other methods raise the same.
        """
        fields = {"state_epoch": state_epoch, "start_offset": start_offset}
        await self._send_with_retries(ApiKey.INITIALIZE_SHARE_GROUP_STATE, key, fields)

    async def read_state(self, key: ShareKey, leader_epoch: LeaderEpoch) -> StoredShareState:
        """Return the state of a share-partition; this fences leaders with an older epoch."""
        fields = {"leader_epoch": leader_epoch}
        state = await self._send_with_retries(ApiKey.READ_SHARE_GROUP_STATE, key, fields)
        batches = parse_state_batches(state)
        return StoredShareState(0, state.state_epoch, leader_epoch, state.start_offset, -1, -1, batches)

    async def write_state(
        self,
        key: ShareKey,
        state_epoch: int,
        leader_epoch: LeaderEpoch,
        start_offset: Offset,
        complete_count: int,
        batches: Sequence[StateBatch],
        should_retry: Callable[[], bool] = lambda: True,
    ) -> None:
        """Store the delivery states of records.

        Args:
            complete_count: the number of finished records from the start offset on.
            should_retry: called before each further attempt; returns False after the leader has
                lost its role.
        """
        fields = {
            "state_epoch": state_epoch,
            "leader_epoch": leader_epoch,
            "start_offset": start_offset,
            "delivery_complete_count": complete_count,
            "state_batches": state_batch_fields(batches),
        }
        await self._send_with_retries(ApiKey.WRITE_SHARE_GROUP_STATE, key, fields, should_retry)

    async def read_summary(self, key: ShareKey) -> ShareSummary:
        """Return the progress of a share-partition, without a check of the leader epoch."""
        summary = await self._send_with_retries(ApiKey.READ_SHARE_GROUP_STATE_SUMMARY, key, {})
        return ShareSummary(summary.start_offset, summary.leader_epoch, summary.delivery_complete_count)

    async def delete_state(self, key: ShareKey) -> None:
        """Delete the state of a share-partition."""
        await self._send_with_retries(ApiKey.DELETE_SHARE_GROUP_STATE, key, {})

    async def _send_with_retries(
        self, api_key: ApiKey, key: ShareKey, fields: Mapping[str, Any], should_retry: Callable[[], bool] = lambda: True
    ) -> Any:
        partition = {"partition": key.partition, **fields}
        shape = {"group_id": key.group_id, "topics": [{"topic_id": key.topic_id, "partitions": [partition]}]}
        request = build_request(api_key, api_key.max, shape)
        refusal = KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        for attempt in range(_ATTEMPTS):
            if attempt:
                await back_off(self._services, attempt)
                if not should_retry():
                    break
            try:
                return await self._send_to_coordinator(api_key, key, request)
            except ChannelClosed as error:
                refusal = KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, str(error))
            except KafkaError as error:
                if error.code not in _AGAIN:
                    raise
                refusal = error
        raise refusal

    async def _send_to_coordinator(self, api_key: ApiKey, key: ShareKey, request: object) -> Any:
        services = self._services
        if self._coordinators.topic not in services.metadata.image.topics:
            await self._create_share_state_topic(key)
            deadline_ms = services.clock.monotonic_ms() + _TOPIC_WAIT_MS
            await services.metadata.wait_until(
                lambda image: self._coordinators.coordinator_of(str(key)) is not None, deadline_ms
            )
        coordinator_id = self._coordinators.coordinator_of(str(key))
        if coordinator_id is None:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        answer = await self._send(coordinator_id, api_key, api_key.max, request)
        if not answer.results:
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
        result = answer.results[0].partitions[0]
        code = ErrorCode(int(result.error_code))
        if code is not ErrorCode.NONE:
            raise KafkaError(code, result.error_message)
        return result

    async def _create_share_state_topic(self, key: ShareKey) -> None:
        """Send FindCoordinator to this broker, which creates the topic of the share state."""
        shape = {"key_type": _SHARE_KEY_TYPE, "coordinator_keys": [str(key)]}
        request = build_request(ApiKey.FIND_COORDINATOR, _FIND_VERSION, shape)
        await self._send(self._services.node_id, ApiKey.FIND_COORDINATOR, _FIND_VERSION, request)

    async def _send(self, broker_id: BrokerId, api_key: ApiKey, version: int, request: object) -> Any:
        channel = self._services.channels.to_broker(broker_id, "share-state")
        return await wait_for(channel.request(api_key, version, request))
