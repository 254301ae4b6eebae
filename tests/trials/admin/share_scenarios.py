"""Scenarios with share groups: dead letters, aborted records, and changes of their offsets."""

import asyncio
from typing import Any

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image_parts import GROUP_RESOURCE
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import TIMEOUT_MS, Admin, build_keyed_batch, produce
from tests.trials.admin.group_scenarios import HeartbeatMember, delete_group
from tests.trials.admin.transaction_scenarios import ScenarioProducer

_ACCEPT = 1
_RELEASE = 2
_REJECT = 3
_RENEW = 4
_KEYS = [b"a", b"b", b"c"]


async def _join_share_group(admin: Admin, name: str, *topics: str) -> HeartbeatMember:
    """Return a member of the scenario's share group, after it has got partitions."""
    member = HeartbeatMember(admin, ApiKey.SHARE_GROUP_HEARTBEAT, name, subscribed_topic_names=topics)
    async with asyncio.timeout(10):
        await member.heartbeat()
        while not member.assigned:
            await asyncio.sleep(0.5)
            await member.heartbeat()
    return member


async def move_records_to_dead_letter_queue(admin: Admin) -> None:
    """Read committed records in small lots; reject some, and release others too often."""
    partition = await admin.create_topic()
    draws = admin.draws
    config = {
        "share.auto.offset.reset": draws.choice(("earliest", "by_duration:PT1H")),
        "share.isolation.level": "read_committed",
        "share.delivery.count.limit": 2,
        "errors.deadletterqueue.topic.name": f"dlq.{admin.name}",
        "errors.deadletterqueue.copy.record.enable": "true",
    }
    await admin.alter_configs(GROUP_RESOURCE, admin.name, config)
    await admin.wait_for_metadata_propagation()
    producer = ScenarioProducer(admin, partition)
    await producer.init_producer_id()
    _, hidden, _ = [await producer.write_transaction(_KEYS, b"v", committed=commits) for commits in (True, False, True)]
    member = await _join_share_group(admin, "member", partition.topic)
    leader = await admin.resolve_broker(partition)
    topic_id = admin.topic_id(partition.topic)
    limits = {"max_bytes": 10**6, "max_records": draws.choice((2, 20)), "batch_size": 2}
    fetch = member.identity | limits | {"max_wait": 200, "share_acquire_mode": draws.randrange(2)}
    batches: list[dict[str, Any]] = []
    for epoch in (*range(6), -1):
        part = {"partition_index": 0, "acknowledgement_batches": batches}
        shape = {"share_session_epoch": epoch, "topics": [{"topic_id": topic_id, "partitions": [part]}]}
        response = await admin.request(ApiKey.SHARE_FETCH, fetch | shape, leader, 2)
        parts = [*topic.partitions for topic in response.responses]
        batches = [
            {
                "first_offset": acquired.first_offset,
                "last_offset": acquired.last_offset,
                "acknowledge_types": [draws.choice((_ACCEPT, _RELEASE, _RELEASE, _REJECT))],
            }
            for result in parts
            for acquired in result.acquired_records
        ]
        aborted = [
            batch for batch in batches if batch["first_offset"] < hidden + len(_KEYS) and batch["last_offset"] >= hidden
        ]
        admin.check_equal("the list of aborted records that a member holds", aborted, [])
    await member.heartbeat(member_epoch=-1)
    await delete_group(admin)


async def alter_and_delete_share_offsets(admin: Admin) -> None:
    """Let members with different topics leave, then set one start offset, and delete another."""
    kept, gone = [await admin.create_topic(suffix, 2) for suffix in ("-kept", "-gone")]
    await produce(admin, kept, build_keyed_batch(admin, _KEYS, b"v"))
    first = await _join_share_group(admin, "first", kept.topic, gone.topic)
    second = await _join_share_group(admin, "second", kept.topic)
    await admin.request(ApiKey.SHARE_GROUP_DESCRIBE, {"group_ids": [admin.name]}, admin.group)
    group = {"group_id": admin.name}
    part = {"partition_index": 0, "start_offset": 2}
    change = group | {"topics": [{"topic_name": kept.topic, "partitions": [part]}]}
    await admin.expect_error(ErrorCode.NON_EMPTY_GROUP, ApiKey.ALTER_SHARE_GROUP_OFFSETS, change, admin.group)
    for member in (first, second):
        await member.heartbeat(member_epoch=-1)
    await admin.request(ApiKey.ALTER_SHARE_GROUP_OFFSETS, change, admin.group)
    if admin.draws.random() < 0.5:
        deletion = group | {"topics": [{"topic_name": gone.topic}]}
        await admin.request(ApiKey.DELETE_SHARE_GROUP_OFFSETS, deletion, admin.group)
    else:
        names = {"topics": [{"name": gone.topic}], "topic_names": [gone.topic]}
        await admin.request(ApiKey.DELETE_TOPICS, names | {"timeout": TIMEOUT_MS})

    async def describe_start_offsets() -> dict[TopicPartition, int]:
        topics = admin.draws.choice((None, [{"topic_name": kept.topic, "partitions": [0]}]))
        shape = {"groups": [group | {"topics": topics}]}
        response = await admin.request(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, shape, admin.group)
        return {
            TopicPartition(topic.topic_name, 0): partition.start_offset
            for topic in response.groups[0].topics
            for partition in topic.partitions
            if not partition.partition_index
        }

    admin.expect_value_at_end_of_trial("the start offsets", describe_start_offsets, {kept: 2})


async def delete_records_acquired_by_member(admin: Admin) -> None:
    """Acquire records of which an administrator deletes some; renew, and acknowledge too much."""
    partition = await admin.create_topic()
    await admin.alter_configs(GROUP_RESOURCE, admin.name, {"share.auto.offset.reset": "earliest"})
    await admin.wait_for_metadata_propagation()
    for _ in range(2):
        await produce(admin, partition, build_keyed_batch(admin, _KEYS, b"v"))
    member = await _join_share_group(admin, "member", partition.topic)
    leader = await admin.resolve_broker(partition)
    topic_id = admin.topic_id(partition.topic)

    def build_share_request(epoch: int, acknowledge_type: int = 0, first: int = 0, last: int = 0) -> dict[str, Any]:
        batch = {"first_offset": first, "last_offset": last, "acknowledge_types": [acknowledge_type]}
        part = {"partition_index": 0, "acknowledgement_batches": [batch] if acknowledge_type else []}
        topics = [{"topic_id": topic_id, "partitions": [part]}]
        return member.identity | {
            "share_session_epoch": epoch,
            "topics": topics,
            "is_renew_ack": acknowledge_type == _RENEW,
        }

    limits = {"max_bytes": 10**6, "max_records": 100, "batch_size": 100, "max_wait": 1_000}
    await admin.request(ApiKey.SHARE_FETCH, build_share_request(0) | limits, leader, 2)
    nothing = dict.fromkeys(limits, 0)
    await admin.request(ApiKey.SHARE_FETCH, build_share_request(1, _RENEW, 0, 5) | nothing, leader, 2)
    await admin.request(ApiKey.SHARE_ACKNOWLEDGE, build_share_request(2, _RELEASE, 0, 2), leader, 2)
    deleted = {"name": partition.topic, "partitions": [{"partition_index": 0, "offset": 2}]}
    await admin.request(ApiKey.DELETE_RECORDS, {"topics": [deleted], "timeout": TIMEOUT_MS}, partition)
    await admin.request(ApiKey.SHARE_FETCH, build_share_request(3) | limits, leader, 2)
    wrong = (ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_RECORD_STATE)
    await admin.request(ApiKey.SHARE_ACKNOWLEDGE, build_share_request(4, _ACCEPT, 50, 60), leader, 2, allowed=wrong)
    await member.heartbeat(member_epoch=-1)


SHARE_SCENARIOS = {
    "dead_letters": move_records_to_dead_letter_queue,
    "deleted_under_a_member": delete_records_acquired_by_member,
    "share_offsets": alter_and_delete_share_offsets,
}
"""Every scenario of this file by its id, in a fixed order."""
