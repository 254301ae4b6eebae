"""StreamsGroupHeartbeat: tasks and internal topics, in every version."""

from typing import Any

import pytest

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.streams.internal_topics import StatusCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered

VERSIONS = registered(ApiKey.STREAMS_GROUP_HEARTBEAT)
NO_TASKS: dict[str, Any] = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def part(changelog: str, factor: int = 0) -> dict[str, Any]:
    """Return a subtopology that reads `t` and keeps state."""
    return {
        "subtopology_id": "0",
        "source_topics": ["t"],
        "source_topic_regex": [],
        "state_changelog_topics": [
            {
                "name": changelog,
                "partitions": 0,
                "replication_factor": factor,
                "topic_configs": [{"key": "cleanup.policy", "value": "compact"}],
            }
        ],
        "repartition_sink_topics": [],
        "repartition_source_topics": [],
        "copartition_groups": [],
    }


async def streaming(**config: Any) -> BrokerStub:
    """Return broker 1 with topic `t` of two partitions."""
    at_once = {"group.streams.initial.rebalance.delay.ms": 0, "group.streams.assignment.interval.ms": 0}
    stub = BrokerStub(config={**at_once, **config})
    await stub.create(OFFSETS_TOPIC, [[1]])
    await stub.create("t", [[1], [1]])
    return stub


async def beat(stub: BrokerStub, version: int, epoch: int, **fields: Any) -> Any:
    """Send a heartbeat, and run what the broker does beside it."""
    given = {"group_id": "g", "member_id": "m", "member_epoch": epoch, **NO_TASKS, **fields}
    answer = await stub.ask(ApiKey.STREAMS_GROUP_HEARTBEAT, version, **given)
    await stub.run_spawned()
    return answer


async def join(stub: BrokerStub, version: int, *parts: dict[str, Any]) -> Any:
    """Join with a topology."""
    topology = {"epoch": 0, "subtopologies": parts}
    return await beat(stub, version, 0, topology=topology, rebalance_timeout=9, process_id="p")


@pytest.mark.parametrize("version", VERSIONS)
async def test_tasks_are_assigned_after_the_internal_topics_are_created(version: int) -> None:
    """The changelog has the partitions of the source and the configs of the application."""
    stub = await streaming()
    first = await join(stub, version, part("state"))
    assert [each.status_code for each in first.status] == [StatusCode.MISSING_INTERNAL_TOPICS]
    made = stub.image.topics["state"]
    assert len(made.partitions) == 2
    second = await beat(stub, version, first.member_epoch)
    stub.close()
    assert second.status == ()
    [tasks] = second.active_tasks
    assert (tasks.subtopology_id, tasks.partitions) == ("0", (0, 1))


async def test_status_reports_a_failed_internal_topic_creation() -> None:
    stub = await streaming()
    first = await join(stub, 1, part("state", factor=9))
    second = await beat(stub, 1, first.member_epoch)
    stub.close()
    [status] = second.status
    assert status.status_detail.startswith("Internal topics are missing: state; Creation failed")


async def test_streams_groups_can_be_disabled() -> None:
    stub = await streaming(**{"group.coordinator.rebalance.protocols": "classic"})
    answer = await join(stub, 1, part("state"))
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION
