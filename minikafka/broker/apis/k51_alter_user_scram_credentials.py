"""AlterUserScramCredentials (api key 51).

Behaviour
    The active controller stores and deletes SCRAM credentials; other brokers forward the request.
    Each user succeeds or fails on its own, and can have one change per request.

Versions
    0   KIP-554
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import KafkaError
from minikafka.core.metadata.scram_credentials import (
    AlterScramCredentials,
    ScramDeletion,
    ScramUpsertion,
    ScramUser,
    alter_scram_credentials,
)
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterUserScramCredentialsRequest


def _error_response(request: AlterUserScramCredentialsRequest, error: KafkaError, version: int) -> Shape:
    users = dict.fromkeys(change.name for change in request.deletions + request.upsertions)
    return {"results": [_user_result(ScramUser(user, error.code, error.message)) for user in users]}


@api_handler(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, controller=True, on_error=_error_response)
async def handle_alter_scram_credentials(request: AlterUserScramCredentialsRequest, context: RequestContext) -> Shape:
    """Change SCRAM credentials; return a result for each user."""
    require_cluster_permission(context, Operation.ALTER)
    command = AlterScramCredentials(
        tuple(ScramDeletion(deletion.name, deletion.mechanism) for deletion in request.deletions),
        tuple(
            ScramUpsertion(
                upsertion.name,
                upsertion.mechanism,
                upsertion.iterations,
                bytes(upsertion.salt),
                bytes(upsertion.salted_password),
            )
            for upsertion in request.upsertions
        ),
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: alter_scram_credentials(controller.image, command)
    )
    return {"results": [_user_result(result) for result in results]}


def _user_result(user: ScramUser) -> Shape:
    return {"user": user.user, "error_code": user.error, "error_message": user.message}
