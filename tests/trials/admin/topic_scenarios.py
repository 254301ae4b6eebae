"""Scenarios that create, change and delete topics, and write and read their records."""

from functools import partial
from typing import Any

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.core.base.errors import ConnectionLost, ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE
from minikafka.core.records.compressors import Codec
from minikafka.core.wire.fetch import ForgottenTopic
from minikafka.core.wire.versions import ApiKey
from tests.trials.admin.admin_client import (
    TIMEOUT_MS,
    Admin,
    build_fetch_request,
    build_keyed_batch,
    build_produce_request,
    fetch_all_records,
    find_nested_error_codes,
    list_offset,
    produce,
)

_KEYS = (b"a", b"b", b"c")
_SMALL = {"internal.segment.bytes": 400}


async def add_partitions_and_replace_configs(admin: Admin) -> None:
    """Add partitions to a topic, and replace its configs."""
    name = (await admin.create_topic(config={"retention.bytes": 10**6})).topic
    assignments = admin.draws.choice((None, [{"broker_ids": [3, 1, 2]}]))
    more = {"name": name, "count": 2, "assignments": assignments}
    await admin.request(ApiKey.CREATE_PARTITIONS, {"topics": [more], "timeout": TIMEOUT_MS})

    async def list_partitions() -> list[int]:
        shape: dict[str, Any] = {"topics": [{"name": name}], "response_partition_limit": 1}
        indexes = []
        cursor = None
        while True:
            page = await admin.request(ApiKey.DESCRIBE_TOPIC_PARTITIONS, shape | {"cursor": cursor})
            indexes += [partition.partition_index for partition in page.topics[0].partitions]
            if page.next_cursor is None:
                return indexes
            cursor = {"topic_name": name, "partition_index": page.next_cursor.partition_index}

    admin.expect_value_at_end_of_trial("the topic has two partitions", list_partitions, [0, 1])
    resource = {"resource_type": TOPIC_RESOURCE, "resource_name": name}
    configs = [{"name": "flush.messages", "value": "1"}]
    await admin.request(ApiKey.ALTER_CONFIGS, {"resources": [resource | {"configs": configs}]})

    async def describe_configs() -> dict[str, str]:
        asked = resource | {"configuration_keys": ["flush.messages", "retention.bytes"]}
        shape = {"resources": [asked], "include_synonyms": True, "include_documentation": True}
        [result] = (await admin.request(ApiKey.DESCRIBE_CONFIGS, shape)).results
        return {config.name: config.value for config in result.configs}

    admin.expect_value_at_end_of_trial(
        "its configs", describe_configs, {"flush.messages": "1", "retention.bytes": "-1"}
    )
    await produce(admin, TopicPartition(name, 1), build_keyed_batch(admin, _KEYS, b"v"))


async def auto_create_and_delete_topic(admin: Admin) -> None:
    """Let a Metadata request create a topic, and delete the topic by name or by id."""
    name = admin.name
    partition = TopicPartition(admin.name, 0)
    shape = {"topics": [{"name": name}], "allow_auto_topic_creation": True}
    await admin.request(ApiKey.METADATA, shape)
    await produce(admin, partition, build_keyed_batch(admin, _KEYS, b"v"))
    topic_id = admin.topic_id(name)
    old = build_fetch_request(admin, partition, 0)
    by_id = {"topics": [{"name": None, "topic_id": topic_id}], "timeout": TIMEOUT_MS}
    response = await admin.request(ApiKey.METADATA, {"topics": by_id["topics"]}, None, 12)
    admin.check_equal("the name of a topic id", response.topics[0].name, name)
    if admin.draws.random() < 0.5:
        await admin.request(ApiKey.DELETE_TOPICS, by_id, None, 6)
    else:
        by_name = {"topics": [{"name": name}], "topic_names": [name], "timeout": TIMEOUT_MS}
        await admin.request(ApiKey.DELETE_TOPICS, by_name)

    async def topic_exists() -> bool:
        response = await admin.request(ApiKey.METADATA, {"topics": None}, None, 1)
        # A broker's request to create it automatically can wait on a cut link, and create a new one.
        is_new = name in admin.image.topics and admin.topic_id(name) != topic_id
        return any(topic.name == name for topic in response.topics) and not is_new

    admin.expect_value_at_end_of_trial("the deleted topic exists", topic_exists, False)
    await admin.wait_for_metadata_propagation()
    await admin.expect_error(ErrorCode.UNKNOWN_TOPIC_ID, ApiKey.FETCH, old, None, 13)
    await admin.expect_error(ErrorCode.UNKNOWN_TOPIC_ID, ApiKey.DELETE_TOPICS, by_id, None, 6)


async def delete_records_up_to_mid_batch(admin: Admin) -> None:
    """Move the log start offset into a batch."""
    partition = await admin.create_topic(config=_SMALL)
    for _ in range(4):
        start = await produce(admin, partition, build_keyed_batch(admin, _KEYS, b"v" * 40)) + 1

    def build_delete_records_request(offset: int) -> dict[str, object]:
        topic = {"name": partition.topic, "partitions": [{"partition_index": 0, "offset": offset}]}
        return {"topics": [topic], "timeout": TIMEOUT_MS}

    before = admin.image.partition(partition)
    await admin.request(ApiKey.DELETE_RECORDS, build_delete_records_request(start), partition)
    # As in Kafka, the leader does not wait for a replica that is fenced.
    if before == admin.image.partition(partition) and before and len(before.isr) == 3:
        admin.expect_value_at_end_of_trial("the log start offset", partial(list_offset, admin, partition, -2), start)
    out_of_range = ErrorCode.OFFSET_OUT_OF_RANGE
    await admin.expect_error(out_of_range, ApiKey.DELETE_RECORDS, build_delete_records_request(10**6), partition)


async def produce_with_every_codec_and_find_by_timestamp(admin: Admin) -> None:
    """Write with every codec, and find records by their time."""
    config = {
        **_SMALL,
        "compression.type": admin.draws.choice(("producer", "gzip", "lz4", "uncompressed")),
        "flush.ms": 200,
    }
    partition = await admin.create_topic(config=config)
    written: dict[int, bytes] = {}
    for codec in Codec:
        batch = build_keyed_batch(admin, _KEYS, codec.name.encode(), codec=codec)
        written[await produce(admin, partition, batch)] = codec.name.encode()

    async def read_values() -> dict[int, bytes | None]:
        records = await fetch_all_records(admin, partition)
        times = [record.timestamp_ms for record in records.values()]
        for asked in (admin.draws.choice(times), -3):
            least = max(times) if asked < 0 else asked
            first = next(at for at, record in records.items() if record.timestamp_ms >= least)
            admin.check_equal(f"the offset at {asked}", await list_offset(admin, partition, asked), first)
        admin.check_equal("the tiered offset", await list_offset(admin, partition, -5), -1)
        return {at: records[at].value for at in written if at in records}

    admin.expect_value_at_end_of_trial("the acknowledged records", read_values, written)


async def fetch_with_unmet_min_bytes(admin: Admin) -> None:
    """Fetch in a session, with a minimum that the records do not reach."""
    partition = await admin.create_topic()
    await produce(admin, partition, build_keyed_batch(admin, _KEYS, b"v"))
    leader = await admin.resolve_broker(partition)
    request = build_fetch_request(admin, partition, 0, max_wait_ms=1_000, min_bytes=10**5, session_epoch=0)
    sent_s = admin.simulation.now
    response = await admin.request(ApiKey.FETCH, request, leader, (13, 13))
    admin.check_timeout_was_not_early("a fetch below its minimum ended", sent_s, request.max_wait_ms)
    [topic] = request.topics
    request.session_id = response.session_id
    request.session_epoch = 1
    request.topics = []
    request.max_wait_ms = 0
    request.forgotten = [ForgottenTopic(topic.name, topic.topic_id, [0])]
    connection = await admin.connection(leader)
    for version in (13, 12):  # a session does not change from ids to names
        await connection.request(ApiKey.FETCH, version, request)
        request.session_epoch += 1
    asked = {"partition": 0, "current_leader_epoch": -1, "leader_epoch": 0}
    shape = {"replica_id": -1, "topics": [{"topic": partition.topic, "partitions": [asked]}]}
    await admin.request(ApiKey.OFFSET_FOR_LEADER_EPOCH, shape, partition)


async def produce_under_injected_request_faults(admin: Admin) -> None:
    """Write under fault rules, which state whether a request takes effect."""
    partition = await admin.create_topic(partitions=2)
    await produce(admin, partition, build_keyed_batch(admin, [b"first"], b"v"))
    faults = admin.simulation.cluster.faults
    rule = partial(FaultRule, client_id=admin.name)
    error = "NOT_ENOUGH_REPLICAS"
    rules = {
        b"refused": rule("Produce", error=error, topic=partition.topic, partition=0),
        b"dropped": rule("Produce", drop=True),
        b"unanswered": rule("Produce", drop=True, after=True),
        b"denied later": rule("Produce", error=error, after=True),
        b"delayed": rule("Produce", delay=0.3),
        b"delayed later": rule("Produce", delay=0.3, after=True),
        b"throttled": rule("Produce", throttle=0.3),
        b"held": rule("Produce", hold=True),
    }
    confirmed = set()
    for key, fault_rule in rules.items():
        request = build_produce_request(admin, partition, bytes(build_keyed_batch(admin, [key], b"v").view))
        connection = await admin.connection(await admin.resolve_broker(partition))
        with faults.add(fault_rule) as fault:
            if fault_rule.hold:
                admin.simulation.loop.call_later(0.5, fault.remove)
            try:
                if not any(find_nested_error_codes(await connection.request(ApiKey.PRODUCE, 13, request))):
                    confirmed.add(key)
            except ConnectionLost:
                if not (fault_rule.drop and fault.fired):
                    raise
    with faults.add(rule("Fetch", error="NOT_LEADER_OR_FOLLOWER", topic=partition.topic, times=1)):
        await admin.request(ApiKey.FETCH, build_fetch_request(admin, partition, 0, session_epoch=0), partition, 7)
    with faults.add(rule("Metadata", error="LEADER_NOT_AVAILABLE", topic=partition.topic, times=1)):
        await admin.request(ApiKey.METADATA, {"topics": [{"name": partition.topic}]})

    async def read_keys() -> set[bytes | None]:
        stored_keys = {record.key for record in (await fetch_all_records(admin, partition)).values()}
        return stored_keys & {*confirmed, b"refused", b"dropped"}

    admin.expect_value_at_end_of_trial("the records that were written under fault rules", read_keys, confirmed)


async def reassign_replica_under_throttle(admin: Admin) -> None:
    """Remove a replica and add it again under a replication quota, then elect it."""
    throttled = {f"{side}.replication.throttled.replicas": "*" for side in ("leader", "follower")}
    partition = await admin.create_topic()
    rates = {f"{side}.replication.throttled.rate": 500 for side in ("leader", "follower")}
    for _ in range(3):
        await produce(admin, partition, build_keyed_batch(admin, _KEYS, b"v" * 200))
    await admin.alter_configs(BROKER_RESOURCE, "", rates)
    await admin.alter_configs(TOPIC_RESOURCE, partition.topic, throttled)
    topics = [{"name": partition.topic, "partition_indexes": [0]}]
    for replicas in ([1, 2], [3, 1, 2]):
        part = {"partition_index": 0, "replicas": replicas}
        shape = {"topics": [{"name": partition.topic, "partitions": [part]}], "timeout": TIMEOUT_MS}
        await admin.request(ApiKey.ALTER_PARTITION_REASSIGNMENTS, shape)
        listed = {"topics": admin.draws.choice((None, topics)), "timeout": TIMEOUT_MS}
        await admin.request(ApiKey.LIST_PARTITION_REASSIGNMENTS, listed)
    chosen = admin.draws.choice((None, [{"topic": partition.topic, "partitions": [0]}]))
    idle = (ErrorCode.ELECTION_NOT_NEEDED, ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    shape = {"topic_partitions": chosen, "timeout": TIMEOUT_MS}
    await admin.request(ApiKey.ELECT_LEADERS, shape, allowed=idle)
    named = admin.draws.choice((None, [{"topic": partition.topic, "partitions": [0]}]))
    [result] = (await admin.request(ApiKey.DESCRIBE_LOG_DIRS, {"topics": named}, partition)).results
    move = {"path": result.log_dir, "topics": [{"name": partition.topic, "partitions": [0]}]}
    await admin.request(ApiKey.ALTER_REPLICA_LOG_DIRS, {"dirs": [move]}, partition)


TOPIC_SCENARIOS = {
    "grown_topic": add_partitions_and_replace_configs,
    "deleted_topic": auto_create_and_delete_topic,
    "deleted_records": delete_records_up_to_mid_batch,
    "formats": produce_with_every_codec_and_find_by_timestamp,
    "waiting_fetch": fetch_with_unmet_min_bytes,
    "fault_rules": produce_under_injected_request_faults,
    "throttled_move": reassign_replica_under_throttle,
}
"""Every scenario of this file by its id, in a fixed order."""
