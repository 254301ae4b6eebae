"""Creates, resets and deletes the share state that belongs to the share groups of this broker.

A group and its share state are on different brokers. The group coordinator decides, the share
coordinators carry the decision out, and the group records the result. Counterpart: the parts of
GroupCoordinatorService that use the Persister. KIP-932.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.coordinators.group_registry import GroupCoordinatorRegistry
from minikafka.broker.purgatory import wait_for
from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_sessions import PartitionKey
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicId
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, Partitions, flatten_partitions, partitions_from_pairs
from minikafka.core.groups.group_commands import ShareHeartbeat, ShareHeartbeatAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.share.share_heartbeat import check_share_heartbeat
from minikafka.core.groups.share.share_state import (
    begin_alter_offsets,
    begin_state_deletion,
    end_state_deletion,
    end_state_initialization,
    partitions_to_delete_with_group,
)
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.shares.share_state_records import ShareKey


class ShareGroupState:
    """Connects the share groups of this broker with their share state."""

    def __init__(self, work: BackgroundWork, groups: GroupCoordinatorRegistry, persister: Persister) -> None:
        self._work = work
        self._groups = groups
        self._persister = persister

    def handle_heartbeat(self, command: ShareHeartbeat) -> Deferred[ShareHeartbeatAnswer]:
        """Handle a member's heartbeat; missing share state is created after the response."""
        check_share_heartbeat(command)
        answer = self._groups.run_write_operation(
            command.group_id, lambda coordinator, now: coordinator.share_heartbeat(command, now)
        )

        def initialize_if_needed(result: ShareHeartbeatAnswer) -> ShareHeartbeatAnswer:
            if result.initialize:
                self._work.spawn(self._initialize_state(command.group_id, result))
            return result

        return map_deferred(answer, initialize_if_needed)

    async def _run_group_write_operation[T](self, group_id: str, decide: Callable[[GroupTable], Decision[T]]) -> T:
        return await wait_for(
            self._groups.run_write_operation(group_id, lambda coordinator, _: decide(coordinator.table))
        )

    async def _initialize_state(self, group_id: str, result: ShareHeartbeatAnswer) -> None:
        """Create share state, and record the partitions that have it in the group."""
        initializations = {
            partition_key: self._work.spawn(
                self._persister.initialize_state(ShareKey(group_id, *partition_key), result.group_epoch)
            )
            for partition_key in flatten_partitions(result.initialize)
        }
        results = {
            partition_key: await self._await_and_catch_error(wait_for(pending))
            for partition_key, pending in initializations.items()
        }
        await self._record_initialization(group_id, results)

    async def _record_initialization(self, group_id: str, results: Mapping[PartitionKey, KafkaError | None]) -> None:
        """Record the partitions that have their share state now, then those that failed."""
        for ok in (True, False):
            done = partitions_from_pairs(partition for partition, error in results.items() if (error is None) is ok)
            begun = partial(end_state_initialization, group_id=group_id, partitions=done, ok=ok)
            if done:
                # After an error, the next coordinator or a later heartbeat tries again.
                with suppress(KafkaError):
                    await self._run_group_write_operation(group_id, begun)

    async def reset_offsets(
        self, group_id: str, offsets: Mapping[PartitionKey, Offset]
    ) -> dict[PartitionKey, KafkaError | None]:
        """Reset share-partitions of a group without members to these offsets.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP; and as
                `CoordinatorRunner.run_write_operation`.
        """
        partition_keys = partitions_from_pairs(offsets)
        epoch = await self._run_group_write_operation(
            group_id, lambda table: begin_alter_offsets(table, group_id, partition_keys)
        )
        results: dict[PartitionKey, KafkaError | None] = {}
        for partition_key, offset in offsets.items():
            key = ShareKey(group_id, *partition_key)
            results[partition_key] = await self._await_and_catch_error(
                self._persister.initialize_state(key, epoch, offset)
            )
        await self._record_initialization(group_id, results)
        return results

    async def delete_state_of_topics(
        self, group_id: str, topic_ids: Sequence[TopicId]
    ) -> dict[TopicId, KafkaError | None]:
        """Delete the share state of topics of a group without members.

        Raises:
            KafkaError: as `reset_offsets`.

        Returns:
            The topics that had share state, each with its error or None.
        """
        partitions = await self._run_group_write_operation(
            group_id, lambda table: begin_state_deletion(table, group_id, topic_ids)
        )
        results: dict[TopicId, KafkaError | None] = {}
        for topic_id, numbers in partitions.items():
            results[topic_id] = None
            for number in numbers:
                key = ShareKey(group_id, topic_id, number)
                refused = await self._await_and_catch_error(self._persister.delete_state(key))
                results[topic_id] = results[topic_id] or refused
        gone = [topic_id for topic_id, error in results.items() if error is None]
        if gone:
            await self._run_group_write_operation(group_id, lambda table: end_state_deletion(table, group_id, gone))
        return results

    async def _await_and_catch_error(self, operation: Awaitable[None]) -> KafkaError | None:
        try:
            await operation
        except KafkaError as error:
            return error
        return None

    def initialized_partitions(self, group_id: str) -> Partitions:
        """Return the partitions for which a group has share state; raise NOT_COORDINATOR."""

        def read_initialized_partitions(coordinator: GroupCoordinator) -> Partitions:
            group = coordinator.table.shares.get(group_id)
            return NO_PARTITIONS if group is None else group.state.initialized

        return self._groups.runner_for(group_id).run_read_operation(read_initialized_partitions)

    async def delete_state(self, group_id: str) -> None:
        """Delete all share state of a group without members, before the group is deleted.

        Raises:
            KafkaError: as `Persister.delete_state`, and NOT_COORDINATOR.
        """
        partitions = self._groups.runner_for(group_id).run_read_operation(
            lambda coordinator: partitions_to_delete_with_group(coordinator.table, group_id)
        )
        for partition_key in flatten_partitions(partitions):
            error = await self._await_and_catch_error(self._persister.delete_state(ShareKey(group_id, *partition_key)))
            if error is not None and error.code is not ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise error
