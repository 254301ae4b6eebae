"""Streams groups: StreamsGroupHeartbeat (88), StreamsGroupDescribe (89),
StreamsGroupTopologyDescriptionUpdate (93).
"""

from typing import Any

from tests.conformance.case import Script, case
from tests.conformance.cases.groups import coordinator

BEAT, DESCRIBE, UPDATE = 88, 89, 93
COMMIT, LIST, DELETE, DESCRIBE_CLASSIC = 8, 16, 42, 15
MEMBER, OTHER = "AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg"
NO_TASKS: dict[str, Any] = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def internal(name: str, partitions: int = 0, **configs: str) -> dict[str, Any]:
    """Return an internal topic of a topology."""
    pairs = [{"key": key.replace("_", "."), "value": value} for key, value in configs.items()]
    return {"name": name, "partitions": partitions, "replication_factor": 0, "topic_configs": pairs}


def part(name: str, *sources: str, **more: Any) -> dict[str, Any]:
    """Return a subtopology that reads these topics."""
    return {
        "subtopology_id": name,
        "source_topics": sources,
        "source_topic_regex": [],
        "state_changelog_topics": [],
        "repartition_sink_topics": [],
        "repartition_source_topics": [],
        "copartition_groups": [],
        **more,
    }


def counting(s: Script, topic: str) -> list[dict[str, Any]]:
    """Return the subtopologies of a word count that reads `topic`."""
    words, counts = s.name("-words"), s.name("-counts")
    return [
        part("0", topic, repartition_sink_topics=[words]),
        part(
            "1",
            repartition_source_topics=[internal(words, cleanup_policy="delete")],
            state_changelog_topics=[internal(counts, cleanup_policy="compact")],
        ),
    ]


def joining(s: Script, parts: list[dict[str, Any]], **more: Any) -> dict[str, Any]:
    """Return the first heartbeat of a member."""
    return {
        "group_id": s.name("-g"),
        "member_id": MEMBER,
        "member_epoch": 0,
        "endpoint_information_epoch": -1,
        "rebalance_timeout": 60_000,
        "topology": {"epoch": more.pop("epoch", 0), "subtopologies": parts},
        "process_id": "p",
        **NO_TASKS,
        "client_tags": [],
        **more,
    }


def beating(s: Script, epoch: int, **more: Any) -> dict[str, Any]:
    """Return a later heartbeat without changes."""
    return {
        "group_id": s.name("-g"),
        "member_id": MEMBER,
        "member_epoch": epoch,
        "endpoint_information_epoch": 0,
        **more,
    }


def tasks(*names: tuple[str, int]) -> dict[str, Any]:
    """Return a report of active tasks."""
    active = [{"subtopology_id": name, "partitions": [number]} for name, number in names]
    return {**NO_TASKS, "active_tasks": active}


def joined(s: Script, parts: list[dict[str, Any]], **more: Any) -> int:
    """Let a member join and get tasks, unrecorded; return its epoch."""
    coordinator(s)
    answer = s.other(BEAT, 1, **joining(s, parts, **more))

    def assigned() -> bool:
        nonlocal answer
        if answer.active_tasks:
            return True
        answer = s.other(BEAT, 1, **beating(s, answer.member_epoch, member_id=answer.member_id, **NO_TASKS))
        return False

    s.wait(assigned, "no tasks are assigned")
    return int(answer.member_epoch)


@case(BEAT, (0, 1))
def streams_member_joins_goes_on_and_leaves(s: Script) -> None:
    topic = s.create(partitions=2)
    coordinator(s)
    parts = [part("0", topic)]
    first = s.ask("joins", **joining(s, parts, rack_id="r"))
    s.ask("goes on", **beating(s, first.member_epoch, **tasks(("0", 0), ("0", 1))))
    s.ask("another", **joining(s, parts, member_id=OTHER, process_id="q"))
    s.ask("unknown", **beating(s, 1, member_id="nobody-with-this-member"))
    s.ask("leaves", **beating(s, -1))
    s.ask("has left", **beating(s, 2))


@case(BEAT, (0, 1))
def streams_internal_topics_are_created(s: Script) -> None:
    topic = s.create(partitions=2)
    coordinator(s)
    first = s.ask("joins", **joining(s, counting(s, topic)))
    epoch = first.member_epoch

    def complete(answer: Any) -> bool:
        nonlocal epoch
        epoch = answer.member_epoch
        return bool(answer.active_tasks)

    for _ in range(100):
        answer = s.other(BEAT, 1, **beating(s, epoch, **NO_TASKS))
        if complete(answer):
            break
    s.note("tasks", [(each.subtopology_id, each.partitions) for each in answer.active_tasks])
    s.check("group", DESCRIBE, 1, group_ids=[s.name("-g")])


@case(BEAT, (0, 1))
def streams_topics_that_do_not_fit(s: Script) -> None:
    topic, other = s.create("-a", partitions=2), s.create("-b", partitions=3)
    coordinator(s)
    group = {"source_topics": [0, 1], "source_topic_regex": [], "repartition_source_topics": []}

    def join(label: str, *parts: dict[str, Any], **more: Any) -> None:
        s.ask(label, **joining(s, list(parts), group_id=s.name(f"-{label}"), **more))

    join("missing", part("0", s.name("-none"), topic))
    join("copartitioned", part("0", topic, other, copartition_groups=[group]))
    wrong = internal(other)
    join("changelog", part("0", topic, state_changelog_topics=[wrong]))
    join("loop", part("0", repartition_source_topics=[internal(s.name("-x"))]))
    join("set-changelog", part("0", topic, state_changelog_topics=[internal("c", 3)]))
    join("kafkas", part("0", "__consumer_offsets"))
    join("invalid", part("0", "a/b"))
    join("regex", part("0", topic, source_topic_regex=["a.*"]))


@case(BEAT, (0, 1))
def streams_heartbeats_that_are_refused(s: Script) -> None:
    topic = s.create()
    coordinator(s)
    parts = [part("0", topic)]
    s.ask("no member", **joining(s, parts, member_id=""))
    s.ask("no group", **joining(s, parts, group_id=""))
    s.ask("no rack", **joining(s, parts, rack_id=""))
    s.ask("no timeout", **joining(s, parts, rebalance_timeout=-1))
    s.ask("no topology", **joining(s, parts, topology=None))
    s.ask("no report", **joining(s, parts, active_tasks=None))
    s.ask("owns tasks", **joining(s, parts, **tasks(("0", 0))))
    s.ask("epoch", **beating(s, -3))
    s.ask("no instance", **beating(s, -2))
    s.ask("unknown group", **beating(s, 1))
    s.ask("leaves unknown group", **beating(s, -1))
    epoch = joined(s, parts)
    s.ask("ahead", **beating(s, epoch + 1))
    s.ask("behind", **beating(s, epoch - 1))
    s.ask("partial report", **beating(s, epoch, active_tasks=[]))
    s.ask("odd task", **beating(s, epoch, **tasks(("0", 7))))
    s.ask("odd subtopology", **beating(s, epoch, **tasks(("9", 0))))
    s.ask("topology", **beating(s, epoch, topology={"epoch": 0, "subtopologies": []}))
    s.ask("other topology", **joining(s, [part("1", topic)], member_id=OTHER))
    s.ask("new epoch", **joining(s, parts, epoch=1, member_id=OTHER))
    s.ask("joins again", **joining(s, parts))


@case(BEAT, (0, 1))
def streams_static_members(s: Script) -> None:
    topic = s.create(partitions=2)
    parts = [part("0", topic)]
    epoch = joined(s, parts, instance_id="i")
    s.ask("owned", **joining(s, parts, member_id=OTHER, instance_id="i"))
    s.ask("unknown", **beating(s, epoch, instance_id="j"))
    s.ask("leaves", **beating(s, -2, instance_id="i"))
    s.ask("returns", **joining(s, parts, member_id=OTHER, instance_id="i"))
    s.ask("fenced", **beating(s, epoch, instance_id="i"))
    s.ask("leaves for good", **beating(s, -1, instance_id="i", member_id=OTHER))


@case(BEAT, (0, 1))
def streams_endpoints_and_shutdown(s: Script) -> None:
    topic = s.create(partitions=2)
    epoch = joined(s, [part("0", topic)], user_endpoint={"host": "h", "port": 80})
    s.ask("endpoints", **beating(s, epoch, endpoint_information_epoch=-1))
    s.ask("offsets", **beating(s, epoch, task_offsets=[offset(0, 5)], task_end_offsets=[]))
    s.ask("twice", **beating(s, epoch, task_offsets=[offset(0, 5), offset(0, 6)]))
    s.ask("shuts down", **beating(s, epoch, shutdown_application=True))
    s.check("group", DESCRIBE, 1, group_ids=[s.name("-g")])


def offset(partition: int, value: int) -> dict[str, Any]:
    """Return a reported offset of a task."""
    return {"subtopology_id": "0", "partition": partition, "offset": value}


@case(DESCRIBE, (0, 1))
def streams_groups_for_people(s: Script) -> None:
    topic = s.create(partitions=2)
    joined(s, counting(s, topic), client_tags=[{"key": "zone", "value": "a"}])
    groups = [s.name("-g"), s.name("-none"), ""]
    s.ask("with members", group_ids=groups, include_authorized_operations=True)
    s.check("list", LIST, 5, states_filter=["stable"], types_filter=["streams"])
    s.only_mine("list", "groups")
    s.check("classic", DESCRIBE_CLASSIC, 6, groups=[s.name("-g")])
    s.other(BEAT, 1, **beating(s, -1))
    s.ask("empty", group_ids=[s.name("-g")])


@case(DELETE, (2, 2))
def streams_groups_are_deleted(s: Script) -> None:
    joined(s, [part("0", s.create())])
    s.ask("with a member", groups_names=[s.name("-g")])
    s.other(BEAT, 1, **beating(s, -1))
    s.ask("empty", groups_names=[s.name("-g")])
    s.ask("gone", groups_names=[s.name("-g")])


@case(COMMIT, (8, 9))
def streams_offsets_are_committed(s: Script) -> None:
    topic = s.create()
    epoch = joined(s, [part("0", topic)])
    value = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}

    def commit(label: str, generation: int, member_id: str, name: str = topic) -> None:
        s.ask(
            label,
            group_id=s.name("-g"),
            generation_id_or_member_epoch=generation,
            member_id=member_id,
            topics=[{"name": name, "partitions": [value]}],
        )

    other = s.create("-other")
    commit("member", epoch, MEMBER)
    commit("ahead", epoch + 1, MEMBER)
    commit("behind", epoch - 1, MEMBER)
    commit("behind, another topic", epoch - 1, MEMBER, other)
    commit("nobody", epoch, OTHER)
    commit("no member", -1, "")


@case(UPDATE, (0, 0))
def streams_descriptions_are_refused(s: Script) -> None:
    coordinator(s)
    description = {"subtopologies": [], "global_stores": []}
    s.ask("update", group_id=s.name("-g"), member_id=MEMBER, topology_epoch=0, topology_description=description)
