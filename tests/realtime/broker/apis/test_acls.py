"""ACLs in a cluster of several brokers, whose controller decides for all of them."""

from collections.abc import Mapping
from typing import Any, Literal

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
CLUSTER, LITERAL, ALTER, ALLOW = 4, 3, 7, 3
OTHER_HOST, OWN_HOST = "10.1.2.3", "127.0.0.1"


def creation(host: str) -> Any:
    """Return a request for an ACL: clients without a user may change ACLs from this address."""
    acl: Mapping[str, object] = {
        "resource_type": CLUSTER,
        "resource_name": "kafka-cluster",
        "resource_pattern_type": LITERAL,
        "principal": "User:ANONYMOUS",
        "host": host,
        "operation": ALTER,
        "permission_type": ALLOW,
    }
    return build_request(ApiKey.CREATE_ACLS, 3, {"creations": [acl]})


async def codes(cluster: AsyncCluster) -> list[int]:
    """Send the same request to each broker over TCP; return the error codes."""
    found = []
    for address in parse_bootstrap_servers(cluster.bootstrap_servers):
        connection = await ClientConnection.open(*address, "test", 5.0)
        response = await connection.request(ApiKey.CREATE_ACLS, 3, creation(OTHER_HOST))
        found.append(int(response.results[0].error_code.value))
        await connection.close()
    return found


@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_forwarded_request_is_authorized_with_the_clients_principal_and_host(
    transport: Literal["memory", "tcp"],
) -> None:
    """Two of three brokers forward the request; their own permissions do not count."""
    async with AsyncCluster(3, {"authorizer.class.name": AUTHORIZER}, transport=transport) as cluster:
        await cluster.create_topic("orders")  # the cluster's own methods need no permission
        assert await codes(cluster) == [ErrorCode.CLUSTER_AUTHORIZATION_FAILED] * 3
        for host, expected in ((OTHER_HOST, ErrorCode.CLUSTER_AUTHORIZATION_FAILED), (OWN_HOST, ErrorCode.NONE)):
            await cluster.client().call(1, ApiKey.CREATE_ACLS, 3, creation(host))
            assert await codes(cluster) == [expected] * 3


async def test_restoring_a_snapshot_brings_back_deleted_acls() -> None:
    """A restored cluster has the permissions of its snapshot."""
    async with AsyncCluster(2, {"authorizer.class.name": AUTHORIZER}) as cluster:
        await cluster.client().call(1, ApiKey.CREATE_ACLS, 3, creation(OWN_HOST))
        snapshot = await cluster.snapshot()
        everything = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
        deletion = build_request(ApiKey.DELETE_ACLS, 3, {"filters": [everything]})
        await cluster.client().call(2, ApiKey.DELETE_ACLS, 3, deletion)
        assert await codes(cluster) == [ErrorCode.CLUSTER_AUTHORIZATION_FAILED] * 2
        await cluster.restore(snapshot)
        assert await codes(cluster) == [ErrorCode.NONE] * 2
