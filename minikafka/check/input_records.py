"""The input records of a checked application, from templates and files, and their ids."""

from __future__ import annotations

import base64
import binascii
import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import cycle, islice
from typing import Any

from msgspec import Struct

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import PARTITIONS, RECORDS_MAX, TOPIC, CheckOptions
from minikafka.check.user_files import read_text
from minikafka.cluster.client.values import partition_for_key
from minikafka.harness.template import from_template

RECORDS = 50
"""The number of records from templates, if the user gives none."""
SPARE_RECORDS = 60
TEMPLATE = '{"id": "{id}", "number": {n}}'

_CONSUMED = {"topic", "partition", "offset", "key", "value"}
"""Fields by which a line of `minikafka consume --format json` is recognized."""


class InputRecord(Struct, frozen=True):
    """One record that the check feeds to the application.

    Args:
        name: its id, for example `order-37`. A record from a template can contain it.
        timestamp_ms: -1 for the time at which the record is written.
    """

    name: str
    topic: str
    partition: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_ms: int = -1


class InputSchema(Struct, frozen=True):
    """A schema that each run registers, with the id by which input records refer to it.

    Args:
        body: the request that registers it.
    """

    id: int
    subject: str
    body: dict[str, Any]


class CheckInput(Struct, frozen=True):
    """The input of each run.

    Args:
        topics: the input topics, as {name: number of partitions}.
        spare: more records of the same kind, whose results do not count.
    """

    topics: dict[str, int] = {}
    records: list[InputRecord] = []
    spare: list[InputRecord] = []
    schemas: list[InputSchema] = []


class InputSource(Struct, frozen=True):
    """One `--input`: a template, or the records of a file.

    Args:
        topic: None for every input topic.
        lines: the values of a file, or its lines of `minikafka consume --format json`.
    """

    topic: str | None
    template: str | None = None
    lines: Sequence[str | InputRecord] = ()


def record_name(topic: str, number: int) -> str:
    """Return the id of a record. It is never the name of a partition, which programs log.

    >>> record_name("orders", 37), record_name("audit", 38)
    ('order-37', 'record-38')
    """
    prefix = topic.removesuffix("s")
    return f"{prefix if prefix and prefix != topic else 'record'}-{number}"


def record_names(topics: Iterable[str], text: str) -> tuple[str, ...]:
    """Return the ids of records of these topics that a text contains, in any letter case."""
    pattern, prefixes = _id_pattern(tuple(topics))
    found = (f"{prefixes[word.lower()]}-{number}" for word, number in pattern.findall(text))
    return tuple(dict.fromkeys(found))


@lru_cache(maxsize=16)
def _id_pattern(topics: tuple[str, ...]) -> tuple[re.Pattern[str], dict[str, str]]:
    words = [record_name(topic, 0).removesuffix("-0") for topic in topics] or ["record"]
    pattern = rf"(?<![\w-])({'|'.join(map(re.escape, words))})-(\d+)(?!\w)"
    return re.compile(pattern, re.ASCII | re.IGNORECASE), {each.lower(): each for each in words}


def with_topic(text: str, topics: Mapping[str, int], option: str) -> tuple[str | None, str]:
    """Split `[TOPIC=]REST`. With `--topic`, other text before `=` belongs to a template."""
    found = re.match(rf"({TOPIC})=(.*)", text, re.DOTALL)
    if found is None:
        return None, text
    if not topics or found[1] in topics:
        return found[1], found[2]
    if option == "--schema" or found[2].startswith(("@", '{"')):
        names = ", ".join(topics)
        raise CheckImpossible(
            f"{option} names {found[1]}, which is no --topic; those are: {names}"
        )
    return None, text


def input_sources(options: CheckOptions) -> list[InputSource]:
    """Return the templates and files of `--input`.

    Raises:
        CheckImpossible: a file cannot be read, or has no records.
    """
    found = []
    for text in options.input:
        topic, rest = with_topic(text, options.topics, "--input")
        if not rest.startswith("@"):
            found.append(InputSource(topic, rest))
            continue
        path = options.path(rest[1:])
        values = _values(read_text(path, "--input"))
        if not values:
            raise CheckImpossible(f"--input: {path} has no records: write one value a line")
        if len(values) > RECORDS_MAX and options.records is None:
            raise CheckImpossible(
                f"--input: {path} has more than {RECORDS_MAX:,} records: add --records 1000"
            )
        lines = [_line(value, f"record {n} of {path}") for n, value in enumerate(values, 1)]
        found += _by_topic(topic, lines[: options.records], options.topics)
    return found


def _values(text: str) -> list[str]:
    """Return the lines of a file, or the elements of a JSON document that has several lines."""
    lines = [line for line in text.split("\n") if line.strip()]
    try:
        document = json.loads(text)
    except (ValueError, RecursionError):
        return lines
    if len(lines) == 1 and not (
        isinstance(document, list) and all(isinstance(each, dict) for each in document)
    ):
        return lines
    elements = document if isinstance(document, list) else [document]
    return [json.dumps(each, ensure_ascii=False) for each in elements]


def _line(text: str, where: str) -> str | InputRecord:
    """Return the record of a line that `minikafka consume --format json` printed, or the line."""
    try:
        found = json.loads(text) if '"offset"' in text else None
    except (ValueError, RecursionError):
        return text
    if not isinstance(found, dict) or not found.keys() >= _CONSUMED:
        return text
    try:
        headers = tuple((str(name), _bytes(value)) for name, value in found.get("headers", ()))
        return InputRecord(
            "",
            str(found["topic"]),
            int(found["partition"]),
            _bytes(found["key"]),
            _bytes(found["value"]),
            headers,
            int(found.get("timestamp_ms", -1)),
        )
    except (TypeError, ValueError, binascii.Error) as error:
        raise CheckImpossible(
            f"--input: {where} is not as `minikafka consume --format json` prints it: {error}"
        ) from error


def _bytes(value: object) -> bytes | None:
    if value is None:
        return None
    if isinstance(value, dict) and value.keys() == {"base64"}:
        return base64.b64decode(value["base64"], validate=True)
    return (value if isinstance(value, str) else json.dumps(value)).encode()


def _by_topic(
    topic: str | None, lines: Sequence[str | InputRecord], topics: Mapping[str, int]
) -> Iterator[InputSource]:
    """Yield the lines of a file by topic. Consumed records keep their topic if it may be read."""
    named = {line.topic for line in lines if isinstance(line, InputRecord)}
    if topic is not None or not named or (topics and not named <= topics.keys()):
        yield InputSource(topic, lines=lines)
        return
    for name in sorted(named):
        own = [
            line
            for line in lines
            if (line.topic if isinstance(line, InputRecord) else min(named)) == name
        ]
        yield InputSource(name, lines=own)


def input_of(
    options: CheckOptions, sources: Sequence[InputSource], topics: Mapping[str, int]
) -> CheckInput:
    """Return the input records, before a schema encodes them.

    Args:
        topics: the topics that the application reads, beside those of the sources.
    """
    topics = {**{each.topic: PARTITIONS for each in sources if each.topic}, **topics}
    own = {each.topic for each in sources}
    others = [name for name in topics if name not in own] or list(topics)
    maker = _Maker(options, topics)
    templates: list[tuple[str, str]] = []
    files: list[list[tuple[str, str | InputRecord]]] = []
    for source in sources or [InputSource(None, TEMPLATE)]:
        names = others if source.topic is None else [source.topic]
        if source.template is not None:
            templates += [(name, source.template) for name in names]
        elif len(names) != 1:
            raise CheckImpossible("--input @FILE needs its topic: write --input TOPIC=@FILE")
        else:
            files.append([(names[0], line) for line in source.lines])
    # The files advance together, as their topics did.
    placed = [(n / len(file), each) for file in files for n, each in enumerate(file)]
    records = [maker.of_line(*each) for _, each in sorted(placed, key=lambda pair: pair[0])]
    count = options.records or RECORDS
    made = [
        maker.of_template(*each) for each in islice(cycle(templates), count + SPARE_RECORDS)
    ]
    return CheckInput(topics, records + made[:count], made[count:])


class _Maker:
    """Numbers records, and gives them their keys, headers and partitions."""

    def __init__(self, options: CheckOptions, topics: Mapping[str, int]) -> None:
        self._key = "{id}" if options.key is None else options.key
        self._headers = options.pairs("header")
        self._topics = topics
        self._counts: Counter[str] = Counter()

    def of_template(self, topic: str, template: str) -> InputRecord:
        """Return the next record of a template."""
        return self._record(topic, template, is_template=True)

    def of_line(self, topic: str, line: str | InputRecord) -> InputRecord:
        """Return the record of a line of a file."""
        if isinstance(line, str):
            return self._record(topic, line, is_template=False)
        self._counts[topic] += 1
        name = record_name(topic, self._counts.total())
        partition = line.partition % self._topics[topic]
        return InputRecord(
            name, topic, partition, line.key, line.value, line.headers, line.timestamp_ms
        )

    def _record(self, topic: str, text: str, *, is_template: bool) -> InputRecord:
        self._counts[topic] += 1
        number, partitions = self._counts.total(), self._topics[topic]
        name = record_name(topic, number)

        def fill(template: str) -> bytes:
            return from_template(template.encode(errors="surrogateescape"), number, name)

        key = fill(self._key) or None
        partition = self._counts[topic] % partitions
        if key is not None and "{id}" not in self._key:
            partition = partition_for_key(key, partitions)
        headers = tuple((header, fill(value)) for header, value in self._headers)
        value = fill(text) if is_template else text.encode()
        return InputRecord(name, topic, partition, key, value, headers)
