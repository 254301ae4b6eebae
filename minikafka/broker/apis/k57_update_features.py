"""UpdateFeatures (api key 57).

Behaviour
    The active controller changes the levels of features, all or none; other brokers forward the
    request. ApiVersions then returns the new levels. A lower level has to be requested as a
    downgrade. metadata.version cannot go below a level that added records to the metadata log.

Versions
    0   upgrades only: like Kafka, ignore the flag that allows downgrades (KIP-584)
    1   the type of the upgrade, and a dry run (KIP-778)
    2   the response has no result for each feature (KIP-1022)

Not done
    DIVERGENCE(features): some levels have no effect.
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata import features
from minikafka.core.metadata.features import FeatureUpdate, UpgradeType
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import UpdateFeaturesRequest


@api_handler(ApiKey.UPDATE_FEATURES, controller=True, on_error=error_message_response)
async def handle_update_features(request: UpdateFeaturesRequest, context: RequestContext) -> Shape:
    """Change the levels of features."""
    require_cluster_permission(context, Operation.ALTER)
    updates = [
        FeatureUpdate(update.feature, update.max_version_level, _upgrade_type(update))
        for update in request.feature_updates
    ]
    validate_only = field_or_default(request, "validate_only", False)
    await context.broker.quorum.run_controller_operation(
        lambda controller, _: features.update_features(controller.image, updates, validate_only=validate_only)
    )
    done = {"error_code": ErrorCode.NONE, "error_message": "NONE"}
    results = [{"feature": update.feature, **done} for update in request.feature_updates]
    return {"error_code": ErrorCode.NONE, "error_message": None, "results": results}


def _upgrade_type(update: UpdateFeaturesRequest.FeatureUpdateKey) -> UpgradeType:
    code = field_or_default(update, "upgrade_type", UpgradeType.UPGRADE)
    return UpgradeType(code) if code in UpgradeType.__members__.values() else UpgradeType.UNKNOWN
