"""The first request to a coordinator that has just been named gets NOT_COORDINATOR.

Kafka creates the coordinators' topic at the first FindCoordinator request. It names the leader of a
partition as soon as its metadata shows one, which is before that broker has taken the role.
"""

from collections.abc import Callable
from typing import Any, override

from minikafka.broker.races.race import HOLD_MS, Race
from minikafka.broker.requests.request_parts import resources_named_in
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext

_GROUP = 0
_TRANSACTION = 1
_KEY_TYPES = {
    ApiKey.JOIN_GROUP: _GROUP,
    ApiKey.CONSUMER_GROUP_HEARTBEAT: _GROUP,
    ApiKey.SHARE_GROUP_HEARTBEAT: _GROUP,
    ApiKey.STREAMS_GROUP_HEARTBEAT: _GROUP,
    ApiKey.OFFSET_FETCH: _GROUP,
    ApiKey.OFFSET_COMMIT: _GROUP,
    ApiKey.TXN_OFFSET_COMMIT: _GROUP,
    ApiKey.OFFSET_DELETE: _GROUP,
    ApiKey.DESCRIBE_GROUPS: _GROUP,
    ApiKey.CONSUMER_GROUP_DESCRIBE: _GROUP,
    ApiKey.INIT_PRODUCER_ID: _TRANSACTION,
}
"""The kind of coordinator for each request with which a client can begin."""


class CoordinatorRace(Race):
    """Refuses one request after the topic of a kind of coordinators has been created."""

    reason = "coordinator"

    def __init__(self, now_ms: Callable[[], int]) -> None:
        super().__init__(now_ms)
        self._deadlines_ms: dict[int, int] = {}  # by key type

    @override
    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Note a request that creates the topic; refuse the first request to one of its coordinators."""
        broker = context.broker
        if key == ApiKey.FIND_COORDINATOR:
            key_type = field_or_default(request, "key_type", _GROUP)
            registry = broker.groups if key_type == _GROUP else broker.transactions
            if key_type in (_GROUP, _TRANSACTION) and registry.topic not in broker.image.topics:
                self._deadlines_ms[key_type] = self._now_ms() + HOLD_MS
            return
        key_type = _KEY_TYPES.get(key)
        if key_type not in self._deadlines_ms or (key_type == _TRANSACTION and request.transactional_id is None):
            return
        is_in_time = self._now_ms() < self._deadlines_ms.pop(key_type)
        # Every client repeats JoinGroup, and librdkafka waits three seconds before that.
        if is_in_time and key != ApiKey.JOIN_GROUP:
            group = next((part.group for part in resources_named_in(request)), None)
            self._record_loss(key, context, "NOT_COORDINATOR, although the broker had just been named", group=group)
            raise KafkaError(ErrorCode.NOT_COORDINATOR)

    @override
    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Start the time limit again when a client learns its coordinator."""
        if key == ApiKey.FIND_COORDINATOR:
            key_type = field_or_default(request, "key_type", _GROUP)
            if self._now_ms() < self._deadlines_ms.get(key_type, 0):
                self._deadlines_ms[key_type] = self._now_ms() + HOLD_MS
