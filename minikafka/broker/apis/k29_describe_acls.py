"""DescribeAcls (api key 29).

Behaviour
    The broker returns the ACLs that the filter matches, from the metadata that it has applied. Without
    `authorizer.class.name` the error is SECURITY_DISABLED, and most clients return an empty list.
    The client needs DESCRIBE on the cluster.

Versions
    0   literal names only
    1   prefixed resource names (KIP-290)
    2   flexible
    3   ACLs of users (KIP-373)
"""

from itertools import groupby
from operator import attrgetter

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import CloseConnection, api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.acls import describe_acls
from minikafka.core.security.acl import AclFilter, PatternType
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeAclsRequest


@api_handler(ApiKey.DESCRIBE_ACLS, on_error=error_message_response)
def handle_describe_acls(request: DescribeAclsRequest, context: RequestContext) -> Shape:
    """Return the matching ACLs by resource."""
    acl_filter = AclFilter(
        request.resource_type_filter,
        request.resource_name_filter,
        field_or_default(request, "pattern_type_filter", PatternType.LITERAL),
        request.principal_filter,
        request.host_filter,
        request.operation,
        request.permission_type,
    )
    if 0 in (acl_filter.resource_type, acl_filter.pattern_type, acl_filter.operation, acl_filter.permission):
        raise CloseConnection(f"DescribeAclsRequest contains UNKNOWN elements: {acl_filter}")
    require_cluster_permission(context, Operation.DESCRIBE)
    if context.broker.authorizer is None:
        raise KafkaError(ErrorCode.SECURITY_DISABLED, "No Authorizer is configured on the broker")
    matching_acls = describe_acls(context.image, acl_filter)
    pattern = attrgetter("resource_type", "resource_name", "pattern_type")
    return {
        "error_message": "",  # not null, as in Kafka
        "resources": [
            {
                "resource_type": kind,
                "resource_name": name,
                "pattern_type": pattern_type,
                "acls": [
                    {
                        "principal": acl.principal,
                        "host": acl.host,
                        "operation": acl.operation,
                        "permission_type": acl.permission,
                    }
                    for acl in acls
                ],
            }
            for (kind, name, pattern_type), acls in groupby(matching_acls, pattern)
        ],
    }
