"""The templates and files of `--input`, and the records that they stand for."""

import logging
import os
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from msgspec import Struct
from msgspec.structs import replace

from minikafka.cluster.client.values import partition_for_key
from minikafka.harness.record_reader import (
    CSV_NOTE,
    InputRecord,
    describe_second_topic,
    has_csv_header,
    looks_like_unknown_dump,
    parse_records_and_values,
    partition_in_topic,
)
from minikafka.harness.template import fill_record_template
from minikafka.harness.user_files import InvalidInput, read_bytes
from minikafka.system import join_shell_command

TOPIC = r"[A-Za-z0-9._-]{1,249}"

_FILE_NAME = re.compile(
    r"(?!\w+://)[^{}\n]+\.(jsonl?|ndjson|[ct]sv|txt|log|dat|dump|xml|ya?ml|avro|gz)|(\.\.?|~)[/\\][^{}\s]+|/dev/stdin",
    re.IGNORECASE,
)

_NumberedLines = Sequence[tuple[int, str | InputRecord]]

logger = logging.getLogger(__name__)


class InputSource(Struct, frozen=True):
    """One `--input`: a template, or the records of a file.

    Args:
        topic: None for every input topic.
        lines: the values and the records of a file.
        line_numbers: where each of `lines` begins in `file`.
    """

    topic: str | None
    template: str | None = None
    lines: Sequence[str | InputRecord] = ()
    line_numbers: Sequence[int] = ()
    file: str = ""


def make_record_id(topic: str, number: int) -> str:
    """Return the id of a record. It is never the name of a partition, which programs log.

    >>> make_record_id("orders", 37), make_record_id("audit", 38)
    ('order-37', 'record-38')
    """
    prefix = topic.removesuffix("s")
    return f"{prefix if prefix and prefix != topic else 'record'}-{number}"


def split_topic_prefix(text: str, topics: Mapping[str, int], option: str) -> tuple[str | None, str]:
    """Split `[TOPIC=]REST`. With `--topic`, other text before `=` belongs to a template."""
    match = re.match(rf"({TOPIC})=(.*)", text, re.DOTALL)
    if match is None:
        return None, text
    if not topics or match[1] in topics:
        return match[1], match[2]
    if option == "--schema" or match[2].startswith(("@", '{"')):
        names = ", ".join(topics)
        raise InvalidInput(f"{option} names {match[1]}, which is not a --topic; those are: {names}")
    return None, text


def read_input_option(
    text: str,
    topics: Mapping[str, int],
    folder: str | Path = "",
    records_max: int | None = None,
    *,
    has_schema: bool = False,
    keeps_arrays: bool = False,
) -> list[InputSource]:
    """Return the template of one `--input`, or the records of its file for each topic.

    Args:
        topics: the only topics that the option may name; any topic if this is empty.
        folder: the base of a relative path.
        has_schema: the caller encodes the records, so a dump may be decoded.
        keeps_arrays: the schema describes an array, so an array in the file is one value.

    Raises:
        InvalidInput: the file cannot be read, is damaged, has no records, or lacks its `@`.
    """
    topic, rest = split_topic_prefix(text, topics, "--input")
    path = Path(folder, os.path.expanduser(rest.removeprefix("@").strip()))
    if not rest.startswith("@"):
        if os.path.isfile(path) or _FILE_NAME.fullmatch(rest.strip()):
            fixed = join_shell_command([f"{text.removesuffix(rest)}@{rest}"])
            raise InvalidInput(
                f"--input needs an @ before a file name: write --input {fixed}. "
                "If this text is meant as a value, put it into a file"
            )
        return [InputSource(topic, rest)]
    lines = parse_records_and_values(
        read_bytes(path, "--input"), str(path), "--input", has_schema=has_schema, keeps_arrays=keeps_arrays
    )
    if not lines:
        raise InvalidInput(f"--input: {path} has no records: write one value a line")
    if not has_schema:
        _refuse_decoded_records(lines, path)
    values = [line for _, line in lines[:2] if isinstance(line, str)]
    if values and (path.suffix.lower() in (".csv", ".tsv") or has_csv_header(values)):
        logger.warning("--input: %s %s", path, CSV_NOTE)
    elif values and not has_schema and looks_like_unknown_dump(values[0].encode()):
        logger.warning(
            "--input: %s looks like a dump of records in an unknown format, so each whole object becomes the value of a "
            'record without a key; to load the records, write each as {"key": ..., "value": ...}',
            path,
        )
    return [
        InputSource(name, lines=[line for _, line in own], line_numbers=[number for number, _ in own], file=str(path))
        for name, own in _group_by_topic(topic, lines[:records_max], topics, path)
    ]


def _refuse_decoded_records(lines: _NumberedLines, path: Path) -> None:
    for number, line in lines:
        if isinstance(line, InputRecord) and line.decoded:
            raise InvalidInput(
                f"--input: line {number} of {path} has a decoded {line.decoded[0][0]}, which would "
                "be stored as JSON text; consume without --decode, or encode the file again "
                "with the --schema option of `produce` or `check`"
            )


def _group_by_topic(
    topic: str | None, lines: _NumberedLines, topics: Mapping[str, int], path: Path
) -> Iterator[tuple[str | None, _NumberedLines]]:
    """Yield the lines of a file by topic. Consumed records keep their topic if it may be read."""
    records = [(number, line) for number, line in lines if isinstance(line, InputRecord)]
    named = {record.topic for _, record in records if record.topic}
    if topic is not None or not named or (topics and not named <= topics.keys()):
        first = next((record.topic for _, record in records if record.topic), "")
        for number, record in records:
            if record.topic not in ("", first):
                raise InvalidInput(describe_second_topic(f"--input: line {number} of {path}", record.topic, first))
        yield topic, lines
        return
    by_topic: dict[str, list[tuple[int, str | InputRecord]]] = {name: [] for name in sorted(named)}
    for number, line in lines:
        own = line.topic if isinstance(line, InputRecord) else ""
        if not own and len(named) > 1:
            raise InvalidInput(
                f"--input: line {number} of {path} is not a record with a topic, but the other lines are of "
                "several topics; load it from a file of its own"
            )
        by_topic[own or min(named)].append((number, line))
    yield from by_topic.items()


class RecordMaker:
    """Numbers records, and gives them their keys, headers and partitions.

    Args:
        topics: the number of partitions of each topic.
        key: the template for the keys of plain values; empty for no key.
        headers: the names and templates of their headers.
    """

    def __init__(self, topics: Mapping[str, int], key: str = "", headers: Sequence[tuple[str, str]] = ()) -> None:
        self._key = key
        self._headers = headers
        self._topics = topics
        self._counts: Counter[str] = Counter()

    def build_from_template(self, topic: str, template: str) -> InputRecord:
        """Return the next record of a template."""
        return self._build_record(topic, template, is_template=True)

    def build_from_line(self, topic: str, line: str | InputRecord) -> InputRecord:
        """Return the record of a line of a file."""
        if isinstance(line, str):
            return self._build_record(topic, line, is_template=False)
        self._counts[topic] += 1
        name = make_record_id(topic, self._counts.total())
        if partition_in_topic(line, topic) >= 0:
            partition = line.partition % self._topics[topic]
        elif line.key is not None:
            partition = partition_for_key(line.key, self._topics[topic])
        else:
            partition = self._counts[topic] % self._topics[topic]
        return replace(line, name=name, topic=topic, partition=partition)

    def _build_record(self, topic: str, text: str, *, is_template: bool) -> InputRecord:
        self._counts[topic] += 1
        number = self._counts.total()
        partitions = self._topics[topic]
        name = make_record_id(topic, number)

        def fill_template(template: str) -> bytes:
            return fill_record_template(template.encode(errors="surrogateescape"), number, name)

        key = fill_template(self._key) or None
        partition = self._counts[topic] % partitions
        if key is not None and "{id}" not in self._key:
            partition = partition_for_key(key, partitions)
        headers = tuple((header, fill_template(value)) for header, value in self._headers)
        value = fill_template(text) if is_template else text.encode()
        return InputRecord(name, topic, partition, key, value, headers)
