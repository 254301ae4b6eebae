"""A client of the consumer protocol (KIP-848), which no Python client supports yet.

The client sends raw requests over the simulated network and behaves like the Java client. A
heartbeat contains only changes, or the complete state after an error. The member commits
offsets and gives up partitions before it confirms their revocation. A fenced member gives up
all partitions and joins again with epoch 0.
Counterpart: ConsumerMembershipManager, ConsumerHeartbeatRequestManager of the Java client.
"""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from random import Random
from typing import Any, ClassVar, Protocol, override

from minikafka.cluster.client.cluster_connections import RemoteCluster, TopicLeaders, parse_bootstrap_servers
from minikafka.cluster.client.errors import Backoff, raise_for_error_code
from minikafka.cluster.views.fetched_records import fetch_request, records_and_next_offset
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition, format_base64_uuid
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.wire.shapes import group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.coordinator_link import LOOK_ELSEWHERE, TIMEOUT_S, CoordinatorLink
from tests.trials.workloads.heartbeats import Heartbeats, await_cancelled_heartbeats
from tests.trials.workloads.member_views import MemberViews
lazy from minikafka.sim.simulation import Simulation
lazy from tests.trials.profiles import GroupPlan

WAIT_MS = 700
_EARLIEST = -2
_IDLE_FETCHES = 4
"""The number of fetches without a record after which a member commits its positions again."""
_LEAVES = 0.01
_DAWDLES = 0.1
"""The probability that a member waits before it gives up revoked partitions."""
_COMMITS = 3
"""The number of attempts to commit before a member gives up partitions."""
_IDLE_S = 0.2
_NAMED = 9
"""The last version of OffsetCommit and OffsetFetch with topic names."""


class ConsumerFetcher:
    """The positions of one consumer. It fetches from one leader at a time.

    Attributes:
        has_to_commit: there are new positions to commit, or no records have come for a while.
    """

    def __init__(self, cluster: RemoteCluster, leaders: TopicLeaders) -> None:
        self._cluster = cluster
        self._leaders = leaders
        self._positions: dict[TopicPartition, int] = {}
        self._paused: dict[TopicPartition, None] = {}
        self._next = 0
        self._idle = 0
        self.has_to_commit = False

    # --- positions -------------------------------------------------------------------------

    def retain_partitions(self, partitions: Iterable[TopicPartition]) -> None:
        """Read exactly these partitions, and drop the positions of all others."""
        kept = tuple(partitions)
        self._positions = {partition: at for partition, at in self._positions.items() if partition in kept}
        self._paused = {}

    def pause(self, partitions: Iterable[TopicPartition]) -> None:
        """Stop reading these partitions until `retain_partitions`."""
        self._paused.update(dict.fromkeys(partitions))

    def partitions_without_position(self, partitions: Iterable[TopicPartition]) -> tuple[TopicPartition, ...]:
        """Return the partitions that have no position yet."""
        return tuple(partition for partition in partitions if partition not in self._positions)

    def seek(self, partition: TopicPartition, offset: int) -> None:
        """Read a partition from an offset on."""
        self._positions[partition] = offset

    def advance_position(self, partition: TopicPartition, records: list[Record]) -> None:
        """Move the position of a partition past these records."""
        if records:
            self._positions[partition] = records[-1].offset + 1
            self.has_to_commit = True

    def positions(self, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, int]:
        """Return the positions of these partitions. Leave out partitions without a position."""
        return {partition: self._positions[partition] for partition in partitions if partition in self._positions}

    def record_commit_result(self, succeeded: bool) -> None:
        """Store the result of a commit."""
        self.has_to_commit = not succeeded

    # --- records ---------------------------------------------------------------------------

    async def fetch(self, on_offset_reset: Callable[[TopicPartition], None]) -> dict[TopicPartition, list[Record]]:
        """Return records from the next leader in turn. Move the positions only past empty batches.

        Args:
            on_offset_reset: called with a partition whose position is out of range and is reset.

        Raises:
            ConnectionLost: the leader does not answer.
            KafkaError: the broker is no longer leader, or there is no leader.
        """
        leaders = self._leaders.group_by_leader(
            partition for partition in self._positions if partition not in self._paused
        )
        if not leaders:
            return {}
        self._next += 1
        leader = sorted(leaders)[self._next % len(leaders)]
        records: dict[TopicPartition, list[Record]] = {}
        positions = self.positions(leaders[leader])
        request = fetch_request(positions, WAIT_MS if len(leaders) > 1 else 2 * WAIT_MS)
        for partition, result in (await self._cluster.fetch(leader, request)).items():
            if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
                await self._reset_to_earliest(leader, partition, on_offset_reset)
                continue
            raise_for_error_code(result.error_code)
            records[partition], after = records_and_next_offset(partition, result, self._positions.get(partition, 0))
            if not records[partition] and after > self._positions.get(partition, after):
                self._positions[partition] = after
                self.has_to_commit = True
        self._idle = 0 if any(records.values()) else self._idle + 1
        if self._idle and self._idle % _IDLE_FETCHES == 0:
            self.has_to_commit = True
        return records

    async def _reset_to_earliest(
        self, leader: int, partition: TopicPartition, on_offset_reset: Callable[[TopicPartition], None]
    ) -> None:
        earliest = await self._cluster.admin.list_offsets_at(
            leader, partition.topic, [partition.partition], _EARLIEST, 0
        )
        if partition in self._positions:
            self._positions[partition] = earliest[partition.partition]
            on_offset_reset(partition)


class MemberContext(Protocol):
    """The interface through which a member gets its trial's settings and reports records."""

    @property
    def simulation(self) -> Simulation:
        """The run."""
        ...

    @property
    def topics(self) -> list[str]:
        """The topics that every member subscribes to."""
        ...

    @property
    def is_ending(self) -> bool:
        """True if members only process the remaining records."""
        ...

    def record_processed(self, group: str, partition: Any, records: list[Any]) -> None:
        """Store records that a group has processed."""
        ...


@dataclass(eq=False, repr=False)
class GroupClient:
    """One process of a member, from joining to leaving: the parts that all protocols share.

    Args:
        _name: name of its host.
    """

    _HEARTBEAT: ClassVar[ApiKey]

    _groups: MemberContext
    _plan: GroupPlan
    _views: MemberViews
    _name: str
    _draws: Random

    def __post_init__(self) -> None:
        bootstrap = self._groups.simulation.bootstrap_servers
        self._link = CoordinatorLink(bootstrap, self._plan.name, self._name, self._draws)
        self._cluster = RemoteCluster(parse_bootstrap_servers(bootstrap), TIMEOUT_S)
        self._leaders = TopicLeaders(self._cluster, self._subscribed_topics())
        self._member_id = format_base64_uuid(uuid.UUID(int=self._draws.getrandbits(128)))
        self._epoch = JOIN_EPOCH
        self._target: tuple[TopicPartition, ...] | None = None
        self._heartbeats = Heartbeats(
            self._link,
            self._HEARTBEAT,
            self._draws,
            shape=self._heartbeat_fields,
            on_response=self._on_heartbeat_response,
            gone=self._reset_membership,
            refused=self._on_heartbeat_error,
        )

    def _subscribed_topics(self) -> list[str]:
        return self._groups.topics

    def _identity_fields(self) -> dict[str, object]:
        return {"group_id": self._plan.name, "member_id": self._member_id, "member_epoch": self._epoch}

    def _heartbeat_fields(self, sends_all_fields: bool) -> dict[str, object]:
        """Return the fields of the next heartbeat: all fields, or only the changed ones."""
        raise NotImplementedError

    def _on_heartbeat_response(self, response: Any) -> None:
        self._epoch = response.member_epoch
        if response.assignment is not None:
            self._target = tuple(
                TopicPartition(self._leaders.topic_name(topic.topic_id), number)
                for topic in response.assignment.topic_partitions
                for number in topic.partitions
            )

    def _on_heartbeat_error(self, code: ErrorCode) -> None:
        """React to the error of a heartbeat before `Heartbeats` handles it. For subclasses."""

    def _reset_membership(self) -> None:
        self._epoch = JOIN_EPOCH
        self._target = None


class ConsumerProtocolClient(GroupClient):
    """A member of a group with the consumer protocol."""

    _HEARTBEAT = ApiKey.CONSUMER_GROUP_HEARTBEAT

    @override
    def __post_init__(self) -> None:
        super().__post_init__()
        self._reading = ConsumerFetcher(self._cluster, self._leaders)
        self._lives = 0
        self._owned: tuple[TopicPartition, ...] = ()
        self._sends_owned = False

    async def run(self) -> None:
        """Read and commit until the member leaves, or another one takes over its instance id.

        Cancellation: the member stops without leaving the group.
        """
        self._views.release_all(self._name)
        await self._prepare_to_join()
        heartbeat_task = asyncio.get_running_loop().create_task(self._heartbeats.run())
        try:
            await self._poll_loop(heartbeat_task)
        finally:
            heartbeat_task.cancel()
            self._views.release_all(self._name)
            await self._cluster.close()
        if not await await_cancelled_heartbeats(heartbeat_task):
            await self._leave_group()
        await self._link.disconnect()

    async def _prepare_to_join(self) -> None:
        """Wait for the ids of all topics, because heartbeats identify topics by id."""
        await self._leaders.refresh_until_known(self._draws)

    # --- heartbeats ------------------------------------------------------------------------

    @override
    def _heartbeat_fields(self, sends_all_fields: bool) -> dict[str, object]:
        shape: dict[str, object] = {
            **self._identity_fields(),
            "instance_id": self._name if self._plan.static else None,
            "rebalance_timeout": -1,
            "topic_partitions": None,
        }
        if sends_all_fields:
            shape["rebalance_timeout"] = self._plan.rebalance_ms
            shape["subscribed_topic_names"] = list(self._groups.topics)
            shape["server_assignor"] = self._plan.assignor
        if sends_all_fields or self._sends_owned:
            shape["topic_partitions"] = self._owned_partitions_by_topic()
        self._sends_owned = False
        return shape

    def _owned_partitions_by_topic(self) -> list[Mapping[str, object]]:
        topic_id = self._leaders.topic_id
        return group_entries_by_topic(((topic_id(topic), number) for topic, number in self._owned), "topic_id")

    @override
    def _reset_membership(self) -> None:
        self._groups.simulation.note(f"{self._name} gives up all and joins anew")
        self._lives += 1
        super()._reset_membership()
        self._owned = ()
        self._views.release_all(self._name)
        self._reading.retain_partitions(())

    async def _leave_group(self) -> None:
        """Leave the group. A static member sends the epoch for a temporary leave."""
        epoch = LEAVE_STATIC_EPOCH if self._plan.static else LEAVE_EPOCH
        shape = {**self._heartbeat_fields(False), "member_epoch": epoch, "topic_partitions": None}
        try:
            await self._link.send_request(ApiKey.CONSUMER_GROUP_HEARTBEAT, shape)
        except ConnectionLost, KafkaError:
            return

    # --- reading ---------------------------------------------------------------------------

    async def _poll_loop(self, heartbeat_task: asyncio.Task[None]) -> None:
        """Read until the member leaves. Reconcile with the target assignment between reads."""
        backoff = Backoff(self._draws)
        while not heartbeat_task.done():
            try:
                if not self._leaders.is_cached:
                    await self._leaders.refresh()
                await self._reconcile_assignment()
                if not self._groups.is_ending and self._draws.random() < _LEAVES:
                    await self._commit_offsets(self._owned)
                    return
                await self._poll_once()
            except ConnectionLost, KafkaError:
                self._leaders.clear_cache()
                await backoff.wait()
            else:
                backoff.reset()

    async def _poll_once(self) -> None:
        lives = self._lives
        if not self._owned:
            await asyncio.sleep(_IDLE_S)
            return
        missing = self._reading.partitions_without_position(self._owned)
        if missing and not await self._fetch_committed_offsets(missing):
            await asyncio.sleep(_IDLE_S)
            return
        for partition, records in (await self._reading.fetch(self._views.record_offset_reset)).items():
            if lives == self._lives and partition in self._owned:
                self._groups.record_processed(self._plan.name, partition, records)
                self._reading.advance_position(partition, records)
        if lives == self._lives and self._reading.has_to_commit:
            await self._commit_offsets(self._owned)

    async def _reconcile_assignment(self) -> None:
        """Commit and give up the revoked partitions, then take the newly assigned ones."""
        target = self._target
        lives = self._lives
        if target is None or sorted(target) == sorted(self._owned):
            return
        revoked = tuple(partition for partition in self._owned if partition not in target)
        if revoked:
            self._reading.pause(revoked)
            for _ in range(_COMMITS):
                if lives != self._lives or await self._commit_offsets(revoked):
                    break
                await asyncio.sleep(_IDLE_S)
            if not self._groups.is_ending and self._draws.random() < _DAWDLES:
                await asyncio.sleep(self._draws.uniform(0, self._plan.rebalance_ms / 700))
            if lives != self._lives:
                return
        self._views.release_partitions(self._name, revoked)
        added = tuple(partition for partition in target if partition not in self._owned)
        self._owned = target
        self._reading.retain_partitions(target)
        self._views.claim_partitions(self._name, self._member_id, added)
        self._sends_owned = True
        self._heartbeats.send_now()

    async def _fetch_committed_offsets(self, partitions: tuple[TopicPartition, ...]) -> bool:
        """Set the positions to the group's committed offsets.

        Return False if the coordinator responds with an error, or the member was fenced
        meanwhile.
        """
        lives = self._lives
        group = {
            **self._identity_fields(),
            "topics": group_entries_by_topic(partitions, partitions_field="partition_indexes"),
        }
        shape = {"groups": [group], "require_stable": True}
        response = await self._link.send_request(ApiKey.OFFSET_FETCH, shape, _NAMED)
        [result] = response.groups
        if result.error_code != ErrorCode.NONE:
            if result.error_code in LOOK_ELSEWHERE:
                await self._link.disconnect()
            return False
        if lives != self._lives:
            return False
        for topic in result.topics:
            for entry in topic.partitions:
                partition = TopicPartition(topic.name, entry.partition_index)
                if entry.error_code == ErrorCode.NONE and partition in self._owned:
                    self._views.check_fetched_offset(partition, entry.committed_offset)
                    self._reading.seek(partition, max(entry.committed_offset, 0))
        return True

    async def _commit_offsets(self, partitions: tuple[TopicPartition, ...]) -> bool:
        """Commit the positions. Return False unless the coordinator confirms all of them."""
        positions = self._reading.positions(partitions)
        if not positions:
            return True
        shape = {
            "group_id": self._plan.name,
            "generation_id_or_member_epoch": self._epoch,
            "member_id": self._member_id,
            "group_instance_id": self._name if self._plan.static else None,
            "topics": group_entries_by_topic(
                (
                    partition.topic,
                    {
                        "partition_index": partition.partition,
                        "committed_offset": offset,
                        "committed_metadata": self._member_id,
                    },
                )
                for partition, offset in positions.items()
            ),
        }
        try:
            response = await self._link.send_request(ApiKey.OFFSET_COMMIT, shape, _NAMED)
        except ConnectionLost, KafkaError:
            for partition, offset in positions.items():
                self._views.record_unconfirmed_commit(partition, offset)
            return False
        succeeded = True
        for topic in response.topics:
            for entry in topic.partitions:
                partition = TopicPartition(topic.name, entry.partition_index)
                if entry.error_code == ErrorCode.NONE:
                    self._views.record_commit(partition, positions[partition])
                    continue
                succeeded = False
                self._views.record_unconfirmed_commit(partition, positions[partition])
                if entry.error_code in LOOK_ELSEWHERE:
                    await self._link.disconnect()
        self._reading.record_commit_result(succeeded)
        return succeeded
