"""DescribeUserScramCredentials (api key 50).

Behaviour
    Returns the SCRAM mechanisms of the named users, or of all users, and the number of
    iterations. Any broker answers. Passwords and keys are never returned.

Versions
    0   KIP-554
"""

from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.scram_credentials import ScramUser, describe_scram_credentials
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeUserScramCredentialsRequest


def _error_response(request: DescribeUserScramCredentialsRequest, error: KafkaError, version: int) -> Shape:
    fields = error_message_response(request, error, version)
    # As in Kafka there is a result for each user, without the name.
    return {**fields, "results": [{**fields, "user": ""} for _ in request.users or ()]}


@api_handler(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, on_error=_error_response)
def handle_describe_scram_credentials(request: DescribeUserScramCredentialsRequest, context: RequestContext) -> Shape:
    """Return the credentials of users without their secrets."""
    check_permission(context, Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
    names = [user.name for user in request.users or ()]
    users = describe_scram_credentials(context.broker.image, names)
    return {
        "error_code": ErrorCode.NONE,
        "error_message": "",  # not null, as in Kafka
        "results": [_user_result(user) for user in users],
    }


def _user_result(user: ScramUser) -> Shape:
    return {
        "user": user.user,
        "error_code": user.error,
        "error_message": user.message or "",
        "credential_infos": [
            {"mechanism": mechanism, "iterations": iterations} for mechanism, iterations in user.iterations.items()
        ],
    }
