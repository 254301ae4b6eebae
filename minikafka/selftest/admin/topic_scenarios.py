"""Scenarios that create, change and delete topics, and write and read their records."""

from __future__ import annotations

from functools import partial
from typing import Any

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.cluster.client.errors import ConnectionLost
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE
from minikafka.core.records.compressors import Codec
from minikafka.core.wire.fetch import ForgottenTopic
from minikafka.core.wire.versions import ApiKey
from minikafka.selftest.admin.admin_client import (
    TIMEOUT_MS,
    Admin,
    batch_of_keys,
    error_codes,
    fetch_of,
    list_offset,
    produce,
    produce_of,
    read_all,
)

_KEYS = (b"a", b"b", b"c")
_SMALL = {"internal.segment.bytes": 400}


async def grown_topic(admin: Admin) -> None:
    """Add partitions to a topic, and replace its configs."""
    name = (await admin.create_topic(config={"retention.bytes": 10**6})).topic
    assignments = admin.draws.choice((None, [{"broker_ids": [3, 1, 2]}]))
    more = {"name": name, "count": 2, "assignments": assignments}
    await admin.ask(ApiKey.CREATE_PARTITIONS, {"topics": [more], "timeout": TIMEOUT_MS})

    async def partitions() -> list[int]:
        shape: dict[str, Any] = {"topics": [{"name": name}], "response_partition_limit": 1}
        found = []
        cursor = None
        while True:
            page = await admin.ask(ApiKey.DESCRIBE_TOPIC_PARTITIONS, shape | {"cursor": cursor})
            found += [each.partition_index for each in page.topics[0].partitions]
            if page.next_cursor is None:
                return found
            cursor = {"topic_name": name, "partition_index": page.next_cursor.partition_index}

    admin.confirm("the topic has two partitions", partitions, [0, 1])
    resource = {"resource_type": TOPIC_RESOURCE, "resource_name": name}
    configs = [{"name": "flush.messages", "value": "1"}]
    await admin.ask(ApiKey.ALTER_CONFIGS, {"resources": [resource | {"configs": configs}]})

    async def values() -> dict[str, str]:
        asked = resource | {"configuration_keys": ["flush.messages", "retention.bytes"]}
        shape = {"resources": [asked], "include_synonyms": True, "include_documentation": True}
        [result] = (await admin.ask(ApiKey.DESCRIBE_CONFIGS, shape)).results
        return {each.name: each.value for each in result.configs}

    admin.confirm("its configs", values, {"flush.messages": "1", "retention.bytes": "-1"})
    await produce(admin, TopicPartition(name, 1), batch_of_keys(admin, _KEYS, b"v"))


async def deleted_topic(admin: Admin) -> None:
    """Let a Metadata request create a topic, and delete the topic by name or by id."""
    name = admin.name
    place = TopicPartition(admin.name, 0)
    shape = {"topics": [{"name": name}], "allow_auto_topic_creation": True}
    await admin.ask(ApiKey.METADATA, shape)
    await produce(admin, place, batch_of_keys(admin, _KEYS, b"v"))
    topic_id = admin.topic_id(name)
    old = fetch_of(admin, place, 0)
    by_id = {"topics": [{"name": None, "topic_id": topic_id}], "timeout": TIMEOUT_MS}
    found = await admin.ask(ApiKey.METADATA, {"topics": by_id["topics"]}, None, 12)
    admin.require("the name of a topic id", found.topics[0].name, name)
    if admin.draws.random() < 0.5:
        await admin.ask(ApiKey.DELETE_TOPICS, by_id, None, 6)
    else:
        by_name = {"topics": [{"name": name}], "topic_names": [name], "timeout": TIMEOUT_MS}
        await admin.ask(ApiKey.DELETE_TOPICS, by_name)

    async def exists() -> bool:
        response = await admin.ask(ApiKey.METADATA, {"topics": None}, None, 1)
        return any(each.name == name for each in response.topics)

    admin.confirm("the deleted topic exists", exists, False)
    await admin.spread()
    await admin.refused(ErrorCode.UNKNOWN_TOPIC_ID, ApiKey.FETCH, old, None, 13)
    await admin.refused(ErrorCode.UNKNOWN_TOPIC_ID, ApiKey.DELETE_TOPICS, by_id, None, 6)


async def deleted_records(admin: Admin) -> None:
    """Move the log start offset into a batch."""
    place = await admin.create_topic(config=_SMALL)
    for _ in range(4):
        start = await produce(admin, place, batch_of_keys(admin, _KEYS, b"v" * 40)) + 1

    def deletion(offset: int) -> dict[str, object]:
        topic = {"name": place.topic, "partitions": [{"partition_index": 0, "offset": offset}]}
        return {"topics": [topic], "timeout": TIMEOUT_MS}

    before = admin.image.partition(place)
    await admin.ask(ApiKey.DELETE_RECORDS, deletion(start), place)
    # As in Kafka, the leader does not wait for a replica that is fenced.
    if before == admin.image.partition(place) and before and len(before.isr) == 3:
        admin.confirm("the log start offset", partial(list_offset, admin, place, -2), start)
    out_of_range = ErrorCode.OFFSET_OUT_OF_RANGE
    await admin.refused(out_of_range, ApiKey.DELETE_RECORDS, deletion(10**6), place)


async def formats(admin: Admin) -> None:
    """Write with every codec, and find records by their time."""
    config = {
        **_SMALL,
        "compression.type": admin.draws.choice(("producer", "gzip", "lz4", "uncompressed")),
        "flush.ms": 200,
    }
    place = await admin.create_topic(config=config)
    written: dict[int, bytes] = {}
    for codec in Codec:
        batch = batch_of_keys(admin, _KEYS, codec.name.encode(), codec=codec)
        written[await produce(admin, place, batch)] = codec.name.encode()

    async def values() -> dict[int, bytes | None]:
        found = await read_all(admin, place)
        times = [each.timestamp_ms for each in found.values()]
        for asked in (admin.draws.choice(times), -3):
            least = max(times) if asked < 0 else asked
            first = next(at for at, each in found.items() if each.timestamp_ms >= least)
            admin.require(
                f"the offset at {asked}", await list_offset(admin, place, asked), first
            )
        admin.require("the tiered offset", await list_offset(admin, place, -5), -1)
        return {at: found[at].value for at in written if at in found}

    admin.confirm("the acknowledged records", values, written)


async def waiting_fetch(admin: Admin) -> None:
    """Fetch in a session, with a minimum that the records do not reach."""
    place = await admin.create_topic()
    await produce(admin, place, batch_of_keys(admin, _KEYS, b"v"))
    leader = await admin.broker(place)
    request = fetch_of(admin, place, 0, max_wait_ms=1_000, min_bytes=10**5, session_epoch=0)
    sent_s = admin.simulation.now
    response = await admin.ask(ApiKey.FETCH, request, leader, (13, 13))
    admin.require_patience("a fetch below its minimum ended", sent_s, request.max_wait_ms)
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
    shape = {"replica_id": -1, "topics": [{"topic": place.topic, "partitions": [asked]}]}
    await admin.ask(ApiKey.OFFSET_FOR_LEADER_EPOCH, shape, place)


async def fault_rules(admin: Admin) -> None:
    """Write under fault rules, which state whether a request takes effect."""
    place = await admin.create_topic(partitions=2)
    await produce(admin, place, batch_of_keys(admin, [b"first"], b"v"))
    faults = admin.simulation.cluster.faults
    rule = partial(FaultRule, client_id=admin.name)
    error = "NOT_ENOUGH_REPLICAS"
    rules = {
        b"refused": rule("Produce", error=error, topic=place.topic, partition=0),
        b"dropped": rule("Produce", drop=True),
        b"unanswered": rule("Produce", drop=True, after=True),
        b"denied later": rule("Produce", error=error, after=True),
        b"delayed": rule("Produce", delay=0.3),
        b"delayed later": rule("Produce", delay=0.3, after=True),
        b"throttled": rule("Produce", throttle=0.3),
        b"held": rule("Produce", hold=True),
    }
    confirmed = set()
    for key, each in rules.items():
        request = produce_of(admin, place, bytes(batch_of_keys(admin, [key], b"v").view))
        connection = await admin.connection(await admin.broker(place))
        with faults.add(each) as fault:
            if each.hold:
                admin.simulation.loop.call_later(0.5, fault.remove)
            try:
                if not any(error_codes(await connection.request(ApiKey.PRODUCE, 13, request))):
                    confirmed.add(key)
            except ConnectionLost:
                if not (each.drop and fault.fired):
                    raise
    with faults.add(rule("Fetch", error="NOT_LEADER_OR_FOLLOWER", topic=place.topic, times=1)):
        await admin.ask(ApiKey.FETCH, fetch_of(admin, place, 0, session_epoch=0), place, 7)
    with faults.add(rule("Metadata", error="LEADER_NOT_AVAILABLE", topic=place.topic, times=1)):
        await admin.ask(ApiKey.METADATA, {"topics": [{"name": place.topic}]})

    async def keys() -> set[bytes | None]:
        found = {each.key for each in (await read_all(admin, place)).values()}
        return found & {*confirmed, b"refused", b"dropped"}

    admin.confirm("the records that were written under fault rules", keys, confirmed)


async def throttled_move(admin: Admin) -> None:
    """Remove a replica and add it again under a replication quota, then elect it."""
    throttled = {
        f"{side}.replication.throttled.replicas": "*" for side in ("leader", "follower")
    }
    place = await admin.create_topic()
    rates = {f"{side}.replication.throttled.rate": 500 for side in ("leader", "follower")}
    for _ in range(3):
        await produce(admin, place, batch_of_keys(admin, _KEYS, b"v" * 200))
    await admin.configure(BROKER_RESOURCE, "", rates)
    await admin.configure(TOPIC_RESOURCE, place.topic, throttled)
    topics = [{"name": place.topic, "partition_indexes": [0]}]
    for replicas in ([1, 2], [3, 1, 2]):
        part = {"partition_index": 0, "replicas": replicas}
        shape = {"topics": [{"name": place.topic, "partitions": [part]}], "timeout": TIMEOUT_MS}
        await admin.ask(ApiKey.ALTER_PARTITION_REASSIGNMENTS, shape)
        listed = {"topics": admin.draws.choice((None, topics)), "timeout": TIMEOUT_MS}
        await admin.ask(ApiKey.LIST_PARTITION_REASSIGNMENTS, listed)
    chosen = admin.draws.choice((None, [{"topic": place.topic, "partitions": [0]}]))
    idle = (ErrorCode.ELECTION_NOT_NEEDED, ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    shape = {"topic_partitions": chosen, "timeout": TIMEOUT_MS}
    await admin.ask(ApiKey.ELECT_LEADERS, shape, allowed=idle)
    named = admin.draws.choice((None, [{"topic": place.topic, "partitions": [0]}]))
    [found] = (await admin.ask(ApiKey.DESCRIBE_LOG_DIRS, {"topics": named}, place)).results
    move = {"path": found.log_dir, "topics": [{"name": place.topic, "partitions": [0]}]}
    await admin.ask(ApiKey.ALTER_REPLICA_LOG_DIRS, {"dirs": [move]}, place)


TOPIC_SCENARIOS = (
    grown_topic,
    deleted_topic,
    deleted_records,
    formats,
    waiting_fetch,
    fault_rules,
    throttled_move,
)
"""Every scenario of this file, in a fixed order."""
