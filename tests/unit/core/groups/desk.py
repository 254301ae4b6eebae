"""A test group coordinator with an in-memory log, and helpers that send requests to it."""

from collections.abc import Callable, Iterable
from typing import Any

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.seeds import Seeds
from minikafka.core.groups.group_commands import (
    CommitOffsets,
    GroupProtocol,
    Heartbeat,
    JoinAnswer,
    JoinGroup,
    LeaveGroup,
    LeavingMember,
    OffsetToCommit,
    SyncAnswer,
    SyncGroup,
)
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.records.group_records import (
    GroupRecord,
    OffsetCommitted,
    PendingOffset,
    TransactionEnded,
    decode_record,
    encode_record,
)
from minikafka.core.groups.state.classic_group import ClassicGroup
from minikafka.core.groups.state.group_limits import ConsumerLimits, GroupLimits, ShareGroupLimits, StreamsSettings

__all__ = ["DELAY_MS", "EPOCH_MS", "LIMITS", "REBALANCE_MS", "SESSION_MS", "Desk", "protocols", "subscription"]


EPOCH_MS = 1_700_000_000_000
DELAY_MS = 100
SESSION_MS = 10_000
REBALANCE_MS = 60_000
CONSUMER_LIMITS = ConsumerLimits(
    session_timeout_ms=45_000,
    heartbeat_interval_ms=5_000,
    max_size=100,
    assignors=("uniform", "range"),
    upgrades=True,
    downgrades=True,
    regex_refresh_interval_ms=600_000,
    assignment_interval_ms=0,
)
SHARE_LIMITS = ShareGroupLimits(
    session_timeout_ms=45_000, heartbeat_interval_ms=5_000, max_size=200, retry_ms=10_000, assignment_interval_ms=0
)
STREAMS_SETTINGS = StreamsSettings(
    session_timeout_ms=45_000,
    heartbeat_interval_ms=5_000,
    standby_replicas=0,
    initial_delay_ms=0,
    assignment_interval_ms=0,
    task_offset_interval_ms=60_000,
    acceptable_recovery_lag=10_000,
    rack_tags=(),
)
LIMITS = GroupLimits(
    group_initial_rebalance_delay_ms=DELAY_MS,
    group_max_size=100,
    offset_metadata_max_bytes=8,
    offsets_retention_ms=1_000_000,
    offsets_retention_check_interval_ms=600_000,
    consumer=CONSUMER_LIMITS,
    share=SHARE_LIMITS,
    streams=STREAMS_SETTINGS,
    streams_max_size=100,
)


def subscription(*topics: str) -> bytes:
    """Return a ConsumerProtocolSubscription of version 0."""
    names = b"".join(len(topic).to_bytes(2) + topic.encode() for topic in topics)
    return b"\0\0" + len(topics).to_bytes(4) + names + b"\xff\xff\xff\xff"


def protocols(*names: str, topics: tuple[str, ...] = ("t",)) -> tuple[GroupProtocol, ...]:
    """Return protocols of these names, in this order."""
    return tuple(GroupProtocol(name, subscription(*topics)) for name in names)


def _through_bytes(records: Iterable[GroupRecord]) -> list[GroupRecord]:
    """Encode and decode the records, as a write to the log and a read would."""
    read = []
    for record in records:
        found = decode_record(*encode_record(record))
        assert found is not None
        if isinstance(record, PendingOffset):
            # The batch has the producer id.
            assert isinstance(found, OffsetCommitted)
            found = PendingOffset(record.producer_id, found)
        read.append(found)
    return read


class Desk:
    """One coordinator; records are written at once, and committed unless `held`.

    Attributes:
        log: all records written, through their bytes.
        refuse: what an append is refused with, None to take it.
    """

    def __init__(self, limits: GroupLimits = LIMITS, **changes: Any) -> None:
        self.limits = replace(limits, **changes)
        self.now_ms = 0
        self.log: list[GroupRecord] = []
        self.held = False
        self.refuse: ErrorCode | None = None
        self._waiting: list[Callable[[ErrorCode], None]] = []
        self._terms = 0
        self.coordinator = self._begin()

    def _begin(self) -> GroupCoordinator:
        self._terms += 1
        coordinator = GroupCoordinator(self.limits, Seeds(f"desk:{self._terms}"))
        coordinator.replay(self.log)
        coordinator.commit(self.log)
        coordinator.on_loaded(self.now)
        return coordinator

    def fail_over(self) -> None:
        """Replace the coordinator with one that loads the log."""
        self.coordinator.unload(ErrorCode.NOT_COORDINATOR)
        self._waiting.clear()
        self.coordinator = self._begin()

    @property
    def now(self) -> Moment:
        """The current time."""
        return Moment(self.now_ms, EPOCH_MS + self.now_ms)

    def group(self, group_id: str = "g") -> ClassicGroup:
        """Return an existing classic group."""
        group = self.coordinator.classic_group(group_id)
        assert group is not None
        return group

    def state(self, group_id: str = "g") -> str:
        """Return a group's state by Kafka's name."""
        return self.group(group_id).state.value

    def carry_out[T](self, decision: Decision[T]) -> T:
        """Write, replay and commit the records of a decision, return its answer."""
        on_commit = decision.on_commit or (lambda error, now: None)
        if decision.records and self.refuse is not None:
            on_commit(self.refuse, self.now)
            raise KafkaError(self.refuse)
        records = _through_bytes(decision.records)
        self.log += records
        if decision.on_commit is None or decision.replays:
            self.coordinator.replay(records)

        def settle(error: ErrorCode) -> None:
            if error is ErrorCode.NONE:
                self.coordinator.commit(records)
            on_commit(error, self.now)
            self.coordinator.check_invariants()

        if self.held and records:
            self._waiting.append(settle)
        else:
            settle(ErrorCode.NONE)
        return decision.result

    def settle(self, error: ErrorCode = ErrorCode.NONE) -> None:
        """Commit or fail all held writes."""
        waiting, self._waiting = self._waiting, []
        for settle in waiting:
            settle(error)

    def advance(self, ms: int) -> None:
        """Advance the clock and fire each timer at its deadline."""
        end_ms = self.now_ms + ms
        while True:
            due_ms = self.coordinator.next_deadline_ms()
            if due_ms is None or due_ms > end_ms:
                break
            self.now_ms = max(self.now_ms, due_ms)
            decision = self.coordinator.tick(self.now)
            if decision is not None:
                self.carry_out(decision)
        self.now_ms = end_ms

    # what consumers do

    def join(
        self,
        member_id: str = "",
        *,
        group_id: str = "g",
        instance_id: str | None = None,
        client_id: str = "c",
        session_ms: int = SESSION_MS,
        rebalance_ms: int = REBALANCE_MS,
        protocol_type: str = "consumer",
        speaks: tuple[GroupProtocol, ...] | None = None,
        requires_id: bool = False,
        skips: bool = False,
    ) -> Deferred[JoinAnswer]:
        """Send JoinGroup."""
        answer: Deferred[JoinAnswer] = Deferred()
        command = JoinGroup(
            group_id,
            member_id,
            instance_id,
            client_id,
            "/10.0.0.1",
            session_ms,
            rebalance_ms,
            protocol_type,
            protocols("range") if speaks is None else speaks,
            requires_id,
            skips,
        )
        try:
            self.carry_out(self.coordinator.join_group(command, answer, self.now))
        except KafkaError:
            assert self.refuse is not None
        return answer

    def sync(self, joined: JoinAnswer, *, instance_id: str | None = None, **assignments: bytes) -> Deferred[SyncAnswer]:
        """Send SyncGroup; the leader gives everybody `a<member>` unless told otherwise."""
        answer: Deferred[SyncAnswer] = Deferred()
        sent = tuple(assignments.items()) or tuple(
            (each.member_id, b"a" + each.member_id.encode()) for each in joined.members
        )
        command = SyncGroup(
            "g", joined.generation_id, joined.member_id, instance_id, joined.protocol_type, joined.protocol_name, sent
        )
        try:
            self.carry_out(self.coordinator.sync_group(command, answer, self.now))
        except KafkaError:
            assert self.refuse is not None
        return answer

    def heartbeat(
        self, joined: JoinAnswer, *, instance_id: str | None = None, generation: int | None = None
    ) -> ErrorCode:
        """Send Heartbeat."""
        generation_id = joined.generation_id if generation is None else generation
        command = Heartbeat("g", generation_id, joined.member_id, instance_id)
        try:
            return self.carry_out(self.coordinator.heartbeat(command, self.now))
        except KafkaError as error:
            return error.code

    def leave(self, *members: LeavingMember) -> tuple[ErrorCode, ...]:
        """Send LeaveGroup."""
        return self.carry_out(self.coordinator.leave_group(LeaveGroup("g", members), self.now))

    def commit(
        self,
        offset: int,
        joined: JoinAnswer | None = None,
        *,
        topic: str = "t",
        generation: int | None = None,
        group_id: str = "g",
        metadata: str | None = None,
        retention_ms: int = -1,
        instance_id: str | None = None,
        member_id: str = "",
        producer_id: int | None = None,
        supports_member_epochs: bool = True,
    ) -> ErrorCode:
        """Send OffsetCommit for partition 0; without a member as anybody.

        With a producer id, send TxnOffsetCommit.
        """
        generation_id = -1
        if joined is not None:
            member_id, generation_id = joined.member_id, joined.generation_id
        command = CommitOffsets(
            group_id,
            generation_id if generation is None else generation,
            member_id,
            instance_id,
            (OffsetToCommit(topic, 0, offset, 3, metadata),),
            retention_ms,
            supports_member_epochs=supports_member_epochs,
            producer=None if producer_id is None else (producer_id, 0),
        )
        try:
            [result] = self.carry_out(self.coordinator.commit_offsets(command, self.now))
        except KafkaError as error:
            return error.code
        return result.error

    def end_transaction(self, producer_id: int) -> None:
        """Write the marker that commits a producer's transaction."""
        marker = TransactionEnded(producer_id, committed=True)
        self.log.append(marker)
        self.coordinator.replay([marker])
        self.coordinator.commit([marker])

    def committed(self, topic: str = "t", group_id: str = "g") -> int | None:
        """Return what OffsetFetch would show of partition 0."""
        value = self.coordinator.committed_offsets_of(group_id).get((topic, 0))
        return None if value is None else value.offset

    # whole stories

    def join_all(self, *members: str | None, **options: Any) -> list[JoinAnswer]:
        """Join members to a new group; pass instance ids, or None for dynamic members."""
        waiting = [
            self.join(instance_id=each, client_id=f"c{number}", **options) for number, each in enumerate(members)
        ]
        self.advance(3 * DELAY_MS)
        answers = [each.result() for each in waiting]
        assert all(answer.error == ErrorCode.NONE for answer in answers)
        return answers

    def stable(self, *members: str | None, **options: Any) -> list[JoinAnswer]:
        """Form a stable group with fresh sessions, and return the JoinGroup responses."""
        joined = self.join_all(*members, **options)
        waiting = [self.sync(each) for each in joined]
        assert all(each.result().error == ErrorCode.NONE for each in waiting)
        assert all(self.heartbeat(each) == ErrorCode.NONE for each in joined)
        assert self.state() == "Stable"
        return joined
