"""Creates, resets and deletes the share state that belongs to the share groups of this broker.

A group and its share state are on different brokers. The group coordinator decides, the share
coordinators carry the decision out, and the group records the result. Counterpart: the parts of
GroupCoordinatorService that use the Persister. KIP-932.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TypeVar

from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.coordinators.group_registry import GroupCoordinatorRegistry
from minikafka.broker.purgatory import wait_for
from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_sessions import Place
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicId
from minikafka.core.groups.assignable_topics import (
    NO_PARTITIONS,
    Partitions,
    partition_pairs,
    partitions_from_pairs,
)
from minikafka.core.groups.group_commands import ShareHeartbeat, ShareHeartbeatAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.share.share_heartbeat import check_share_heartbeat
from minikafka.core.groups.share.share_state import (
    begin_alter_offsets,
    begin_deletion,
    end_deletion,
    end_state_initialization,
    state_to_delete,
)
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.shares.share_state_records import ShareKey

T = TypeVar("T")


class ShareGroupState:
    """Connects the share groups of this broker with their share state."""

    def __init__(
        self, work: BackgroundWork, groups: GroupCoordinatorRegistry, persister: Persister
    ) -> None:
        self._work = work
        self._groups = groups
        self._persister = persister

    def heartbeat(self, command: ShareHeartbeat) -> Deferred[ShareHeartbeatAnswer]:
        """Handle a member's heartbeat; missing share state is created after the response."""
        check_share_heartbeat(command)
        answer = self._groups.write(
            command.group_id, lambda coordinator, now: coordinator.share_heartbeat(command, now)
        )

        def go_on(found: ShareHeartbeatAnswer) -> ShareHeartbeatAnswer:
            if found.initialize:
                self._work.spawn(self._begin(command.group_id, found))
            return found

        return map_deferred(answer, go_on)

    async def _write(self, group_id: str, decide: Callable[[GroupTable], Decision[T]]) -> T:
        return await wait_for(
            self._groups.write(group_id, lambda coordinator, _: decide(coordinator.table))
        )

    async def _begin(self, group_id: str, found: ShareHeartbeatAnswer) -> None:
        """Create share state, and record the partitions that have it in the group."""
        asked = {
            place: self._work.spawn(
                self._persister.initialize(ShareKey(group_id, *place), found.group_epoch)
            )
            for place in partition_pairs(found.initialize)
        }
        results = {place: await self._tried(wait_for(each)) for place, each in asked.items()}
        await self._note(group_id, results)

    async def _note(self, group_id: str, results: Mapping[Place, KafkaError | None]) -> None:
        """Record the partitions that have their share state now, then those that failed."""
        for ok in (True, False):
            done = partitions_from_pairs(
                each for each, error in results.items() if (error is None) is ok
            )
            begun = partial(end_state_initialization, group_id=group_id, partitions=done, ok=ok)
            if done:
                # After an error, the next coordinator or a later heartbeat tries again.
                with suppress(KafkaError):
                    await self._write(group_id, begun)

    async def reset_offsets(
        self, group_id: str, offsets: Mapping[Place, Offset]
    ) -> dict[Place, KafkaError | None]:
        """Reset share-partitions of a group without members to these offsets.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP; and as
                `GroupCoordinatorRunner.write`.
        """
        places = partitions_from_pairs(offsets)
        epoch = await self._write(
            group_id, lambda table: begin_alter_offsets(table, group_id, places)
        )
        results: dict[Place, KafkaError | None] = {}
        for place, offset in offsets.items():
            key = ShareKey(group_id, *place)
            results[place] = await self._tried(self._persister.initialize(key, epoch, offset))
        await self._note(group_id, results)
        return results

    async def delete_topics(
        self, group_id: str, topic_ids: Sequence[TopicId]
    ) -> dict[TopicId, KafkaError | None]:
        """Delete the share state of topics of a group without members.

        Raises:
            KafkaError: as `reset_offsets`.

        Returns:
            The topics that had share state, each with its error or None.
        """
        found = await self._write(
            group_id, lambda table: begin_deletion(table, group_id, topic_ids)
        )
        results: dict[TopicId, KafkaError | None] = {}
        for topic_id, numbers in found.items():
            results[topic_id] = None
            for number in numbers:
                key = ShareKey(group_id, topic_id, number)
                refused = await self._tried(self._persister.delete(key))
                results[topic_id] = results[topic_id] or refused
        gone = [topic_id for topic_id, error in results.items() if error is None]
        if gone:
            await self._write(group_id, lambda table: end_deletion(table, group_id, gone))
        return results

    async def _tried(self, asked: Awaitable[None]) -> KafkaError | None:
        try:
            await asked
        except KafkaError as error:
            return error
        return None

    def initialized(self, group_id: str) -> Partitions:
        """Return the partitions for which a group has share state; raise NOT_COORDINATOR."""

        def query(coordinator: GroupCoordinator) -> Partitions:
            group = coordinator.table.shares.get(group_id)
            return NO_PARTITIONS if group is None else group.state.initialized

        return self._groups.of(group_id).read(query)

    async def delete_state(self, group_id: str) -> None:
        """Delete all share state of a group without members, before the group is deleted.

        Raises:
            KafkaError: as `Persister.delete`, and NOT_COORDINATOR.
        """
        found = self._groups.of(group_id).read(
            lambda coordinator: state_to_delete(coordinator.table, group_id)
        )
        for place in partition_pairs(found):
            error = await self._tried(self._persister.delete(ShareKey(group_id, *place)))
            if error is not None and error.code is not ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise error
