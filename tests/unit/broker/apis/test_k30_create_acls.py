"""The three requests for ACLs, with and without the permission to send them."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.principal import Principal
from minikafka.core.security.session import Session
from tests.support.broker_stub import BrokerStub, code
from tests.support.drawn_acls import CONFIG

DESCRIBE, CREATE, DELETE = 29, 30, 31
ANY, TOPIC, LITERAL, READ, ALLOW = 1, 2, 3, 3, 3
READER = {
    "resource_type": TOPIC,
    "resource_name": "orders",
    "resource_pattern_type": LITERAL,
    "principal": "User:alice",
    "host": "*",
    "operation": READ,
    "permission_type": ALLOW,
}
EVERYTHING = {
    "resource_type_filter": ANY,
    "resource_name_filter": None,
    "pattern_type_filter": ANY,
    "principal_filter": None,
    "host_filter": None,
    "operation": ANY,
    "permission_type": ANY,
}


def stub_of(user: str) -> BrokerStub:
    """Return a broker whose next requests come from a user; admin may do everything."""
    stub = BrokerStub(config={**CONFIG, "super.users": "User:admin"})
    stub.session = Session(Principal(user))
    return stub


async def request_all(stub: BrokerStub) -> tuple[Any, Any, Any]:
    """Create an ACL, describe all and delete all; return the three results."""
    created = await stub.ask(CREATE, 3, creations=[READER])
    described = await stub.ask(DESCRIBE, 3, **EVERYTHING)
    deleted = await stub.ask(DELETE, 3, filters=[EVERYTHING])
    stub.close()
    return created.results[0], described, deleted.filter_results[0]


async def test_admin_creates_describes_and_deletes_acls() -> None:
    created, described, deleted = await request_all(stub_of("admin"))
    assert code(created) == ErrorCode.NONE
    (resource,) = described.resources
    assert (resource.resource_type, resource.resource_name) == (TOPIC, "orders")
    assert [(acl.principal, acl.operation) for acl in resource.acls] == [("User:alice", READ)]
    assert [acl.resource_name for acl in deleted.matching_acls] == ["orders"]


@pytest.mark.parametrize("user", ["alice", "ANONYMOUS"])
async def test_acl_requests_without_cluster_permission_are_rejected(user: str) -> None:
    """They need ALTER or DESCRIBE on the cluster."""
    for result in await request_all(stub_of(user)):
        assert code(result) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_acl_requests_without_an_authorizer_get_security_disabled() -> None:
    for result in await request_all(BrokerStub()):
        assert code(result) == ErrorCode.SECURITY_DISABLED
