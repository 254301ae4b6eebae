"""A member of a share group (KIP-932), which no Python client supports in virtual time.

The member sends raw requests over the simulated network. It sends heartbeats to the group
coordinator, and has a share session with each leader of its partitions. It accepts most
records, releases and rejects some, renews some locks, and lets others time out. Towards the end
of the trial it accepts all records.
Counterpart: ShareConsumeRequestManager, ShareMembershipManager of the Java client.
"""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from minikafka.cluster.client.errors import Backoff, ConnectionLost, check
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.groups.group_commands import LEAVE_EPOCH
from minikafka.core.metadata.image import GROUP_RESOURCE
from minikafka.core.shares.share_partition import RENEW
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH
from minikafka.core.wire.versions import ApiKey
from minikafka.selftest.workloads.consumer_member import GroupClient
from minikafka.selftest.workloads.heartbeats import wait_cancelled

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
        places: the partitions that the leader has in the session.
        pending: unsent acknowledgements as (offset, acknowledge type), by partition.
    """

    leader: int
    places: tuple[TopicPartition, ...]
    epoch: int = INITIAL_EPOCH
    pending: dict[TopicPartition, list[tuple[int, int]]] = field(default_factory=dict)


class ShareGroupClient(GroupClient):
    """A member of a share group."""

    _HEARTBEAT = ApiKey.SHARE_GROUP_HEARTBEAT

    def __post_init__(self) -> None:
        super().__post_init__()
        self._sessions: dict[int, _Session] = {}
        self._turn = 0

    async def live(self) -> None:
        """Read and acknowledge until the member leaves.

        Cancellation: the member stops without leaving the group.
        """
        self._groups.simulation.invariants.model.shares.outspoken[self._plan.name] = None
        await self._leaders.refresh_until_known(self._draws)
        await self._prepare()
        beating = asyncio.get_running_loop().create_task(self._heartbeats.run())
        try:
            await self._work(beating)
        finally:
            beating.cancel()
        await wait_cancelled(beating)
        await self._leave()
        await self._cluster.close()
        await self._link.forget()

    async def _prepare(self) -> None:
        """Set the group's `share.auto.offset.reset` to `earliest` before any member reads."""
        backoff = Backoff(self._draws)
        while not self._is_prepared():
            try:
                await self._leaders.refresh()
                # Just after all brokers have restarted, the metadata lists no broker.
                ids = sorted(self._cluster.brokers) or [NO_LEADER]
                chosen = ids[self._draws.randrange(len(ids))]
                config = {
                    "name": "share.auto.offset.reset",
                    "config_operation": 0,
                    "value": "earliest",
                }
                resource = {
                    "resource_type": GROUP_RESOURCE,
                    "resource_name": self._plan.name,
                    "configs": [config],
                }
                shape = {"resources": [resource], "validate_only": False}
                answer = await self._cluster.request(
                    chosen, ApiKey.INCREMENTAL_ALTER_CONFIGS, shape
                )
                check(answer.responses[0].error_code)
            except (ConnectionLost, KafkaError):
                await self._cluster.close()
            await backoff.wait()

    def _is_prepared(self) -> bool:
        """Return True if every broker has the group's config. Any may get the first fetch."""
        label = (GROUP_RESOURCE, self._plan.name)
        brokers = self._groups.simulation.invariants.model.brokers.values()
        return all(label in broker.image.configs for broker in brokers)

    # --- heartbeats ------------------------------------------------------------------------

    def _shape(self, sends_all_fields: bool) -> dict[str, object]:
        return {
            **self._identity(),
            "subscribed_topic_names": list(self._groups.topics) if sends_all_fields else None,
        }

    async def _leave(self) -> None:
        """End the sessions, then the membership."""
        try:
            for session in tuple(self._sessions.values()):
                await self._end(session)
            shape = {**self._shape(False), "member_epoch": LEAVE_EPOCH}
            await self._link.ask(ApiKey.SHARE_GROUP_HEARTBEAT, shape)
        except (ConnectionLost, KafkaError):
            return

    # --- reading ---------------------------------------------------------------------------

    async def _work(self, beating: asyncio.Task[None]) -> None:
        """Read until the member leaves."""
        backoff = Backoff(self._draws)
        while not beating.done():
            if not self._groups.ending and self._draws.random() < _LEAVES:
                return
            try:
                if not self._leaders.known:
                    await self._leaders.refresh()
                await self._read()
            except (ConnectionLost, KafkaError):
                self._leaders.forget()
                await backoff.wait()
            else:
                backoff.reset()

    async def _read(self) -> None:
        """End sessions with unassigned or moved partitions, then read from the next leader."""
        wanted: dict[int, tuple[TopicPartition, ...]] = {}
        for place in self._target or ():
            leader = self._leaders.leader(place)
            wanted[leader] = (*wanted.get(leader, ()), place)
        for session in tuple(self._sessions.values()):
            if not set(session.places) <= set(wanted.get(session.leader, ())):
                await self._end(session)
        if not wanted:
            await asyncio.sleep(_IDLE_S)
            return
        self._turn += 1
        leader = sorted(wanted)[self._turn % len(wanted)]
        session = self._sessions.setdefault(leader, _Session(leader, ()))
        acquired = await self._fetch(session, wanted[leader])
        if acquired:
            await self._process(acquired, session)
        if session.pending and self._draws.random() < 0.5:
            await self._acknowledge(session)

    async def _fetch(
        self, session: _Session, places: tuple[TopicPartition, ...]
    ) -> list[tuple[TopicPartition, int]]:
        """Send ShareFetch, and return the partition and offset of each acquired record."""
        first = session.epoch == INITIAL_EPOCH
        if first:
            session.pending.clear()  # a new session cannot acknowledge earlier records
        new = tuple(place for place in places if first or place not in session.places)
        shape = {
            **self._asked(session, new),
            "max_wait": _WAIT_MS,
            "min_bytes": 1,
            "max_bytes": 1 << 20,
            "max_records": _RECORDS,
            "batch_size": _RECORDS,
            "forgotten_topics_data": [],
        }
        answer = await self._ask(session, ApiKey.SHARE_FETCH, shape)
        session.places = places
        acquired: list[tuple[TopicPartition, int]] = []
        for topic in answer.responses:
            name = self._leaders.name(topic.topic_id)
            for each in topic.partitions:
                if each.error_code != ErrorCode.NONE:
                    self._leaders.forget()
                place = TopicPartition(name, each.partition_index)
                for batch in each.acquired_records:
                    offsets = range(batch.first_offset, batch.last_offset + 1)
                    acquired += [(place, offset) for offset in offsets]
        return acquired

    async def _process(
        self, acquired: list[tuple[TopicPartition, int]], session: _Session
    ) -> None:
        """Sometimes wait or renew the locks, then choose an acknowledgement for each record."""
        self._groups.simulation.operations += 1
        if not self._groups.ending and self._draws.random() < _DAWDLES:
            await asyncio.sleep(self._draws.uniform(0, _DAWDLE_S))
        if not self._groups.ending and self._draws.random() < _RENEWS:
            await self._renew(acquired, session)
        for place, offset in acquired:
            kind = self._verdict()
            if kind is not None:
                session.pending.setdefault(place, []).append((offset, kind))

    async def _renew(
        self, acquired: list[tuple[TopicPartition, int]], session: _Session
    ) -> None:
        """Hold records for longer than a lock lasts (KIP-1222)."""
        for _ in range(self._draws.randint(1, _RENEWALS_MAX)):
            pending = session.pending
            session.pending = {}
            for place, offset in acquired:
                session.pending.setdefault(place, []).append((offset, RENEW))
            shape = {**self._asked(session, ()), "is_renew_ack": True}
            session.pending = pending
            await self._ask(session, ApiKey.SHARE_ACKNOWLEDGE, shape)
            await asyncio.sleep(_RENEWAL_S)

    def _verdict(self) -> int | None:
        if self._groups.ending:
            return _ACCEPT
        drawn = self._draws.random()
        if drawn < 0.8:
            return _ACCEPT
        if drawn < 0.9:
            return _RELEASE
        return _REJECT if drawn < 0.95 else _NOTHING

    async def _acknowledge(self, session: _Session) -> None:
        if session.epoch == INITIAL_EPOCH:
            return
        await self._ask(session, ApiKey.SHARE_ACKNOWLEDGE, self._asked(session, ()))

    async def _end(self, session: _Session) -> None:
        """End a session. Send its pending acknowledgements, or drop them at random."""
        if session.epoch == INITIAL_EPOCH:
            self._sessions.pop(session.leader, None)
            return
        if self._draws.random() < 0.5:
            session.pending.clear()
        session.epoch = FINAL_EPOCH
        try:
            await self._ask(session, ApiKey.SHARE_ACKNOWLEDGE, self._asked(session, ()))
        finally:
            self._sessions.pop(session.leader, None)

    def _asked(
        self, session: _Session, new: tuple[TopicPartition, ...]
    ) -> Mapping[str, object]:
        """Return the fields that ShareFetch and ShareAcknowledge have in common.

        This moves the session's pending acknowledgements into the request.
        """
        pending = session.pending
        session.pending = {}
        topics: dict[uuid.UUID, list[Mapping[str, object]]] = {}
        for place in dict.fromkeys((*new, *pending)):
            topic_id = self._leaders.topic_id(place.topic)
            found = sorted(pending.get(place, ()))
            key = ShareKey(self._plan.name, topic_id, place.partition)
            shares = self._groups.simulation.invariants.model.shares
            shares.release_leases(key, (offset for offset, kind in found if kind != RENEW))
            batches = [
                {"first_offset": offset, "last_offset": offset, "acknowledge_types": [kind]}
                for offset, kind in found
            ]
            partition = {
                "partition_index": place.partition,
                "acknowledgement_batches": batches,
            }
            topics.setdefault(topic_id, []).append(partition)
        return {
            "group_id": self._plan.name,
            "member_id": self._member_id,
            "share_session_epoch": session.epoch,
            "topics": [{"topic_id": each, "partitions": topics[each]} for each in topics],
        }

    async def _ask(self, session: _Session, key: ApiKey, shape: Mapping[str, object]) -> Any:
        """Send a request and return the response. After an error the session starts again.

        Raises:
            ConnectionLost: no response came.
            KafkaError: the response has a top-level error.
        """
        epoch = session.epoch
        session.epoch = INITIAL_EPOCH
        answer = await self._cluster.request(session.leader, key, shape)
        check(answer.error_code)
        session.epoch = epoch + 1 if epoch >= 0 else epoch
        return answer
