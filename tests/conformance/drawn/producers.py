"""Draws requests of idempotent and transactional producers."""

from collections.abc import Sequence
from typing import Any

from tests.conformance.drawn.world import World

__all__ = ["ACTIONS"]

IDEMPOTENT = ("p", "q")
TRANSACTIONAL = ("x", "y")


def _initialize(world: World, name: str = "") -> None:
    name = name or world.pick(IDEMPOTENT)
    world.producers.add(name)
    keep = {f"{name}.id": "producer_id", f"{name}.epoch": "producer_epoch"}
    fields: dict[str, Any] = {"transactional_id": None, "transaction_timeout": 900_000}
    if world.odd(0.2):
        fields |= {"producer_id": f"${name}.id", "producer_epoch": f"${name}.epoch"}
    world.ask("init_producer_id", fields, keep=keep)


def _initialize_transactional(world: World, name: str = "") -> None:
    name = name or world.pick(TRANSACTIONAL)
    world.producers.add(name)
    keep = {f"{name}.id": "producer_id", f"{name}.epoch": "producer_epoch"}
    timeout = world.pick((0, 999_999_999)) if world.odd(0.04) else 900_000
    fields: dict[str, Any] = {"transactional_id": f"~{name}", "transaction_timeout": timeout}
    if world.odd(0.2):
        fields |= {"producer_id": f"${name}.id", "producer_epoch": f"${name}.epoch"}
    world.ask("init_producer_id", fields, at=f"~{name}", keep=keep)


def _producer(world: World, names: Sequence[str]) -> str:
    """Return a producer that most of the time has an id."""
    name = world.pick(names)
    if name not in world.producers and not world.odd(0.05):
        (_initialize if name in IDEMPOTENT else _initialize_transactional)(world, name)
    return name


def _add_partitions(world: World, name: str, topic: str, partition: int) -> None:
    fields = {
        "v3_and_below_transactional_id": f"~{name}",
        "v3_and_below_producer_id": f"${name}.id",
        "v3_and_below_producer_epoch": f"${name}.epoch{world.pick(('+1', '-1')) if world.odd(0.03) else ''}",
        "v3_and_below_topics": [{"name": topic, "partitions": [partition]}],
    }
    world.ask("add_partitions_to_txn", fields, highest=3, at=f"~{name}")


def _verify_partitions(world: World) -> None:
    """Add or check partitions as a broker does for its clients."""
    name = world.pick(TRANSACTIONAL)
    topic = world.topic()
    transaction = {
        "transactional_id": f"~{name}",
        "producer_id": f"${name}.id",
        "producer_epoch": f"${name}.epoch",
        "verify_only": world.odd(0.7),
        "topics": [{"name": topic, "partitions": [world.partition(topic)]}],
    }
    world.ask("add_partitions_to_txn", {"transactions": [transaction]}, lowest=4, at=f"~{name}")


def _write_marker(world: World) -> None:
    """End the transaction of an idempotent producer: nothing but the log is involved."""
    name = world.pick(IDEMPOTENT)
    if name not in world.producers:
        _initialize(world, name)
    topic = world.topic()
    partition = world.partition(topic)
    marker = {
        "producer_id": f"${name}.id",
        "producer_epoch": f"${name}.epoch",
        "transaction_result": world.odd(0.5),
        "topics": [{"name": topic, "partition_indexes": [partition]}],
        "coordinator_epoch": world.rng.randrange(2),
    }
    world.ask("write_txn_markers", {"markers": [marker]}, at=world.leader(topic, partition))


def _produce(world: World) -> None:
    """Produce with a sequence number that most of the time is the right one."""
    transactional = world.odd(0.6)
    name = _producer(world, TRANSACTIONAL if transactional else IDEMPOTENT)
    topic = world.topic()
    partition = world.partition(topic)
    # Since version 12 the broker adds the partition to the transaction (KIP-890).
    implicit = transactional and world.odd(0.4)
    if transactional and not implicit and not world.odd(0.1):
        _add_partitions(world, name, topic, partition)
    values = [f"{name}{each}" for each in range(world.rng.randint(1, 2))]
    record: dict[str, Any] = {"batch": values, "producer": name, "to": f"{topic}/{partition}"}
    shift = world.pick((1, -1, -2, 5)) if world.odd(0.12) else 0
    record["shift"] = shift
    if transactional != world.odd(0.03):
        record["attributes"] = 0x10
    data = {"index": partition, "records": record}
    fields = {
        "transactional_id": f"~{name}" if transactional else None,
        "acks": -1,
        "timeout": 10_000,
        "topic_data": [{"name": topic, "topic_id": f"${topic[1:]}.topic", "partition_data": [data]}],
    }
    keep = {} if shift else {f"sequence {name} {topic}/{partition}": f"+{len(values)}"}
    lowest, highest = (12, 99) if implicit else (3, 11)
    if not transactional:
        lowest, highest = 3, 99
    world.ask("produce", fields, lowest=lowest, highest=highest, at=world.leader(topic, partition), keep=keep)


def _end(world: World) -> None:
    name = _producer(world, TRANSACTIONAL)
    epoch = world.pick(("+1", "-1")) if world.odd(0.05) else ""
    fields = {
        "transactional_id": f"~{name}",
        "producer_id": f"${name}.id",
        "producer_epoch": f"${name}.epoch{epoch}",
        "committed": world.odd(0.6),
    }
    keep = {f"{name}.id": "producer_id", f"{name}.epoch": "producer_epoch"}
    version = world.ask("end_txn", fields, at=f"~{name}", keep=keep)
    if version >= 5:
        return
    # Before version 5 the response has no epoch.
    last = world.steps.pop()
    world.steps.append(type(last)(**{**vars(last), "keep": {}}))


def _add_offsets(world: World) -> None:
    name = _producer(world, TRANSACTIONAL)
    fields = {
        "transactional_id": f"~{name}",
        "producer_id": f"${name}.id",
        "producer_epoch": f"${name}.epoch",
        "group_id": "~simple",
    }
    world.ask("add_offsets_to_txn", fields, at=f"~{name}")


def _commit_offsets(world: World) -> None:
    name = _producer(world, TRANSACTIONAL)
    topic = world.topic()
    partition = {
        "partition_index": world.partition(topic),
        "committed_offset": world.rng.randint(0, 9),
        "committed_metadata": world.pick(("", "m", None)),
        "committed_leader_epoch": world.pick((-1, 0)),
    }
    fields = {
        "transactional_id": f"~{name}",
        "group_id": "~simple",
        "producer_id": f"${name}.id",
        "producer_epoch": f"${name}.epoch",
        "generation_id_or_member_epoch": -1,
        "member_id": "",
        "topics": [{"name": topic, "topic_id": f"${topic[1:]}.topic", "partitions": [partition]}],
    }
    world.ask("txn_offset_commit", fields, at="~simple")


def _describe(world: World) -> None:
    ids = sorted({f"~{world.pick((*TRANSACTIONAL, 'none'))}" for _ in range(2)})
    world.ask("describe_transactions", {"transactional_ids": ids[:1]}, at=ids[0])


def _list(world: World) -> None:
    if world.brokers > 1:
        return  # a broker lists the transactions that it coordinates
    states = world.pick(([], ["Ongoing"], ["CompleteCommit", "CompleteAbort"], ["Nonsense"]))
    fields = {"state_filters": states, "producer_id_filters": [], "duration_filter": -1}
    world.ask("list_transactions", fields)


ACTIONS = {
    _initialize: 3,
    _initialize_transactional: 3,
    _produce: 12,
    _end: 5,
    _add_offsets: 2,
    _commit_offsets: 3,
    _describe: 1,
    _list: 0.2,  # long: other programs have transactions, too
    _verify_partitions: 1,
    _write_marker: 1,
}
"""What can be drawn, and how often."""
