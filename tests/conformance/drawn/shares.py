"""Draws requests of the members of a share group (KIP-932)."""

from typing import Any

from tests.conformance.drawn.world import World

__all__ = ["ACTIONS"]

GROUP = "~share"
MEMBERS = ("AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg")
GROUP_CONFIG = 32
KINDS = ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4


def _begin(world: World) -> None:
    """Let a member join and read from the first record on, once there is one.

    The other member only fetches: it depends on a hash table how partitions are divided.
    """
    if world.shared and not world.odd(0.1):
        return
    topic = world.pick(sorted(world.topics) or [""])
    if not topic:
        return
    partition = world.rng.randrange(world.topics[topic])
    config = {"name": "share.auto.offset.reset", "config_operation": 0, "value": "earliest"}
    resource = {"resource_type": GROUP_CONFIG, "resource_name": GROUP, "configs": [config]}
    world.ask("incremental_alter_configs", {"resources": [resource]})
    join = {"group_id": GROUP, "member_id": MEMBERS[0], "member_epoch": 0, "subscribed_topic_names": [topic]}
    keep = {"h0.epoch": "member_epoch"}
    world.ask("share_group_heartbeat", join, at=GROUP, keep=keep, until="assignment.topic_partitions")
    world.shared = (topic, partition)
    data = {"index": partition, "records": {"batch": ["s0", "s1", "s2"]}}
    produced = {"name": topic, "topic_id": f"${topic[1:]}.topic", "partition_data": [data]}
    world.ask("produce", {"acks": -1, "timeout": 10_000, "topic_data": [produced]}, lowest=3, at=_leader(world))
    _fetch(world, 0, first=True)


def _leader(world: World) -> int:
    return world.shared[1] % world.brokers + 1 if world.shared else 1


def _asked(world: World, *batches: dict[str, Any]) -> list[dict[str, Any]]:
    topic, partition = world.shared
    asked = {"partition_index": partition, "acknowledgement_batches": list(batches)}
    return [{"topic_id": f"${topic[1:]}.topic", "partitions": [asked]}]


def _fetch(world: World, number: int, *, first: bool = False) -> None:
    name = f"h{number}"
    fields = {
        "group_id": GROUP,
        "member_id": MEMBERS[number],
        "share_session_epoch": 0 if first else f"${name}.number",
        # A second request would release what the first one has acquired.
        "max_wait": 10_000 if first else 0,
        "min_bytes": 1 if first else 0,
        "max_bytes": 1 << 20,
        "max_records": 100 if first else world.pick((1, 2, 100)),
        "batch_size": world.pick((1, 100)),
        "share_acquire_mode": 0 if first else world.rng.randrange(2),
        "topics": _asked(world) if first or world.odd(0.3) else [],
        "forgotten_topics_data": [],
    }
    # The first fetch of a partition loads its state, and can come back before that.
    until = "responses.0.partitions.0.acquired_records" if first else ""
    keep = {f"{name}.number": "=1" if first else "+1"}
    world.ask("share_fetch", fields, at=_leader(world), keep=keep, until=until)


def _fetch_on(world: World) -> None:
    if world.shared:
        _fetch(world, world.rng.randrange(2))


def _acknowledge(world: World) -> None:
    if not world.shared:
        return
    number = world.rng.randrange(2)
    first = world.rng.randrange(5)
    last = first + world.rng.randrange(3)
    kinds = [world.pick(KINDS)]
    if last > first and world.odd(0.3):
        kinds = [world.pick(KINDS) for _ in range(first, last + 1)]
    said = {"first_offset": first, "last_offset": last, "acknowledge_types": kinds}
    fields = {
        "group_id": GROUP,
        "member_id": MEMBERS[number],
        "share_session_epoch": f"$h{number}.number",
        "is_renew_ack": RENEW in kinds and not world.odd(0.1),
        "topics": _asked(world, said),
    }
    world.ask("share_acknowledge", fields, at=_leader(world), keep={f"h{number}.number": "+1"})


def _beat(world: World) -> None:
    epoch: Any = -1 if world.odd(0.1) else "$h0.epoch"
    fields = {"group_id": GROUP, "member_id": MEMBERS[0], "member_epoch": epoch}
    world.ask("share_group_heartbeat", fields, at=GROUP, keep={"h0.epoch": "member_epoch"})


def _describe(world: World) -> None:
    group = world.pick((GROUP, "~none"))
    world.ask("share_group_describe", {"group_ids": [group]}, at=group)


def _manage_offsets(world: World) -> None:
    """Describe, alter or delete where a group is; only an empty group can be altered."""
    if not world.topics:
        return
    # Apache Kafka looks for a partition that does not exist for 15 seconds.
    group, topic = world.pick((GROUP, "~still")), world.pick(sorted(world.topics))
    partition = world.rng.randrange(world.topics[topic])
    kind = world.pick(("describe", "describe", "alter", "delete"))
    if kind == "describe":
        named = {"topic_name": topic, "partitions": [partition]}
        asked = {"group_id": group, "topics": None if world.odd(0.3) else [named]}
        world.ask("describe_share_group_offsets", {"groups": [asked]}, at=group)
        return
    named = {"topic_name": topic}
    if kind == "alter":
        offset = {"partition_index": partition, "start_offset": world.rng.randrange(3)}
        named |= {"partitions": [offset]}
    world.ask(f"{kind}_share_group_offsets", {"group_id": group, "topics": [named]}, at=group)


def _store_state(world: World) -> None:
    """Send what brokers send to the coordinator of a partition's delivery state."""
    if world.brokers > 1:
        return  # the coordinator depends on the id of the topic
    topic = world.topic()
    batch = {"first_offset": 0, "last_offset": 1, "delivery_state": 2, "delivery_count": 1}
    partition = {
        "partition": world.partition(topic),
        "state_epoch": world.pick((0, 1, 1, 2)),
        "leader_epoch": world.pick((0, 0, 1)),
        "start_offset": world.pick((-1, 0, 1)),
        "state_batches": [batch],
    }
    api, names = world.pick(sorted(STATES.items()))
    named = {"partition": partition["partition"]} | {each: partition[each] for each in names}
    topics = [{"topic_id": f"${topic[1:]}.topic", "partitions": [named]}]
    world.ask(api, {"group_id": "~state", "topics": topics}, at="~state")


def _bury(world: World) -> None:
    """Reject a record, and read it from the topic of dead letters."""
    group, topic, letters, member = "~buried", "~d", "~dlq", MEMBERS[0]
    if world.brokers > 1 or "~d" in world.topics:
        return
    for name, value in ((topic, "false"), (letters, "true")):
        world.topics[name] = 1
        config = {"name": "errors.deadletterqueue.group.enable", "value": value}
        created = {"name": name, "num_partitions": 1, "replication_factor": 1, "configs": [config]}
        world.ask("create_topics", {"topics": [created], "timeout": 10_000}, lowest=4)
    values = {
        "share.auto.offset.reset": "earliest",
        "errors.deadletterqueue.topic.name": letters,
        "errors.deadletterqueue.copy.record.enable": world.pick(("true", "false")),
    }
    configs = [{"name": k, "config_operation": 0, "value": v} for k, v in values.items()]
    resource = {"resource_type": GROUP_CONFIG, "resource_name": group, "configs": configs}
    world.ask("incremental_alter_configs", {"resources": [resource]})
    join = {"group_id": group, "member_id": member, "member_epoch": 0}
    world.ask(
        "share_group_heartbeat",
        join | {"subscribed_topic_names": [topic]},
        at=group,
        until="assignment.topic_partitions",
    )
    data = {"index": 0, "records": {"batch": ["d0", "d1"]}}
    produced = {"name": topic, "topic_id": "$d.topic", "partition_data": [data]}
    world.ask("produce", {"acks": -1, "timeout": 10_000, "topic_data": [produced]}, lowest=3)
    partition = {"partition_index": 0, "acknowledgement_batches": []}
    base = {"group_id": group, "member_id": member, "max_records": 100, "batch_size": 100}
    size = {"min_bytes": 1, "max_bytes": 9999}
    fetch = base | size | {"share_session_epoch": 0, "max_wait": 10_000}
    world.ask(
        "share_fetch",
        fetch | {"topics": [{"topic_id": "$d.topic", "partitions": [partition]}]},
        until="responses.0.partitions.0.acquired_records",
        keep={"buried.number": "=1"},
    )
    rejected = {"first_offset": 0, "last_offset": 0, "acknowledge_types": [REJECT]}
    partition = {"partition_index": 0, "acknowledgement_batches": [rejected]}
    said = {"group_id": group, "member_id": member, "share_session_epoch": "$buried.number"}
    topics = [{"topic_id": "$d.topic", "partitions": [partition]}]
    world.ask("share_acknowledge", said | {"topics": topics})
    asked = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20}
    read = {"topic": letters, "topic_id": "$dlq.topic", "partitions": [asked]}
    limits = {"max_wait": 0, "min_bytes": 0, "max_bytes": 1 << 20, "session_epoch": -1}
    world.ask(
        "fetch", {"replica_id": -1, **limits, "topics": [read]}, lowest=4, until="responses.0.partitions.0.records"
    )


STATES = {
    "initialize_share_group_state": ("state_epoch", "start_offset"),
    "read_share_group_state": ("leader_epoch",),
    "write_share_group_state": ("state_epoch", "leader_epoch", "start_offset", "state_batches"),
    "delete_share_group_state": (),
    "read_share_group_state_summary": (),
}
"""What each request has about a partition."""

ACTIONS = {
    _begin: 1,
    _fetch_on: 2,
    _acknowledge: 3,
    _beat: 1,
    _describe: 1,
    _manage_offsets: 2,
    _store_state: 2,
    _bury: 0.3,
}
"""What can be drawn, and how often."""
