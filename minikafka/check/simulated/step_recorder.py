"""Records the steps of an application's run, from the calls of its clients and from the brokers'
responses.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Literal

from minikafka.base.errors import ErrorCode
from minikafka.check.application_run import Position, RunStep, StepKind
from minikafka.sim.rules.invariants import Answer
from minikafka.wire.versions import ApiKey

__all__ = ["StepRecorder"]

_OFFSET_APIS = (
    ApiKey.OFFSET_COMMIT,
    ApiKey.OFFSET_FETCH,
    ApiKey.TXN_OFFSET_COMMIT,
    ApiKey.END_TXN,
)


class StepRecorder:
    """The steps of one run.

    Args:
        now: returns the virtual seconds since the start.
        names: finds the names of input records in a value; see `input_records`.
        topics: the input topics; None records all topics.

    Attributes:
        steps: oldest first.
        on_step: called with each new step.
        committing: number of commits that the application waits for.
        commits_automatically: False if the application's consumers have no auto-commit.
        committed: the group's latest offset of each partition.
        results: the future of each result that the application sent, by number.
        written: the topics to which the application has sent results.
        transactional: True if a client of the cluster has ended a transaction.
        lent: returns the partitions that another member of the group has.
    """

    def __init__(
        self,
        now: Callable[[], float],
        names: Callable[[object], tuple[str, ...]],
        topics: Sequence[str] | None = None,
    ) -> None:
        self._now = now
        self._topics = topics
        self._leaders: dict[tuple[str, int], int] = {}
        self._pending: dict[str, list[Position]] = {}
        self._runs = True
        self._last_end = 0
        self._ended_committing = False
        self._signalled = False
        self._resumed: set[tuple[str, int]] = set()
        self._commits_ending = self._ended_ending = False
        self.names = names
        self.steps: list[RunStep] = []
        self.on_step: list[Callable[[RunStep], None]] = []
        self.committing = 0
        self.commits_automatically = True
        self.committed: dict[tuple[str, int], int] = {}
        self.results: dict[int, Any] = {}
        self.written: dict[str, None] = {}
        self.transactional = False
        self.lent: Callable[[], Iterable[tuple[str, int]]] = tuple

    def _is_input(self, topic: str) -> bool:
        return self._topics is None or topic in self._topics

    def add(
        self,
        kind: StepKind,
        records: tuple[str, ...] = (),
        position: Position | None = None,
        text: str = "",
        number: int = 0,
        *,
        automatic: bool = False,
        ending: bool = False,
    ) -> None:
        """Add a step that happens now."""
        step = RunStep(self._now(), kind, records, position, text, number, automatic, ending)
        self.steps.append(step)
        for callback in self.on_step:
            callback(step)

    def started(self) -> None:
        """Add a new start of the application's process."""
        self._runs = True
        self._signalled = self._commits_ending = False
        self._resumed.clear()
        self.committing = 0
        self.add("started")

    def signalled(self) -> None:
        """Add a SIGTERM that the application's process got."""
        self._signalled = True
        self.add("signalled")

    def ended(self, kind: Literal["killed", "stopped"], text: str = "") -> None:
        """Add the end of the application's process."""
        self._runs = False
        self._last_end = len(self.steps)
        self._ended_committing = self.committing > 0 or not self.commits_automatically
        self._ended_ending = self._commits_ending
        self.add(kind, text=text)

    # --- calls of clients --------------------------------------------------------------------

    def received(self, records: Iterable[Any]) -> None:
        """Add the records that a consumer returned to the application."""
        for record in records:
            if self._is_input(record.topic):
                position = Position(record.topic, record.partition, record.offset)
                self.add("received", position=position)

    def sought(self, topic: str, partition: int, offset: int) -> None:
        """Add a seek of the application."""
        if self._is_input(topic):
            text = self._after_rebalance(topic, partition)
            self.add("sought", position=Position(topic, partition, offset), text=text)

    def _after_rebalance(self, topic: str, partition: int) -> str:
        """Return why the process reads a partition again; empty if it is the first time."""
        return "after a rebalance" if (topic, partition) in self._resumed else ""

    def commit_requested(self) -> None:
        """Record that the application waits for a commit."""
        self.committing += 1
        self._commits_ending = self._signalled

    def sent(self, topic: str, payload: Sequence[object], future: Any) -> None:
        """Add a result that the application sent, and later the response to it."""
        records = tuple(dict.fromkeys(name for part in payload for name in self.names(part)))
        number = len(self.results) + 1
        self.results[number] = future
        self.written[topic] = None
        self.add("sent", records, text=topic, number=number)
        future.add_done_callback(lambda _: self._answered(records, number))

    def _answered(self, records: tuple[str, ...], number: int) -> None:
        future = self.results[number]
        if future.cancelled():
            return
        # `exception()` would mark the error as retrieved by the application.
        error = future._exception
        if error is not None:
            self.add("refused", records, text=type(error).__name__, number=number)
            return
        result = future.result()
        if result is None:
            self.add("unconfirmed", records, number=number)
            return
        broker = self.broker(result.topic, result.partition)
        position = Position(result.topic, result.partition, result.offset)
        self.add("acknowledged", records, position, broker, number)

    def finished(self, inputs: Mapping[str, Position]) -> list[RunStep]:
        """Return the steps, with the names of the records that the application received."""
        names = {position: (record,) for record, position in inputs.items()}
        return [
            step._replace(records=names[step.position])
            if step.kind == "received" and step.position in names
            else step
            for step in self.steps
        ]

    def unseen(self) -> frozenset[int]:
        """Return the numbers of the results whose error the application has not retrieved."""
        return frozenset(
            number for number, future in self.results.items() if future._log_traceback
        )

    # --- responses of brokers ----------------------------------------------------------------

    def broker(self, topic: str, partition: int) -> str:
        """Return the broker that last answered a produce request for the partition."""
        leader = self._leaders.get((topic, partition))
        return "a broker" if leader is None else f"broker {leader}"

    def answered(self, answer: Answer) -> None:
        """Add the offsets that a broker commits or returns."""
        if answer.from_broker or answer.response is None:
            return
        if answer.api_key == ApiKey.PRODUCE:
            image = answer.broker.image
            for topic in answer.response.topics:
                name = topic.name or image.topic_names.get(topic.topic_id)
                for partition in topic.partitions:
                    if name is not None and partition.error_code == ErrorCode.NONE:
                        self._leaders[name, partition.index] = answer.broker.node_id
        elif answer.api_key in _OFFSET_APIS:
            self._offsets(answer)

    def _offsets(self, answer: Answer) -> None:
        request, response = answer.request, answer.response
        if answer.api_key == ApiKey.OFFSET_FETCH:
            lent = {tuple(partition) for partition in self.lent()}
            for position in self._returned(response):
                if position[:2] in lent:
                    continue
                if self._last_end and position.offset > self.committed.get(position[:2], -1):
                    self._insert_commit(position)  # the process ended before the response
                text = self._after_rebalance(*position[:2])
                self._resumed.add(position[:2])
                self.add("resumed", position=position, text=text)
        elif answer.api_key == ApiKey.OFFSET_COMMIT:
            automatic = self.commits_automatically and not self.committing
            self._commit(self._accepted(request, response), automatic=automatic)
        elif answer.api_key == ApiKey.TXN_OFFSET_COMMIT:
            pending = self._pending.setdefault(request.transactional_id, [])
            pending += self._accepted(request, response)
        elif _read(response, "error_code") == ErrorCode.NONE:
            self.transactional = True
            pending = self._pending.pop(request.transactional_id, [])
            if request.committed:
                self._commit(pending, automatic=False)

    def _commit(self, positions: Iterable[Position], *, automatic: bool) -> None:
        for position in positions:
            if self.committed.get(position[:2]) == position.offset:
                continue
            if self._runs:
                self.committed[position[:2]] = position.offset
                ending = self._commits_ending and not automatic
                self.add("committed", position=position, automatic=automatic, ending=ending)
            else:
                self._insert_commit(position)

    def _insert_commit(self, position: Position) -> None:
        """Add a commit that took effect after the end of the process, just before that end."""
        index, automatic = self._last_end, not self._ended_committing
        self.committed[position[:2]] = position.offset
        step = RunStep(
            self.steps[index].at_s,
            "committed",
            position=position,
            automatic=automatic,
            ending=self._ended_ending and not automatic,
        )
        self.steps.insert(index, step)
        self._last_end += 1

    def _accepted(self, request: Any, response: Any) -> Iterator[Position]:
        """Yield the offsets of a request that the coordinator accepted."""
        topics = zip(request.topics, _read(response, "topics"), strict=True)
        for asked, topic in topics:
            if not self._is_input(asked.name):
                continue
            results = _read(topic, "partitions")
            for wanted, result in zip(asked.partitions, results, strict=True):
                if _read(result, "error_code") == ErrorCode.NONE:
                    yield Position(asked.name, wanted.partition_index, wanted.committed_offset)

    def _returned(self, response: Mapping[str, Any]) -> Iterator[Position]:
        """Yield the offsets of an OffsetFetch response."""
        for group in response.get("groups", [response]):
            for topic in group["topics"]:
                if not self._is_input(topic["name"]):
                    continue
                for each in topic["partitions"]:
                    if each["error_code"] == ErrorCode.NONE:
                        place = topic["name"], each["partition_index"]
                        yield Position(*place, each["committed_offset"])


def _read(value: Any, name: str) -> Any:
    """Return a field of a response, which is a dict or an object."""
    return value[name] if isinstance(value, dict) else getattr(value, name)
