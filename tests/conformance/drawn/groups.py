"""Draws requests about offsets and about members of classic, consumer and share groups."""

from typing import Any

from tests.conformance.drawn.world import World

__all__ = ["ACTIONS"]

GROUPS = ("~simple", "~classic", "~consumer")
CLASSIC, CONSUMER, SHARE = "~classic", "~consumer", "~share"
SUBSCRIPTION = "00010000000100016100000000"


def _member(world: World, group: str) -> tuple[Any, Any, int]:
    """Return epoch and id of a member of a group, and its connection."""
    if group == "~simple" or world.odd():
        return -1, "", 0
    number = world.rng.randrange(2)
    if group == CLASSIC:
        return f"$m{number}.generation", f"$m{number}.member", number + 1
    return f"$c{number}.epoch", f"~c{number}", 0


def _offsets(world: World) -> list[dict[str, Any]]:
    topic = world.topic()
    partition = {
        "partition_index": world.partition(topic),
        "committed_offset": world.rng.randint(0, 9),
        "committed_metadata": world.pick(("", "m", None)),
        "committed_leader_epoch": world.pick((-1, 0)),
    }
    return [{"name": topic, "topic_id": f"${topic[1:]}.topic", "partitions": [partition]}]


def _commit(world: World) -> None:
    group = world.pick(GROUPS)
    epoch, member, line = _member(world, group)
    fields = {"group_id": group, "generation_id_or_member_epoch": epoch, "member_id": member, "topics": _offsets(world)}
    world.ask("offset_commit", fields, at=group, line=line)


def _fetch(world: World) -> None:
    group = world.pick(GROUPS)
    topic = world.topic()
    named = {"name": topic, "topic_id": f"${topic[1:]}.topic", "partition_indexes": [0, 1]}
    topics = None if world.odd(0.3) else [named]
    fields = {
        "group_id": group,
        "topics": topics,
        "groups": [{"group_id": group, "topics": topics, "member_id": None, "member_epoch": -1}],
        "require_stable": world.odd(0.3),
    }
    world.ask("offset_fetch", fields, lowest=2 if topics is None else 0, at=group)


def _delete_offsets(world: World) -> None:
    group = world.pick(GROUPS)
    topic = world.topic()
    partitions = [{"partition_index": world.partition(topic)}]
    fields = {"group_id": group, "topics": [{"name": topic, "partitions": partitions}]}
    world.ask("offset_delete", fields, at=group)


def _delete_group(world: World) -> None:
    group = world.pick((*GROUPS, SHARE, "~none"))
    world.ask("delete_groups", {"groups_names": [group]}, at=group)


def _list(world: World) -> None:
    if world.brokers > 1:
        return  # a broker lists the groups that it coordinates
    fields = {"states_filter": world.pick(([], ["Stable"], ["empty"])), "types_filter": world.pick(([], ["classic"]))}
    world.ask("list_groups", fields)


# --- the classic protocol


def _join(world: World) -> None:
    """Let a member join, and the other one again, so that nobody waits for it."""
    joining, is_old = world.rng.randrange(2), False
    world.synced = False
    others = [each for each in world.joined if each != joining]
    if joining not in world.joined:
        # The first response has the id to join with; old versions admit a member without one.
        is_old = world.odd(0.3)
        if not is_old:
            _join_once(world, joining)
        world.joined.append(joining)
        order = [joining, *others]
    else:
        # Only the leader begins a rebalance by joining again.
        order = list(world.joined)
    for number in order:
        _join_once(world, number, waits=number == order[-1], is_old=is_old and number == joining)


def _join_once(world: World, number: int, *, waits: bool = True, is_old: bool = False) -> None:
    name = f"m{number}"
    fields = {
        "group_id": CLASSIC,
        "session_timeout": 1_800_000,
        "rebalance_timeout": 600_000,
        "member_id": "" if is_old else f"${name}.member",
        "group_instance_id": None,
        "protocol_type": "consumer",
        "protocols": [{"name": "range", "metadata": {"hex": SUBSCRIPTION}}],
        "reason": None,
    }
    keep = {f"{name}.member": "member_id", f"{name}.generation": "generation_id"}
    lowest, highest = (0, 3) if is_old else (4, 99)
    world.ask("join_group", fields, lowest=lowest, highest=highest, at=CLASSIC, line=number + 1, keep=keep, waits=waits)


def _sync(world: World) -> None:
    """Let a member get its assignment; the leader first, because the others wait for it."""
    number = world.rng.randrange(2)
    if not world.synced and world.joined:
        number, world.synced = world.joined[0], True
    name = f"m{number}"
    given = [{"member_id": f"$m{each}.member", "assignment": {"hex": "0000"}} for each in range(2)]
    fields = {
        "group_id": CLASSIC,
        "generation_id": f"${name}.generation",
        "member_id": f"${name}.member",
        "protocol_type": "consumer",
        "protocol_name": "range",
        "assignments": given,
    }
    world.ask("sync_group", fields, at=CLASSIC, line=number + 1)


def _heartbeat(world: World) -> None:
    number = world.rng.randrange(2)
    shift = world.pick(("+1", "-1")) if world.odd() else ""
    fields = {"group_id": CLASSIC, "generation_id": f"$m{number}.generation{shift}", "member_id": f"$m{number}.member"}
    world.ask("heartbeat", fields, at=CLASSIC, line=number + 1)


def _leave(world: World) -> None:
    number = world.rng.randrange(2)
    if number in world.joined:
        world.joined.remove(number)
    member = f"$m{number}.member"
    fields = {"group_id": CLASSIC, "member_id": member, "members": [{"member_id": member}]}
    world.ask("leave_group", fields, at=CLASSIC, line=number + 1)


def _describe(world: World) -> None:
    group = world.pick((*GROUPS, "~none"))
    world.ask("describe_groups", {"groups": [group]}, at=group)


# --- the consumer protocol and share groups


def _consume(world: World) -> None:
    """Send a heartbeat: one that joins, goes on or leaves."""
    number = world.rng.randrange(2)
    name = f"c{number}"
    epoch: Any = world.pick((0, f"${name}.epoch", f"${name}.epoch", f"${name}.epoch", -1))
    fields: dict[str, Any] = {
        "group_id": CONSUMER,
        "member_id": f"~{name}",
        "member_epoch": epoch,
        "rebalance_timeout": -1,
    }
    if epoch == 0:
        topics = sorted({world.topic() for _ in range(2)})
        fields |= {
            "subscribed_topic_names": topics,
            "server_assignor": "range",
            "rebalance_timeout": 60_000,
            "topic_partitions": [],
        }
    elif epoch != -1 and world.odd(0.6):
        fields["topic_partitions"] = f"${name}.owned"
    keep = {f"{name}.epoch": "member_epoch", f"{name}.owned": "assignment.topic_partitions"}
    world.ask("consumer_group_heartbeat", fields, at=CONSUMER, keep=keep)


def _describe_consumers(world: World) -> None:
    group = world.pick((CONSUMER, CONSUMER, "~none", CLASSIC))
    world.ask("consumer_group_describe", {"group_ids": [group]}, at=group)


ACTIONS = {
    _commit: 5,
    _fetch: 4,
    _delete_offsets: 1,
    _delete_group: 1,
    _list: 0.2,  # long: other programs have groups, too
    _join: 3,
    _sync: 3,
    _heartbeat: 2,
    _leave: 1,
    _describe: 1,
    _consume: 6,
    _describe_consumers: 1,
}
"""What can be drawn, and how often."""
