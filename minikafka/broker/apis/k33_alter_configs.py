"""AlterConfigs (api key 33).

Behaviour
    Sets all configs of topics, brokers, groups and client metrics subscriptions at once: a config
    that the request does not name gets its default. See `config_changes.py`.

Versions
    0   KIP-133
    2   flexible

Not done
    DIVERGENCE(alter-configs-twice): a resource that is named twice is INVALID_REQUEST.
"""

from minikafka.broker.apis.config_changes import configs_error_response, handle_config_change_request
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterConfigsRequest


@api_handler(ApiKey.ALTER_CONFIGS, on_error=configs_error_response)
async def handle_alter_configs(request: AlterConfigsRequest, context: RequestContext) -> Shape:
    """Replace the configs of each resource; return a result for each."""
    return await handle_config_change_request(request, context, ApiKey.ALTER_CONFIGS)
