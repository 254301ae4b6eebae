"""StreamsGroupDescribe, in every version."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import registered
from tests.unit.broker.apis.test_k88_streams_group_heartbeat import beat, join, part, streaming


@pytest.mark.parametrize("version", registered(ApiKey.STREAMS_GROUP_DESCRIBE))
async def test_topology_and_tasks_are_described_in_every_version(version: int) -> None:
    stub = await streaming()
    first = await join(stub, 1, part("state"))
    await beat(stub, 1, first.member_epoch)
    answer = await stub.ask(ApiKey.STREAMS_GROUP_DESCRIBE, version, group_ids=["g", "none"])
    [listed] = (await stub.ask(ApiKey.LIST_GROUPS, 5, states_filter=[], types_filter=["streams"])).groups
    stub.close()
    group, missing = answer.groups
    assert (group.group_state, group.group_epoch, group.assignment_epoch) == ("Stable", 3, 3)
    [subtopology] = group.topology.subtopologies
    [changelog] = subtopology.state_changelog_topics
    assert (changelog.name, changelog.partitions) == ("state", 2)
    [member] = group.members
    [tasks] = member.assignment.active_tasks
    assert (member.process_id, tasks.partitions) == ("p", (0, 1))
    assert missing.error_code == ErrorCode.GROUP_ID_NOT_FOUND
    assert (listed.group_id, listed.protocol_type) == ("g", "streams")
