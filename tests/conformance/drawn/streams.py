"""Draws requests of the members of a streams group (KIP-1071)."""

from typing import Any

from tests.conformance.drawn.world import World

__all__ = ["ACTIONS"]

GROUP = "~streams"
LOG = "~log"
MEMBERS = ("AAAAAAAAAAAAAAAAAAAAAw", "AAAAAAAAAAAAAAAAAAAABA")
NO_TASKS: dict[str, Any] = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def _topology(world: World) -> dict[str, Any]:
    """Return a topology of one part, which reads a topic."""
    part: dict[str, Any] = {
        "subtopology_id": "0",
        "source_topics": [world.topic()],
        "source_topic_regex": [],
        "state_changelog_topics": [],
        "repartition_sink_topics": [],
        "repartition_source_topics": [],
        "copartition_groups": [],
    }
    return {"epoch": 0, "subtopologies": [part]}


def _join_with_state(world: World) -> None:
    """Let the first member join with a changelog, and wait until the brokers have created it."""
    if world.streaming or not world.topics or world.brokers > 1:
        return  # brokers place the replicas of a changelog by lot
    topology = _topology(world)
    (part,) = topology["subtopologies"]
    config = {"key": "cleanup.policy", "value": "compact"}
    changelog = {"name": LOG, "partitions": 0, "replication_factor": 0}
    part["state_changelog_topics"] = [changelog | {"topic_configs": [config]}]
    part["source_topics"] = [world.pick(sorted(world.topics))]
    world.streaming = topology
    _join(world, 0)
    world.ask(
        "metadata",
        {"topics": [{"name": LOG}], "allow_auto_topic_creation": False},
        lowest=4,
        until="topics.0.partitions",
    )


def _join(world: World, number: int | None = None) -> None:
    """Let a member join; the group has the topology of its first member."""
    is_state = number is not None
    if number is None:
        number = 0 if not world.streaming or world.odd(0.5) else 1
        if world.streaming is None or world.odd():
            world.streaming = _topology(world)
    fields = {
        "group_id": GROUP,
        "member_id": MEMBERS[number],
        "member_epoch": 0,
        "endpoint_information_epoch": -1,
        "rebalance_timeout": -1 if world.odd(0.04) and not is_state else 60_000,
        "topology": world.streaming,
        "process_id": f"p{number}",
        **NO_TASKS,
        "client_tags": [],
    }
    _beat_with(world, number, fields)


def _beat_with(world: World, number: int, fields: dict[str, Any]) -> None:
    keep = {f"t{number}.epoch": "member_epoch", f"t{number}.owned": "active_tasks"}
    world.ask("streams_group_heartbeat", fields, at=GROUP, keep=keep)


def _beat(world: World) -> None:
    number = world.rng.randrange(2)
    epoch: Any = -1 if world.odd(0.1) else f"$t{number}.epoch"
    if epoch != -1 and world.odd(0.05):
        epoch += world.pick(("+1", "-1"))
    fields = {"group_id": GROUP, "member_id": MEMBERS[number], "member_epoch": epoch, "endpoint_information_epoch": 0}
    if epoch != -1 and world.odd(0.6):
        fields |= NO_TASKS | {"active_tasks": f"$t{number}.owned"}
    _beat_with(world, number, fields)


def _describe(world: World) -> None:
    group = world.pick((GROUP, GROUP, "~none"))
    world.ask("streams_group_describe", {"group_ids": [group]}, at=group)


def _explain(world: World) -> None:
    fields = {
        "group_id": GROUP,
        "member_id": MEMBERS[0],
        "topology_epoch": 0,
        "topology_description": {"subtopologies": [], "global_stores": []},
    }
    world.ask("streams_group_topology_description_update", fields, at=GROUP)


ACTIONS = {_join: 2, _join_with_state: 0.5, _beat: 3, _describe: 1, _explain: 1}
"""What can be drawn, and how often."""
