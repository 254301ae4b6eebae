"""The offsets that groups have committed in one partition of `__consumer_offsets`.

The fault that loses records often stops their groups' coordinator too, or loses its commits. So this
module keeps a reference to the table of the latest coordinator, which costs a commit nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

lazy from minikafka.core.base.ids import TopicPartition
lazy from minikafka.core.groups.committed_offsets import OffsetTable
lazy from minikafka.core.groups.records.group_records import CommittedOffset


class _Inherited(NamedTuple):
    """A commit that a former coordinator had, and what the latest one has loaded instead."""

    commit: CommittedOffset
    loaded: CommittedOffset | None


class GroupOffsets(NamedTuple):
    """The last commit of each group that any coordinator has accepted.

    Args:
        table: that of the latest coordinator, which goes on changing it.
        inherited: by partition and group. Each entry counts until the group commits again.
    """

    table: OffsetTable | None = None
    inherited: Mapping[TopicPartition, Mapping[str, _Inherited]] = {}

    def offsets_in(self, partition: TopicPartition) -> dict[str, CommittedOffset]:
        """Return the commit of each group that has one in a partition."""
        offsets = {} if self.table is None else self.table.offsets_in(partition)
        for group, (commit, loaded) in self.inherited.get(partition, {}).items():
            if offsets.get(group) == loaded:
                offsets[group] = commit
        return offsets

    def continued_in(self, table: OffsetTable | None) -> GroupOffsets:
        """Return the same commits for a coordinator that has just loaded its table; with None, a copy of them."""
        partitions = [*self.inherited, *(() if self.table is None else (key[1] for key in self.table.all_offsets()))]
        inherited: dict[TopicPartition, dict[str, _Inherited]] = {}
        for partition in dict.fromkeys(partitions):
            for group, commit in self.offsets_in(partition).items():
                loaded = None if table is None else table.get(group, *partition)
                if loaded != commit:
                    inherited.setdefault(partition, {})[group] = _Inherited(commit, loaded)
        return GroupOffsets(table, inherited)
