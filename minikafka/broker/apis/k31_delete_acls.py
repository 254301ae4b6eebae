"""DeleteAcls (api key 31).

Behaviour
    The active controller deletes the ACLs that at least one filter matches; other brokers forward
    the request. The result of each filter has its ACLs. Without `authorizer.class.name` each filter
    gets SECURITY_DISABLED. The client needs ALTER on the cluster.

Versions
    0   literal names only
    1   prefixed resource names (KIP-290)
    2   flexible
    3   ACLs of users (KIP-373)
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.acls import AclDeletion, delete_acls
from minikafka.core.security.acl import AclFilter, PatternType
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteAclsRequest


def _error_response(request: DeleteAclsRequest, error: KafkaError, version: int) -> Shape:
    refused = _filter_result(AclDeletion((), error.code, error.message))
    return {"filter_results": [refused] * len(request.filters)}


def _filter_result(deletion: AclDeletion) -> Shape:
    return {
        "error_code": deletion.error,
        "error_message": deletion.message,
        "matching_acls": [
            {
                **error_fields(None),
                "resource_type": acl.resource_type,
                "resource_name": acl.resource_name,
                "pattern_type": acl.pattern_type,
                "principal": acl.principal,
                "host": acl.host,
                "operation": acl.operation,
                "permission_type": acl.permission,
            }
            for acl in deletion.deleted
        ],
    }


@api_handler(ApiKey.DELETE_ACLS, controller=True, on_error=_error_response)
async def handle_delete_acls(request: DeleteAclsRequest, context: RequestContext) -> Shape:
    """Delete ACLs; return a result for each filter."""
    require_cluster_permission(context, Operation.ALTER)
    if context.broker.authorizer is None:
        raise KafkaError(ErrorCode.SECURITY_DISABLED, "No Authorizer is configured.")
    filters = tuple(
        AclFilter(
            int(acl_filter.resource_type_filter),
            acl_filter.resource_name_filter,
            field_or_default(acl_filter, "pattern_type_filter", PatternType.LITERAL),
            acl_filter.principal_filter,
            acl_filter.host_filter,
            int(acl_filter.operation),
            int(acl_filter.permission_type),
        )
        for acl_filter in request.filters
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: delete_acls(controller.image, filters)
    )
    return {"filter_results": [_filter_result(result) for result in results]}
