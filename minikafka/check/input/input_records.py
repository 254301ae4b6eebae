"""The input records of a checked application, from templates and files, and their ids."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import cycle, islice

from msgspec import Struct

from minikafka.check.check_impossible import CheckImpossible, reraise_invalid_input_as_check_impossible
from minikafka.check.check_options import PARTITIONS, RECORDS, RECORDS_MAX, CheckOptions
from minikafka.harness.input_sources import InputSource, RecordMaker, make_record_id, read_input_option
from minikafka.harness.record_reader import InputRecord
from minikafka.harness.registry_client import InputSchema
from minikafka.harness.template import record_uuid

SPARE_RECORDS = 60  # 50 to fill a waiting batch, and 10 to follow the copies in a simulation
TEMPLATE = '{"id": "{id}", "number": {n}}'

_UUID = re.compile(r"[\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12}", re.IGNORECASE)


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

    @property
    def partitions(self) -> list[tuple[str, int]]:
        """The input partitions, as (topic, partition)."""
        return [(name, index) for name, count in self.topics.items() for index in range(count)]


def find_record_ids(topics: Iterable[str], text: str) -> tuple[str, ...]:
    """Return the input records that a text mentions by id or by UUID, ignoring case."""
    pattern, prefixes = _record_id_regex_and_prefixes(tuple(topics))
    by_id = (f"{prefixes[word.lower()]}-{number}" for word, number in pattern.findall(text))
    uuids = (uuid.replace("-", "").lower() for uuid in _UUID.findall(text))
    by_uuid = (_record_ids_by_uuid(prefix).get(uuid) for uuid in uuids for prefix in prefixes.values())
    return tuple(dict.fromkeys([*by_id, *filter(None, by_uuid)]))


@lru_cache(maxsize=128)
def _record_ids_by_uuid(prefix: str) -> dict[str, str]:
    names = (f"{prefix}-{number}" for number in range(1, RECORDS_MAX + SPARE_RECORDS + 1))
    return {record_uuid(name).hex: name for name in names}


@lru_cache(maxsize=16)
def _record_id_regex_and_prefixes(topics: tuple[str, ...]) -> tuple[re.Pattern[str], dict[str, str]]:
    words = [make_record_id(topic, 0).removesuffix("-0") for topic in topics] or ["record"]
    pattern = rf"(?<![\w-])({'|'.join(map(re.escape, words))})-(\d+)(?!\w)"
    return re.compile(pattern, re.ASCII | re.IGNORECASE), {word.lower(): word for word in words}


@reraise_invalid_input_as_check_impossible()
def load_input_sources(options: CheckOptions, array_inputs: Collection[str] = ()) -> list[InputSource]:
    """Return the templates and files of `--input`.

    Args:
        array_inputs: the values of `--input` whose schema describes an array.

    Raises:
        CheckImpossible: a file cannot be read, or has no records.
    """
    sources = []
    for text in options.input:
        parts = read_input_option(
            text,
            options.topics,
            options.folder,
            options.records,
            has_schema=bool(options.schema),
            keeps_arrays=text in array_inputs,
        )
        if options.records is None and sum(len(part.lines) for part in parts) > RECORDS_MAX:
            raise CheckImpossible(f"--input: {text} has more than {RECORDS_MAX:,} records: add --records 1000")
        sources += parts
    return sources


def build_input_records(options: CheckOptions, sources: Sequence[InputSource], topics: Mapping[str, int]) -> CheckInput:
    """Return the input records, before a schema encodes them.

    Args:
        topics: the topics that the application reads, besides those of the sources.
    """
    topics = {**{source.topic: PARTITIONS for source in sources if source.topic}, **topics}
    own = {source.topic for source in sources}
    others = [name for name in topics if name not in own] or list(topics)
    maker = RecordMaker(topics, "{id}" if options.key is None else options.key, options.name_value_pairs("header"))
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
    by_progress = [(n / len(file), entry) for file in files for n, entry in enumerate(file)]
    records = [maker.build_from_line(*entry) for _, entry in sorted(by_progress, key=lambda pair: pair[0])]
    count = options.records or RECORDS
    generated = [maker.build_from_template(*entry) for entry in islice(cycle(templates), count + SPARE_RECORDS)]
    return CheckInput(topics, records + generated[:count], generated[count:])
