"""Several listeners for clients: a response has only addresses of the listener that was asked."""

from collections.abc import Iterator, Sequence
from dataclasses import fields
from typing import Any

import pytest
from msgspec import Struct

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey

CONFIG = {
    "listeners": "PLAINTEXT://127.0.0.1:0,EXTERNAL://127.0.0.1:0",
    "advertised.listeners": "PLAINTEXT://127.0.0.1:0,EXTERNAL://localhost:0",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT",
}


def requests_for_addresses(topic_id: Any) -> list[tuple[ApiKey, int, Any]]:
    """Return a request of each API whose responses have addresses, with its version.

    Args:
        topic_id: of a topic that another broker leads.
    """
    batch = build_batch([DecodedRecord(0, 0, None, b"v", ())]).view
    to_write = ProduceTopic(None, topic_id, [ProducePartition(0, batch)])
    to_read = FetchTopic(None, topic_id, [FetchPartition(0, max_bytes=100)])
    shared = {"topic_id": topic_id, "partitions": [{"partition_index": 0}]}
    member = {"group_id": "g", "member_id": "AAAAAAAAAAAAAAAAAAAAAQ", "share_session_epoch": 0}
    shapes: list[tuple[ApiKey, int, dict[str, Any]]] = [
        (ApiKey.METADATA, 13, {"topics": []}),
        (ApiKey.DESCRIBE_CLUSTER, 2, {}),
        (ApiKey.FIND_COORDINATOR, 3, {"key": "g"}),
        (ApiKey.FIND_COORDINATOR, 6, {"coordinator_keys": ["a", "b", "c"]}),
        (ApiKey.SHARE_FETCH, 1, {**member, "max_records": 1, "topics": [shared]}),
    ]
    return [
        (ApiKey.PRODUCE, 13, ProduceRequest(None, -1, 1_000, [to_write])),
        (ApiKey.FETCH, 17, FetchRequest(topics=[to_read])),
        *((key, version, build_request(key, version, shape)) for key, version, shape in shapes),
    ]


def addresses_in(response: Any) -> Iterator[tuple[str, int]]:
    """Yield host and port of everything in a response that has both."""
    if hasattr(response, "host"):
        yield response.host, int(response.port)
    elif isinstance(response, Sequence) and not isinstance(response, str | bytes | memoryview):
        for item in response:
            yield from addresses_in(item)
    elif isinstance(response, Struct):
        yield from addresses_in([getattr(response, name) for name in response.__struct_fields__])
    elif hasattr(response, "__dataclass_fields__"):
        yield from addresses_in([getattr(response, each.name) for each in fields(response)])


async def test_responses_contain_only_addresses_of_the_listener_that_the_client_used() -> None:
    """Clients of one listener never get an address of the other one."""
    async with AsyncCluster(2, {**CONFIG, "group.share.enable": True}) as cluster:
        assert cluster.listeners == ("PLAINTEXT", "EXTERNAL")
        await cluster.create_topic("orders", replication_factor=1)
        asked = 2 if cluster.leader("orders", 0) == 1 else 1
        requests = requests_for_addresses(cluster._view.image().topics["orders"].topic_id)
        for listener in cluster.listeners:
            addresses = parse_bootstrap_servers(cluster.addresses(listener))
            connection = await ClientConnection.open(*addresses[asked - 1], "test", 5.0)
            for key, version, request in requests:
                found = set(addresses_in(await connection.request(key, version, request)))
                assert found, key
                assert found <= set(addresses), key
            await connection.close()


async def test_describe_quorum_lists_all_listeners_of_a_voter() -> None:
    partitions = [{"partition_index": 0}]
    topics = [{"topic_name": "__cluster_metadata", "partitions": partitions}]
    async with AsyncCluster(2, CONFIG) as cluster:
        request = build_request(ApiKey.DESCRIBE_QUORUM, 2, {"topics": topics})
        answer = await cluster.client().call(2, ApiKey.DESCRIBE_QUORUM, 2, request)
        (voter,) = answer.nodes
        assert [each.name for each in voter.listeners] == list(cluster.listeners)


def test_listener_addresses_stay_the_same_across_broker_restarts() -> None:
    """Ports that the system has chosen belong to their listeners."""
    with Cluster(2, CONFIG) as cluster:
        internal, external = map(cluster.addresses, cluster.listeners)
        assert cluster.bootstrap_servers == internal != external
        assert external.count("localhost:") == 2
        cluster.crash(2)
        cluster.restart(2)
        cluster.restore(cluster.snapshot())
        for name in cluster.listeners:
            assert f"{cluster._cluster._nodes[2].addresses[name]}" in cluster.addresses(name)
        assert cluster.addresses("external") == external


def test_unknown_listener_is_refused() -> None:
    """The error has the names that exist."""
    with Cluster(1) as cluster:
        assert cluster.addresses("PLAINTEXT") == cluster.bootstrap_servers
        message = r"^there is no listener 'OUTSIDE'; the listeners are: PLAINTEXT$"
        with pytest.raises(ValueError, match=message):
            cluster.addresses("OUTSIDE")
