"""StreamsGroupTopologyDescriptionUpdate (api key 93).

Behaviour
    UNSUPPORTED_VERSION, which Kafka also returns if it has no plugin that stores descriptions of
    topologies. Members send a description only if a heartbeat response asks for it.

Versions
    0   descriptions of topologies (KIP-1331)

Not done
    DIVERGENCE(configs-without-effect): plugins.
"""

from minikafka.broker.apis.group_requests import require_rebalance_protocol
from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import StreamsGroupTopologyDescriptionUpdateRequest


@api_handler(ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, on_error=error_message_response)
def handle_streams_group_topology_description_update(
    request: StreamsGroupTopologyDescriptionUpdateRequest, context: RequestContext
) -> Shape:
    """Refuse the description of a topology."""
    require_rebalance_protocol(context, "streams")
    check_permission(context, Operation.READ, ResourceType.GROUP, request.group_id)
    raise KafkaError(
        ErrorCode.UNSUPPORTED_VERSION, "The broker has no streams group topology description plugin configured."
    )
