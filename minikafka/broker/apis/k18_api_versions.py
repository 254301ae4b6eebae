"""ApiVersions (api key 18).

Behaviour
    Returns the versions of all APIs and the levels of all features. They are those of the
    emulated release in `core/wire/releases.py`, as far as minikafka serves them.
    From version 3 on, a malformed client software name or version is INVALID_REQUEST with an
    empty list.
    A request in an unknown version gets a response in version 0: UNSUPPORTED_VERSION and the
    versions of this API, so that the client can retry (`unsupported_version_response`, which the
    dispatcher calls).

Versions
    0   keys and ranges
    1   throttle time
    3   client software name and version, features (KIP-511, KIP-584)
    4   supported features whose lowest version is 0 are included (KAFKA-17011)
    5   the client can name the cluster and the broker that it means to reach; any other broker
        returns REBOOTSTRAP_REQUIRED (KIP-1242)

Not done
    DIVERGENCE(features): some levels have no effect.
"""

import re
from functools import lru_cache
from typing import Any

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.wire.releases import Release, get_release
from minikafka.core.wire.shapes import Shape, build_response, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ApiVersionsRequest

# The valid form of a client software name and version (KIP-511).
_SOFTWARE = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?")


@api_handler(ApiKey.API_VERSIONS, on_error=error_code_response)
def handle_api_versions(request: ApiVersionsRequest, context: RequestContext) -> Any:
    """Return the advertised versions of all APIs."""
    if context.api_version >= 3 and not (
        _SOFTWARE.fullmatch(request.client_software_name) and _SOFTWARE.fullmatch(request.client_software_version)
    ):
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    _check_intended_broker(request, context)
    if context.api_version >= 3 and context.connection_id:
        # Client metrics subscriptions can match it (KIP-714).
        context.broker.client_software[context.connection_id] = (
            request.client_software_name,
            request.client_software_version,
        )
    image = context.broker.image
    release = image.static_config.release
    levels = tuple((name, image.feature_level(name)) for name in get_release(release).features)
    # In Kafka the epoch is the offset of the last applied metadata record, inclusive. A broker
    # with ZooKeeper has none.
    epoch = image.offset - 1 if levels else 0
    return _cached_response(release, context.api_version, epoch, levels, bool(image.client_metrics_configs))


def _check_intended_broker(request: ApiVersionsRequest, context: RequestContext) -> None:
    """Raise KafkaError if the request names another broker, or only one of the two ids."""
    cluster_id = field_or_default(request, "cluster_id", None)
    node_id = field_or_default(request, "node_id", -1)
    if cluster_id is None and node_id == -1:
        return
    if cluster_id is None or node_id == -1:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    if (cluster_id, node_id) != (context.broker.cluster_id, context.broker.node_id):
        raise KafkaError(ErrorCode.REBOOTSTRAP_REQUIRED)


@lru_cache(maxsize=16)
def _cached_response(
    release: str, version: int, epoch: Offset, levels: tuple[tuple[str, int], ...], telemetry: bool
) -> Any:
    """Return the response entity, cached because it is long and every connection requests it."""
    emulated = get_release(release)
    shape = {
        "error_code": ErrorCode.NONE,
        "api_keys": [
            _version_range(*api_range) for api_range in (emulated.with_telemetry if telemetry else emulated.listed)
        ],
        "finalized_features_epoch": epoch,
        "supported_features": [
            {"name": name, "min_version": feature.lowest, "max_version": feature.highest}
            for name, feature in emulated.features.items()
            # KAFKA-17492: older clients fail on a lowest version of 0.
            if feature.lowest or version >= 4
        ],
        "finalized_features": [
            {"name": name, "min_version_level": level, "max_version_level": level} for name, level in levels if level
        ],
    }
    return build_response(ApiKey.API_VERSIONS, version, shape)


def unsupported_version_response(release: Release) -> Shape:
    """Return the version 0 response to an ApiVersions request in an unknown version."""
    served = release.served[ApiKey.API_VERSIONS]
    return {
        "error_code": ErrorCode.UNSUPPORTED_VERSION,
        "api_keys": [_version_range(ApiKey.API_VERSIONS, served[0], served[-1])],
    }


def _version_range(key: int, lowest: int, highest: int) -> Shape:
    return {"api_key": key, "min_version": lowest, "max_version": highest}
