"""A member of a streams group that sends raw requests. It also works in virtual time."""

import uuid
from random import Random
from typing import Any

from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.coordinator_link import CoordinatorLink
from tests.trials.workloads.heartbeats import Heartbeats

__all__ = ["TaskLedger", "streams_member"]

_NO_TOPICS: Shape = {
    "source_topic_regex": [],
    "state_changelog_topics": [],
    "repartition_sink_topics": [],
    "repartition_source_topics": [],
    "copartition_groups": [],
}


def _topic(name: str) -> Shape:
    return {"name": name, "partitions": 0, "replication_factor": 0, "topic_configs": []}


_SUBTOPOLOGIES: list[Shape] = [
    {**_NO_TOPICS, "subtopology_id": "0", "source_topics": ["lines"], "repartition_sink_topics": ["words"]},
    {
        **_NO_TOPICS,
        "subtopology_id": "1",
        "source_topics": [],
        "repartition_source_topics": [_topic("words")],
        "state_changelog_topics": [_topic("counts")],
    },
]


class TaskLedger:
    """The active tasks of all processes that live.

    Attributes:
        owners: the number of the process that runs a task.
        moves: how often a process got a task.
        conflicts: the tasks that were in two processes at once.
    """

    def __init__(self) -> None:
        self.owners: dict[tuple[str, int], int] = {}
        self.moves = 0
        self.conflicts: list[str] = []

    def take(self, number: int, tasks: set[tuple[str, int]]) -> None:
        """Let a process run these tasks and no others."""
        for task in sorted(tasks):
            owner = self.owners.get(task, number)
            if owner != number:
                self.conflicts.append(f"{task} runs in {owner} and in {number}")
            self.moves += task not in self.owners
        self.drop(number)
        self.owners |= dict.fromkeys(sorted(tasks), number)

    def drop(self, number: int) -> None:
        """Let a process run no task, for example because it died."""
        self.owners = {task: owner for task, owner in self.owners.items() if owner != number}


async def streams_member(bootstrap: str, number: int, ledger: TaskLedger, draws: Random) -> None:
    """Take part in the group `counters` until the process ends."""
    member = _StreamsMember(number, ledger, draws)
    link = CoordinatorLink(bootstrap, "counters", f"counter-{number}", draws)
    member.heartbeats = Heartbeats(
        link,
        ApiKey.STREAMS_GROUP_HEARTBEAT,
        draws,
        shape=member.shape,
        on_response=member.on_response,
        gone=member.gone,
    )
    try:
        await member.heartbeats.run()
    finally:
        await link.disconnect()


class _StreamsMember:
    heartbeats: Heartbeats

    def __init__(self, number: int, ledger: TaskLedger, draws: Random) -> None:
        self._number = number
        self._ledger = ledger
        self._member_id = format_base64_uuid(uuid.UUID(int=draws.getrandbits(128)))
        self._epoch = 0
        self._owned: dict[str, list[Shape]] = {}

    def shape(self, _: bool) -> Shape:
        """Return a heartbeat with all that the member has."""
        joins = self._epoch == 0
        return {
            "group_id": "counters",
            "member_id": self._member_id,
            "member_epoch": self._epoch,
            "endpoint_information_epoch": 0,
            "rebalance_timeout": 10_000 if joins else -1,
            "topology": {"epoch": 0, "subtopologies": _SUBTOPOLOGIES} if joins else None,
            "process_id": str(self._number) if joins else None,
            **{f"{kind}_tasks": self._owned.get(kind, []) for kind in ("active", "standby", "warmup")},
        }

    def on_response(self, answer: Any) -> None:
        """Follow the assignment, and report that at once."""
        changed = answer.active_tasks is not None or answer.member_epoch != self._epoch
        self._epoch = answer.member_epoch
        if answer.active_tasks is not None:
            self._owned = {
                kind: [
                    {"subtopology_id": each.subtopology_id, "partitions": each.partitions}
                    for each in getattr(answer, f"{kind}_tasks")
                ]
                for kind in ("active", "standby", "warmup")
            }
            self._ledger.take(
                self._number,
                {(each.subtopology_id, partition) for each in answer.active_tasks for partition in each.partitions},
            )
        if changed:
            self.heartbeats.send_now()

    def gone(self) -> None:
        """Give up all tasks and join again."""
        self._epoch, self._owned = 0, {}
        self._ledger.drop(self._number)
