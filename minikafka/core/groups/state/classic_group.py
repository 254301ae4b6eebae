"""One group of the classic protocol: its members, its generation, its state.

The group keeps these facts consistent. `classic/membership.py` and `classic/rebalance.py`
decide which members may join and when a rebalance ends.
Counterpart: ClassicGroup, ClassicGroupMember, ClassicGroupState. KIP-62, KIP-345, KIP-394.

Rules of this file
    Members keep the order in which they joined.
    The first member leads until it leaves or misses the end of a rebalance.
    A protocol is a candidate if every member supports it.
"""

import struct
from collections.abc import Container, Mapping, Sequence
from enum import Enum

from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP
from minikafka.core.groups.group_commands import (
    UNKNOWN_MEMBER,
    DescribedGroup,
    DescribedMember,
    GroupProtocol,
    JoinAnswer,
    JoinedMember,
    ListedGroup,
    SyncAnswer,
)
from minikafka.core.groups.records.group_records import GroupMetadata, StoredGroup, StoredMember
from minikafka.core.wire.primitives import FrameError, read_legacy_count, read_legacy_string


class GroupState(Enum):
    """The state of a group. The values are the names in DescribeGroups and ListGroups."""

    EMPTY = "Empty"
    """It has no members, but may have offsets."""
    PREPARING_REBALANCE = "PreparingRebalance"
    """Members have to join again. JoinGroup waits for all of them, or for the rebalance timeout."""
    COMPLETING_REBALANCE = "CompletingRebalance"
    """The members of the new generation wait for the assignment of the leader."""
    STABLE = "Stable"
    """All members can get their assignment."""
    DEAD = "Dead"
    """The group was deleted, or has another coordinator now."""


_S = GroupState
PREVIOUS: Mapping[GroupState, tuple[GroupState, ...]] = frozendict(
    {
        _S.EMPTY: (_S.PREPARING_REBALANCE,),
        _S.PREPARING_REBALANCE: (_S.STABLE, _S.COMPLETING_REBALANCE, _S.EMPTY),
        _S.COMPLETING_REBALANCE: (_S.PREPARING_REBALANCE,),
        _S.STABLE: (_S.COMPLETING_REBALANCE,),
        # The replay can contain the same tombstone twice.
        _S.DEAD: (_S.STABLE, _S.PREPARING_REBALANCE, _S.COMPLETING_REBALANCE, _S.EMPTY, _S.DEAD),
    }
)
"""The states that can precede each state."""


class ClassicGroupMember:
    """A member: its settings, its assignment, and the requests that wait for a response.

    Attributes:
        protocols: the supported protocols, in the member's order of preference.
        assignment: opaque bytes, empty until the leader sends the assignment.
        awaiting_join: the response to a waiting JoinGroup, or None.
        awaiting_sync: the response to a waiting SyncGroup, or None.
        is_new: the member has not received its member id yet, so it cannot send heartbeats.
    """

    __slots__ = (
        "assignment",
        "awaiting_join",
        "awaiting_sync",
        "client_host",
        "client_id",
        "group_instance_id",
        "is_new",
        "member_id",
        "protocol_type",
        "protocols",
        "rebalance_timeout_ms",
        "session_timeout_ms",
    )

    def __init__(
        self,
        member_id: str,
        group_instance_id: str | None,
        client_id: str,
        client_host: str,
        rebalance_timeout_ms: int,
        session_timeout_ms: int,
        protocol_type: str,
        protocols: tuple[GroupProtocol, ...],
        assignment: bytes = b"",
    ) -> None:
        self.member_id = member_id
        self.group_instance_id = group_instance_id
        self.client_id = client_id
        self.client_host = client_host
        self.rebalance_timeout_ms = rebalance_timeout_ms
        self.session_timeout_ms = session_timeout_ms
        self.protocol_type = protocol_type
        self.protocols = protocols
        self.assignment = assignment
        self.awaiting_join: Deferred[JoinAnswer] | None = None
        self.awaiting_sync: Deferred[SyncAnswer] | None = None
        self.is_new = False

    def metadata_for_protocol(self, protocol_name: str | None) -> bytes:
        """Return the member's subscription for a protocol."""
        for protocol in self.protocols:
            if protocol.name == protocol_name:
                return protocol.metadata
        raise BrokerBug(f"member {self.member_id} does not support {protocol_name}")

    def vote_for_protocol(self, candidates: Container[str]) -> str:
        """Return the member's preferred protocol among the candidates."""
        for protocol in self.protocols:
            if protocol.name in candidates:
                return protocol.name
        raise BrokerBug(f"member {self.member_id} supports none of the candidates")

    def has_satisfied_heartbeat(self) -> bool:
        """Return whether the member is alive without a heartbeat, because it waits for a response.

        This is false for a new member. The coordinator does not notice if the client of a
        waiting request is gone.
        """
        if self.is_new:
            return False
        return self.awaiting_join is not None or self.awaiting_sync is not None

    def complete_join(self, answer: JoinAnswer) -> None:
        """Set the response to a waiting JoinGroup, if there is one."""
        waiting = self.awaiting_join
        self.awaiting_join = None
        if waiting is not None and not waiting.done:
            waiting.set_result(answer)

    def complete_sync(self, answer: SyncAnswer) -> bool:
        """Set the response to a waiting SyncGroup, and return whether there was one."""
        waiting = self.awaiting_sync
        self.awaiting_sync = None
        if waiting is None:
            return False
        if not waiting.done:
            waiting.set_result(answer)
        return True

    def to_joined_member(self, protocol_name: str | None) -> JoinedMember:
        """Return the member for the leader's JoinGroup response."""
        return JoinedMember(self.member_id, self.group_instance_id, self.metadata_for_protocol(protocol_name))

    def to_stored_member(self, protocol_name: str | None, assignment: bytes) -> StoredMember:
        """Return the member as the log stores it."""
        return StoredMember(
            member_id=self.member_id,
            group_instance_id=self.group_instance_id,
            client_id=self.client_id,
            client_host=self.client_host,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            session_timeout_ms=self.session_timeout_ms,
            subscription=self.metadata_for_protocol(protocol_name),
            assignment=assignment,
        )

    def describe(self, protocol_name: str | None) -> DescribedMember:
        """Return the member for DescribeGroups. Without a protocol, it has no subscription."""
        metadata = b"" if protocol_name is None else self.metadata_for_protocol(protocol_name)
        return DescribedMember(
            self.member_id, self.group_instance_id, self.client_id, self.client_host, metadata, self.assignment
        )


CONSUMER_PROTOCOL_TYPE = "consumer"
"""The protocol type of groups whose subscriptions the coordinator can read."""


class ClassicGroup:
    """A group.

    Attributes:
        generation_id: increases with each rebalance. Members of older generations are rejected.
        protocol_type: None for a group that only has offsets (a "simple" group).
        protocol_name: the protocol that the members chose, None before the first generation.
        leader: the member that computes the assignment.
        state_timestamp_ms: wall-clock time of the last change of `state`, or -1 if unknown.
        pending_joins: member ids that no client has joined with yet (KIP-394).
        pending_syncs: members of this generation that have not sent SyncGroup yet.
        static_members: member ids by group.instance.id (KIP-345).
        new_member_added: a member joined during the initial delay.
    """

    def __init__(self, group_id: str, timestamp_ms: int = NO_TIMESTAMP) -> None:
        self.group_id = group_id
        self.generation_id = 0
        self.protocol_type: str | None = None
        self.protocol_name: str | None = None
        self.leader: str | None = None
        self.state = GroupState.EMPTY
        self.previous_state = GroupState.DEAD
        self.state_timestamp_ms = timestamp_ms
        self.members: dict[str, ClassicGroupMember] = {}
        self.static_members: dict[str, str] = {}
        self.pending_joins: dict[str, None] = {}
        self.pending_syncs: dict[str, None] = {}
        self.new_member_added = False
        self.subscribed: tuple[str, ...] | None = None

    @classmethod
    def from_stored_group(cls, group_id: str, stored: StoredGroup) -> ClassicGroup:
        """Return a group from its record, either stable or empty."""
        group = cls(group_id, stored.state_timestamp_ms)
        group.generation_id = stored.generation_id
        group.protocol_type = stored.protocol_type or None
        group.protocol_name = stored.protocol
        group.leader = stored.leader
        for stored_member in stored.members:
            member = ClassicGroupMember(
                member_id=stored_member.member_id,
                group_instance_id=stored_member.group_instance_id,
                client_id=stored_member.client_id,
                client_host=stored_member.client_host,
                rebalance_timeout_ms=stored_member.rebalance_timeout_ms,
                session_timeout_ms=stored_member.session_timeout_ms,
                protocol_type=stored.protocol_type,
                protocols=(GroupProtocol(stored.protocol or "", stored_member.subscription),),
                assignment=stored_member.assignment,
            )
            group.members[stored_member.member_id] = member
            if stored_member.group_instance_id is not None:
                group.static_members[stored_member.group_instance_id] = stored_member.member_id
        if group.members:
            group.state = GroupState.STABLE
        group.subscribed = group._compute_subscribed_topics()
        return group

    def metadata_record(self, assignment: dict[str, bytes]) -> GroupMetadata:
        """Return the record of the group, with an assignment for each member."""
        stored = StoredGroup(
            self.protocol_type or "",
            self.generation_id,
            self.protocol_name,
            self.leader,
            self.state_timestamp_ms,
            tuple(
                member.to_stored_member(self.protocol_name, assignment[member.member_id])
                for member in self.members.values()
            ),
        )
        return GroupMetadata(self.group_id, stored)

    # --- members ---------------------------------------------------------------------------

    def add_member(self, member: ClassicGroupMember, answer: Deferred[JoinAnswer] | None) -> None:
        """Add a member. The first one becomes the leader, and determines the protocol type."""
        instance_id = member.group_instance_id
        if instance_id is not None:
            if instance_id in self.static_members:
                raise BrokerBug(f"{instance_id} is a member of {self.group_id} already")
            self.static_members[instance_id] = member.member_id
        if not self.members:
            self.protocol_type = member.protocol_type
        if self.leader is None:
            self.leader = member.member_id
        self.members[member.member_id] = member
        member.awaiting_join = answer
        self.pending_joins.pop(member.member_id, None)

    def remove_member(self, member_id: str) -> None:
        """Remove a member or a pending member id. The next member replaces a leader."""
        member = self.members.pop(member_id, None)
        if member is not None and member.group_instance_id is not None:
            self.static_members.pop(member.group_instance_id, None)
        if self.leader == member_id:
            self.leader = next(iter(self.members), None)
        self.pending_joins.pop(member_id, None)
        self.pending_syncs.pop(member_id, None)

    def replace_static_member(self, instance_id: str, old_id: str, new_id: str) -> ClassicGroupMember:
        """Give a static member a new id, and reject requests that use the old one (KIP-345)."""
        old = self.members[old_id]
        old.complete_join(JoinAnswer(ErrorCode.FENCED_INSTANCE_ID, old_id))
        old.complete_sync(SyncAnswer(ErrorCode.FENCED_INSTANCE_ID))
        new = ClassicGroupMember(
            member_id=new_id,
            group_instance_id=old.group_instance_id,
            client_id=old.client_id,
            client_host=old.client_host,
            rebalance_timeout_ms=old.rebalance_timeout_ms,
            session_timeout_ms=old.session_timeout_ms,
            protocol_type=old.protocol_type,
            protocols=old.protocols,
            assignment=old.assignment,
        )
        # Keep the order of the members.
        self.members = {
            (new_id if member_id == old_id else member_id): (new if member_id == old_id else member)
            for member_id, member in self.members.items()
        }
        if self.leader == old_id:
            self.leader = new_id
        self.static_members[instance_id] = new_id
        return new

    def elect_leader_among_joined(self) -> bool:
        """Choose a leader that has joined this rebalance. Return False if no member has."""
        if self.leader is None:
            return False
        if self.members[self.leader].awaiting_join is not None:
            return True
        for member in self.members.values():
            if member.awaiting_join is not None:
                self.leader = member.member_id
                return True
        return False

    @property
    def joining_member_count(self) -> int:
        """The number of members with a waiting JoinGroup."""
        return sum(member.awaiting_join is not None for member in self.members.values())

    def have_all_members_joined(self) -> bool:
        """Return whether all members, and all pending ones, have joined."""
        return not self.pending_joins and self.joining_member_count == len(self.members)

    def rebalance_timeout_ms(self) -> int:
        """Return the longest rebalance timeout of all members."""
        return max((member.rebalance_timeout_ms for member in self.members.values()), default=0)

    def check_member_known_and_unfenced(self, member_id: str, instance_id: str | None) -> None:
        """Raise KafkaError UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if the member was replaced."""
        if instance_id is not None:
            holder = self.static_members.get(instance_id)
            if holder is None:
                raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
            if holder != member_id:
                raise KafkaError(ErrorCode.FENCED_INSTANCE_ID)
        if member_id not in self.members:
            raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)

    # --- protocols and generations -----------------------------------------------------------

    def supports_protocols(self, protocol_type: str, protocols: Sequence[GroupProtocol]) -> bool:
        """Return whether all members support one of these protocols."""
        if self.state is GroupState.EMPTY:
            return bool(protocol_type) and bool(protocols)
        if self.protocol_type != protocol_type:
            return False
        candidates = self._candidate_protocols()
        return any(protocol.name in candidates for protocol in protocols)

    def select_protocol(self) -> str:
        """Return the protocol with the most votes. In a tie, the one with the first vote wins."""
        candidates = self._candidate_protocols()
        votes: dict[str, int] = {}
        for member in self.members.values():
            choice = member.vote_for_protocol(candidates)
            votes[choice] = votes.get(choice, 0) + 1
        return max(votes, key=lambda name: votes[name])

    def _candidate_protocols(self) -> dict[str, None]:
        supported: dict[str, int] = {}
        for member in self.members.values():
            for name in dict.fromkeys(protocol.name for protocol in member.protocols):
                supported[name] = supported.get(name, 0) + 1
        return {name: None for name, count in supported.items() if count == len(self.members)}

    def begin_next_generation(self, timestamp_ms: int) -> None:
        """Start the next generation. If there are members, choose their protocol (G1)."""
        self.generation_id += 1
        self.protocol_name = self.select_protocol() if self.members else None
        self.subscribed = self._compute_subscribed_topics()
        self.transition_to(GroupState.COMPLETING_REBALANCE if self.members else GroupState.EMPTY, timestamp_ms)
        self.pending_syncs.clear()

    def transition_to(self, state: GroupState, timestamp_ms: int) -> None:
        """Change the state; raises BrokerBug if `PREVIOUS` does not permit it."""
        if self.state not in PREVIOUS[state]:
            raise BrokerBug(f"group {self.group_id}: {self.state.value} to {state.value}")
        self.previous_state = self.state
        self.state = state
        self.state_timestamp_ms = timestamp_ms

    # --- offsets ------------------------------------------------------------------------------

    def check_offset_commit(
        self, member_id: str, instance_id: str | None, generation_id: int, *, transactional: bool = False
    ) -> None:
        """Permit commits of the current generation, and those without one in an empty group (G3).

        Args:
            transactional: the commit is part of a transaction, which permits it before the members
                have an assignment (KIP-447).

        Raises:
            KafkaError: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, or
                REBALANCE_IN_PROGRESS before the members have an assignment.
        """
        if generation_id < 0 and self.state is GroupState.EMPTY:
            return
        if generation_id >= 0 or member_id != UNKNOWN_MEMBER or instance_id is not None:
            self.check_member_known_and_unfenced(member_id, instance_id)
            if generation_id != self.generation_id:
                raise KafkaError(ErrorCode.ILLEGAL_GENERATION)
        elif self.state is not GroupState.EMPTY:
            raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
        if self.state is GroupState.COMPLETING_REBALANCE and not transactional:
            raise KafkaError(ErrorCode.REBALANCE_IN_PROGRESS)

    def is_subscribed_to(self, topic: str) -> bool:
        """Return True if a consumer subscribes to the topic or a subscription is unreadable."""
        if self.subscribed is None:
            return self.protocol_type == CONSUMER_PROTOCOL_TYPE
        return topic in self.subscribed

    def _compute_subscribed_topics(self) -> tuple[str, ...] | None:
        if self.protocol_type != CONSUMER_PROTOCOL_TYPE:
            return None
        topics: dict[str, None] = {}
        for member in self.members.values():
            named = subscribed_topics(member.metadata_for_protocol(self.protocol_name))
            if named is None:
                return None
            topics.update(dict.fromkeys(named))
        return tuple(topics)

    # --- inspection ---------------------------------------------------------------------------

    def to_listed_group(self) -> ListedGroup:
        """Return the group for ListGroups."""
        return ListedGroup(self.group_id, self.protocol_type or "", self.state.value, "classic")

    def describe(self) -> DescribedGroup:
        """Return the group for DescribeGroups. Only a stable group has subscriptions."""
        protocol = self.protocol_name if self.state is GroupState.STABLE else None
        return DescribedGroup(
            self.group_id,
            self.state.value,
            self.protocol_type or "",
            protocol or "",
            tuple(member.describe(protocol) for member in self.members.values()),
        )

    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        assert (self.leader in self.members) if self.members else True, self.leader
        for instance_id, member_id in self.static_members.items():
            assert self.members[member_id].group_instance_id == instance_id  # G7
        if self.state is GroupState.STABLE:
            assert self.members and self.protocol_name is not None
        if self.state is GroupState.EMPTY:
            assert not self.members


def subscribed_topics(metadata: bytes) -> tuple[str, ...] | None:
    """Return the topics of a consumer's subscription, or None if the bytes are invalid.

    Every version of ConsumerProtocolSubscription begins with a version and an array of names.
    """
    view = memoryview(metadata)
    try:
        count, position = read_legacy_count(view, 2)
        topics = []
        for _ in range(count):
            topic, position = read_legacy_string(view, position)
            topics.append(topic)
    except struct.error, IndexError, FrameError:
        return None
    return tuple(topics) if position <= len(view) else None
