"""The state that all parts of a group coordinator share: groups, deadlines, and configs."""

from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from weakref import WeakSet

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.event_reasons import RebalanceReason
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.base.seeds import Generator, Seeds, random_id
from minikafka.core.groups.assignable_topics import NO_TOPICS, Topics
from minikafka.core.groups.state.classic_group import ClassicGroup
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.groups.state.group_limits import GroupLimits, GroupTimeouts, ShareGroupLimits, StreamsSettings
from minikafka.core.groups.state.group_timers import Timers
from minikafka.core.groups.state.share_group import ShareGroup
from minikafka.core.groups.state.streams_group import StreamsGroup

type HeartbeatGroup = ConsumerGroup | ShareGroup | StreamsGroup
"""A `ModernGroup` of any type."""

NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60 * 1000
"""The time limit for the JoinGroup of a new member. A live client sends the request again."""


class GroupTable:
    """The groups of one partition of `__consumer_offsets`, by id, with their timers.

    `groups` has the classic groups, `consumers` the consumer groups, `shares` the share groups, and
    `streams` the streams groups. Each id is in at most one of them.

    Args:
        seeds: the source of member ids.

    Attributes:
        times: the intervals of groups that have configs of their own.
        default_times: the timeouts of the consumer groups that have none of their own.
        share_asked_ms: the time of the last request to create share state, by group id.
        on_classic_rebalance: gets the event at once, because such a rebalance writes no record.
        on_timed_out: gets the group id and the member id of each member that a timeout removes.
    """

    def __init__(self, limits: GroupLimits, seeds: Seeds) -> None:
        self.limits = limits
        self.groups: dict[str, ClassicGroup] = {}
        self.consumers: dict[str, ConsumerGroup] = {}
        self.shares: dict[str, ShareGroup] = {}
        self.streams: dict[str, StreamsGroup] = {}
        self.share_asked_ms: dict[str, int] = {}
        self.topics: Topics = NO_TOPICS
        self.times: Mapping[str, GroupTimeouts] = {}
        consumer = limits.consumer
        self.default_times = GroupTimeouts(
            consumer.session_timeout_ms,
            consumer.heartbeat_interval_ms,
            assignment_interval_ms=consumer.assignment_interval_ms,
        )
        self.timers = Timers()
        self.on_classic_rebalance: Callable[[RebalanceStarted], None] = lambda event: None
        self.on_timed_out: Callable[[tuple[str, str], RebalanceReason], None] = lambda member, reason: None
        # The groups that a change of topics can outdate. A deleted group drops out by itself.
        self._checked_groups: WeakSet[HeartbeatGroup] = WeakSet()
        self._seeds = seeds

    @cached_property
    def _member_id_generator(self) -> Generator:
        # Made for the first member: a broker has many partitions without any.
        return self._seeds.new_generator("member-ids")

    def new_member_id(self, prefix: str) -> str:
        """Return a new member id that begins with a client id or an instance id."""
        return f"{prefix}-{random_id(self._member_id_generator)}"

    def new_uuid(self) -> str:
        """Return a new id for a member of a consumer group."""
        return format_base64_uuid(random_id(self._member_id_generator))

    def timeouts_of(self, group_id: str) -> GroupTimeouts:
        """Return the intervals of a consumer group: its own configs, or the broker's."""
        return self.times.get(group_id, self.default_times)

    def share_timeouts_of(self, group_id: str) -> GroupTimeouts | ShareGroupLimits:
        """Return the intervals of a share group: its own configs, or the broker's."""
        own = self.times.get(group_id)
        return self.limits.share if own is None or own.share is None else own.share

    def streams_settings(self, group_id: str) -> StreamsSettings:
        """Return the configs of a streams group: its own, or the broker's."""
        own = self.times.get(group_id)
        return self.limits.streams if own is None or own.streams is None else own.streams

    def session_timeout_ms(self, group: HeartbeatGroup) -> int:
        """Return the session timeout of the members that use the group's own protocol."""
        if isinstance(group, ShareGroup):
            return self.share_timeouts_of(group.group_id).session_timeout_ms
        if isinstance(group, StreamsGroup):
            return self.streams_settings(group.group_id).session_timeout_ms
        return self.timeouts_of(group.group_id).session_timeout_ms

    def modern_group(self, group_id: str) -> HeartbeatGroup | None:
        """Return a consumer group, share group or streams group, or None."""
        group = self.consumers.get(group_id) or self.shares.get(group_id)
        return group or self.streams.get(group_id)

    def modern_groups(self) -> tuple[HeartbeatGroup, ...]:
        """Return all groups but the classic ones."""
        return (*self.consumers.values(), *self.shares.values(), *self.streams.values())

    def has_group(self, group_id: str) -> bool:
        """Return whether a group of any type has this id."""
        return group_id in self.groups or self.modern_group(group_id) is not None

    def mark_topics_checked(self, group: HeartbeatGroup, epoch: int) -> None:
        """Record that a group has checked its topics, with `epoch` as the result."""
        group.fresh_epoch = epoch
        self._checked_groups.add(group)

    def update_topics(self, topics: Topics, changed: Iterable[str]) -> None:
        """Set the current topics. Groups check the changed ones at the next heartbeat."""
        self.topics = topics
        names = frozenset(changed)
        if not names:
            return
        for group in tuple(self._checked_groups):
            # A group without members is visited only once: its next member checks the topics.
            if not group.members or not names.isdisjoint(group.subscribed_topics()):
                group.fresh_epoch = -1
                self._checked_groups.remove(group)

    def not_found_error(self, group_id: str, group_type: str, subject: str = "Group") -> KafkaError:
        """Return the error for a group that does not exist, or that is of another type.

        Args:
            group_type: the type that the request is for: classic, consumer, share or streams.
        """
        other = f"Group {group_id} is not a {group_type} group."
        missing = f"{subject} {group_id} not found."
        return KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, other if self.has_group(group_id) else missing)

    def remove_classic_group(self, group_id: str) -> None:
        """Remove a classic group and its deadlines."""
        group = self.groups.pop(group_id, None)
        if group is None:
            return
        self.timers.cancel(("join", group_id))
        self.timers.cancel(("sync", group_id))
        for member_id in (*group.members, *group.pending_joins):
            self.timers.cancel(("heartbeat", group_id, member_id))
