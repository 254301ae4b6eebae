"""Scenarios with groups of consumers: their offsets, their migration, and their deletion."""

import asyncio
import struct
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.embedded_protocol import encode_assignment
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import TIMEOUT_MS, Admin

_ORDERS = "orders"
_EVENTS = "events"
_REBALANCE_MS = 5_000
_EXPRESSIONS = (
    r"ord.*",
    r"^(?i)ORD[a-z]{2,3}$",
    r"(?:or|xy)+\w*?rs\b",
    r"[^a-n][[:alpha:]]d\pL{2}s?",
    r"(?P<first>o)\x72\Qde\E(r|R)(s|\d+)",
    r"\Aor(?s:.){1,}[\163-\x{74}]\z",
    r"(?m)^(?i:[M-P]R)(?-i)\p{^Lu}\p{Any}r{1,}s{x|^orders$",
    r"o[\D][^\s\p{Greek}]\Be(|x)[r-s]{2}",
)
"""Regular expressions that match `orders`, and no other topic of a trial."""
_INVALID_EXPRESSIONS = ("(a", "a)", "[b-a]", "a**", r"\8", "(?<n", "a{2,1}", r"\p{No such}", "[a")


class HeartbeatMember:
    """A member of a consumer group or a share group, which takes each assignment at once.

    Attributes:
        assigned: its partitions, by topic id.
    """

    def __init__(self, admin: Admin, key: ApiKey, name: str, **joining: object) -> None:
        self._admin = admin
        self._key = key
        self._joining = joining
        self.identity: dict[str, Any] = {"group_id": admin.name, "member_id": name}
        self.epoch = 0
        self.assigned: dict[TopicId, list[int]] = {}

    async def heartbeat(self, **changes: object) -> None:
        """Send a heartbeat; the first one joins the group."""
        shape: dict[str, object] = {**self.identity, "member_epoch": self.epoch}
        shape |= {"subscribed_topic_names": None} if self.epoch else self._joining
        if self._key is ApiKey.CONSUMER_GROUP_HEARTBEAT:
            shape["rebalance_timeout"] = -1 if self.epoch else _REBALANCE_MS
            shape["instance_id"] = self._joining.get("instance_id")
            shape["topic_partitions"] = [
                {"topic_id": topic_id, "partitions": numbers} for topic_id, numbers in self.assigned.items()
            ]
        response = await self._admin.request(self._key, shape | changes, self._admin.group, 1)
        self.epoch = response.member_epoch
        if response.assignment is not None:
            topics = response.assignment.topic_partitions
            self.assigned = {topic.topic_id: list(topic.partitions) for topic in topics}


class _ClassicMember:
    """A member of the classic protocol that subscribes to `orders`."""

    def __init__(self, admin: Admin, instance_id: str | None = None) -> None:
        self._admin = admin
        self.identity: dict[str, Any] = {"group_id": admin.name, "member_id": "", "group_instance_id": instance_id}
        self._generation = -1

    async def join(self, topic: str = _ORDERS, *, syncs: bool = True) -> None:
        """Join without partitions and sync. As the leader, take the first partition."""
        admin = self._admin
        name = topic.encode()
        subscription = struct.pack(f">hih{len(name)}siii", 2, 1, len(name), name, -1, 0, -1)
        shape = {
            "session_timeout": 6_000,
            "rebalance_timeout": _REBALANCE_MS,
            "protocol_type": "consumer",
            "protocols": [{"name": "range", "metadata": subscription}],
        }
        required = (ErrorCode.MEMBER_ID_REQUIRED,)
        for allowed in (required, ()):
            response = await admin.request(ApiKey.JOIN_GROUP, self.identity | shape, admin.group, 5, allowed=allowed)
            self.identity["member_id"] = response.member_id
            self._generation = response.generation_id
            if not response.error_code:
                break
        if not syncs:
            return
        own = {"member_id": response.member_id, "assignment": encode_assignment(1, [(_ORDERS, (0,))])}
        await self.send_request(
            ApiKey.SYNC_GROUP,
            protocol_type="consumer",
            protocol_name="range",
            assignments=[own] if response.leader == response.member_id else [],
        )

    async def send_request(self, key: ApiKey, **more: object) -> None:
        """Send a request of the member's generation. The group may be rebalancing."""
        shape = self.identity | {"generation_id": self._generation} | more
        busy = (ErrorCode.REBALANCE_IN_PROGRESS,)
        await self._admin.request(key, shape, self._admin.group, 3, allowed=busy)

    async def leave(self) -> None:
        """Leave; a static member is removed by its instance id, as by an administrator."""
        instance_id = self.identity["group_instance_id"]
        member_id = "" if instance_id else self.identity["member_id"]
        members = [{"member_id": member_id, "group_instance_id": instance_id}]
        shape = {"group_id": self._admin.name, "members": members}
        await self._admin.request(ApiKey.LEAVE_GROUP, shape, self._admin.group, 3)


async def delete_group(admin: Admin) -> None:
    """Delete the scenario's group, which has no members."""
    await admin.request(ApiKey.DELETE_GROUPS, {"groups_names": [admin.name]}, admin.group)

    async def is_group_listed() -> bool:
        response = await admin.request(ApiKey.LIST_GROUPS, {}, admin.group)
        return any(group.group_id == admin.name for group in response.groups)

    admin.expect_value_at_end_of_trial("the deleted group is listed", is_group_listed, False)
    admin.expect_value_at_end_of_trial("its offsets", partial(_fetch_committed_offsets, admin), {})


async def _commit_offsets(admin: Admin, topics: list[str], identity: Shape, oldest: int = 2) -> None:
    part = {"partition_index": 0, "committed_offset": 7, "committed_leader_epoch": -1}
    named = [{"name": topic, "topic_id": admin.topic_id(topic)} for topic in topics]
    shape = {
        "group_id": admin.name,
        "generation_id_or_member_epoch": -1,
        "retention_time": admin.draws.choice((-1, 10**9)),
        "topics": [topic | {"partitions": [part]} for topic in named],
        **identity,
    }
    await admin.request(ApiKey.OFFSET_COMMIT, shape, admin.group, oldest)


async def _fetch_committed_offsets(admin: Admin) -> dict[TopicId, int]:
    """Return the offsets of the scenario's group in the first partition of each topic."""
    group = {"group_id": admin.name, "topics": None}
    response = await admin.request(ApiKey.OFFSET_FETCH, group | {"groups": [group]}, admin.group, 2)
    return {
        getattr(topic, "topic_id", None) or admin.topic_id(topic.name): (topic.partitions[0].committed_offset)
        for topic in getattr(response, "groups", [response])[0].topics
    }


async def commit_and_delete_offsets(admin: Admin) -> None:
    """Commit offsets without a member, and delete some: by request, or with their topic."""
    own = (await admin.create_topic()).topic
    await _commit_offsets(admin, [_ORDERS, _EVENTS, own], {})
    topics = [{"name": topic, "partitions": [{"partition_index": 0}]} for topic in (_EVENTS, own)]
    if admin.draws.random() < 0.5:
        await admin.request(ApiKey.OFFSET_DELETE, {"group_id": admin.name, "topics": topics}, admin.group)
        admin.expect_value_at_end_of_trial(
            "the offsets", partial(_fetch_committed_offsets, admin), {admin.topic_id(_ORDERS): 7}
        )
    else:
        await delete_group(admin)
    shape = {"topics": [{"name": own}], "topic_names": [own], "timeout": TIMEOUT_MS}
    await admin.request(ApiKey.DELETE_TOPICS, shape)


async def rejoin_and_remove_static_member(admin: Admin) -> None:
    """Join a classic group twice with one instance id, and remove the member."""
    first, second = (_ClassicMember(admin, "instance") for _ in range(2))
    await first.join(_EVENTS, syncs=False)  # the next join changes the subscription (G16)
    await first.join()
    await first.join()
    await second.join()
    beat = first.identity | {"generation_id": 1}
    await admin.expect_error(ErrorCode.FENCED_INSTANCE_ID, ApiKey.HEARTBEAT, beat, admin.group, 3)
    shape = {"groups": [admin.name], "include_authorized_operations": True}
    [group] = (await admin.request(ApiKey.DESCRIBE_GROUPS, shape, admin.group)).groups
    admin.check_equal("the protocol type", group.protocol_type, "consumer")
    await second.leave()
    await delete_group(admin)


async def upgrade_and_downgrade_group_protocol(admin: Admin) -> None:
    """Upgrade a classic group with a member of the consumer protocol, and downgrade it again."""
    classic = _ClassicMember(admin, admin.draws.choice((None, "instance")))
    key = ApiKey.CONSUMER_GROUP_HEARTBEAT
    modern = HeartbeatMember(admin, key, "modern", subscribed_topic_names=[_ORDERS, _EVENTS])
    steps: list[Callable[[], Awaitable[None]]] = [classic.join, modern.heartbeat]
    for step in admin.draws.sample(steps, 2):
        await step()
    for _ in range(2):
        await classic.send_request(ApiKey.HEARTBEAT)
        await classic.join()
        await modern.heartbeat()
        await asyncio.sleep(0.5)
    await admin.request(ApiKey.CONSUMER_GROUP_DESCRIBE, {"group_ids": [admin.name]}, admin.group)
    leavings: list[Callable[[], Awaitable[None]]] = [classic.leave, partial(modern.heartbeat, member_epoch=-1)]
    for leave in admin.draws.sample(leavings, 2):
        await leave()
    await delete_group(admin)


async def subscribe_by_regex(admin: Admin) -> None:
    """Subscribe by a regular expression, beside a static member with other topics."""
    key = ApiKey.CONSUMER_GROUP_HEARTBEAT
    draws = admin.draws
    own = (await admin.create_topic(partitions=3)).topic
    member = partial(HeartbeatMember, admin, key, server_assignor=draws.choice(("uniform", "range")))
    topics = [_ORDERS, _EVENTS, own]
    static = member("static", subscribed_topic_names=topics, instance_id="instance")
    matching = member("matching", subscribed_topic_regex=draws.choice(_EXPRESSIONS))
    plain = member("plain", subscribed_topic_names=[own])
    for _ in range(4):
        for consumer in (static, matching, plain):
            await consumer.heartbeat()
        await asyncio.sleep(0.4)
    others = matching.assigned.keys() - {admin.topic_id(_ORDERS)}
    admin.check_equal("the set of topics that do not match", others, set())
    invalid = matching.identity | {
        "member_epoch": matching.epoch,
        "subscribed_topic_regex": draws.choice(_INVALID_EXPRESSIONS),
    }
    await admin.expect_error(ErrorCode.INVALID_REGULAR_EXPRESSION, key, invalid, admin.group, 1)
    await static.heartbeat(subscribed_topic_names=[own])
    await static.heartbeat(member_epoch=-2)
    returned = member("returned", subscribed_topic_names=[own], instance_id="instance")
    await returned.heartbeat()
    await admin.request(ApiKey.CONSUMER_GROUP_DESCRIBE, {"group_ids": [admin.name]}, admin.group)
    for consumer in (matching, plain, returned):
        await consumer.heartbeat(member_epoch=-1)
    await _commit_offsets(admin, [_ORDERS], {}, 9)
    await delete_group(admin)


async def start_and_shut_down_streams_application(admin: Admin) -> None:
    """Start an application that joins two topics, shut it down, and delete its group."""
    left, right = [(await admin.create_topic(suffix, 2)).topic for suffix in ("-left", "-right")]
    again = {"name": f"{admin.name}-again"}
    subtopologies = [
        {"subtopology_id": "0", "source_topics": [left], "repartition_sink_topics": [again["name"]]},
        {
            "subtopology_id": "1",
            "source_topics": [right],
            "repartition_source_topics": [again],
            "copartition_groups": [{"source_topics": [0], "repartition_source_topics": [0]}],
        },
    ]
    unchanged = dict.fromkeys(("topology", "active_tasks", "standby_tasks", "warmup_tasks"))
    joining = {
        **dict.fromkeys(unchanged, ()),
        "topology": {"epoch": 0, "subtopologies": subtopologies},
        "rebalance_timeout": _REBALANCE_MS,
        "process_id": "process",
    }

    async def heartbeat(member: str, epoch: int, **more: object) -> int:
        identity = {"group_id": admin.name, "member_id": member, "instance_id": "instance"}
        shape = {**identity, "member_epoch": epoch, "user_endpoint": None, **(unchanged if epoch else joining)}
        response = await admin.request(ApiKey.STREAMS_GROUP_HEARTBEAT, shape | more, admin.group)
        return int(response.member_epoch)

    await heartbeat("first", await heartbeat("first", 0))
    await heartbeat("first", -2)
    epoch = await heartbeat("second", await heartbeat("second", 0), shutdown_application=True)
    await admin.request(ApiKey.STREAMS_GROUP_DESCRIBE, {"group_ids": [admin.name]}, admin.group)
    await heartbeat("second", epoch)
    await heartbeat("second", -1)
    await _commit_offsets(admin, [left], {}, 9)
    await delete_group(admin)


GROUP_SCENARIOS = {
    "deleted_offsets": commit_and_delete_offsets,
    "static_members": rejoin_and_remove_static_member,
    "migration": upgrade_and_downgrade_group_protocol,
    "subscriptions": subscribe_by_regex,
    "streams_application": start_and_shut_down_streams_application,
}
"""Every scenario of this file by its id, in a fixed order."""
