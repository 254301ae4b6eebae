"""The feed of events, which passes the cluster's history on to listeners.

Offsets are not in the history, because they move with every record. While there are listeners, a
task polls them, at most ten times a second, and less often if there are many partitions or they never rest. Clients are
served between the steps of a poll. The same task sends the whole state to the listeners that want it,
whenever it has changed. The feed disconnects a listener that reads too slowly, because its queue
would grow without limit.
"""

import asyncio
from collections.abc import Sequence

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.polling import cancel_and_wait
from minikafka.cluster.runtime.long_work import run_in_turns
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base import events as history
from minikafka.http import past_events
from minikafka.http.changes import Event, Offsets, build_changed_offsets_event, find_moved_watermarks, read_offsets
from minikafka.http.cluster_state import ClusterState, read_cluster_state
from minikafka.http.history_events import HistoryTranslator, describe_existing_topics, in_feed_order, without_text
from minikafka.http.rule_events import RuleEvents
lazy from minikafka.broker.requests.fault_rules import ActiveFault, RuleChange

POLL_SECONDS = 0.1
PAUSE_RATIO = 4
"""The pause after a poll is at least this many times the duration of the poll."""
OFFSETS_PAUSE_SECONDS_PER_PARTITION = 0.001
"""Reading and sending a partition's offsets takes less than a hundredth of this time."""
OFFSETS_PAUSE_SECONDS_MAX = 2.0
BUSY_POLLS = 10
BUSY_POLL_SECONDS = 0.5
"""The pause once the offsets have moved in `BUSY_POLLS` polls in a row. An event of the history ends it."""

QUEUE_EVENTS_MAX = 20_000
"""The creation of a topic with 1,000 partitions gives 5,000 events at once."""


class EventListener:
    """The queue of one receiver of events.

    Args:
        offsets: receive `offsets` events instead of `watermark` events.

    Attributes:
        gone: True if the queue has ended.
        state: the state that it got last; None if it does not want `state` events.
    """

    def __init__(self, *, offsets: bool = False, state: ClusterState | None = None) -> None:
        self._queue: asyncio.Queue[Event | None] = asyncio.Queue()
        self.gone = False
        self.offsets = offsets
        self.state = state

    def enqueue_event(self, event: Event | None) -> None:
        """Add an event; None ends the queue."""
        unwanted = "watermark" if self.offsets else "offsets"
        if self.gone or (event is not None and event.kind == unwanted):
            return
        if event is not None and self._queue.qsize() >= QUEUE_EVENTS_MAX:
            event = None
        self.gone = event is None
        self._queue.put_nowait(event)

    async def wait_for_events(self, timeout: float) -> list[Event]:
        """Wait for events and return all that are queued; an empty list means the end.

        Cancellation loses no event.

        Raises:
            TimeoutError: there was no event in time.
        """
        async with asyncio.timeout(timeout):
            event = await self._queue.get()
        events = []
        while event is not None:
            events.append(event)
            if self._queue.empty():
                return events
            event = self._queue.get_nowait()
        self._queue.put_nowait(None)  # the next call also returns the end
        return events


class EventFeed:
    """Sends the changes of a cluster to all listeners.

    Args:
        listeners_max: limit for concurrent listeners.
    """

    def __init__(self, cluster: AsyncCluster, listeners_max: int) -> None:
        self._brokers = brokers_of(cluster)
        self._loop = asyncio.get_running_loop()  # a synchronous test injects faults while it is not running
        self._listeners: list[EventListener] = []
        self._listeners_max = listeners_max
        self._task: asyncio.Task[None] | None = None
        self._offsets: Offsets = {}
        self._quorum_problem = QuorumHealth(self._brokers.view).describe_problem()
        self._quorum_check: asyncio.TimerHandle | None = None
        self._busy_polls = 0
        self._has_news = False
        self._refreshing = asyncio.Lock()
        self._translator = HistoryTranslator(self._brokers)
        self._rules = RuleEvents(self._now_ms)
        self._started_ms = self._now_ms()
        self._past = past_events.PastEvents()

    @property
    def has_max_listeners(self) -> bool:
        """True if the feed accepts no more listeners."""
        return len(self._listeners) >= self._listeners_max

    def start_recording_events(self) -> None:
        """Begin to record changes for later listeners, starting with the current topics."""
        if (image := self._brokers.view.image_if_known()) is not None:
            self._publish_changes(list(describe_existing_topics(image, self._now_ms())), existed=True)
        traffic = self._brokers.traffic
        for fault in () if traffic.rules is None else traffic.rules.active:
            self._publish(self._rules.translate(fault, "added", existed=True))
        traffic.rule_listeners.append(self._publish_rule)
        self._brokers.events.listeners.append(self._publish_history)

    async def refresh_state_unless_polling(self) -> None:
        """Read the offsets of the cluster, unless the polling task is running."""
        if not self._is_polling:
            await self._publish_moved_offsets()

    def add_listener(
        self, *, offsets: bool = False, states: bool = False, replay_past_events: bool = False
    ) -> EventListener:
        """Return a new listener; its first event is `hello`, with the current state.

        Args:
            states: send a `state` event whenever the content of `hello` changes.
            replay_past_events: first send the earlier events.
        """
        state = read_cluster_state(self._brokers)
        self._publish_quorum_problem(state.summary["quorum_problem"])
        hello, *all_offsets = self._describe("hello", state)
        listener = EventListener(offsets=offsets, state=state if states else None)
        for event in (*(self._past if replay_past_events else ()), hello, *all_offsets):
            listener.enqueue_event(event)
        self._listeners.append(listener)
        if not self._is_polling:
            self._task = asyncio.get_running_loop().create_task(self._poll_while_listeners_exist())
        return listener

    def remove_listener(self, listener: EventListener) -> None:
        """Remove a listener, if it is still there."""
        if listener in self._listeners:
            self._listeners.remove(listener)

    async def close(self) -> None:
        """Disconnect all listeners and stop polling; may be called again."""
        if self._publish_history in self._brokers.events.listeners:
            self._brokers.events.listeners.remove(self._publish_history)
            self._brokers.traffic.rule_listeners.remove(self._publish_rule)
        if self._quorum_check is not None:
            self._quorum_check.cancel()
        for listener in self._listeners:
            listener.enqueue_event(None)
        self._listeners.clear()
        await cancel_and_wait(self._task)

    def _now_ms(self) -> int:
        return self._brokers.hosting.clock.wall_ms()

    def _describe(self, kind: str, state: ClusterState) -> list[Event]:
        """Return the event with a state, and the one with the offsets of all its partitions."""
        offsets = build_changed_offsets_event({}, self._without_deleted_topics(self._offsets))
        now_ms = self._now_ms()
        # The hits of a rule are no change of the state, which is large.
        data = {**state.describe(), "started_ms": self._started_ms, "request_faults": self._rules.describe_active()}
        return [_with_timestamp(now_ms, event) for event in (Event(kind, data), offsets) if event]

    def _listeners_behind(self, state: ClusterState) -> list[EventListener]:
        return [listener for listener in self._listeners if listener.state not in (None, state)]

    def _publish_state(self) -> None:
        state = read_cluster_state(self._brokers)
        events = self._describe("state", state)
        for listener in self._listeners_behind(state):
            listener.state = state
            for event in events:
                listener.enqueue_event(event)

    def _publish_rule(self, fault: ActiveFault, change: RuleChange) -> None:
        self._publish(self._rules.translate(fault, change))

    def _publish_changes(self, changes: Sequence[history.Event], *, existed: bool = False) -> None:
        # Without listeners, only the events that `_past` can keep are worth a text.
        skipped = 0 if self._listeners else len(changes) - past_events.EVENTS_MAX
        for index, change in enumerate(in_feed_order(changes)):
            if index < skipped and isinstance(change, history.PartitionEvent):
                for event in without_text(change):
                    self._past.skip(event)
                continue
            for event in self._translator.translate(change):
                if existed and event.kind == "topic_created":
                    event.data["existed"] = True  # the time of its creation is unknown
                self._publish(event)

    def _publish_history(self, changes: Sequence[history.Event]) -> None:
        self._has_news = True
        self._publish_changes(changes)
        if self._quorum_check is None:
            # A fault is recorded before it takes effect.
            self._quorum_check = self._loop.call_later(POLL_SECONDS, self._check_quorum)

    def _check_quorum(self) -> None:
        self._quorum_check = None
        self._publish_quorum_problem(QuorumHealth(self._brokers.view).describe_problem())

    def _publish_quorum_problem(self, problem: str | None) -> None:
        if problem != self._quorum_problem:
            self._quorum_problem = problem
            self._publish(_with_timestamp(self._now_ms(), Event("quorum", {"problem": problem})))

    def _publish(self, event: Event) -> None:
        if event.kind not in ("watermark", "offsets") and event.data.get("reason") != "hits":
            self._past.add(event)
        for listener in self._listeners:
            listener.enqueue_event(event)

    @property
    def _is_polling(self) -> bool:
        return self._task is not None and not self._task.done()

    async def _publish_moved_offsets(self) -> None:
        """Send the offsets that have moved since the last poll."""
        async with self._refreshing:
            before = self._offsets
            self._offsets = now = self._without_deleted_topics(await run_in_turns(read_offsets(self._brokers)))
            self._busy_polls = 0 if now == before else self._busy_polls + 1
            moved: list[Event] = []
            if not all(listener.offsets for listener in self._listeners):
                moved += find_moved_watermarks(before, now)
            if any(listener.offsets for listener in self._listeners):
                moved += filter(None, [build_changed_offsets_event(before, now)])
            # The history may have sent newer events during the poll, and times must not go back.
            now_ms = self._now_ms()
            for event in moved:
                self._publish(_with_timestamp(now_ms, event))

    def _without_deleted_topics(self, offsets: Offsets) -> Offsets:
        """Leave out the topics whose deletion the history has sent since the poll began."""
        image = self._brokers.view.image_if_known()
        ids = () if image is None else {str(topic_id) for topic_id in image.topic_names}
        return {name: topic for name, topic in offsets.items() if topic.topic_id in ids}

    async def _poll_while_listeners_exist(self) -> None:
        """Poll while there are listeners; if polling fails, disconnect them all."""
        try:
            loop = asyncio.get_running_loop()
            took = offsets_due = began = 0.0
            while self._listeners:
                await asyncio.sleep(max(POLL_SECONDS, PAUSE_RATIO * took))
                if self._busy_polls >= BUSY_POLLS and not self._has_news and loop.time() < began + BUSY_POLL_SECONDS:
                    continue
                began, self._has_news = loop.time(), False
                state = read_cluster_state(self._brokers)
                self._publish_quorum_problem(state.summary["quorum_problem"])
                for event in self._rules.find_new_hits():
                    self._publish(event)
                has_changed = bool(self._listeners_behind(state))
                if has_changed or began >= offsets_due:
                    await self._publish_moved_offsets()
                    count = sum(len(topic.partitions) for topic in self._offsets.values())
                    offsets_due = began + min(count * OFFSETS_PAUSE_SECONDS_PER_PARTITION, OFFSETS_PAUSE_SECONDS_MAX)
                if has_changed:
                    self._publish_state()
                self._listeners = [listener for listener in self._listeners if not listener.gone]
                took = loop.time() - began
        finally:
            for listener in self._listeners:
                listener.enqueue_event(None)
            self._listeners.clear()


def _with_timestamp(time_ms: int, event: Event) -> Event:
    return Event(event.kind, {"time_ms": time_ms, **event.data})
