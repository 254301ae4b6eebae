"""The events in a cluster's history: what changed, and why.

The code that makes a decision creates its event, and the history adds the time. `kind` says what
happened, `reason` is a word that tests compare, and `str` gives one sentence. `event_reasons.py` has
the words for each reason, and docs/reference/events.md lists every kind and reason.
"""

from collections.abc import Iterable
from typing import ClassVar, override

from msgspec import Struct

from minikafka.core.base import event_reasons as reasons
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, ProducerId, TopicPartition
from minikafka.core.base.words import (
    escape_control_characters,
    format_client,
    format_count,
    format_list,
    format_member,
    format_offsets,
    name_controller_role,
    name_node,
)


class Event(Struct, frozen=True, kw_only=True):
    """Something that happened in a cluster.

    Attributes:
        time_ms: when it took effect, in milliseconds since 1970 on the cluster's clock.
        reason: why it happened, in one word.
        broker: the broker that it is about, if any.
    """

    reason: str
    time_ms: int = 0
    broker: BrokerId | None = None
    topic: str | None = None
    partition: int | None = None
    group: str | None = None

    _kind: ClassVar[str]

    @property
    def kind(self) -> str:
        """What happened, for example "leader" or "isr"."""
        return self._kind

    @property
    def brokers(self) -> tuple[BrokerId, ...]:
        """All brokers that the event is about."""
        return () if self.broker is None else (self.broker,)

    @property
    def is_routine(self) -> bool:
        """True if it also happens while nothing is wrong."""
        return False

    @property
    def reveals_failure(self) -> bool:
        """True if it proves that a broker has failed, even though nobody injected a fault."""
        return False

    def _describe(self) -> str:
        raise NotImplementedError

    @override
    def __str__(self) -> str:
        # Names of groups and clients can contain any character.
        return escape_control_characters(self._describe())


# --- brokers ---------------------------------------------------------------------------------


class NodeEvent(Event, frozen=True, kw_only=True):
    """An event whose `broker` can be a dedicated controller.

    Attributes:
        controllers: the ids of the cluster's dedicated controllers, which a sentence must not call brokers.
    """

    controllers: tuple[BrokerId, ...] = ()


class BrokerChanged(NodeEvent, frozen=True, kw_only=True):
    """A broker registered, was fenced or unfenced, or has shut down.

    Attributes:
        fenced: True if the broker is now fenced, False if it is not, and None if it is not registered.
        silence_ms: for the reason "heartbeat", how long the controller has received no heartbeat.
    """

    _kind = "broker"
    reason: reasons.BrokerReason
    fenced: bool | None
    silence_ms: int = 0

    @property
    @override
    def reveals_failure(self) -> bool:
        """True if the broker's session expired."""
        return self.reason == "heartbeat"

    @override
    def _describe(self) -> str:
        return (
            f"{name_node(self.broker, self.controllers)} {reasons.describe_broker_change(self.reason, self.silence_ms)}"
        )


class ControllerChanged(NodeEvent, frozen=True, kw_only=True):
    """A new controller was elected, or the controller lost its role.

    Attributes:
        broker: the new controller. It is None if the controller has lost its role, and has no successor yet.
        previous: the former controller; None if there was none.
        epoch: the epoch of the metadata quorum.
    """

    _kind = "controller"
    reason: reasons.ControllerReason
    previous: BrokerId | None
    epoch: int

    @override
    def _describe(self) -> str:
        role = name_controller_role(self.controllers)
        change = f"{name_node(self.broker, self.controllers)} became {role} (epoch {self.epoch})"
        if self.broker is None:
            change = f"{name_node(self.previous, self.controllers)} is no longer {role}"
        cause = reasons.describe_controller_cause(self.reason)
        return f"{change}: {cause}" if cause else change


# --- topics ----------------------------------------------------------------------------------


class TopicEvent(Event, frozen=True, kw_only=True):
    """The beginning or the end of a topic."""

    reason: reasons.TopicReason
    topic_id: str

    @property
    @override
    def is_routine(self) -> bool:
        """True: this is never the consequence of a fault."""
        return True


class TopicAdded(TopicEvent, frozen=True, kw_only=True):
    """A topic was created. `partitions` is its number of partitions."""

    _kind = "topic_created"
    partitions: int

    @override
    def _describe(self) -> str:
        return f"topic {self.topic} was created with {format_count(self.partitions, 'partition')}"


class TopicDeleted(TopicEvent, frozen=True, kw_only=True):
    """A topic was deleted."""

    _kind = "topic_deleted"

    @override
    def _describe(self) -> str:
        return f"topic {self.topic} was deleted"


class PartitionsAdded(Event, frozen=True, kw_only=True):
    """A topic got more partitions (reason "partitions"). New records of a key may now go to a different partition.

    Attributes:
        partitions: for the reason "partitions", the new number of partitions.
        previous: for the reason "partitions", the former number of partitions.
    """

    _kind = "order"
    reason: reasons.OrderReason
    partitions: int
    previous: int

    @property
    @override
    def is_routine(self) -> bool:
        """True: this is never the consequence of a fault."""
        return True

    @override
    def _describe(self) -> str:
        return f"topic {self.topic} grew from {self.previous} to {self.partitions} partitions, so its keys can move"


# --- partitions ------------------------------------------------------------------------------


class PartitionEvent(Event, frozen=True, kw_only=True):
    """An event of one partition. Text merges those that have the same `summary`."""

    def detail(self) -> str:
        """Return the sentence without the name of the partition."""
        raise NotImplementedError

    def summary(self) -> str:
        """Return the part of `detail` that is the same for all partitions with this cause."""
        return self.detail()

    @override
    def _describe(self) -> str:
        return f"{self.topic}-{self.partition}: {self.detail()}"


class PartitionAdded(PartitionEvent, frozen=True, kw_only=True):
    """A partition was created (reason "created"). `broker` and `leader` both name its first leader."""

    _kind = "replicas"
    reason: reasons.ReplicasReason
    replicas: tuple[BrokerId, ...]
    isr: tuple[BrokerId, ...]
    leader_epoch: LeaderEpoch
    partition_epoch: int

    @property
    def leader(self) -> BrokerId | None:
        """The first leader, which is also `broker`."""
        return self.broker

    @property
    @override
    def is_routine(self) -> bool:
        """True: this is never the consequence of a fault."""
        return True

    @override
    def detail(self) -> str:
        """Return the replicas and the leader."""
        leader = "no leader" if self.broker is None else f"leader {self.broker}"
        return f"created with replicas {_ids(self.replicas)}, {leader} and ISR {_ids(self.isr)}"

    @override
    def summary(self) -> str:
        """Return the number of replicas."""
        return f"created with {format_count(len(self.replicas), 'replica')} each"


class ReplicasChanged(PartitionEvent, frozen=True, kw_only=True):
    """The replicas of a partition, or their order, changed (reason "reassignment" or "restore")."""

    _kind = "replicas"
    reason: reasons.ReplicasReason
    replicas: tuple[BrokerId, ...]
    previous: tuple[BrokerId, ...]

    @override
    def detail(self) -> str:
        """Return the new and the former replicas."""
        return f"the replicas changed from {_ids(self.previous)} to {_ids(self.replicas)}"

    @override
    def summary(self) -> str:
        """Return a text without brokers."""
        return "the replicas changed"


class IsrChanged(PartitionEvent, frozen=True, kw_only=True):
    """Replicas left or joined the ISR.

    Attributes:
        left: the replicas that left the ISR.
        joined: the replicas that joined the ISR.
        broker: the lowest id in `left`. If no replica has left, it is the lowest id in `joined`.
        isr: the new ISR, in ascending order.
        previous: the former ISR, in ascending order.
        leader: the leader after the change; None if there is none.
        silence_ms: for the reason "heartbeat", how long the controller has received no heartbeat.
    """

    _kind = "isr"
    reason: reasons.IsrReason
    isr: tuple[BrokerId, ...]
    previous: tuple[BrokerId, ...]
    leader: BrokerId | None
    partition_epoch: int
    silence_ms: int = 0

    @property
    def left(self) -> tuple[BrokerId, ...]:
        """The replicas that left the ISR."""
        return tuple(replica for replica in self.previous if replica not in self.isr)

    @property
    def joined(self) -> tuple[BrokerId, ...]:
        """The replicas that joined the ISR."""
        return tuple(replica for replica in self.isr if replica not in self.previous)

    @property
    @override
    def brokers(self) -> tuple[BrokerId, ...]:
        """The replicas that left or joined."""
        return (*self.left, *self.joined)

    @property
    @override
    def reveals_failure(self) -> bool:
        """True if a follower has stopped fetching."""
        return self.reason == "lag"

    @override
    def detail(self) -> str:
        """Return the change, the new ISR and the cause."""
        return self._describe_change(f" (now {_ids(self.isr)})")

    @override
    def summary(self) -> str:
        """Return the change and the cause."""
        return self._describe_change("")

    def cause(self) -> str:
        """Return the words for the reason."""
        return reasons.describe_isr_cause(self.reason, self.silence_ms)

    def _describe_change(self, result: str) -> str:
        cause = self.cause()
        left = self.left
        joined = self.joined
        if left and joined:
            return f"{_brokers(left)} left the ISR: {cause}; {_brokers(joined)} joined it{result}"
        return f"{_brokers(left or joined)} {'left' if left else 'joined'} the ISR{result}: {cause}"


class LeaderChanged(PartitionEvent, frozen=True, kw_only=True):
    """A partition got a new leader or leader epoch, or it went offline (reason "offline").

    Attributes:
        broker: the new leader, or None if the partition is offline. You can also read it as `event.leader`.
        previous: the former leader; None if there was none.
        isr: the ISR after the change, in ascending order.
        waits_for: the replicas that an offline partition is waiting for. The controller elects the first
            one that returns. If the partition is offline and this is empty, only an unclean election can help.
        was_last_leader: True if no replica was known to have all records, so the controller fell back on
            the partition's last leader. That broker had not shut down cleanly and may have lost records, so
            the reason is "unclean". Kafka uses this fallback even if unclean elections are disabled.
        has_new_epoch: True if the leader epoch has changed, as it does in most of these events. If it is
            False, the event only reports a new `waits_for` for a partition that was already offline.
    """

    _kind = "leader"
    reason: reasons.LeaderReason
    leader_epoch: LeaderEpoch
    previous: BrokerId | None
    isr: tuple[BrokerId, ...]
    waits_for: tuple[BrokerId, ...] = ()
    was_last_leader: bool = False
    has_new_epoch: bool = True

    @property
    def leader(self) -> BrokerId | None:
        """The new leader, which is also `broker`."""
        return self.broker

    @override
    def detail(self) -> str:
        """Return the leader, its epoch and the kind of election."""
        return self._describe_change(f" (epoch {self.leader_epoch})")

    @override
    def summary(self) -> str:
        """Return the leader and the kind of election."""
        return self._describe_change("")

    def cause(self) -> str:
        """Return the kind of election, or what an offline partition waits for."""
        if self.waits_for:
            return f"waiting for {_brokers(self.waits_for, 'or')}"
        role = ", as the last known leader" if self.was_last_leader else ""
        return reasons.describe_election(self.reason) + role

    def _describe_change(self, epoch: str) -> str:
        if self.broker is None:
            state = "still offline" if self.previous is None else f"offline{epoch}"
            return f"{state}; {self.cause()}"
        if self.broker == self.previous:
            return f"broker {self.broker} remained the leader in a new epoch{epoch}"
        return f"broker {self.broker} became the leader{epoch} in {self.cause()}"


class LogTruncated(PartitionEvent, frozen=True, kw_only=True):
    """The replica on `broker` lost the end of its log.

    Attributes:
        start_offset: the first offset that the replica has lost.
        end_offset: the offset after the last one that the replica has lost.
        committed_count: how many of the lost offsets are known to have been below the high watermark.
            They are counted from `start_offset`, so 1 means that only `start_offset` is known to have been committed.
    """

    _kind = "truncation"
    reason: reasons.TruncationReason
    start_offset: Offset
    end_offset: Offset
    committed_count: int

    @override
    def detail(self) -> str:
        """Return the lost offsets, and which of them were committed."""
        text = self._describe_loss(format_offsets(self.start_offset, self.end_offset))
        committed_end = self.start_offset + self.committed_count
        if committed_end == self.end_offset:
            return f"{text}, which had been committed"
        if self.committed_count:
            return f"{text}; {format_offsets(self.start_offset, committed_end)} had been committed"
        return text if self.reason == "disk" else f"{text}, which the leader does not have"

    @override
    def summary(self) -> str:
        """Return whether committed records were among them."""
        return self._describe_loss("committed records" if self.committed_count else "records")

    def _describe_loss(self, records: str) -> str:
        return f"broker {self.broker} {reasons.describe_truncation(self.reason)} {records}"


class RecordsLost(PartitionEvent, frozen=True, kw_only=True):
    """Acknowledged records were lost. If the reason is "returned", lost records have come back instead.

    Attributes:
        broker: the leader that lacks the records. For the reason "returned", it is the leader that has them.
        start_offset: the first offset of these records.
        end_offset: the end of their offsets, exclusive.
        count: the number of records. Transaction markers and aborted records between them do not count.
        leader_epoch: the epoch in which `broker` leads.
        previous: the leader that had the records.
        setting: the setting that would have prevented the loss, such as "acks=all". It is None if
            minikafka knows no such setting.
        is_hidden: True if the leader still has the records, but has lost the marker that committed their
            transaction. They count as lost, because a `read_committed` consumer cannot read them without it.
    """

    _kind = "loss"
    reason: reasons.LossReason
    start_offset: Offset
    end_offset: Offset
    count: int
    leader_epoch: LeaderEpoch
    previous: BrokerId
    setting: str | None
    is_hidden: bool = False

    @property
    @override
    def reveals_failure(self) -> bool:
        """True: no record is lost while nothing is wrong."""
        return True

    @override
    def detail(self) -> str:
        """Return the number of records, their offsets, the cause and the setting."""
        offsets = format_offsets(self.start_offset, self.end_offset)
        return self._describe_loss(f"{format_count(self.count, 'record')} at {offsets}", self.count)

    @override
    def summary(self) -> str:
        """Return the cause and the setting."""
        return self._describe_loss("records", 2)

    def cause(self, count: int | None = None) -> str:
        """Return the words for the reason, about all records or about `count` of them."""
        count = self.count if count is None else count
        if not self.is_hidden:
            return reasons.describe_loss_cause(self.reason, self.broker, self.previous, count)
        cause = reasons.describe_loss_cause(self.reason, self.broker, self.previous, 1)
        return f"a transaction marker is lost, because {cause}"

    def _describe_loss(self, records: str, count: int) -> str:
        cause = self.cause(count)
        if self.reason == "returned":
            return f"got {records} back: {cause}"
        return f"lost {records}: {cause}" + (f"; prevent this with {self.setting}" if self.setting else "")


class RetentionApplied(PartitionEvent, frozen=True, kw_only=True):
    """The leader `broker` deleted the oldest records of a partition.

    Attributes:
        start_offset: the first offset that was deleted.
        end_offset: the offset after the last one that was deleted. The log now starts there.
        limit: the value of `retention.ms` or of `retention.bytes`.
    """

    _kind = "retention"
    reason: reasons.RetentionReason
    start_offset: Offset
    end_offset: Offset
    limit: int

    @property
    @override
    def is_routine(self) -> bool:
        """True: this is never the consequence of a fault."""
        return True

    @override
    def detail(self) -> str:
        """Return the deleted offsets and the config."""
        return self._describe_deletion(format_offsets(self.start_offset, self.end_offset))

    @override
    def summary(self) -> str:
        """Return the config."""
        return self._describe_deletion("records")

    def _describe_deletion(self, records: str) -> str:
        return f"retention deleted {records}, because {reasons.describe_retention_cause(self.reason, self.limit)}"


class WriteNotStored(PartitionEvent, frozen=True, kw_only=True):
    """The leader `broker` did not append a batch, because of its sequence number or its epoch."""

    _kind = "producer"
    reason: reasons.ProducerReason
    producer_id: ProducerId
    producer_epoch: int
    sequence: int
    client_id: str | None
    expected_sequence: int | None = None

    @override
    def detail(self) -> str:
        """Return what the producer sent, and what became of it."""
        write = reasons.describe_unstored_write(self.reason, self.sequence, self.producer_epoch)
        expected = "" if self.expected_sequence is None else f", because the leader expected {self.expected_sequence}"
        return f"producer {self.producer_id} {write}{expected}"


class BatchOvertaken(PartitionEvent, frozen=True, kw_only=True):
    """The leader stored later records of a producer ahead of a batch that had been refused (reason "overtaken").

    Attributes:
        broker: for the reason "overtaken", the leader that stored the later records.
        count: for the reason "overtaken", the number of refused records.
        error: for the reason "overtaken", the name of the retriable error with which the batch was refused.
            It is NETWORK_EXCEPTION if a fault closed the connection.
        offset: for the reason "overtaken", the offset of the first later record.
    """

    _kind = "order"
    reason: reasons.OrderReason
    client_id: str | None
    count: int
    error: str
    offset: Offset

    @override
    def detail(self) -> str:
        """Return the refused records, and where the later ones begin."""
        return f"{self._describe_refusal(format_count(self.count, 'record'))}, from offset {self.offset} on"

    @override
    def summary(self) -> str:
        """Return the client and the error."""
        return self._describe_refusal("records")

    def _describe_refusal(self, records: str) -> str:
        client = format_client(self.client_id)
        return f"a batch with {records} of {client} was refused with {self.error}, and later ones overtook it"


# --- coordinators ----------------------------------------------------------------------------

_NAMED_MAX = 3
_REBALANCES_AFTER_FAILURES = ("session_timeout", "rebalance_timeout", "coordinator")


class RebalanceStarted(Event, frozen=True, kw_only=True):
    """A group began a rebalance. `broker` is its coordinator.

    Attributes:
        client_id: the client id of the member that triggered it; None if no member did.
        member_id: the id of that member, which tells members with the same client id apart.
        member_reason: the reason that the member gave for leaving (KIP-800); None if it gave none.
    """

    _kind = "rebalance"
    reason: reasons.RebalanceReason
    client_id: str | None = None
    member_id: str | None = None
    member_reason: str | None = None

    @property
    @override
    def is_routine(self) -> bool:
        """False if a timeout or the coordinator triggered the rebalance."""
        return self.reason not in _REBALANCES_AFTER_FAILURES

    @override
    def _describe(self) -> str:
        name = format_member(self.client_id, self.member_id) if self.member_id else self.client_id
        trigger = reasons.describe_rebalance_trigger(self.reason, f"member {name}" if name else "a member")
        because = f", with the reason {self.member_reason!r}" if self.member_reason else ""
        return f"group {self.group} began a rebalance: {trigger}{because}"


class CommitWentBack(Event, frozen=True, kw_only=True):
    """A member or a transaction moved the committed offset of `group` backwards. `broker` is the coordinator.

    Attributes:
        previous: the former offset.
        member_id: the id of the member that committed. It is None if a transaction committed the offset
            without naming a member.
    """

    _kind = "commit"
    reason: reasons.CommitReason
    offset: Offset
    previous: Offset
    client_id: str | None
    member_id: str | None

    @property
    @override
    def is_routine(self) -> bool:
        """True: it also follows a deliberate seek."""
        return True

    @override
    def _describe(self) -> str:
        name = f"a transaction of {format_client(self.client_id)}"
        if self.member_id is not None:
            name = f"member {format_member(self.client_id, self.member_id)}"
        change = f"in {self.topic}-{self.partition} went back from {self.previous} to {self.offset}"
        return f"the committed offset of group {self.group} {change}, by a commit of {name}"


class TransactionAborted(Event, frozen=True, kw_only=True):
    """The coordinator `broker` aborted a transaction that its producer had not ended."""

    _kind = "transaction"
    reason: reasons.TransactionReason
    transactional_id: str
    producer_id: ProducerId
    timeout_ms: int

    @override
    def _describe(self) -> str:
        cause = reasons.describe_abort_cause(self.reason, self.timeout_ms)
        return f"transaction {self.transactional_id} of producer {self.producer_id} was aborted: {cause}"


class OffsetsExpired(Event, frozen=True, kw_only=True):
    """The coordinator `broker` deleted committed offsets that `group` had not used for too long (reason "offsets").

    Attributes:
        partitions: the partitions in which the group has no committed offset any more.
    """

    _kind = "expiry"
    reason: reasons.ExpiryReason
    partitions: tuple[TopicPartition, ...]

    @override
    def _describe(self) -> str:
        count = len(self.partitions)
        places = format_list(self.partitions) if count <= _NAMED_MAX else format_count(count, "partition")
        return f"the committed offsets of group {self.group} in {places} {reasons.describe_expiry(self.reason)}"


class TransactionalIdExpired(Event, frozen=True, kw_only=True):
    """The coordinator `broker` deleted a transactional id that was idle for too long (reason "transactional_id")."""

    _kind = "expiry"
    reason: reasons.ExpiryReason
    transactional_id: str
    producer_id: ProducerId

    @override
    def _describe(self) -> str:
        owner = f"the transactional id {self.transactional_id} of producer {self.producer_id}"
        return f"{owner} {reasons.describe_expiry(self.reason)}"


class RaceLost(Event, frozen=True, kw_only=True):
    """`broker` sent a client an outdated response, because the cluster has `races=True`.

    Attributes:
        api: the name of the client's request, such as "Metadata".
        seen: a text that describes the response, such as "no topic invoices, although it had been created".
        cure: a text that says what a client usually does about this, such as "poll until the change is visible".
    """

    _kind = "race"
    reason: reasons.RaceReason
    client_id: str | None
    api: str
    seen: str

    @property
    def cure(self) -> str:
        """What a client usually does about this race."""
        return reasons.describe_cure(self.reason)

    @override
    def _describe(self) -> str:
        return f"client {self.client_id} lost a race: its {self.api} request saw {self.seen}"


def _ids(brokers: Iterable[BrokerId]) -> str:
    return ",".join(map(str, brokers)) or "empty"


def _brokers(ids: tuple[BrokerId, ...], conjunction: str = "and") -> str:
    noun = "brokers" if len(ids) > 1 and conjunction == "and" else "broker"
    return f"{noun} {format_list(ids, conjunction)}"
