"""ApiVersions 5 and UnregisterController 0."""

from __future__ import annotations

from typing import Any

from kio.schema.api_versions.v4.request import ApiVersionsRequest
from kio.schema.api_versions.v4.response import ApiVersionsResponse

from minikafka.core.wire.later.message_classes import Message, null

MESSAGES: dict[int, tuple[Any, Any]] = {
    # A client can name the broker that it means to reach (KIP-1242).
    18: (
        Message(18, 5, is_request=True).like(
            ApiVersionsRequest, cluster_id=null("string"), node_id=("int32", -1)
        ),
        ApiVersionsResponse,
    ),
    94: (
        Message(94, 0, is_request=True).body(
            "UnregisterControllerRequest", controller_id="int32"
        ),
        Message(94, 0, is_request=False).body(
            "UnregisterControllerResponse",
            throttle_time="timedelta_i32",
            error_code="error_code",
            error_message=null("string"),
        ),
    ),
}
"""The classes of request and response by API key."""
