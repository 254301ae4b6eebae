"""PushTelemetry (api key 72).

Behaviour
    Stores the metrics of a client; `cluster.client_metrics()` returns them. The client needs
    the id of its subscription, and sends at most once per interval.

Versions
    0   KIP-714
"""

import uuid

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.telemetry_clients import client_identity
from minikafka.broker.context import RequestContext
from minikafka.broker.requests.client_metric import PushedMetrics
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import PushTelemetryRequest


@api_handler(ApiKey.PUSH_TELEMETRY, on_error=error_code_response)
def handle_push_telemetry(request: PushTelemetryRequest, context: RequestContext) -> Shape:
    """Keep the metrics of a client."""
    broker = context.broker
    telemetry = broker.telemetry
    telemetry.set_subscription_configs(broker.image.client_metrics_configs)
    metrics = PushedMetrics(
        broker.node_id,
        context.client_id,
        request.client_instance_id or uuid.UUID(int=0),
        broker.clock.wall_ms(),
        request.terminating,
        bytes(request.metrics or b""),
    )
    telemetry.accept_pushed_metrics(
        metrics,
        request.compression_type,
        request.subscription_id,
        client_identity(context),
        broker.clock.monotonic_ms(),
    )
    return {"error_code": ErrorCode.NONE}
