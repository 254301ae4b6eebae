"""Puts the histories of the matching records together, in steps between which the brokers can run."""

from collections.abc import Sequence
from datetime import UTC, datetime, tzinfo
from typing import NamedTuple

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.findings.sentences import write_template
from minikafka.cluster.tracing.group_steps import GroupSteps
from minikafka.cluster.tracing.search import Match, Progress, Search
from minikafka.cluster.tracing.wanted import Containing, Equal
from minikafka.cluster.tracing.write_steps import Step, duplicate_steps, state_of, write_steps
from minikafka.cluster.views.fetched_records import delivered_records
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.steps import Steps
from minikafka.core.base.story import clip_text, format_timestamped_lines
from minikafka.core.base.words import escape_control_characters, format_count
from minikafka.core.metadata.names import is_internal_topic
lazy from minikafka.cluster.tracing.schemas import Schemas

_SCHEMAS_TOPIC = "_schemas"
_GAPS_MAX = 10
_SHOWN_CHARACTERS_MAX = 60
_TIME_WIDTH = len("12:00:03.120")


class Trace(NamedTuple):
    """The text of a trace, and the number of all matches."""

    text: str
    matches: int


def trace_text(
    brokers: Brokers, text: str | bytes, topic: str | None, progress: Progress | None = None
) -> Steps[Trace]:
    """Return the histories of the records that contain a text."""
    wanted, image = Containing(text), brokers.view.image()
    search = Search(brokers, wanted, None, progress or Progress())
    if topic is None:
        topics = sorted(name for name in image.topics if not is_internal_topic(name) and name != _SCHEMAS_TOPIC)
    else:
        brokers.view.partitions(topic)  # raises the usual error
        topics = [topic]
    if _SCHEMAS_TOPIC in image.topics:
        search.schemas = yield from _read_schemas(search)
    yield from search.run(topics)
    if search.schemas is not None and search.schemas.failed:
        count = "1 key or value" if search.schemas.failed == 1 else f"{search.schemas.failed:,} keys or values"
        search.gaps.insert(0, f"the JSON of {count} with a schema: {search.schemas.error}")
    histories = yield from _histories(search, search.matches)
    lines = [
        line for match, own in zip(search.matches, histories, strict=True) for line in (_heading(match), *_format(own))
    ]
    scope = f"{format_count(search.records, 'record')} of {topic or format_count(len(topics), 'topic')}"
    if not search.count:
        searched = " that could be searched" * bool(search.gaps)
        lines.append(f"No record{searched} contains {_preview(wanted.data)}. Searched the keys and values of {scope}.")
    elif others := search.count - len(search.matches):
        more = f"{others:,} more {'record contains' if others == 1 else 'records contain'} it"
        lines.append(f"… and {more}, perhaps also copies of those above. To see fewer, give a longer text or a topic.")
    lines += [f"Not searched: {gap}." for gap in search.gaps[:_GAPS_MAX]]
    if others := len(search.gaps[_GAPS_MAX:]):
        lines.append(f"Not searched: {others:,} more of such parts.")
    return Trace("\n".join(map(escape_control_characters, lines)), search.count)


def trace_offset(brokers: Brokers, partition: TopicPartition, offset: Offset, zone: tzinfo | None) -> Steps[str]:
    """Return the history of the record at an offset, without a heading.

    Args:
        zone: the time zone of its times; None for that of this process.

    Raises:
        KafkaError: LEADER_NOT_AVAILABLE; OFFSET_OUT_OF_RANGE if the log has no such record.
    """
    log = brokers.view.leader_log(*partition)
    if log is None:
        raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{partition} has no running leader")
    is_in_log = log.log_start_offset <= offset < log.log_end_offset
    batches = log.read(offset, 1, log.log_end_offset, at_least_one=True).batches[:1] if is_in_log else []
    record = next(
        (each for batch in batches for each in delivered_records(batch, offset) if each.offset == offset), None
    )
    if record is None:
        raise KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE, f"{partition} has no record at offset {offset}")
    search = Search(brokers, Equal(record), None, Progress())
    match = search.match_of(log, batches[0], record)
    yield from search.run([partition.topic])  # for its duplicates
    match = next((each for each in search.matches if each.place == match.place), match)
    (steps,) = yield from _histories(search, [match])
    if match not in search.matches:
        steps.append(Step(t"one of {search.count:record} with this key and value"))
    return "\n".join(map(escape_control_characters, _format(steps, indent=0, zone=zone)))


def _read_schemas(search: Search) -> Steps[Schemas | None]:
    (log,) = search.brokers.logs.of_partitions(_SCHEMAS_TOPIC, [0])
    if log is None:
        search.gaps.append(f"the JSON of records with a schema, because {_SCHEMAS_TOPIC}-0 has no running leader")
        return None
    schemas = Schemas()
    yield from schemas.read(log)
    return schemas


def _histories(search: Search, shown: Sequence[Match]) -> Steps[list[list[Step]]]:
    brokers, groups = search.brokers, GroupSteps(search.brokers)
    states = {each.place: state_of(brokers, each) for each in (*search.matches, *shown)}
    committed = [each for each in search.matches if states[each.place] in ("readable", "hidden", "held")]
    duplicates = list(duplicate_steps(committed, search.writes))
    histories = []
    for match in shown:
        state = states[match.place]
        steps = list(write_steps(brokers.clients.writes, search.writes[match.partition.topic], match, state))
        steps += [step for own, step in duplicates if own is match]
        steps += map(Step, (yield from groups.steps(match, state)))
        histories.append(steps)
    return histories


def _format(steps: Sequence[Step], indent: int = 2, zone: tzinfo | None = None) -> list[str]:
    story = [(step.at_s, write_template(step.evidence)) for step in steps]
    return format_timestamped_lines(
        story, format_time=lambda at_s: _format_time(at_s, zone), width=indent + _TIME_WIDTH
    )


def _format_time(seconds: float, zone: tzinfo | None) -> str:
    return datetime.fromtimestamp(seconds, UTC).astimezone(zone).time().isoformat("milliseconds")


def _heading(match: Match) -> str:
    record, (key, value) = match.record, match.decoded
    parts = [] if record.key is None else [f"key {_preview(key.encode() or record.key)}"]
    parts.append("a tombstone" if record.value is None else f"value {_preview(value.encode() or record.value)}")
    return f"{match.partition} offset {record.offset}, {', '.join(parts)}"


def _preview(data: bytes) -> str:
    """Return the beginning of a key or a value, with an escape for each byte that is no text."""
    text = data[: 4 * _SHOWN_CHARACTERS_MAX + 4].decode(errors="backslashreplace")
    return clip_text(escape_control_characters(text).replace("\t", r"\t"), _SHOWN_CHARACTERS_MAX) or "(empty)"
