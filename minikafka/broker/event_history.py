"""The history of events, which the brokers of one process share, and its log.

The event of a decision with records enters the history when the first broker sees these records
committed, and never if they are truncated. Nothing is logged at INFO until a fault is injected or a
failure shows.
"""

import logging
from collections import deque
from collections.abc import Callable, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from minikafka.broker.leader_watch import LeaderWatch
from minikafka.core.base.event_reasons import ControllerReason
from minikafka.core.base.events import ControllerChanged, Event, NodeEvent
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, TopicPartition
from minikafka.core.base.logs import BrokerLogger
lazy from minikafka.broker.event_text import describe_merged, merge_events
lazy from minikafka.core.log.partition_log import PartitionLog

logger = BrokerLogger("minikafka.events")

EVENTS_MAX = 50_000
"""Enough for a broker with 10,000 partitions that fails and returns."""
FLOOD_MAX = 2_000
"""Each of `FLOODING_KINDS` has this limit of its own. Beyond it, the older half of its events is dropped."""
FLOODING_KINDS = ("retention", "commit", "order")
"""Retention never stops, and a client can cause the others with each request."""


class ReplicaKnowledge:
    """What is known about a log beyond its own state. A broker process by itself knows nothing more."""

    def committed_end(self, log: PartitionLog) -> Offset:
        """Return the end of the records in a log that are known to have been committed."""
        return log.high_watermark

    def take_former_log(self, broker_id: BrokerId, log: PartitionLog) -> PartitionLog | None:
        """Return, once, this log as the broker's former process has left it."""
        return None


class _Proposal(NamedTuple):
    """Events whose records are in a log, and are not committed yet."""

    end_offset: Offset
    epoch: LeaderEpoch
    events: Sequence[Event]


class EventHistory:
    """The latest events, oldest first.

    Args:
        wall_ms: the clock for `time_ms`.

    Attributes:
        dropped: how many older events did not fit.
        start_ms: the time from which text counts its seconds; None until there is an event.
        controller: the latest change of the controller.
        controller_ids: the dedicated controllers, so that no sentence calls them brokers.
        listeners: each gets the events of one cause as soon as they are recorded.
        leaders: follows the leaders of partitions, and adds the events of lost records.
        expects_failures: if True, everything but routine events is logged at INFO.
        is_quiet: if True, everything is logged at DEBUG: the cluster is starting, closing or
            being restored.
    """

    def __init__(self, wall_ms: Callable[[], int] = lambda: 0, knowledge: ReplicaKnowledge | None = None) -> None:
        self.events: deque[Event] = deque(maxlen=EVENTS_MAX)
        self.dropped = 0
        self.start_ms: int | None = None
        self.controller: ControllerChanged | None = None
        self.controller_ids: tuple[BrokerId, ...] = ()
        self.listeners: list[Callable[[Sequence[Event]], None]] = []
        self.expects_failures = False
        self.is_quiet = False
        self.knowledge = knowledge or ReplicaKnowledge()
        self.leaders = LeaderWatch()
        self._wall_ms = wall_ms
        self._flood_counts = dict.fromkeys(FLOODING_KINDS, 0)
        self._proposals: dict[TopicPartition, list[_Proposal]] = {}

    def record(self, *events: Event) -> None:
        """Add events that have one cause and take effect now."""
        if not events:
            return
        time_ms = self._wall_ms()
        timed = [replace(event, time_ms=time_ms) for event in events]
        if ids := self.controller_ids:
            timed = [replace(event, controllers=ids) if isinstance(event, NodeEvent) else event for event in timed]
        if self.start_ms is None:
            self.start_ms = time_ms
        for event in timed:
            if event.kind in self._flood_counts:
                self._flood_counts[event.kind] += 1
        total = len(self.events) + len(timed)
        if floods := [kind for kind, count in self._flood_counts.items() if count > FLOOD_MAX]:
            self._keep_latest_of_kinds(floods, [*self.events, *timed])
        else:
            self.events.extend(timed)
        self.dropped += total - len(self.events)
        if not self.expects_failures and not self.is_quiet:
            self.expects_failures = any(event.reveals_failure for event in timed)
        self._log(timed)
        for listener in self.listeners:
            listener(timed)

    def _keep_latest_of_kinds(self, kinds: Sequence[str], events: Sequence[Event]) -> None:
        for kind in kinds:
            kept = [index for index, event in enumerate(events) if event.kind == kind][-FLOOD_MAX // 2 :]
            self._flood_counts[kind] = len(kept)
            events = [event for index, event in enumerate(events) if event.kind != kind or index >= kept[0]]
        # A new deque, because another thread may be copying the present one.
        self.events = deque(events, maxlen=EVENTS_MAX)

    def record_new_controller(self, event: ControllerChanged) -> None:
        """Add the election of a controller."""
        self.controller = event
        self.record(event)

    def record_end_of_controller(self, node_id: BrokerId, reason: ControllerReason) -> None:
        """Add that a node is no longer the controller, unless the history shows that already."""
        latest = self.controller
        if latest is not None and latest.broker == node_id:
            self.record_new_controller(ControllerChanged(reason=reason, previous=node_id, epoch=latest.epoch))

    def propose(self, log: PartitionLog, events: Sequence[Event]) -> None:
        """Keep the events of the batch that a leader has just appended, until `confirm`."""
        if events:
            proposal = _Proposal(log.log_end_offset, log.epochs.latest_epoch, events)
            self._proposals.setdefault(log.partition, []).append(proposal)

    def confirm(self, log: PartitionLog, committed_end: Offset) -> None:
        """Record the proposed events whose batches are in the committed part of a replica's log."""
        proposals = self._proposals.pop(log.partition, None)
        if proposals is None:
            return
        undecided = [proposal for proposal in proposals if proposal.end_offset > committed_end]
        if undecided:
            self._proposals[log.partition] = undecided
        for end_offset, epoch, events in proposals:
            # An offset and an epoch identify a batch (KIP-101).
            if end_offset <= committed_end and log.epochs.epoch_of(end_offset - 1) == epoch:
                self.record(*events)

    def clear(self) -> None:
        """Remove all events, and count seconds from now on."""
        self.events.clear()
        self.dropped = 0
        self._flood_counts = dict.fromkeys(FLOODING_KINDS, 0)
        self.start_ms = self._wall_ms()

    def forget_proposals(self) -> None:
        """Drop the events that await a commit, because their logs are being replaced."""
        self._proposals.clear()

    def _log(self, events: Sequence[Event]) -> None:
        notable_level = logging.INFO if self.expects_failures and not self.is_quiet else logging.DEBUG
        if not logger.is_enabled_for(notable_level):
            return
        for merged in merge_events(events):
            level = logging.DEBUG if merged[0].is_routine else notable_level
            if logger.is_enabled_for(level):
                logger.log(level, "%s", describe_merged(merged))
