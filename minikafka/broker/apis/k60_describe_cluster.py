"""DescribeCluster (api key 60).

Behaviour
    Returns the live brokers, sorted by id, and one of them as controller; any broker forwards
    requests to the active controller. Addresses are those of the listener that the client uses,
    and brokers without this listener are left out. Only the endpoint type for brokers is accepted.

Versions
    0   brokers, controller, authorized operations of the cluster if requested (KIP-700)
    1   endpoint type (KIP-919)
    2   also fenced brokers, if requested (KIP-1073)
"""

from minikafka.broker.apis.permissions import authorized_cluster_operations
from minikafka.broker.apis.registry import api_handler, error_fields, error_message_response
from minikafka.broker.apis.topic_shapes import advertised_controller
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image import BrokerImage
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeClusterRequest

_BROKERS = 1
_CONTROLLERS = 2


@api_handler(ApiKey.DESCRIBE_CLUSTER, on_error=error_message_response)
def handle_describe_cluster(request: DescribeClusterRequest, context: RequestContext) -> Shape:
    """Return the brokers of the cluster."""
    _check_endpoint_type(field_or_default(request, "endpoint_type", _BROKERS))
    image = context.broker.metadata.image_for_clients
    brokers = image.alive_brokers()
    if field_or_default(request, "include_fenced_brokers", False):
        brokers = [broker for _, broker in sorted(image.brokers.items())]
    addresses = image.broker_addresses(context.listener)
    is_requested = request.include_cluster_authorized_operations
    return {
        **error_fields(None),
        "endpoint_type": _BROKERS,
        "cluster_id": context.broker.cluster_id,
        "controller_id": advertised_controller(image, context.broker.metadata.controller_id),
        "brokers": [
            _describe_broker(broker, addresses[broker.broker_id]) for broker in brokers if broker.broker_id in addresses
        ],
        "cluster_authorized_operations": authorized_cluster_operations(context, is_requested=is_requested),
    }


def _describe_broker(broker: BrokerImage, address: tuple[str, int]) -> Shape:
    return {
        "broker_id": broker.broker_id,
        "host": address[0],
        "port": address[1],
        "rack": broker.rack,
        "is_fenced": broker.fenced,
    }


def _check_endpoint_type(endpoint_type: int) -> None:
    if endpoint_type == _CONTROLLERS:
        raise KafkaError(
            ErrorCode.MISMATCHED_ENDPOINT_TYPE,
            "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER",
        )
    if endpoint_type != _BROKERS:
        raise KafkaError(ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, f"Unsupported endpoint type {endpoint_type}")
