"""Draws a service and a test from a seed."""

import random
from dataclasses import dataclass, replace
from math import inf
from typing import TypeAlias

from tests.support import line_consumers

Partition: TypeAlias = tuple[str, int]

GROUP = "billing"
CHANGELOG = "in-changelog"
"""A service reads this topic, but never commits there, as Faust does for a table."""
NEW_TOPIC = "in-new"
"""The test creates this topic while a service with a pattern is running."""
OUTPUT = "out"
"""Only the test reads this topic."""
LIBRARIES = ("aiokafka", "kafka-python", "confluent-classic", "confluent-consumer", *line_consumers.LIBRARIES)


@dataclass(frozen=True)
class Member:
    """One process of a service.

    Args:
        library: one of `LIBRARIES`, or "share" for a member of a share group.
        client_id: None for the library's default.
        selection: "subscribe", "pattern" or "assign".
        partitions: those that it assigns itself, or all of the topics that it subscribes to.
        seek: where it moves when it gets partitions: "end", "beginning", or "" for nowhere.
        listener_s: the time that it needs before that.
        paused_s: the time from its start for which it pauses partition 0 of `in-a`.
        commit: "each", "batch", "auto", "transaction", or "" without a group.
    """

    library: str
    group: str | None
    client_id: str | None
    selection: str
    partitions: tuple[Partition, ...]
    reset: str
    seek: str = ""
    listener_s: float = 0
    paused_s: float = 0
    commit: str = "auto"
    isolation: str = "read_committed"
    handling_s: float = 0

    @property
    def topics(self) -> list[str]:
        return sorted({topic for topic, _ in self.partitions})


@dataclass(frozen=True)
class Write:
    """One record. `how` is "acks=all", "acks=1", or a transaction: "committed", "aborted" or "open"."""

    partition: Partition
    how: str = "acks=all"


@dataclass(frozen=True)
class Step:
    """One step of a test. The methods of `GeneratedTest` have the names of the actions."""

    action: str
    detail: str = ""
    seconds: float = 0
    writes: tuple[Write, ...] = ()


@dataclass(frozen=True)
class Plan:
    """A service and its test.

    Args:
        old_commits: the group's offsets before the service starts.
        bystander: a consumer that is not part of the service.
        lookup_delay_s: delays ListOffsets, which gives a consumer its position.
        topics_argument: the argument `topics` of `wait_consumed`.
    """

    seed: int
    brokers: int
    topics: dict[str, int]
    members: tuple[Member, ...]
    old_records: tuple[Write, ...]
    old_commits: dict[Partition, int]
    bystander: Member | None
    lookup_delay_s: float
    topics_argument: tuple[str, ...] | None
    steps: tuple[Step, ...]

    @property
    def service(self) -> Member:
        """The first member. The others differ only in their client ids and assigned partitions."""
        return self.members[0]

    @property
    def lookup_s(self) -> float:
        """The longest delay of a member's positions. Some libraries send several requests, one after the other."""
        count = len(self.partitions)
        by_library = {"confluent-classic": count, "confluent-consumer": count, "sarama": 2 * count, "kafka-go": 4}
        requests = by_library.get(self.service.library, 1)
        return 2 * requests * self.lookup_delay_s

    @property
    def partitions(self) -> list[Partition]:
        """The partitions that the service reads."""
        return sorted({*member.partitions for member in self.members})


def draw_plan(seed: int, library: str, *, sockets: bool) -> Plan:
    """Return the plan of a seed. Only aiokafka runs in the simulator."""
    draws = random.Random(f"{seed} {sockets}")
    topics = {name: draws.choice([1, 1, 2, 3]) for name in ["in-a", "in-b"][: draws.choice([1, 2])]}
    if draws.random() < 0.08 and library not in line_consumers.LIBRARIES:
        topics[CHANGELOG] = 1
    everything = tuple((topic, number) for topic, count in topics.items() for number in range(count))
    members = _draw_members(draws, library, everything)
    service = members[0]
    read = sorted({*member.partitions for member in members})
    old_records = _draw_writes(draws, everything, draws.choice([0, 1, 3, 5]), may_stay_open=False)
    old_commits = {}
    if service.group and draws.random() < 0.3:
        for partition in read:
            if partition[0] != CHANGELOG and draws.random() < 0.8:
                old_commits[partition] = draws.randint(0, sum(write.partition == partition for write in old_records))
    bystander = _draw_bystander(draws, service, everything) if draws.random() < 0.3 else None
    steps = _draw_steps(draws, service, everything, has_bystander=bystander is not None)
    inputs = tuple(topic for topic in topics if topic != CHANGELOG)
    return Plan(
        seed=seed,
        brokers=3 if any(step.action == "fault" for step in steps) or draws.random() < 0.05 else 1,
        topics=topics,
        members=members,
        old_records=old_records,
        old_commits=old_commits,
        bystander=bystander,
        lookup_delay_s=draws.choice([0, 0, 0.2, 0.6]),
        topics_argument=inputs if CHANGELOG in topics else draws.choice([None] * 9 + [("in-a",)]),
        steps=steps,
    )


def _draw_members(draws: random.Random, library: str, partitions: tuple[Partition, ...]) -> tuple[Member, ...]:
    selection = draws.choice(["subscribe", "subscribe", "subscribe", "pattern", "assign", "assign"])
    if library in line_consumers.LIBRARIES:
        selection = "subscribe"
    group = None if selection == "assign" and draws.random() < 0.2 else GROUP
    commits = ["each", "each", "batch", "auto", "auto", "transaction" if library == "aiokafka" else "batch"]
    if (CHANGELOG, 0) in partitions:
        commits = ["each"]
    service = Member(
        library=library,
        group=group,
        client_id=draws.choice([None, None, "billing"]),
        selection=selection,
        partitions=partitions,
        reset=draws.choice(["latest", "earliest"]),
        seek=draws.choice(["", "", "", "", "end", "end", "beginning"]),
        listener_s=draws.choices([0, 0.4, 6], [76, 21, 3])[0],
        paused_s=draws.choices([0, 1.5, inf], [88, 7, 5])[0],
        commit=draws.choice(commits) if group else "",
        isolation=draws.choice(["read_committed", "read_uncommitted"]),
        handling_s=draws.choice([0, 0.05, 0.2]),
    )
    if selection == "assign" and len(partitions) > 1 and draws.random() < 0.3:
        service = replace(service, partitions=partitions[:-1])
    if draws.random() < 0.75 or (selection == "assign" and len(service.partitions) == 1):
        return (service,)
    second = replace(service, client_id=draws.choice([service.client_id, "billing-2"]))
    if selection != "assign":
        return service, second
    return replace(service, partitions=service.partitions[::2]), replace(second, partitions=service.partitions[1::2])


def _draw_bystander(draws: random.Random, service: Member, partitions: tuple[Partition, ...]) -> Member:
    group = draws.choice(["audit", "audit", None])
    topic = draws.choice(partitions)[0]
    return Member(
        library=service.library,
        group=group,
        client_id=draws.choice([service.client_id, service.client_id, "audit"]),
        selection=draws.choice(["subscribe", "subscribe", "assign"]) if group else "assign",
        partitions=tuple(partition for partition in partitions if partition[0] == topic),
        reset=draws.choice(["latest", "earliest"]),
        commit="auto" if group else "",
    )


def _draw_writes(
    draws: random.Random, partitions: tuple[Partition, ...], count: int, *, may_stay_open: bool = True
) -> tuple[Write, ...]:
    ways = ["acks=all", "acks=1"]
    if draws.random() < 0.2:
        ways += ["committed", "aborted", "aborted", *(["open"] if may_stay_open else [])]
    return tuple(Write(draws.choice(partitions), draws.choice(ways)) for _ in range(count))


def _draw_steps(
    draws: random.Random, service: Member, partitions: tuple[Partition, ...], *, has_bystander: bool
) -> tuple[Step, ...]:
    def ready() -> Step:
        return Step("wait_until_ready", draws.choice(["wait_for_group", "wait_for_group", "wait_for_reader"]))

    def work(least: int = 1, *, may_stay_open: bool = False) -> list[Step]:
        writes = _draw_writes(draws, partitions, draws.randint(least, 3), may_stay_open=may_stay_open)
        return [Step("write", writes=writes), Step("wait_consumed")]

    steps = [Step("start")]
    if has_bystander:
        early = [Step("start_bystander", seconds=1.5), *steps]
        steps = draws.choice([early, [Step("start_bystander"), *steps], [*steps, Step("start_bystander")]])
    if draws.random() < 0.25:
        steps.append(Step("wait_consumed"))
    steps += [ready(), Step("probe", draws.choice(["all", "all", "one"]))]
    if draws.random() < 0.25:
        fault = draws.choice(["crash follower", "crash follower", "crash leader", "crash coordinator", "stop leader"])
        steps += [Step("wait_consumed"), Step("fault", fault)]
        if draws.random() < 0.25:
            steps += [ready(), Step("probe", "all")]
    elif service.selection == "pattern" and draws.random() < 0.3:
        steps.append(Step("create_topic"))
    if draws.random() < 0.5:
        return (*steps, *work(may_stay_open=True))
    steps += work(0) if draws.random() < 0.7 else work()[:1]
    steps.append(Step("end", draws.choice(["close", "close", "cancel", "kill"]), draws.choice([0.1, 0.8, 0.8])))
    steps += [ready()] if draws.random() < 0.4 else []
    steps += work(0) if draws.random() < 0.7 else work()[:1]
    if draws.random() < 0.55:
        steps += [Step("start"), *([Step("wait_consumed")] if draws.random() < 0.3 else [])]
        steps += [ready(), Step("probe", "all"), *work(0)]
    return tuple(steps)
