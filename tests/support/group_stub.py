"""A broker that coordinates every group, and requests of consumers in any version."""

import asyncio
from typing import Any

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from tests.support.broker_stub import BrokerStub

__all__ = ["coordinating", "joining", "stable", "synced", "topic_label"]

REQUEST = {
    "group_id": "g",
    "session_timeout": 10_000,
    "rebalance_timeout": 10_000,
    "member_id": "",
    "protocol_type": "consumer",
    "protocols": [{"name": "range", "metadata": b"\0\0\0\0\0\0"}],
}


async def coordinating(replicas: tuple[int, ...] = (1,), **config: Any) -> BrokerStub:
    """Return broker 1, which leads `__consumer_offsets`, and topic `t` with two partitions."""
    at_once = dict.fromkeys(("group.initial.rebalance.delay.ms", "group.consumer.assignment.interval.ms"), 0)
    stub = BrokerStub(config={**at_once, **config})
    await stub.create(OFFSETS_TOPIC, [list(replicas)])
    await stub.create("t", [[1], [1]])
    return stub


def topic_label(stub: BrokerStub, name: str, version: int, ids_from: int) -> dict[str, Any]:
    """Return the field that identifies a topic: its name, or from version `ids_from` on its id."""
    return {"topic_id": stub.image.topics[name].topic_id} if version >= ids_from else {"name": name}


def joining(stub: BrokerStub, version: int, **fields: Any) -> asyncio.Task[Any]:
    """Send JoinGroup; rebalance timeouts are for versions that have them."""
    wanted = {**REQUEST, **fields}
    if version == 0:
        wanted.pop("rebalance_timeout")
    return asyncio.get_running_loop().create_task(stub.ask(11, version, **wanted))


async def synced(stub: BrokerStub, version: int, joined: Any, **fields: Any) -> Any:
    """Send SyncGroup for a joined member; the leader assigns each member its own id."""
    wanted: dict[str, Any] = {
        "group_id": "g",
        "generation_id": joined.generation_id,
        "member_id": joined.member_id,
        "assignments": [
            {"member_id": each.member_id, "assignment": each.member_id.encode()} for each in joined.members
        ],
        **fields,
    }
    if version >= 5:
        wanted = {"protocol_type": "consumer", "protocol_name": "range", **wanted}
    return await stub.ask(14, version, **wanted)


async def stable(stub: BrokerStub) -> Any:
    """Return the JoinGroup response of the only member of the stable group `g`."""
    joined = await joining(stub, 3)
    await synced(stub, 3, joined)
    return joined
