"""Draws requests about topics, partitions, configs, records and their offsets."""

from typing import Any

from tests.conformance.batches import FIRST_TIMESTAMP
from tests.conformance.drawn.world import World

__all__ = ["ACTIONS", "create_topic", "produce"]

CONFIGS = (
    ("retention.ms", "9999999999999"), ("retention.ms", "-2"), ("cleanup.policy", "compact"), ("cleanup.policy", "none at all"),
    ("message.timestamp.type", "LogAppendTime"), ("max.message.bytes", "150"), ("compression.type", "gzip"),
    ("min.insync.replicas", "1"), ("segment.bytes", "1048576"), ("no.such.config", "1"),
)  # fmt: skip
NAMES = ("~a", "~b", "~c")


def create_topic(world: World) -> None:
    """Draw a CreateTopics for one topic."""
    name = world.pick(NAMES)
    partitions = world.rng.randint(1, 3)
    topic: dict[str, Any] = {"name": name, "num_partitions": -1, "replication_factor": -1}
    topic["assignments"] = [
        {"partition_index": each, "broker_ids": _replicas(world, each)} for each in range(partitions)
    ]
    topic["configs"] = []
    wrong = world.odd(0.1)
    if wrong:
        topic |= {"assignments": [], "num_partitions": world.pick((0, -3)), "replication_factor": 1}
    if world.odd(0.3):
        key, value = world.pick(CONFIGS)
        wrong |= value in {"-2", "none at all"} or key.startswith("no")
        topic["configs"] = [{"name": key, "value": value}]
    only_checked = world.odd(0.05)
    world.ask("create_topics", {"topics": [topic], "timeout": 10_000, "validate_only": only_checked})
    if not wrong and not only_checked:
        world.topics.setdefault(name, partitions)


def _replicas(world: World, partition: int) -> list[int]:
    return [(partition + each) % world.brokers + 1 for each in range(world.brokers)]


def _delete_topic(world: World) -> None:
    name = world.topic()
    if len(world.topics) < 2 or not world.odd(0.5):
        return
    by_id = world.odd(0.3)
    named = [{"name": None, "topic_id": f"${name[1:]}.topic"}] if by_id else [{"name": name}]
    fields = {"topics": named, "topic_names": [name], "timeout": 10_000}
    world.ask("delete_topics", fields, lowest=6 if by_id else 0)
    world.topics.pop(name, None)
    world.moved = {at: leader for at, leader in world.moved.items() if at[0] != name}


def _create_partitions(world: World) -> None:
    name = world.topic()
    count = world.topics.get(name, 1) + world.pick((1, 1, 0, -1))
    new = [{"broker_ids": _replicas(world, each)} for each in range(world.topics.get(name, 1), count)]
    only_checked = world.odd()
    topic = {"name": name, "count": count, "assignments": new or None}
    world.ask("create_partitions", {"topics": [topic], "timeout": 10_000, "validate_only": only_checked})
    if name in world.topics and not only_checked:
        world.topics[name] = max(count, world.topics[name])


def _metadata(world: World) -> None:
    names = [{"name": world.topic()} for _ in range(world.rng.randint(0, 2))]
    # Old versions create a topic that is absent, and later than they respond.
    exist = names and all(each["name"] in world.topics for each in names)
    fields = {"topics": names, "allow_auto_topic_creation": False}
    world.ask("metadata", fields, lowest=0 if exist else 4)


def _describe_topic_partitions(world: World) -> None:
    names = sorted({world.topic() for _ in range(2)})
    limit = world.pick((1, 2, 100))
    fields = {"topics": [{"name": each} for each in names], "response_partition_limit": limit}
    world.ask("describe_topic_partitions", fields)


def _describe_configs(world: World) -> None:
    keys = sorted({world.pick(CONFIGS)[0] for _ in range(3)})
    resource = {"resource_type": 2, "resource_name": world.topic(), "configuration_keys": keys}
    world.ask("describe_configs", {"resources": [resource], "include_synonyms": world.odd(0.5)})


def _alter_configs(world: World) -> None:
    key, value = world.pick(CONFIGS)
    config = {"name": key, "config_operation": world.pick((0, 0, 0, 1, 2, 3, 9)), "value": value}
    if key == "cleanup.policy" and config["config_operation"] in {2, 3}:
        config["value"] = world.pick(("compact", "delete", "none at all"))
    resource = {"resource_type": 2, "resource_name": world.topic(), "configs": [config]}
    world.ask("incremental_alter_configs", {"resources": [resource], "validate_only": world.odd()})


def _replace_configs(world: World) -> None:
    chosen = dict(world.pick(CONFIGS) for _ in range(world.rng.randint(0, 2)))
    configs = [{"name": name, "value": value} for name, value in chosen.items()]
    resource = {"resource_type": 2, "resource_name": world.topic(), "configs": configs}
    world.ask("alter_configs", {"resources": [resource], "validate_only": world.odd()})


def _ask_cluster(world: World) -> None:
    """Ask one of the small APIs; with several brokers the answers are up to chance."""
    if world.brokers > 1:
        return
    kind = world.pick((0, 1, 2, 3))
    keys = {0: "~simple", 1: "~x", 2: "~share:AAAAAAAAAAAAAAAAAAAAAQ:0", 3: "~none"}
    found = {"key": keys[kind], "key_type": kind, "coordinator_keys": [keys[kind]]}
    api, fields = world.pick((("describe_cluster", {}), ("find_coordinator", found)))
    world.ask(api, fields, lowest=6 if kind > 1 and fields else 0)


def produce(world: World) -> None:
    """Draw a Produce without a producer id."""
    name = world.topic()
    partition = world.partition(name)
    values = [f"v{each}" for each in range(world.rng.randint(1, 3))]
    record: dict[str, Any] = {"batch": values, "codec": world.pick((0, 0, 0, 1, 2, 3, 4))}
    if world.odd(0.05):
        record["count"] = 9
    if world.odd(0.1):
        record["timestamps"] = [FIRST_TIMESTAMP + 5_000 - each for each in range(len(values))]
    data = {"index": partition, "records": record}
    _produce(world, name, [data], partition)


def _produce(world: World, name: str, data: list[dict[str, Any]], partition: int, **more: Any) -> None:
    topic = {"name": name, "topic_id": f"${name[1:]}.topic", "partition_data": data}
    fields = {
        "acks": 1 if world.brokers == 1 and world.odd(0.3) else -1,
        "timeout": 10_000,
        "topic_data": [topic],
        **more,
    }
    world.ask("produce", fields, lowest=3, at=world.leader(name, partition))


def _list_offsets(world: World) -> None:
    name = world.topic()
    partition = world.partition(name)
    asked = {
        "partition_index": partition,
        "timestamp": world.pick((-1, -1, -2, -2, -3, 0, FIRST_TIMESTAMP + 1_000, FIRST_TIMESTAMP + 9_000)),
        "current_leader_epoch": world.pick((-1, -1, 0, 1)),
    }
    fields = {
        "replica_id": -1,
        "isolation_level": world.rng.randint(0, 1),
        "topics": [{"name": name, "partitions": [asked]}],
        "timeout": 1_000,
    }
    lowest = 7 if asked["timestamp"] == -3 else 0
    world.ask("list_offsets", fields, lowest=lowest, at=world.leader(name, partition))


def _delete_records(world: World) -> None:
    name = world.topic()
    partition = world.partition(name)
    wanted = {"partition_index": partition, "offset": world.pick((-1, 0, 1, 2, 90))}
    world.trimmed = True
    fields = {"topics": [{"name": name, "partitions": [wanted]}], "timeout": 10_000}
    world.ask("delete_records", fields, at=world.leader(name, partition))


def _leader_epochs(world: World) -> None:
    name = world.topic()
    partition = world.partition(name)
    epochs = {"current_leader_epoch": world.pick((-1, 0, 1)), "leader_epoch": world.pick((-1, 0, 0, 1, 5))}
    asked = {"partition": partition, **epochs}
    fields = {"replica_id": -1, "topics": [{"topic": name, "partitions": [asked]}]}
    world.ask("offset_for_leader_epoch", fields, at=world.leader(name, partition))


def _fetch(world: World) -> None:
    """Fetch without a session, or in one of two."""
    name = world.topic()
    partition = world.partition(name)
    asked = {
        "partition": partition,
        "fetch_offset": world.pick((0, 0, 0, 1, 2, 3, 5, 99, -1)),
        "partition_max_bytes": 1 << 20,
        "current_leader_epoch": world.pick((-1, -1, -1, 0, 1)),
    }
    topic = {"topic": name, "topic_id": f"${name[1:]}.topic", "partitions": [asked]}
    node = world.leader(name, partition)
    session = f"s{world.rng.randrange(2)}-{node}"
    number, epoch = world.pick(
        (
            (0, -1),
            (0, -1),
            (0, 0),
            (f"${session}.session", f"${session}.number"),
            (f"${session}.session", f"${session}.number"),
        )
    )
    keep = {f"{session}.number": "+1"}
    if epoch == 0:
        keep = {f"{session}.session": "session_id", f"{session}.number": "=1"}
    goes_on = isinstance(epoch, str)
    fields = {
        "replica_id": -1,
        "max_wait": 0 if world.odd(0.8) else 5,
        "min_bytes": world.rng.randint(0, 1),
        "max_bytes": 1 << 20,
        "isolation_level": world.rng.randint(0, 1),
        "session_id": number,
        "session_epoch": epoch,
        "topics": [] if goes_on and world.odd(0.5) else [topic],
        "forgotten_topics_data": [],
    }
    if goes_on and world.odd(0.2):
        forgotten = {"topic": name, "topic_id": f"${name[1:]}.topic", "partitions": [partition]}
        fields |= {"topics": [], "forgotten_topics_data": [forgotten]}
    has_session = epoch != -1
    world.ask("fetch", fields, lowest=7 if has_session else 4, at=node, keep=keep if has_session else {})


def _describe_log_dirs(world: World) -> None:
    if world.trimmed:
        return  # brokers delete segments at different times
    name = world.topic()
    asked = {"topic": name, "partitions": list(range(world.topics.get(name, 1)))}
    world.ask("describe_log_dirs", {"topics": [asked]}, at=world.rng.randint(1, world.brokers))


def _elect_leaders(world: World) -> None:
    name = world.topic()
    asked = {"topic": name, "partitions": [world.partition(name)]}
    fields = {"election_type": world.rng.randint(0, 1), "topic_partitions": [asked], "timeout": 10_000}
    world.ask("elect_leaders", fields)


def _reassign(world: World) -> None:
    """Ask for replicas that a partition has, or that cannot be."""
    name = world.topic()
    replicas = world.pick((_replicas(world, 0), _replicas(world, 0), None, [1, 9], [1, 1], []))
    asked = {"partition_index": world.partition(name), "replicas": replicas}
    fields = {"topics": [{"name": name, "partitions": [asked]}], "timeout": 10_000}
    world.ask("alter_partition_reassignments", fields)
    world.ask("list_partition_reassignments", {"timeout": 10_000, "topics": None})


def _move_leader(world: World) -> None:
    """Prefer another replica, and elect it."""
    if world.brokers == 1 or not world.topics:
        return
    name = world.pick(sorted(world.topics))
    partition = world.rng.randrange(world.topics[name])
    leader = world.rng.randint(1, world.brokers)
    replicas = _replicas(world, leader - 1)
    asked = {"partition_index": partition, "replicas": replicas}
    fields = {"topics": [{"name": name, "partitions": [asked]}], "timeout": 10_000}
    world.ask("alter_partition_reassignments", fields)
    wanted = {"topic": name, "partitions": [partition]}
    fields = {"election_type": 0, "topic_partitions": [wanted], "timeout": 10_000}
    world.ask("elect_leaders", fields)
    world.moved[name, partition] = leader


def _describe_producers(world: World) -> None:
    name = world.topic()
    partition = world.partition(name)
    asked = {"name": name, "partition_indexes": [partition]}
    world.ask("describe_producers", {"topics": [asked]}, at=world.leader(name, partition))


ACTIONS = {
    create_topic: 4,
    _delete_topic: 2,
    _create_partitions: 1,
    _metadata: 2,
    _describe_topic_partitions: 1,
    _describe_configs: 2,
    _alter_configs: 2,
    _replace_configs: 1,
    _ask_cluster: 1,
    produce: 10,
    _list_offsets: 4,
    _delete_records: 2,
    _leader_epochs: 2,
    _fetch: 10,
    _describe_log_dirs: 1,
    _elect_leaders: 1,
    _reassign: 0.7,
    _move_leader: 4,
    _describe_producers: 1,
}
"""What can be drawn, and how often."""
