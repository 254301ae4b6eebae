"""One broker by itself: what follows from its options, and how it ends when its disk fails."""

import asyncio
import socket
from dataclasses import replace
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from minikafka.cluster.nodes.data_directory import DataDirectoryRefused
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions, derive_cluster_id
from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.controller_commands import CreateTopics, NewTopic
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from tests.support.patience import PATIENCE_S
from tests.support.processes import HOST, free_ports

pytestmark = pytest.mark.realtime


def alone(**more: Any) -> StandaloneOptions:
    """Return the options of a voter that is the whole cluster."""
    (port,) = free_ports(1)
    return StandaloneOptions(1, {1: (HOST, port)}, (HOST, 0), **more)


def test_cluster_id_is_derived_only_from_the_voter_list() -> None:
    """Processes that are given the same list agree on it, in whatever order it is."""
    first = derive_cluster_id({1: ("a", 1), 2: ("b", 2)})
    assert first == derive_cluster_id({2: ("b", 2), 1: ("a", 1)})
    assert first != derive_cluster_id({1: ("a", 1), 2: ("b", 3)})
    assert len(first) == 22


@pytest.mark.parametrize(
    ("node_id", "broker_listen", "told"),
    [
        (1, None, ("voter", 9193)),
        (1, ("0.0.0.0", 9193), ("voter", 9193)),
        (5, None, ("10.0.0.5", 0)),
        (5, ("10.0.0.6", 7), ("10.0.0.6", 0)),
        (5, ("0.0.0.0", 7), (socket.gethostname(), 0)),
    ],
)
async def test_broker_advertises_a_reachable_inter_broker_address(
    node_id: int, broker_listen: tuple[str, int] | None, told: tuple[str, int]
) -> None:
    options = StandaloneOptions(node_id, {1: ("voter", 9193)}, ("10.0.0.5", 0), broker_listen=broker_listen)
    broker = StandaloneBroker(options)
    assert broker.node._environment.advertised_to_brokers == told
    await broker.stop()


async def test_every_broker_start_gets_a_new_incarnation_id(tmp_path: Path) -> None:
    """Over the same directory, in the same cluster, where it finds what it had (KIP-631)."""
    options = alone(data=tmp_path)
    seen = []
    for _ in range(2):
        broker = StandaloneBroker(options)
        await broker.start()
        await broker.ready()
        image = broker.node.broker.image
        seen.append((image.brokers[1].incarnation_id, image.offset, broker.node.broker.cluster_id))
        await broker.stop()
    assert seen[0][0] != seen[1][0]
    assert seen[0][1] < seen[1][1]
    assert seen[0][2] == seen[1][2] == derive_cluster_id(options.voters)


@pytest.mark.parametrize(
    "name",
    [
        "__cluster_metadata-0/00000000000000000000.log",
        "__cluster_metadata-0/quorum-state",
        "orders-0/partition.metadata",
        "orders-0/log-start-offset-checkpoint",
        "orders-0/compaction-checkpoint",
    ],
)
async def test_damaged_file_fails_the_start_and_is_left_untouched(tmp_path: Path, name: str) -> None:
    options = alone(data=tmp_path)
    broker = StandaloneBroker(options)
    await broker.start()
    await broker.ready()
    await broker.node.broker.quorum.run_controller_operation(
        lambda controller, now_ms: controller.create_topics(CreateTopics((NewTopic("orders"),)))
    )
    await broker.node.broker.metadata.wait_until(lambda image: "orders" in image.topics, 10**9)
    await broker.stop()
    (tmp_path / name).write_bytes(b"garbage\xff" * 20)
    for _ in range(2):
        broken = StandaloneBroker(options)
        with pytest.raises(DataDirectoryRefused, match=name):
            await broken.start()
        await broken.stop()
    assert (tmp_path / name).read_bytes() == b"garbage\xff" * 20


@pytest.mark.parametrize(
    ("api", "change", "fields"),
    [
        (
            ApiKey.ADD_RAFT_VOTER,
            "adding",
            {"timeout": 1000, "listeners": [{"name": "CONTROLLER", "host": HOST, "port": 1}]},
        ),
        (ApiKey.REMOVE_RAFT_VOTER, "removing", {}),
    ],
)
async def test_static_quorum_rejects_voter_changes(api: ApiKey, change: str, fields: dict[str, Any]) -> None:
    """The message is Kafka's own for voters from `controller.quorum.voters`."""
    broker = StandaloneBroker(alone())
    await broker.start()
    await broker.ready()
    voter = {"cluster_id": None, "voter_id": 2, "voter_directory_id": UUID(int=7)}
    answer = await broker.node.handle_local_request(api, 0, build_request(api, 0, {**voter, **fields}), "tool")
    await broker.stop()
    assert (answer.error_code, answer.error_message) == (
        ErrorCode.UNSUPPORTED_VERSION,
        f"Cluster doesn't support {change} voter because the kraft.version feature is 0",
    )


async def test_broker_with_a_wrong_cluster_id_reports_why_it_cannot_register() -> None:
    voter = StandaloneBroker(alone(cluster_id="one"))
    await voter.start()
    await voter.ready()
    config = {"initial.broker.registration.timeout.ms": "200", "broker.heartbeat.interval.ms": "20"}
    options = replace(voter.options, node_id=2, cluster_id="two", config=config)
    stranger = StandaloneBroker(options)
    await stranger.start()
    deadline = asyncio.get_running_loop().time() + PATIENCE_S
    while "INCONSISTENT_CLUSTER_ID" not in stranger.registration_problem:
        assert asyncio.get_running_loop().time() < deadline, stranger.registration_problem
        with pytest.raises(TimeoutError, match=r"not registered within 0\.2 s"):
            await stranger.ready()
    await stranger.stop()
    await voter.stop()


async def test_full_disk_during_shutdown_is_exposed_as_the_cause_of_the_brokers_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    broker = StandaloneBroker(alone(data=tmp_path))
    await broker.start()
    await broker.ready()
    assert broker._directory is not None

    def full(name: str, data: bytes) -> int:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(broker._directory.storage, "append", full)
    await broker.stop()
    with pytest.raises(OSError, match="No space"):
        broker.failed.result()
