"""CreateAcls (api key 30).

Behaviour
    The active controller creates the ACLs; other brokers forward the request. Each ACL succeeds or
    fails on its own. Without `authorizer.class.name` each gets SECURITY_DISABLED. The client needs
    ALTER on the cluster.

Versions
    0   literal names only
    1   prefixed resource names (KIP-290)
    2   flexible
    3   ACLs of users (KIP-373)
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.acls import create_acls
from minikafka.core.security.acl import Acl, PatternType
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import CreateAclsRequest


def _error_response(request: CreateAclsRequest, error: KafkaError, version: int) -> Shape:
    return {"results": [_creation_result(error)] * len(request.creations)}


def _creation_result(error: KafkaError | None) -> Shape:
    if error is None:
        return {"error_code": ErrorCode.NONE, "error_message": ""}  # not null, as in Kafka
    return {"error_code": error.code, "error_message": error.message}


@api_handler(ApiKey.CREATE_ACLS, controller=True, on_error=_error_response)
async def handle_create_acls(request: CreateAclsRequest, context: RequestContext) -> Shape:
    """Create ACLs; return a result for each."""
    require_cluster_permission(context, Operation.ALTER)
    if context.broker.authorizer is None:
        raise KafkaError(ErrorCode.SECURITY_DISABLED, "No Authorizer is configured.")
    acls = tuple(
        Acl(
            int(creation.resource_type),
            creation.resource_name,
            field_or_default(creation, "resource_pattern_type", PatternType.LITERAL),
            creation.principal,
            creation.host,
            int(creation.operation),
            int(creation.permission_type),
        )
        for creation in request.creations
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: create_acls(controller.image, acls)
    )
    return {"results": [_creation_result(result) for result in results]}
