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
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Raw, Struct
from msgspec.structs import replace

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import PARTITIONS, RECORDS_MAX, TOPIC, CheckOptions
from minikafka.check.user_files import read_text
from minikafka.cluster.client.values import partition_for_key
from minikafka.harness.template import from_template

RECORDS = 50
"""The number of records from templates, if the user gives none."""
SPARE_RECORDS = 60  # 50 to fill a waiting batch, and 10 to follow the copies in a simulation
TEMPLATE = '{"id": "{id}", "number": {n}}'

_PLACE = {"topic", "partition", "offset"}
"""Fields of each record in the dumps of `minikafka consume --format json`, kcat and rpk."""
_OF_RPK = {*_PLACE, "timestamp", "key", "value", "value_size", "headers"}
_NOT_WHOLE = ("value_size", "key_error", "payload_error")

# Numbers stay text: a float would change their digits.
_DECODER = json.JSONDecoder(parse_float=Raw, parse_constant=Raw)
_SPACES, _COMMA = re.compile(r"\s*"), re.compile(r"\s*,?\s*")
_LAYOUT = re.compile(r'("(?:[^"\\]|\\.)*+")|([,:])|\s+')
_DOCUMENT = re.compile(r'(?:\s*(?:```|//|/\*|#).*\n)*+\s*(?:\[\s*\{\s*"|[\[{] *\n|\[.*, *\n)')
"""The start of a file that is meant as a JSON document, also after a fence or a comment."""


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
        lines: the values of a file, or the records of a dump.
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
        values = _values(read_text(path, "--input"), path)
        if not values:
            raise CheckImpossible(f"--input: {path} has no records: write one value a line")
        if len(values) > RECORDS_MAX and options.records is None:
            raise CheckImpossible(
                f"--input: {path} has more than {RECORDS_MAX:,} records: add --records 1000"
            )
        lines = [_line(value, f"record {n} of {path}") for n, value in enumerate(values, 1)]
        found += _by_topic(topic, lines[: options.records], options.topics)
    return found


def _values(text: str, path: Path) -> list[str]:
    """Return the lines of a file, or its JSON values, if one of them has several lines."""
    lines = [line for line in text.split("\n" if "\n" in text else "\r") if line.strip()]
    found: list[str] = []
    try:
        for each in _json_values(text, _SPACES):
            found.append(each)  # noqa: PERF402 - the values before an error count
    except (ValueError, RecursionError) as error:
        if any("\n" in each for each in found) or (not found and _DOCUMENT.match(text)):
            message = f"--input: {path} is not valid JSON: {error}; repair it, or write one value a line"
            raise CheckImpossible(message) from error
        return lines
    if len(found) == 1 and found[0].startswith("["):
        found = [*_json_values(found[0][1:-1], _COMMA)]
        if len(lines) == 1 and not all(each.startswith("{") for each in found):
            return lines
    elif not any("\n" in each for each in found):
        return lines
    return [_one_line(each) for each in found]


def _json_values(text: str, between: re.Pattern[str]) -> Iterator[str]:
    """Yield the text of JSON values that follow each other."""
    end = 0
    while (gap := between.match(text, end)) and gap.end() < len(text):
        _, end = _DECODER.raw_decode(text, gap.end())
        yield text[gap.end() : end]


def _one_line(text: str) -> str:
    """Return JSON with the spaces of `json.dumps`; its numbers and strings do not change."""
    return _LAYOUT.sub(lambda found: found[1] or (f"{found[2]} " if found[2] else ""), text)


def _line(text: str, where: str) -> str | InputRecord:
    """Return the record that `minikafka consume`, kcat or rpk printed as JSON, or the line."""
    try:
        found = _DECODER.decode(text) if '"offset"' in text else None
    except (ValueError, RecursionError):
        return text
    if not isinstance(found, dict) or not found.keys() >= _PLACE:
        return text
    is_rpk = "timestamp" in found and found.keys() <= _OF_RPK  # it leaves out empty fields
    is_kcat = "payload" in found and ("tstype" in found or {"key", "broker"} <= found.keys())
    if not (is_rpk or is_kcat or {"key", "value"} <= found.keys()):
        return text
    # Go writes this escape only for bytes that are not UTF-8.
    if any(name in found for name in _NOT_WHOLE) or (
        is_rpk and re.search(r"(?<!\\)\\ufffd", text)
    ):
        raise CheckImpossible(
            f"--input: {where} lacks bytes of its key or value: dump the topic with "
            "`minikafka consume --format json`"
        )
    time = "ts" if is_kcat else "timestamp" if is_rpk else "timestamp_ms"
    try:
        return InputRecord(
            "",
            str(found["topic"]),
            int(found["partition"]),
            _bytes(found.get("key")),
            _bytes(found.get("payload" if is_kcat else "value")),
            tuple(_headers(found.get("headers") or [], is_flat=is_kcat)),
            int(found.get(time, -1)),
        )
    except (TypeError, ValueError, binascii.Error) as error:
        raise CheckImpossible(
            f"--input: {where} is not as `minikafka consume --format json` prints it: {error}"
        ) from error


def _headers(given: object, *, is_flat: bool) -> Iterator[tuple[str, bytes | None]]:
    if not isinstance(given, list):
        raise TypeError("its headers are not a list")
    for each in zip(given[::2], given[1::2], strict=True) if is_flat else given:
        match each:
            case [str() as name, value] | {"key": str() as name, "value": value}:
                yield name, _bytes(value)
            case _:
                raise TypeError(f"the header {each!r} is not a name with a value")


def _bytes(value: object) -> bytes | None:
    if value is None:
        return None
    if isinstance(value, dict) and value.keys() == {"base64"}:
        return base64.b64decode(value["base64"], validate=True)
    text = value if isinstance(value, str) else _one_line(msgspec.json.encode(value).decode())
    return text.encode()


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
        return replace(line, name=name, topic=topic, partition=partition)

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
