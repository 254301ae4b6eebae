"""A member of a share group (KIP-932), which no Python client supports in virtual time.

The member sends raw requests over the simulated network. It sends heartbeats to the group
coordinator, and has a share session with each leader of its partitions. It accepts most
records, releases and rejects some, renews some locks, and lets others time out. Towards the end
of the trial it accepts all records.
Counterpart: ShareConsumeRequestManager, ShareMembershipManager of the Java client.
"""

import asyncio
import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, override

from minikafka.cluster.client.errors import Backoff, raise_for_error_code
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.groups.group_commands import LEAVE_EPOCH
from minikafka.core.metadata.image import GROUP_RESOURCE
from minikafka.core.shares.share_partition import RENEW
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH
from minikafka.core.wire.versions import ApiKey
from tests.trials.workloads.consumer_member import GroupClient
from tests.trials.workloads.heartbeats import await_cancelled_heartbeats

_WAIT_MS = 400
_RECORDS = 50
_LEAVES = 0.01
_DAWDLES = 0.05
"""The probability that a member delays acknowledging, perhaps until its locks have expired."""
_DAWDLE_S = 4.0
_ACCEPT = 1
_RELEASE = 2
_REJECT = 3
_NOTHING = None
_RENEWS = 0.1
_RENEWALS_MAX = 5
"""The probability that a member renews its locks, and the largest number of renewals."""
_RENEWAL_S = 1.5
_IDLE_S = 0.2


@dataclass
class _Session:
    """The share session of a member with one leader.

    Attributes:
        partitions: the partitions that the leader has in the session.
        pending: unsent acknowledgements as (offset, acknowledge type), by partition.
    """

    leader: int
    partitions: tuple[TopicPartition, ...]
    epoch: int = INITIAL_EPOCH
    pending: dict[TopicPartition, list[tuple[int, int]]] = field(default_factory=dict)


class ShareGroupClient(GroupClient):
    """A member of a share group."""

    _HEARTBEAT = ApiKey.SHARE_GROUP_HEARTBEAT

    @override
    def __post_init__(self) -> None:
        super().__post_init__()
        self._sessions: dict[int, _Session] = {}
        self._turn = 0

    async def run(self) -> None:
        """Read and acknowledge until the member leaves.

        Cancellation: the member stops without leaving the group.
        """
        self._groups.simulation.invariants.model.shares.outspoken[self._plan.name] = None
        await self._leaders.refresh_until_known(self._draws)
        await self._set_offset_reset_config()
        heartbeat_task = asyncio.get_running_loop().create_task(self._heartbeats.run())
        try:
            await self._poll_loop(heartbeat_task)
        finally:
            heartbeat_task.cancel()
        await await_cancelled_heartbeats(heartbeat_task)
        await self._leave_group()
        await self._cluster.close()
        await self._link.disconnect()

    async def _set_offset_reset_config(self) -> None:
        """Set the group's `share.auto.offset.reset` to `earliest` before any member reads."""
        backoff = Backoff(self._draws)
        while not self._all_brokers_have_offset_reset_config():
            try:
                await self._leaders.refresh()
                # Just after all brokers have restarted, the metadata lists no broker.
                ids = sorted(self._cluster.brokers) or [NO_LEADER]
                chosen = ids[self._draws.randrange(len(ids))]
                config = {"name": "share.auto.offset.reset", "config_operation": 0, "value": "earliest"}
                resource = {"resource_type": GROUP_RESOURCE, "resource_name": self._plan.name, "configs": [config]}
                shape = {"resources": [resource], "validate_only": False}
                response = await self._cluster.request(chosen, ApiKey.INCREMENTAL_ALTER_CONFIGS, shape)
                raise_for_error_code(response.responses[0].error_code)
            except ConnectionLost, KafkaError:
                await self._cluster.close()
            await backoff.wait()

    def _all_brokers_have_offset_reset_config(self) -> bool:
        """Return True if every broker has the group's config. Any may get the first fetch."""
        label = (GROUP_RESOURCE, self._plan.name)
        brokers = self._groups.simulation.invariants.model.brokers.values()
        return all(label in broker.image.configs for broker in brokers)

    # --- heartbeats ------------------------------------------------------------------------

    @override
    def _heartbeat_fields(self, sends_all_fields: bool) -> dict[str, object]:
        return {
            **self._identity_fields(),
            "subscribed_topic_names": list(self._groups.topics) if sends_all_fields else None,
        }

    async def _leave_group(self) -> None:
        """End the sessions, then the membership."""
        try:
            for session in tuple(self._sessions.values()):
                await self._close_session(session)
            shape = {**self._heartbeat_fields(False), "member_epoch": LEAVE_EPOCH}
            await self._link.send_request(ApiKey.SHARE_GROUP_HEARTBEAT, shape)
        except ConnectionLost, KafkaError:
            return

    # --- reading ---------------------------------------------------------------------------

    async def _poll_loop(self, heartbeat_task: asyncio.Task[None]) -> None:
        """Read until the member leaves."""
        backoff = Backoff(self._draws)
        while not heartbeat_task.done():
            if not self._groups.is_ending and self._draws.random() < _LEAVES:
                return
            try:
                if not self._leaders.is_cached:
                    await self._leaders.refresh()
                await self._poll_once()
            except ConnectionLost, KafkaError:
                self._leaders.clear_cache()
                await backoff.wait()
            else:
                backoff.reset()

    async def _poll_once(self) -> None:
        """End sessions with unassigned or moved partitions, then read from the next leader."""
        wanted: dict[int, tuple[TopicPartition, ...]] = {}
        for topic_partition in self._target or ():
            leader = self._leaders.leader(topic_partition)
            wanted[leader] = (*wanted.get(leader, ()), topic_partition)
        for session in tuple(self._sessions.values()):
            if not set(session.partitions) <= set(wanted.get(session.leader, ())):
                await self._close_session(session)
        if not wanted:
            await asyncio.sleep(_IDLE_S)
            return
        self._turn += 1
        leader = sorted(wanted)[self._turn % len(wanted)]
        session = self._sessions.setdefault(leader, _Session(leader, ()))
        acquired = await self._acquire_records(session, wanted[leader])
        if acquired:
            await self._process_records(acquired, session)
        if session.pending and self._draws.random() < 0.5:
            await self._send_acknowledgements(session)

    async def _acquire_records(
        self, session: _Session, partitions: tuple[TopicPartition, ...]
    ) -> list[tuple[TopicPartition, int]]:
        """Send ShareFetch, and return the partition and offset of each acquired record."""
        first = session.epoch == INITIAL_EPOCH
        if first:
            session.pending.clear()  # a new session cannot acknowledge earlier records
        new = tuple(
            topic_partition for topic_partition in partitions if first or topic_partition not in session.partitions
        )
        shape = {
            **self._build_session_fields(session, new),
            "max_wait": _WAIT_MS,
            "min_bytes": 1,
            "max_bytes": 1 << 20,
            "max_records": _RECORDS,
            "batch_size": _RECORDS,
            "forgotten_topics_data": [],
        }
        response = await self._send_in_session(session, ApiKey.SHARE_FETCH, shape)
        session.partitions = partitions
        acquired: list[tuple[TopicPartition, int]] = []
        for topic in response.responses:
            name = self._leaders.topic_name(topic.topic_id)
            for result in topic.partitions:
                if result.error_code != ErrorCode.NONE:
                    self._leaders.clear_cache()
                topic_partition = TopicPartition(name, result.partition_index)
                for batch in result.acquired_records:
                    offsets = range(batch.first_offset, batch.last_offset + 1)
                    acquired += [(topic_partition, offset) for offset in offsets]
        return acquired

    async def _process_records(self, acquired_records: list[tuple[TopicPartition, int]], session: _Session) -> None:
        """Sometimes wait or renew the locks, then choose an acknowledgement for each record."""
        self._groups.simulation.operations += 1
        if not self._groups.is_ending and self._draws.random() < _DAWDLES:
            await asyncio.sleep(self._draws.uniform(0, _DAWDLE_S))
        if not self._groups.is_ending and self._draws.random() < _RENEWS:
            await self._renew_locks(acquired_records, session)
        for topic_partition, offset in acquired_records:
            kind = self._draw_acknowledge_type()
            if kind is not None:
                session.pending.setdefault(topic_partition, []).append((offset, kind))

    async def _renew_locks(self, acquired_records: list[tuple[TopicPartition, int]], session: _Session) -> None:
        """Hold records for longer than a lock lasts (KIP-1222)."""
        for _ in range(self._draws.randint(1, _RENEWALS_MAX)):
            pending = session.pending
            session.pending = {}
            for topic_partition, offset in acquired_records:
                session.pending.setdefault(topic_partition, []).append((offset, RENEW))
            shape = {**self._build_session_fields(session, ()), "is_renew_ack": True}
            session.pending = pending
            await self._send_in_session(session, ApiKey.SHARE_ACKNOWLEDGE, shape)
            await asyncio.sleep(_RENEWAL_S)

    def _draw_acknowledge_type(self) -> int | None:
        if self._groups.is_ending:
            return _ACCEPT
        drawn = self._draws.random()
        if drawn < 0.8:
            return _ACCEPT
        if drawn < 0.9:
            return _RELEASE
        return _REJECT if drawn < 0.95 else _NOTHING

    async def _send_acknowledgements(self, session: _Session) -> None:
        if session.epoch == INITIAL_EPOCH:
            return
        await self._send_in_session(session, ApiKey.SHARE_ACKNOWLEDGE, self._build_session_fields(session, ()))

    async def _close_session(self, session: _Session) -> None:
        """End a session. Send its pending acknowledgements, or drop them at random."""
        if session.epoch == INITIAL_EPOCH:
            self._sessions.pop(session.leader, None)
            return
        if self._draws.random() < 0.5:
            session.pending.clear()
        session.epoch = FINAL_EPOCH
        try:
            await self._send_in_session(session, ApiKey.SHARE_ACKNOWLEDGE, self._build_session_fields(session, ()))
        finally:
            self._sessions.pop(session.leader, None)

    def _build_session_fields(self, session: _Session, new: tuple[TopicPartition, ...]) -> Mapping[str, object]:
        """Return the fields that ShareFetch and ShareAcknowledge have in common.

        This moves the session's pending acknowledgements into the request.
        """
        pending = session.pending
        session.pending = {}
        topics: dict[uuid.UUID, list[Mapping[str, object]]] = {}
        for topic_partition in dict.fromkeys((*new, *pending)):
            topic_id = self._leaders.topic_id(topic_partition.topic)
            acknowledgements = sorted(pending.get(topic_partition, ()))
            key = ShareKey(self._plan.name, topic_id, topic_partition.partition)
            shares = self._groups.simulation.invariants.model.shares
            shares.release_acquisition_locks(key, (offset for offset, kind in acknowledgements if kind != RENEW))
            batches = [
                {"first_offset": offset, "last_offset": offset, "acknowledge_types": [kind]}
                for offset, kind in acknowledgements
            ]
            partition = {"partition_index": topic_partition.partition, "acknowledgement_batches": batches}
            topics.setdefault(topic_id, []).append(partition)
        return {
            "group_id": self._plan.name,
            "member_id": self._member_id,
            "share_session_epoch": session.epoch,
            "topics": [{"topic_id": topic_id, "partitions": topics[topic_id]} for topic_id in topics],
        }

    async def _send_in_session(self, session: _Session, key: ApiKey, shape: Mapping[str, object]) -> Any:
        """Send a request and return the response. After an error the session starts again.

        Raises:
            ConnectionLost: no response came.
            KafkaError: the response has a top-level error.
        """
        epoch = session.epoch
        session.epoch = INITIAL_EPOCH
        response = await self._cluster.request(session.leader, key, shape)
        raise_for_error_code(response.error_code)
        session.epoch = epoch + 1 if epoch >= 0 else epoch
        return response
