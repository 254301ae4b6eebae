"""Records the steps of a program from its requests, the brokers' responses, and its output.

The brokers do not see when the program works on a record. A consumer fetches records in advance,
so `received` means that a broker sent the record to the program. `sent` is the time at
which the brokers got the result.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Literal
from uuid import UUID

from minikafka.base.errors import ErrorCode, KafkaError
from minikafka.check.application_run import Position, RunStep, StepKind
from minikafka.cluster.fetched_records import whole_batches
from minikafka.records.batch import split_batches
from minikafka.records.record_parser import DecodedRecord, decode_records
from minikafka.requests.fault_rules import ActiveFault
from minikafka.wire.fetch import FetchResponse
from minikafka.wire.produce import ProducePartitionResult, ProduceRequest, ProduceResponse
from minikafka.wire.shapes import optional
from minikafka.wire.versions import ApiKey

__all__ = ["CLEAN_END", "OUTPUT", "OutputLine", "ProgramSteps", "record_parts"]

OUTPUT = "its output"
"""The place of results that are lines of standard output."""
CLEAN_END = "exit code 0"
"""The text of a step in which the program ends without an error."""


class OutputLine(Position):
    """A line of the program's standard output; `offset` is its number."""

    __slots__ = ()

    def __str__(self) -> str:
        return f"line {self.offset}"


def record_parts(record: Any) -> list[object]:
    """Return the parts of a record in which a program can put the name of an input record."""
    return [record.key, record.value, *(value for _, value in record.headers)]


class ProgramSteps:
    """The steps of one run.

    Args:
        now: returns the seconds since the start.
        names: finds the names of input records in a value; see `input_records`.
        topics: the input topics.
        topic_name: returns the name of a topic by its id.
        prints: True if the results can be lines of standard output.

    Attributes:
        now: the argument.
        names: the argument.
        steps: oldest first.
        last_s: when the newest step happened.
        on_step: called with each new step, after the request that caused it.
        inputs: where each input record is.
        aborted: the input records of aborted transactions.
        located: the input partitions for which the program has its first offset.
        committed: the group's latest offset of each input partition.
        resumed: the offset from which the running process reads each input partition.
        received: where the input records are that the running process has received.
        stored: the number of results of each input record that a broker acknowledged, by topic;
            and the number of lines, by `OUTPUT`.
        lines: the lines of standard output that have the name of each input record.
        written: the topics to which the program has written results.
        connected_s: when the program sent its first request.
        idempotent: True if an idempotent producer has written all results in topics.
        awaits_acks: False if a result was sent with acks=0.
    """

    def __init__(
        self,
        now: Callable[[], float],
        names: Callable[[object], tuple[str, ...]],
        topics: Collection[str],
        topic_name: Callable[[UUID], str | None],
        *,
        prints: bool,
    ) -> None:
        self.now = now
        self.names = names
        self._topics = topics
        self._topic_name = topic_name
        self._prints = prints
        self._runs = True
        self._last_end = 0
        self._results = 0
        self._lines = 0
        self._broker = ""
        self._unanswered: dict[tuple[object, ...], int] = {}
        self._pending: dict[str, list[Position]] = {}
        self._news: list[RunStep] = []
        self._readers: Mapping[int, Callable[[Any, Any], None]] = {
            ApiKey.FETCH: self._fetched,
            ApiKey.LIST_OFFSETS: self._offsets_listed,
            ApiKey.OFFSET_FETCH: self._offsets_fetched,
            ApiKey.OFFSET_COMMIT: self._offsets_committed,
            ApiKey.TXN_OFFSET_COMMIT: self._transaction_got_offsets,
            ApiKey.END_TXN: self._transaction_ended,
        }
        self.steps: list[RunStep] = []
        self.last_s = now()
        self.on_step: list[Callable[[RunStep], None]] = []
        self.inputs: dict[str, Position] = {}
        self.aborted: dict[str, None] = {}
        self.located: set[tuple[str, int]] = set()
        self.committed: dict[tuple[str, int], int] = {}
        self.resumed: dict[tuple[str, int], int] = {}
        self.received: set[Position] = set()
        self.stored: dict[str, Counter[str]] = defaultdict(Counter)
        self.lines: dict[str, list[Position]] = {}
        self.written: dict[str, None] = {}
        self.connected_s: float | None = None
        self.idempotent = True
        self.awaits_acks = True

    # --- the process ---------------------------------------------------------------------------

    def add(
        self,
        kind: StepKind,
        records: tuple[str, ...] = (),
        position: Position | None = None,
        text: str = "",
        number: int = 0,
    ) -> None:
        """Add a step that happens now.

        If the brokers handle a request after its process has ended, the step is inserted before
        that end.
        """
        self.last_s = self.now()
        step = RunStep(self.last_s, kind, records, position, text, number)
        if self._runs or kind in ("started", "stored", "aborted"):
            self.steps.append(step)
        else:
            step = step._replace(at_s=self.steps[self._last_end].at_s)
            self.steps.insert(self._last_end, step)
            self._last_end += 1
        self._news.append(step)

    def publish(self) -> None:
        """Pass the new steps on."""
        news, self._news = self._news, []
        for step in news:
            for callback in tuple(self.on_step):
                callback(step)

    def started(self) -> None:
        """Add a new start of the program."""
        self._runs = True
        self._unanswered.clear()
        self.resumed.clear()
        self.received.clear()
        self.add("started")

    def ended(self, kind: Literal["killed", "stopped"], text: str = "") -> None:
        """Add the end of the program's process."""
        if self._runs:
            self._last_end = len(self.steps)
            self.add(kind, text=text)
            self._runs = False

    def line(self, line: bytes) -> None:
        """Add a line of standard output, if it has the name of an input record."""
        self._lines += 1
        names = self.names(line)
        if names and self._prints:
            for name in names:
                position = OutputLine("", 0, self._lines)
                self.lines.setdefault(name, []).append(position)
            self.stored[OUTPUT].update(names)
            self._results += 1
            self.add("sent", names, text=OUTPUT, number=self._results)
            self.publish()

    def finished(self) -> list[RunStep]:
        """Return the steps, with the names of the records that the program received."""
        names = {position: (record,) for record, position in self.inputs.items()}
        return [
            step._replace(records=names[step.position])
            if step.kind == "received" and step.position in names
            else step
            for step in self.steps
        ]

    # --- requests ------------------------------------------------------------------------------

    def answered(
        self,
        broker: int,
        api: int,
        request: Any,
        response: Any,
        faults: Sequence[ActiveFault],
    ) -> None:
        """Add the steps that a request of the program and its response show."""
        self._broker = f"broker {broker}"
        if self.connected_s is None:
            self.connected_s = self.now()
        if api == ApiKey.PRODUCE:
            is_lost = response is None and any(fault.rule.drop for fault in faults)
            self._produced(request, response, is_lost=is_lost)
        elif response is not None and api in self._readers:
            self._readers[api](request, response)
        self.publish()

    def _offsets_listed(self, _: Any, response: Any) -> None:
        for topic in response.topics:
            for partition in topic.partitions:
                self.located.add((topic.name, partition.partition_index))

    def _offsets_fetched(self, _: Any, response: Any) -> None:
        for group in getattr(response, "groups", None) or [response]:
            for topic in group.topics:
                name = self._name(topic)
                for each in topic.partitions:
                    if name in self._topics and _code(each) == ErrorCode.NONE:
                        position = Position(name, each.partition_index, each.committed_offset)
                        self.resumed[position[:2]] = position.offset
                        self.add("resumed", position=position)

    def _offsets_committed(self, request: Any, response: Any) -> None:
        self._commit(self._accepted(request, response))

    def _transaction_got_offsets(self, request: Any, response: Any) -> None:
        pending = self._pending.setdefault(request.transactional_id, [])
        pending += self._accepted(request, response)

    def _transaction_ended(self, request: Any, response: Any) -> None:
        if _code(response) == ErrorCode.NONE:
            pending = self._pending.pop(request.transactional_id, [])
            if request.committed:
                self._commit(pending)

    def _produced(
        self,
        request: ProduceRequest,
        response: ProduceResponse | None,
        *,
        is_lost: bool,
    ) -> None:
        results = {
            (topic.name or topic.topic_id, each.index): each
            for topic in (response.topics if response is not None else ())
            for each in topic.partitions
        }
        for topic in request.topics:
            name = self._name(topic)
            for partition in topic.partitions:
                result = results.get((topic.name or topic.topic_id, partition.index))
                batches = whole_batches(partition.records)
                records = [record for batch in batches for record in decode_records(batch)]
                for index, record in enumerate(records):
                    names = self._names_in(record)
                    if names:
                        self.written[name] = None
                        self.idempotent &= all(batch.producer_id >= 0 for batch in batches)
                        self._result(name, names, index, record, result)
                        if request.acks == 0:
                            self.awaits_acks = False
                            self.stored[name].update(names)
            if is_lost:
                self.add("fault", text=f"the response of a produce request to {name} was lost")

    def _result(
        self,
        topic: str,
        names: tuple[str, ...],
        index: int,
        record: DecodedRecord,
        answer: ProducePartitionResult | None,
    ) -> None:
        """Add a result that the program has sent, and the response to it.

        Args:
            index: the record's place in its partition's part of the request.
        """
        same = (topic, record.key, record.value)
        number = self._unanswered.pop(same, 0)
        is_retry = number > 0
        if not is_retry:
            self._results += 1
            number = self._results
            self.add("sent", names, text=topic, number=number)
        code = None if answer is None else ErrorCode(answer.error_code)
        if answer is None:
            self._unanswered[same] = number
        elif code == ErrorCode.NONE:
            self.stored[topic].update(names)
            position = Position(topic, answer.index, answer.base_offset + index)
            self.add("acknowledged", names, position, self._broker, number)
        elif code is not None and KafkaError(code).retriable:
            self._unanswered[same] = number
            if not is_retry:
                text = f"{self._broker} answered {code.name}, which producers retry"
                self.add("fault", text=text)
        elif code is not None:
            self.add("refused", names, text=code.name, number=number)

    def _fetched(self, _: Any, response: FetchResponse) -> None:
        for topic in response.topics:
            name = self._name(topic)
            if name not in self._topics:
                continue
            for partition in topic.partitions:
                self.located.add((name, partition.index))
                views = [each.view for each in partition.batches]
                for batch in (each for view in views for each in split_batches(view)):
                    for offset in range(batch.base_offset, batch.last_offset + 1):
                        position = Position(name, partition.index, offset)
                        self.received.add(position)
                        self.add("received", position=position, text=self._broker)

    def _names_in(self, record: DecodedRecord) -> tuple[str, ...]:
        found = (name for part in record_parts(record) for name in self.names(part))
        return tuple(dict.fromkeys(found))

    def _name(self, topic: Any) -> str:
        # Newer versions have only the name, or only the id.
        name: str | None = optional(topic, "name", None)
        return name or self._topic_name(topic.topic_id) or str(topic.topic_id)

    def _commit(self, positions: Iterable[Position]) -> None:
        for position in positions:
            if self.committed.get(position[:2]) != position.offset:
                self.committed[position[:2]] = position.offset
                self.add("committed", position=position)

    def _accepted(self, request: Any, response: Any) -> Iterator[Position]:
        """Yield the offsets of a request that the coordinator accepted."""
        for asked, topic in zip(request.topics, response.topics, strict=True):
            name = self._name(asked)
            if name not in self._topics:
                continue
            for wanted, result in zip(asked.partitions, topic.partitions, strict=True):
                if _code(result) == ErrorCode.NONE:
                    yield Position(name, wanted.partition_index, wanted.committed_offset)


def _code(value: Any) -> int:
    """Return the error code of a response or of a part of it."""
    code = value.error_code
    return int(getattr(code, "value", code))
