"""Records the steps of an application's run.

The recorder reads offsets from the brokers' responses. A runner adds the records and results:
from the calls of the clients in a simulation, and from Fetch and Produce requests otherwise.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Literal
from uuid import UUID

from minikafka.advice.cure import Setting
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep, StepKind
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import AppResult, ResultDecoder
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey

OFFSET_APIS = (ApiKey.OFFSET_COMMIT, ApiKey.OFFSET_FETCH, ApiKey.TXN_OFFSET_COMMIT, ApiKey.END_TXN)
_OF_TRANSACTIONS = ("transaction-committed", "transaction-aborted")
_OF_REQUESTS = ("received", "sent", "acknowledged", "refused", "committed", "fault", "began", *_OF_TRANSACTIONS)


def error_code(value: Any) -> int:
    """Return the error code of a response or of a part of it."""
    code = value.error_code
    return int(getattr(code, "value", code))


class StepRecorder:
    """The steps of one run.

    Args:
        now: returns the seconds since the start.
        topics: the input topics; None records all topics.
        topic_name: returns the name of a topic by its id.
        usage: gets what the steps show of the application.

    Attributes:
        now: the argument.
        usage: the argument.
        steps: oldest first.
        on_step: called with each new step.
        inputs: where each judged input record is.
        aborted: the judged records of aborted transactions.
        committed: the group's latest offset of each input partition.
        sent: the sink and the record of each result that the application sent, by number.
        committing: number of commits that the application waits for.
        commits_automatically: True if a commit that it did not request comes from its client.
        ends: how often the application's process has ended.
        disturbed_writes: the number of writes and connections that a fault has met.
        lent: returns the partitions that a consumer of the check has in the group.
    """

    def __init__(
        self,
        now: Callable[[], float],
        topics: Collection[str] | None,
        topic_name: Callable[[UUID], str | None] = lambda _: None,
        usage: KafkaUsage | None = None,
    ) -> None:
        self.now = now
        self.usage = usage or KafkaUsage()
        self._topics = topics
        self._topic_name = topic_name
        # By producer id and epoch, because a new epoch aborts the open transaction without an EndTxn request.
        self._pending: dict[tuple[int, int], list[Position]] = {}
        self._is_running = True
        self._last_end: int | None = None
        self._signalled = False
        self._sent_before_transaction = 0
        self._has_rebalanced = False
        self._resumed: set[tuple[str, int]] = set()
        self._commits_ending = self._ended_ending = self._ended_committing = False
        self.steps: list[RunStep] = []
        self.on_step: list[Callable[[RunStep], None]] = []
        self.inputs: dict[str, Position] = {}
        self.aborted: dict[str, None] = {}
        self.committed: dict[tuple[str, int], int] = {}
        self.sent: dict[int, tuple[str, Any]] = {}
        self.ends = 0
        self.disturbed_writes = 0
        self.committing = 0
        self.commits_automatically = self.usage.sees_calls
        self.lent: Callable[[], Iterable[tuple[str, int]]] = tuple

    def is_input_topic(self, topic: str) -> bool:
        """Return True if the topic is an input topic."""
        return self._topics is None or topic in self._topics

    def is_committed(self, position: Position) -> bool:
        """Return True if the record will not come again. An accepted request never does."""
        return position.partition < 0 or self.committed.get(position[:2], -1) > position.offset

    def resolve_topic_name(self, topic_entry: Any) -> str:
        """Return the name of a topic in a message. Newer versions have only its id."""
        name: str | None = field_or_default(topic_entry, "name", None)
        return name or self._topic_name(topic_entry.topic_id) or str(topic_entry.topic_id)

    def add_step(
        self,
        kind: StepKind,
        records: tuple[str, ...] = (),
        position: Position | None = None,
        text: str = "",
        number: int = 0,
    ) -> None:
        """Add a step that happens now."""
        if kind in ("rebalanced", "started"):
            self._has_rebalanced = kind == "rebalanced"
        self._insert_step_and_notify(RunStep(self.now(), kind, records, position, text, number))

    def add_instance_exit(self, how: str) -> None:
        """Add the event that one of two instances has ended."""
        text = f"one of two instances ended: {how}"
        self._insert_step_and_notify(RunStep(self.now(), "event", text=text, ends_instance=True))

    def _insert_step_and_notify(self, step: RunStep, *, is_after_exit: bool = False) -> None:
        """Add a step. A request of a process that has ended is inserted before that end."""
        if self._last_end is not None and (is_after_exit or (not self._is_running and step.kind in _OF_REQUESTS)):
            step = step._replace(at_s=self.steps[self._last_end].at_s)
            self.steps.insert(self._last_end, step)
            self._last_end += 1
        else:
            self.steps.append(step)
        for callback in tuple(self.on_step):
            callback(step)

    @contextmanager
    def call_after_nth_step(
        self, kind: StepKind, callback: Callable[[], None], nth: int = 1
    ) -> Iterator[Callable[[], bool]]:
        """Call `callback` after the nth step of a kind. Yield a function that returns True from then on."""
        left = nth

        def on_step(step: RunStep) -> None:
            nonlocal left
            if step.kind == kind and left > 0:
                left -= 1
                if not left:
                    callback()

        self.on_step.append(on_step)
        try:
            yield lambda: not left
        finally:
            self.on_step.remove(on_step)

    def add_input_record(self, name: str, position: Position, broker: str) -> None:
        """Add an input record whose results are judged."""
        self.inputs[name] = position
        self.add_step("stored", (name,), position, broker)

    def add_sent_result(self, sink: str, record: Any) -> int:
        """Add a result that the application sent; return its number.

        Args:
            record: an `AppResult`, or an object with `key`, `value` and `headers`.
        """
        number = len(self.sent) + 1
        self.sent[number] = sink, record
        self.add_step("sent", text=sink, number=number)
        return number

    def note_written_topic(self, topic: str) -> None:
        """Note a topic to which the application sends records."""
        if topic not in self.usage.written:
            self.usage.written.append(topic)

    def note_fetched_topic(self, topic: str) -> None:
        """Note a topic whose records the application asks for."""
        if not self.is_input_topic(topic) and topic not in self.usage.fetched:
            self.usage.fetched.append(topic)

    async def build_observed_run(self, results: Iterable[AppResult], decoder: ResultDecoder) -> ObservedRun:
        """Return the run, with the names of the records that the application received."""
        names = {position: (record,) for record, position in self.inputs.items()}
        steps = [
            step._replace(records=names[step.position]) if step.kind == "received" and step.position in names else step
            for step in self.steps
        ]
        sent = {
            number: record
            if isinstance(record, AppResult)
            else await decoder.decode_record(Position(sink, 0, -1), record)
            for number, (sink, record) in list(self.sent.items())
        }
        return ObservedRun(steps, dict(self.inputs), list(results), self.usage, sent, aborted=list(self.aborted))

    # --- the process ---------------------------------------------------------------------------

    @property
    def has_process_exited(self) -> bool:
        """True between the end of the application's process and its next start."""
        return not self._is_running

    def add_process_start(self) -> None:
        """Add a new start of the application's process."""
        self._is_running = True
        self._signalled = self._commits_ending = False
        self._resumed.clear()
        self.committing = 0
        self._sent_before_transaction = len(self.sent)
        self.add_step("started")

    def add_sigterm(self) -> None:
        """Add a SIGTERM that the application's process got."""
        self._signalled = True
        self.add_step("signalled")

    def add_process_exit(self, kind: Literal["killed", "stopped"], text: str = "", *, clean: bool = False) -> None:
        """Add the end of the application's process; no effect if it has ended already."""
        if self._is_running:
            self.ends += 1
            self._ended_committing = self.committing > 0 or not self.commits_automatically
            self._ended_ending = self._commits_ending
            self._is_running = False
            self._last_end = len(self.steps)
            self._insert_step_and_notify(RunStep(self.now(), kind, text=text, clean=clean))

    # --- offsets -------------------------------------------------------------------------------

    def add_seek(self, topic: str, partition: int, offset: int) -> None:
        """Add a seek of the application."""
        if self.is_input_topic(topic):
            # Unlike a request for the committed offset, a seek does not show a rebalance by itself.
            text = self._reason_for_rereading_partition(topic, partition) if self._has_rebalanced else ""
            self.add_step("sought", position=Position(topic, partition, offset), text=text)

    def _reason_for_rereading_partition(self, topic: str, partition: int) -> str:
        """Return why the process reads a partition again; empty if it is the first time."""
        return "after a rebalance" if (topic, partition) in self._resumed else ""

    def note_commit_request(self) -> None:
        """Record that the application waits for a commit."""
        self.committing += 1
        self._commits_ending = self._signalled

    def add_offsets_response(self, api: int, request: Any, response: Any) -> None:
        """Add the offsets that a broker commits or returns in the response to one of `OFFSET_APIS`."""
        if api == ApiKey.OFFSET_FETCH:
            lent = {tuple(partition) for partition in self.lent()}
            for position in self.parse_offset_fetch_response(response):
                if self.is_input_topic(position.topic) and position[:2] not in lent:
                    self._record_resume_offset(position)
        elif api != ApiKey.END_TXN:
            accepted = self.successfully_committed_offsets(request, response)
            positions = [position for position in accepted if self.is_input_topic(position.topic)]
            if positions:
                self.usage.note_setting(Setting.OFFSETS_IN_TRANSACTION, api == ApiKey.TXN_OFFSET_COMMIT)
            if api == ApiKey.TXN_OFFSET_COMMIT:
                self.usage.commits_in_transactions = True
                self._pending.setdefault((request.producer_id, request.producer_epoch), []).extend(positions)
            else:
                automatic = self.commits_automatically and not self.committing
                self._add_commit_steps(positions, automatic=automatic)
        elif error_code(response) == ErrorCode.NONE:
            self.usage.transactional = True
            pending = self._pending.pop((request.producer_id, request.producer_epoch), [])
            self.add_transaction_end(is_committed=request.committed)
            if request.committed:
                self._add_commit_steps(pending, automatic=False)

    def add_transaction_end(self, *, is_committed: bool) -> None:
        """Add the end of a transaction, unless it is one of the empty ones that an idle application may commit."""
        has_results = len(self.sent) > self._sent_before_transaction
        self._sent_before_transaction = len(self.sent)
        if has_results:
            self.add_step("transaction-committed" if is_committed else "transaction-aborted")

    def parse_offset_fetch_response(self, response: Any) -> Iterator[Position]:
        """Yield the offsets that a response to OffsetFetch has."""
        for group in getattr(response, "groups", None) or [response]:
            for topic in group.topics:
                for partition in filter(lambda part: not error_code(part), topic.partitions):
                    yield Position(
                        self.resolve_topic_name(topic), partition.partition_index, partition.committed_offset
                    )

    def _record_resume_offset(self, position: Position) -> None:
        if self._last_end is not None and position.offset > self.committed.get(position[:2], -1):
            self._record_commit_after_process_exit(position)  # the process ended before the response
        text = self._reason_for_rereading_partition(*position[:2])
        self._resumed.add(position[:2])
        self.add_step("resumed", position=position, text=text)

    def _add_commit_steps(self, positions: Iterable[Position], *, automatic: bool) -> None:
        new = [position for position in positions if self.committed.get(position[:2]) != position.offset]
        if new:
            self.usage.commits += 1
        for position in new:
            if not self._is_running:
                self._record_commit_after_process_exit(position)
                continue
            self.committed[position[:2]] = position.offset
            ending = self._commits_ending and not automatic
            self._insert_step_and_notify(
                RunStep(
                    at_s=self.now(),
                    kind="committed",
                    records=(),
                    position=position,
                    text="",
                    number=0,
                    automatic=automatic,
                    ending=ending,
                )
            )

    def _record_commit_after_process_exit(self, position: Position) -> None:
        """Add a commit that took effect after the end of the process, just before that end."""
        automatic = not self._ended_committing
        self.committed[position[:2]] = position.offset
        ending = self._ended_ending and not automatic
        self._insert_step_and_notify(
            RunStep(
                at_s=0,
                kind="committed",
                records=(),
                position=position,
                text="",
                number=0,
                automatic=automatic,
                ending=ending,
            ),
            is_after_exit=True,
        )

    def successfully_committed_offsets(self, request: Any, response: Any) -> Iterator[Position]:
        """Yield the offsets of a request that the coordinator accepted."""
        accepted = {
            (self.resolve_topic_name(topic), partition.partition_index)
            for topic in response.topics
            for partition in topic.partitions
            if error_code(partition) == ErrorCode.NONE
        }
        for topic in request.topics:
            name = self.resolve_topic_name(topic)
            for partition in topic.partitions:
                if (name, partition.partition_index) in accepted:
                    yield Position(name, partition.partition_index, partition.committed_offset)
