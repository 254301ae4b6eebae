"""IncrementalAlterConfigs (api key 44).

Behaviour
    Changes single configs of topics, brokers, groups and client metrics subscriptions, and the
    levels of a broker's loggers. See `config_changes.py`.

Versions
    0   set, delete, append, subtract (KIP-339)
    1   flexible
"""

from minikafka.broker.apis.config_changes import configs_error_response, handle_config_change_request
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import IncrementalAlterConfigsRequest


@api_handler(ApiKey.INCREMENTAL_ALTER_CONFIGS, on_error=configs_error_response)
async def handle_incremental_alter_configs(request: IncrementalAlterConfigsRequest, context: RequestContext) -> Shape:
    """Change configs; return a result for each resource."""
    return await handle_config_change_request(request, context, ApiKey.INCREMENTAL_ALTER_CONFIGS)
