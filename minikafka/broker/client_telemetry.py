"""The metrics subscriptions of clients, and the metrics that clients have pushed.

Pure: time, metadata and the random generator are arguments. Counterpart:
org.apache.kafka.server.ClientMetricsManager. KIP-714.
"""

import random
import uuid
from collections import OrderedDict, deque
from collections.abc import Mapping

from msgspec import Struct
from msgspec.structs import replace

from minikafka.broker.requests.client_metric import PushedMetrics
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.base.seeds import random_id
from minikafka.core.config.client_metrics import parse_match_patterns, resolve_client_metrics_config
from minikafka.core.records.batch import crc32c
from minikafka.core.records.compressors import Codec, decompress

INSTANCES_MAX = 16_384
"""The limit of stored client instances; the least recently active one is dropped first."""

PUSHES_MAX = 1_000
PUSHED_BYTES_MAX = 64 * 1024 * 1024
"""The limits of `pushed`; the oldest push is dropped first."""

_INTERVAL_MS = 300_000
_ALL = "*"
_RESERVED = (uuid.UUID(int=0), uuid.UUID(int=1))
# After these errors a client asks for its subscription at once.
_ASK_AGAIN = (ErrorCode.UNKNOWN_SUBSCRIPTION_ID, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)


class ClientIdentity(Struct, frozen=True):
    """The client of a request, as the patterns of a subscription match it."""

    connection_id: int
    client_id: str | None = None
    software_name: str | None = None
    software_version: str | None = None
    address: str | None = None
    port: int = 0


class ClientSubscription(Struct):
    """The subscription of one client instance, and the times of its last requests."""

    instance_id: uuid.UUID
    subscription_id: int
    metrics: tuple[str, ...]
    interval_ms: int
    version: int
    last_get_ms: int | None = None
    last_push_ms: int | None = None
    terminating: bool = False
    error: ErrorCode = ErrorCode.NONE


class ClientTelemetry:
    """The client instances of one broker, and their metrics.

    Attributes:
        pushed: the newest metrics, newest last.
    """

    def __init__(self, node_id: int, payload_bytes_max: int, rng: random.Random) -> None:
        self._node_id = node_id
        self._payload_bytes_max = payload_bytes_max
        self._chance = rng
        self._instances: OrderedDict[uuid.UUID, ClientSubscription] = OrderedDict()
        self._of_connections: dict[int, uuid.UUID] = {}
        self._configs: Mapping[str, Mapping[str, str]] = {}
        self._version = 0
        self._pushed_bytes = 0
        self.pushed: deque[PushedMetrics] = deque()

    def set_subscription_configs(self, configs: Mapping[str, Mapping[str, str]]) -> None:
        """Apply the configs of all subscriptions, by name; clients get the changes."""
        if configs != self._configs:
            self._configs = configs
            self._version += 1

    def on_disconnect(self, connection_id: int) -> None:
        """Forget the client of a closed connection, so that it may subscribe again at once."""
        instance_id = self._of_connections.pop(connection_id, None)
        if instance_id is not None:
            self._instances.pop(instance_id, None)

    def get_subscription(
        self, instance_id: uuid.UUID | None, client: ClientIdentity, now_ms: int
    ) -> ClientSubscription:
        """Return a client's subscription; a client without an instance id gets a new id.

        Raises:
            KafkaError: THROTTLING_QUOTA_EXCEEDED if the client asks again too soon.
        """
        subscription = self._get_or_create_instance(instance_id or random_id(self._chance), client)
        times = [time for time in (subscription.last_get_ms, subscription.last_push_ms) if time is not None]
        if times and now_ms - max(times) < subscription.interval_ms:
            if subscription.error not in _ASK_AGAIN:
                raise KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
        else:
            subscription.last_get_ms = now_ms
        subscription.error = ErrorCode.NONE
        return subscription

    def accept_pushed_metrics(
        self, metrics: PushedMetrics, compression: int, subscription_id: int, client: ClientIdentity, now_ms: int
    ) -> None:
        """Store the metrics that a client pushes.

        Args:
            metrics: the push, with the payload as the client sent it, compressed.
            compression: number of the codec.
            subscription_id: the id from the client's `ClientSubscription`.
            client: the sender.
            now_ms: monotonic milliseconds.

        Raises:
            KafkaError: INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, UNKNOWN_SUBSCRIPTION_ID,
                UNSUPPORTED_COMPRESSION_TYPE, TELEMETRY_TOO_LARGE or INVALID_RECORD.
        """
        if metrics.client_instance_id in _RESERVED:
            raise KafkaError(ErrorCode.INVALID_REQUEST)
        subscription = self._get_or_create_instance(metrics.client_instance_id, client)
        try:
            self._validate_push(subscription, metrics, compression, subscription_id, now_ms)
            if metrics.payload:
                self._store_metrics(metrics, compression)
        except KafkaError as error:
            subscription.error = error.code
            raise
        finally:
            subscription.terminating = metrics.terminating
        subscription.error = ErrorCode.NONE

    def _validate_push(
        self,
        subscription: ClientSubscription,
        metrics: PushedMetrics,
        compression: int,
        subscription_id: int,
        now_ms: int,
    ) -> None:
        if subscription.terminating:
            raise KafkaError(ErrorCode.INVALID_REQUEST)
        last_get = subscription.last_get_ms
        last_push = subscription.last_push_ms
        due = last_push is None or now_ms - last_push >= subscription.interval_ms
        if due or (last_get is not None and last_push is not None and last_get > last_push):
            subscription.last_push_ms = now_ms
        elif not metrics.terminating:
            raise KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
        if subscription_id != subscription.subscription_id:
            raise KafkaError(ErrorCode.UNKNOWN_SUBSCRIPTION_ID)
        if compression not in Codec.__members__.values():
            raise KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
        if len(metrics.payload) > self._payload_bytes_max:
            raise KafkaError(ErrorCode.TELEMETRY_TOO_LARGE)

    def _store_metrics(self, metrics: PushedMetrics, compression: int) -> None:
        try:
            codec = Codec(compression)
            limit = self._payload_bytes_max
            payload = bytes(decompress(codec, metrics.payload, limit))
        except KafkaError as error:
            raise KafkaError(ErrorCode.INVALID_RECORD) from error
        self.pushed.append(replace(metrics, payload=payload))
        self._pushed_bytes += len(payload)
        while len(self.pushed) > PUSHES_MAX or self._pushed_bytes > PUSHED_BYTES_MAX:
            self._pushed_bytes -= len(self.pushed.popleft().payload)

    def _get_or_create_instance(self, instance_id: uuid.UUID, client: ClientIdentity) -> ClientSubscription:
        """Return an instance's subscription; compute it again if the configs have changed."""
        subscription = self._instances.get(instance_id)
        if subscription is None or subscription.version != self._version:
            subscription = self._build_subscription(instance_id, client)
            self._instances[instance_id] = subscription
            self._of_connections[client.connection_id] = instance_id
        self._instances.move_to_end(instance_id)
        if len(self._instances) > INSTANCES_MAX:
            self._instances.popitem(last=False)
        return subscription

    def _build_subscription(self, instance_id: uuid.UUID, client: ClientIdentity) -> ClientSubscription:
        """Merge the subscriptions that match a client."""
        metrics: dict[str, None] = {}
        interval_ms = _INTERVAL_MS
        for overrides in self._configs.values():
            values = resolve_client_metrics_config(overrides)
            wanted = values["metrics"]
            pause = values["interval.ms"]
            assert isinstance(wanted, tuple)
            assert isinstance(pause, int)
            if _matches_client(values["match"], instance_id, client):
                metrics |= dict.fromkeys(wanted)
                interval_ms = min(interval_ms, pause)
        names = (_ALL,) if _ALL in metrics else tuple(metrics)
        text = f"{sorted(names)}{interval_ms}{instance_id}"
        number = crc32c(memoryview(text.encode()))
        return ClientSubscription(
            instance_id, number - (1 << 32) if number >> 31 else number, names, interval_ms, self._version
        )


def _matches_client(match: object, instance_id: uuid.UUID, client: ClientIdentity) -> bool:
    patterns = parse_match_patterns(match if isinstance(match, tuple) else ())
    attributes = {
        "client_instance_id": format_base64_uuid(instance_id),
        "client_id": client.client_id,
        "client_software_name": client.software_name,
        "client_software_version": client.software_version,
        "client_source_address": client.address,
        "client_source_port": str(client.port),
    }
    return all(
        attributes[name] is not None and pattern.matches(attributes[name] or "") for name, pattern in patterns.items()
    )
