"""The results of an application, and the sources that have them.

Every source gives the same `AppResult`: a record of a topic, a line, or an HTTP request, as text.
"""

import json
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from importlib import import_module
from typing import Any, Protocol

from msgspec import Struct

from minikafka.check.observation.application_run import Position
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import KafkaError
from minikafka.harness.registry_client import RegistryClient
from minikafka.schema_registry.record_decoding import split_schema_id

STDOUT = "standard output"
STDERR = "standard error"
LOGS = {"stdout": STDOUT, "stderr": STDERR}
COMMAND = "the output of --results"
RECEIVER = "the HTTP receiver"
"""The sinks that are not topics. No topic has a space in its name."""

LINES_MAX = 200_000
NO_SCHEMA = "they are binary, and name no schema in the registry of the run"

_DEAD_LETTERS = re.compile(
    r"dlq|dlt|dead.?letter|(^|[._-])(dead|errors?|failed|failures?|invalid|poison|rejected|retry)"
    r"($|[._\d-])",
    re.IGNORECASE,
)
_DEAD_LETTER_HEADER = re.compile(r"^[^=\n]*(exception|dlt|dlq|error)[^=\n]*=", re.IGNORECASE | re.MULTILINE)
_OWN_TOPICS = re.compile(r"^_|^(changelog|repartition)__|-(changelog|repartition|__leader)$")
ERROR = re.compile(r"Traceback|\b\w+(?:Error|Exception)\b|\b(?:ERROR|FATAL|CRITICAL)\b")
_ERROR_LINES = 6
"""Indented lines belong to an error for this many lines after it."""


class AppResult(Struct, frozen=True):
    """One result.

    Args:
        position: its sink, and its offset or its number there.
        key: the key of a record, or the method and the path of a request.
        headers: a line `NAME=VALUE` for each header of a record.
        undecoded: if the value is only raw bytes, `NO_SCHEMA` or the error of its schema.
    """

    position: Position
    key: str | None
    value: str
    headers: str = ""
    undecoded: str = ""

    @property
    def sink(self) -> str:
        """The topic that contains the result, or the name of a sink outside Kafka."""
        return self.position.topic

    @property
    def text(self) -> str:
        """The key, value and headers as one text, which is searched for the ids of input records."""
        return f"{self.key or ''}\n{self.value}\n{self.headers}"

    @property
    def looks_like_dead_letter(self) -> bool:
        """True if its topic or a header suggests a record that was not processed.

        A name is only a hint. It can make the check refuse a program, but never excuses a loss.
        """
        return self.position.partition >= 0 and (
            is_dead_letter_topic(self.sink) or bool(_DEAD_LETTER_HEADER.search(self.headers))
        )


class ResultSource(Protocol):
    """A reader of the results in one kind of sink."""

    async def read(self) -> Sequence[AppResult]:
        """Return all results that the source has now."""
        ...


def list_vanished_offsets(cluster: AsyncCluster) -> list[Position]:
    """Return the offsets of the acknowledged records that a cluster has lost."""
    events = (loss.event for loss in brokers_of(cluster).losses.report().losses)
    return [
        Position(event.topic, event.partition, offset)
        for event in events
        if event.topic is not None and event.partition is not None
        for offset in range(event.start_offset, event.end_offset)
    ]


def is_dead_letter_topic(topic: str) -> bool:
    """Return True if the name is a usual one for records that were not processed."""
    return _DEAD_LETTERS.search(topic) is not None


def is_internal_topic(topic: str) -> bool:
    """Return True for a topic that Kafka, Kafka Streams, Quix Streams or Faust keeps for itself."""
    return _OWN_TOPICS.search(topic) is not None


def split_into_results(text: str) -> list[str]:
    """Return the elements of a JSON array of objects, or else the lines of a text."""
    if text.lstrip().startswith(("[", "{")):
        with suppress(ValueError, RecursionError):
            document = json.loads(text)
            if isinstance(document, dict):
                return [json.dumps(document, ensure_ascii=False)]
            if all(isinstance(element, dict | list | str) for element in document):
                return [json.dumps(element, ensure_ascii=False) for element in document]
    return [line.rstrip("\r") for line in text.split("\n") if line.strip()]


class LogResults:
    """The lines that the application prints to one stream, without those of errors.

    Args:
        inputs: the text of the input records. An error word that they contain marks no error.

    Attributes:
        errors: the number of lines that report an error.
    """

    def __init__(self, sink: str, inputs: Iterable[bytes] = ()) -> None:
        self.sink = sink
        self._own = {*ERROR.findall(value.decode("latin-1")) for value in inputs}
        self._results: list[AppResult] = []
        self._count = 0
        self._error_at = -_ERROR_LINES - 1
        self.errors = 0

    def add_line(self, line: str) -> AppResult | None:
        """Add a line; return its result, or None if it is empty or belongs to an error."""
        self._count += 1
        if set(ERROR.findall(line)) - self._own:
            self._error_at = self._count
            self.errors += 1
            return None
        is_detail = line[:1].isspace() and self._count - self._error_at <= _ERROR_LINES
        if is_detail or not line.strip() or len(self._results) >= LINES_MAX:
            return None
        self._results.append(AppResult(Position(self.sink, -1, self._count), None, line))
        return self._results[-1]

    async def read(self) -> Sequence[AppResult]:
        """Return the lines so far."""
        return self._results


class ResultDecoder:
    """Turns records into results, with the schemas of the run's registry if it has one."""

    def __init__(self, registry: RegistryClient | None = None) -> None:
        self._registry = registry

    async def decode_record(self, position: Position, record: Any) -> AppResult:
        """Return the result for an object with `key`, `value` and `headers`."""
        key = None if record.key is None else (await self._decode_key_or_value("key", record))[0]
        value, undecoded = await self._decode_key_or_value("value", record)
        headers = [f"{name}={_decode_without_schema(data) or _decode_latin1(data)}" for name, data in record.headers]
        return AppResult(position, key, value, "\n".join(headers), undecoded)

    async def _decode_key_or_value(self, part: str, record: Any) -> tuple[str, str]:
        """Return the key or the value as text, and the reason if that is only its raw bytes."""
        data = getattr(record, part)
        problem = NO_SCHEMA
        if self._registry is not None and isinstance(data, bytes | bytearray | memoryview):
            encoded = split_schema_id(part, bytes(data), record.headers)
            try:
                if encoded is not None and encoded.schema != 0:
                    return await self._registry.decode_to_json(encoded), ""
            except ValueError as error:
                problem = str(error)
        text = _decode_without_schema(data)  # a binary number can look as if it began with the id of a schema
        return (_decode_latin1(data), problem) if text is None else (text, "")


def _decode_without_schema(data: object) -> str | None:
    """Return text, a binary number or a Protobuf message without a schema as text; else None."""
    if not isinstance(data, bytes | bytearray | memoryview):
        return data if isinstance(data, str) else json.dumps(data, default=str)
    data = bytes(data)
    if (text := _decode_if_printable(data)) is not None:
        return text
    if len(data) in (4, 8):  # Kafka's IntegerSerializer and LongSerializer
        return str(int.from_bytes(data, "big", signed=True))
    fields = _protobuf_fields(data)
    return json.dumps(fields, ensure_ascii=False) if fields else None


def _decode_latin1(data: Any) -> str:
    return data if isinstance(data, str) else bytes(data).decode("latin-1")


def _decode_if_printable(data: bytes) -> str | None:
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return None
    # Protobuf's first field begins with a line feed.
    is_binary = re.search(r"[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]|\A\n[^{\n ]", text)
    return None if is_binary else text


def _protobuf_fields(data: bytes, depth: int = 8) -> dict[str, Any] | None:
    """Return the fields of a Protobuf message by their numbers; None for other data."""
    try:
        message = import_module("google.protobuf.empty_pb2").Empty.FromString(data)
        fields = import_module("google.protobuf.unknown_fields").UnknownFieldSet(message)
    except Exception:  # noqa: BLE001 - the library is missing, or the data is not Protobuf
        return None
    by_number: dict[str, Any] = {}
    for field in fields:
        value = field.data
        if isinstance(value, bytes):
            inner = _decode_if_printable(value) or (depth and _protobuf_fields(value, depth - 1))
            value = inner or value.decode("latin-1")
        name = str(field.field_number)
        by_number[f"{name}.{len(by_number)}" if name in by_number else name] = (
            value if isinstance(value, int | str | dict) else None
        )
    return by_number


class TopicResults:
    """The committed records of the topics that the application writes to.

    Args:
        topics: returns their names.
    """

    def __init__(self, cluster: AsyncCluster, topics: Callable[[], Collection[str]], decoder: ResultDecoder) -> None:
        self._cluster = cluster
        self._topics = topics
        self._decoder = decoder
        self._known: dict[str, dict[Any, AppResult]] = {}

    async def read(self) -> Sequence[AppResult]:
        """Return the records; for a topic without a leader, those of the last call."""
        for topic in self._topics():
            try:
                records = self._cluster.records(topic)
            except KafkaError:
                continue
            known = self._known.get(topic, {})
            by_record = {}
            for record in records:
                position = Position(topic, record.partition, record.offset)
                by_record[record] = known.get(record) or await self._decoder.decode_record(position, record)
            self._known[topic] = by_record
        return [*by_record.values() for by_record in self._known.values()]
