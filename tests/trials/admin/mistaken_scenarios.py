"""Scenarios of clients that make the usual mistakes. Each mistake has one right error (A3)."""

import uuid

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image_parts import GROUP_RESOURCE, TOPIC_RESOURCE
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import (
    TIMEOUT_MS,
    Admin,
    Coordinator,
    build_keyed_batch,
    build_produce_request,
)
from tests.trials.admin.group_scenarios import HeartbeatMember, delete_group

_JOIN: Shape = {
    "session_timeout": 6_000,
    "rebalance_timeout": 6_000,
    "protocol_type": "connect",
    "protocols": [{"name": "default", "metadata": b""}],
}
_ORDERS = [{"name": "orders", "partitions": [{"partition_index": 0}]}]


async def request_nonexistent_resources(admin: Admin) -> None:
    """Use a group, a topic and a transactional id that do not exist."""
    name = admin.name
    group = {"group_id": admin.name}
    member = {**group, "member_id": "m", "generation_id": 1}
    beat = {**group, "member_id": "m", "member_epoch": 1}
    unchanged = dict.fromkeys(("topology", "active_tasks", "standby_tasks", "warmup_tasks"))
    absent = ErrorCode.GROUP_ID_NOT_FOUND
    unknown = ErrorCode.UNKNOWN_MEMBER_ID
    of_group: list[tuple[ErrorCode, ApiKey, Shape, int]] = [
        (absent, ApiKey.DESCRIBE_GROUPS, {"groups": [name]}, 6),
        (absent, ApiKey.CONSUMER_GROUP_DESCRIBE, {"group_ids": [name]}, 0),
        (absent, ApiKey.SHARE_GROUP_DESCRIBE, {"group_ids": [name]}, 0),
        (absent, ApiKey.STREAMS_GROUP_DESCRIBE, {"group_ids": [name]}, 0),
        (absent, ApiKey.DELETE_GROUPS, {"groups_names": [name]}, 0),
        (absent, ApiKey.OFFSET_DELETE, {**group, "topics": _ORDERS}, 0),
        (absent, ApiKey.CONSUMER_GROUP_HEARTBEAT, {**beat, "rebalance_timeout": -1}, 0),
        (absent, ApiKey.STREAMS_GROUP_HEARTBEAT, {**beat, **unchanged}, 0),
        (absent, ApiKey.DELETE_SHARE_GROUP_OFFSETS, {**group, "topics": [{"topic_name": "orders"}]}, 0),
        (unknown, ApiKey.HEARTBEAT, member, 0),
        (unknown, ApiKey.SYNC_GROUP, {**member, "protocol_type": "a", "protocol_name": "b"}, 0),
        (unknown, ApiKey.LEAVE_GROUP, {**group, "members": [{"member_id": "m"}]}, 3),
        (unknown, ApiKey.JOIN_GROUP, {**group, "member_id": "m", **_JOIN}, 2),
    ]
    for code, key, request, oldest in of_group:
        await admin.expect_error(code, key, request, admin.group, oldest)
    topic_id = uuid.UUID(int=admin.draws.getrandbits(128))
    by_id = [{"topic_id": topic_id, "partitions": [{"partition_index": 0}]}]
    await admin.expect_error(
        ErrorCode.UNKNOWN_TOPIC_ID, ApiKey.OFFSET_COMMIT, {**group, "topics": by_id}, admin.group, 10
    )
    resource = {"resource_type": TOPIC_RESOURCE, "resource_name": name}
    of_topic: list[tuple[ApiKey, Shape]] = [
        (ApiKey.DESCRIBE_CONFIGS, {"resources": [resource]}),
        (ApiKey.DESCRIBE_PRODUCERS, {"topics": [{"name": name, "partition_indexes": [0]}]}),
        (ApiKey.DESCRIBE_TOPIC_PARTITIONS, {"topics": [{"name": name}], "cursor": None}),
        (ApiKey.OFFSET_FOR_LEADER_EPOCH, {"topics": [{"topic": name, "partitions": [{}]}]}),
    ]
    for key, request in of_topic:
        await admin.expect_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, key, request)
    shape = {"transactional_ids": [name]}
    to = Coordinator(name, 1)
    await admin.expect_error(ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, ApiKey.DESCRIBE_TRANSACTIONS, shape, to)
    settings = {"resource_type": GROUP_RESOURCE, "resource_name": name, "configuration_keys": None}
    await admin.request(ApiKey.DESCRIBE_CONFIGS, {"resources": [settings]})


async def send_invalid_requests_to_consumer_group(admin: Admin) -> None:
    """Use a consumer group as one of another kind, with wrong epochs, or while it has members."""
    key = ApiKey.CONSUMER_GROUP_HEARTBEAT
    group = {"group_id": admin.name}
    member = HeartbeatMember(admin, key, "m", subscribed_topic_names=["orders"], instance_id="i")
    await member.heartbeat()
    beat = {**group, "member_id": "other", "rebalance_timeout": 6_000, "topic_partitions": []}
    joining = {**beat, "subscribed_topic_names": ["orders"], "instance_id": "i"}
    ahead = {**member.identity, "generation_id_or_member_epoch": 99, "topics": _ORDERS}
    share = {**group, "member_id": "other", "subscribed_topic_names": ["orders"]}
    requests: list[tuple[ErrorCode, ApiKey, Shape, tuple[int, int] | int]] = [
        (ErrorCode.UNRELEASED_INSTANCE_ID, key, joining, 0),
        (ErrorCode.FENCED_INSTANCE_ID, key, {**joining, "member_epoch": 1}, 0),
        (ErrorCode.FENCED_MEMBER_EPOCH, key, {**joining, **member.identity, "member_epoch": 99}, 0),
        (ErrorCode.STALE_MEMBER_EPOCH, ApiKey.OFFSET_COMMIT, ahead, (9, 9)),
        (ErrorCode.GROUP_ID_NOT_FOUND, ApiKey.SHARE_GROUP_HEARTBEAT, share, 0),
        (ErrorCode.INCONSISTENT_GROUP_PROTOCOL, ApiKey.JOIN_GROUP, {**group, **_JOIN}, 2),
        (ErrorCode.UNKNOWN_MEMBER_ID, ApiKey.HEARTBEAT, member.identity, 0),
        (ErrorCode.UNKNOWN_MEMBER_ID, ApiKey.SYNC_GROUP, member.identity, (0, 4)),
        (ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ApiKey.OFFSET_DELETE, {**group, "topics": _ORDERS}, 0),
        (ErrorCode.NON_EMPTY_GROUP, ApiKey.DELETE_GROUPS, {"groups_names": [admin.name]}, 0),
    ]
    for code, api, request, versions in requests:
        await member.heartbeat()
        await admin.expect_error(code, api, request, admin.group, versions)
    await member.heartbeat(subscribed_topic_names=["events"])
    await member.heartbeat(member_epoch=-1)
    await delete_group(admin)


async def attempt_forbidden_writes(admin: Admin) -> None:
    """Write where no client may, write too much, and delete records of a compacted topic."""
    config = {"cleanup.policy": "compact", "internal.segment.bytes": 200}
    partition = await admin.create_topic(config=config)
    large = bytes(build_keyed_batch(admin, [b"k"], b"v" * 300).view)
    request = build_produce_request(admin, partition, large)
    await admin.expect_error(ErrorCode.RECORD_LIST_TOO_LARGE, ApiKey.PRODUCE, request, partition, 3)
    await admin.resolve_broker(admin.group)
    internal = TopicPartition("__consumer_offsets", 0)
    request = build_produce_request(admin, internal, large)
    await admin.expect_error(ErrorCode.INVALID_TOPIC_EXCEPTION, ApiKey.PRODUCE, request, internal, 3)
    topics = [{"name": partition.topic, "partitions": [{"partition_index": 0}]}]
    shape = {"topics": topics, "timeout": TIMEOUT_MS}
    await admin.expect_error(ErrorCode.POLICY_VIOLATION, ApiKey.DELETE_RECORDS, shape, partition)


MISTAKEN_SCENARIOS = {
    "absent_things": request_nonexistent_resources,
    "foreign_group": send_invalid_requests_to_consumer_group,
    "forbidden_writes": attempt_forbidden_writes,
}
"""Every scenario of this file by its id, in a fixed order."""
