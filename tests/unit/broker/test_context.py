"""What a handler learns about the permissions of a client."""

from typing import Any, cast

import pytest

from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.security.session import Session

ALICE = Principal("alice")


class ReadsOnly:
    """Lets alice read topics, from one address."""

    def allows(self, principal: Principal, host: str, operation: Operation, kind: ResourceType, name: str) -> bool:
        """Return True for alice, who reads a topic."""
        read = (ALICE, "10.0.0.1", Operation.READ, ResourceType.TOPIC)
        return (principal, host, operation, kind) == read

    def allows_any_resource_of_type(
        self, principal: Principal, host: str, operation: Operation, kind: ResourceType
    ) -> bool:
        """Return the same for any topic."""
        return self.allows(principal, host, operation, kind, "")


def context_of(authorizer: Any) -> RequestContext:
    """Return the context of a request from alice."""
    broker = cast("Any", None)
    return RequestContext(broker, 0, "c", 1, 0, client_host="10.0.0.1", session=Session(ALICE), authorizer=authorizer)


def test_without_an_authorizer_everything_is_allowed() -> None:
    """The operations are those that have a meaning for the type."""
    context = context_of(None)
    assert context.is_authorized(Operation.ALTER, ResourceType.CLUSTER, "kafka-cluster")
    assert context.is_authorized_for_any_resource(Operation.WRITE, ResourceType.TOPIC)
    context.require_permission(Operation.READ, ResourceType.GROUP, "g")
    assert context.authorized_operations(ResourceType.GROUP, "g") == 0b1101_0100_1000


def test_request_context_delegates_permissions_to_the_authorizer() -> None:
    """It gets the user and the address of the client."""
    context = context_of(ReadsOnly())
    context.require_permission(Operation.READ, ResourceType.TOPIC, "t")
    assert context.is_authorized_for_any_resource(Operation.READ, ResourceType.TOPIC)
    assert not context.is_authorized_for_any_resource(Operation.WRITE, ResourceType.TOPIC)
    assert context.authorized_operations(ResourceType.TOPIC, "t") == 1 << Operation.READ


@pytest.mark.parametrize(
    ("kind", "code"),
    [
        (ResourceType.TOPIC, ErrorCode.TOPIC_AUTHORIZATION_FAILED),
        (ResourceType.GROUP, ErrorCode.GROUP_AUTHORIZATION_FAILED),
        (ResourceType.CLUSTER, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (ResourceType.TRANSACTIONAL_ID, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
        (ResourceType.DELEGATION_TOKEN, ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED),
    ],
)
def test_authorization_error_code_matches_the_resource_type(kind: ResourceType, code: ErrorCode) -> None:
    """Clients raise an exception of their own for each."""
    with pytest.raises(KafkaError) as raised:
        context_of(ReadsOnly()).require_permission(Operation.WRITE, kind, "x")
    assert raised.value.code == code
