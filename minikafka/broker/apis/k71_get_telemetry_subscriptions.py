"""GetTelemetrySubscriptions (api key 71).

Behaviour
    Returns the metrics that the client is to push, and the interval: the union of the client
    metrics subscriptions that match it. A client without an instance id gets one. A client that
    asks again before its interval has passed gets THROTTLING_QUOTA_EXCEEDED.
    ApiVersions lists this API while there is a subscription. A Kafka broker lists it if it has a
    plugin for these metrics.

Versions
    0   KIP-714
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.telemetry_clients import client_identity
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.records.compressors import Codec
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import GetTelemetrySubscriptionsRequest

_CODECS = (Codec.ZSTD, Codec.LZ4, Codec.GZIP, Codec.SNAPPY)


@api_handler(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, on_error=error_code_response)
def handle_get_telemetry_subscriptions(request: GetTelemetrySubscriptionsRequest, context: RequestContext) -> Shape:
    """Return the client's metrics subscription."""
    broker = context.broker
    telemetry = broker.telemetry
    telemetry.set_subscription_configs(broker.image.client_metrics_configs)
    subscription = telemetry.get_subscription(
        request.client_instance_id, client_identity(context), broker.clock.monotonic_ms()
    )
    return {
        "error_code": ErrorCode.NONE,
        "client_instance_id": subscription.instance_id,
        "subscription_id": subscription.subscription_id,
        "accepted_compression_types": _CODECS,
        "push_interval": subscription.interval_ms,
        "telemetry_max_bytes": broker.config.get_int("telemetry.max.bytes"),
        "delta_temporality": True,
        "requested_metrics": subscription.metrics,
    }
