"""Undoes what a run changes on a user's own cluster, and names what it could not undo.

Each change is announced before it is made, and withdrawn when it has been undone. So the command
can print the open changes after any ending, even if the process of the run was killed.
"""

import shlex
from collections.abc import Awaitable, Callable
from functools import partial
from typing import NamedTuple

from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.run import admin_requests as admin
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.clusters import BenchCluster, shell_command_for_fault
from minikafka.core.base.ids import TopicPartition
from minikafka.faults import Fault

_FAULT, _DATA, _LAYOUT = range(3)
"""The order of the repairs. Replicas and leaders can move only when all brokers work."""


class _Change(NamedTuple):
    stage: int
    text: str
    undo: Callable[[], Awaitable[object]]


class UndoLog:
    """The open changes of one run. On a cluster that ends with the run, it does nothing.

    Args:
        announce: gets a sentence for each open change, with its repair, whenever they differ.
    """

    def __init__(
        self,
        experiment: Experiment,
        cluster: BenchCluster,
        monitor: ClusterMonitor,
        announce: Callable[[list[str]], None],
    ) -> None:
        self._experiment = experiment
        self._cluster = cluster
        self._monitor = monitor
        self._announce = announce
        self._open: dict[object, _Change] = {}
        self._replicas: dict[TopicPartition, tuple[int, ...]] = {}
        self._preferred: dict[TopicPartition, tuple[int, ...]] = {}
        self._servers = shlex.quote(cluster.servers)

    async def capture_initial_state(self) -> None:
        """Refuse topics and groups that are in use, and remember the cluster's layout."""
        if not self._cluster.is_kept:
            return
        watch = self._monitor
        groups = [plan.group for plan in self._experiment.consumers]
        states = {group: await admin.fetch_group_state(watch, group) for group in groups}
        for group, state in states.items():
            if state not in ("Empty", "Dead"):
                fix = "give the group of the experiment another id, or stop these members"
                raise ExperimentFailed(f"the group {group} has members on the cluster: {fix}")
        for partition, now in (await admin.describe_all_partitions(watch)).items():
            if partition.topic in self._experiment.topics:
                raise admin.topic_exists_error(partition.topic)
            self._replicas[partition] = now.replicas
            if now.leader == now.replicas[0]:
                self._preferred[partition] = now.replicas
        for group in (group for group, state in states.items() if state == "Dead"):
            tool = f"kafka-consumer-groups.sh --bootstrap-server {self._servers} --delete"
            text = f"The group {group} may still exist. Run: {tool} --group {shlex.quote(group)}"
            self._register_undo_action(("group", group), _DATA, text, partial(admin.delete_group, watch, group))

    def plan_topic_deletion(self, topic: str) -> None:
        """Plan the deletion of a topic."""
        tool = f"minikafka topics delete {shlex.quote(topic)} -b {self._servers}"
        text = f"The topic {topic} may still exist. Run: {tool}"
        self._register_undo_action(topic, _DATA, text, partial(admin.delete_topic, self._monitor, topic))

    def plan_fault_repair(self, key: object, fault: Fault, repair: Fault) -> None:
        """Plan the repair of a fault, and the return of the leaders that it may displace."""
        if not self._cluster.is_kept:
            return
        command = shell_command_for_fault(self._experiment.cluster, repair)
        text = f"This fault may still last: {fault}. Run: {command}"
        self._register_undo_action(key, _FAULT, text, partial(self._cluster.apply_fault, repair))
        tool = f"kafka-leader-election.sh --bootstrap-server {self._servers} --all-topic-partitions"
        text = f"Other topics may have other leaders. Run: {tool} --election-type preferred"
        self._register_undo_action("leaders?", _LAYOUT + 1, text, self._restore_leaders)

    def plan_replica_restore(self, partition: TopicPartition) -> None:
        """Plan the return of a partition that other applications share."""

        async def restore() -> None:
            await admin.alter_partition_reassignment(self._monitor, partition, replicas)
            await admin.elect_preferred_leaders(self._monitor, {partition: replicas})

        if replicas := self._replicas.get(partition, ()):
            fix = "Restore them with kafka-reassign-partitions.sh."
            self._register_undo_action(
                partition, _LAYOUT, f"The replicas of {partition} were {list(replicas)}. {fix}", restore
            )

    def mark_undone(self, key: object) -> None:
        """Withdraw a change: a fault by its key, or a topic by its name."""
        if self._open.pop(key, None) is not None:
            self._report_changes_not_yet_undone()

    async def undo_all(self) -> None:
        """Undo all open changes, the latest one of a stage first. A failure stops no other."""
        is_broken = False
        latest_first = list(self._open.items())[::-1]
        for key, change in sorted(latest_first, key=lambda item: item[1].stage):
            if change.stage > _FAULT and not is_broken:
                self._monitor.struck.clear()
            try:
                if change.stage < _LAYOUT or not is_broken:
                    await change.undo()
                    self.mark_undone(key)
            except (ExperimentFailed, OSError) as error:
                is_broken |= change.stage == _FAULT
                self._register_undo_action(key, change.stage, f"{change.text} (Our attempt: {error})", change.undo)

    async def _restore_leaders(self) -> None:
        await self._monitor.wait_until_replicas_in_sync()
        if self._preferred:
            await admin.elect_preferred_leaders(self._monitor, self._preferred)

    def _register_undo_action(self, key: object, stage: int, text: str, undo: Callable[[], Awaitable[object]]) -> None:
        if self._cluster.is_kept:
            self._open[key] = _Change(stage, text, undo)
            self._report_changes_not_yet_undone()

    def _report_changes_not_yet_undone(self) -> None:
        self._announce([change.text for change in sorted(self._open.values(), key=lambda c: c.stage)])
