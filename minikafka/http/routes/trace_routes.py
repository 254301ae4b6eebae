"""The routes that tell what has happened to a record."""

import re
from datetime import timedelta, timezone
from typing import Annotated, Any

from msgspec import Meta

from minikafka.http.struct_parts import Count, Fields, Name, openapi_description
lazy from minikafka.broker.net.http.errors import bad_request
lazy from minikafka.cluster.internals import brokers_of
lazy from minikafka.cluster.runtime.long_work import run_in_turns
lazy from minikafka.cluster.tracing.search import Progress
lazy from minikafka.cluster.tracing.trace_text import trace_offset, trace_text
lazy from minikafka.core.base.ids import TopicPartition
lazy from minikafka.http.route import ApiRequest


class TraceQuery(Fields):
    """Selects the records of a trace."""

    text: Annotated[str, Meta(min_length=1), openapi_description("A part of the key or the value.")]
    hex: Annotated[bool, openapi_description("If true, `text` has bytes in hexadecimal.")] = False
    topic: Annotated[Name | None, openapi_description("The default is all topics but the internal ones.")] = None


class TraceBody(Fields):
    """The histories of the matching records."""

    text: Annotated[str, openapi_description("What `trace` returns. Its wording is for people.")]
    matches: Annotated[Count, openapi_description("Number of matching records, including those that are not shown.")]


class TraceProgressBody(Fields):
    """How far a trace with the same query has got. Both numbers are 0 if none is running."""

    searched: Annotated[Count, openapi_description("Number of offsets that it has read.")]
    total: Annotated[Count, openapi_description("Number of offsets that it is going to read.")]


class HistoryQuery(Fields):
    """Selects one record."""

    offset: Annotated[Count, openapi_description("Offset of the record.")]
    utc_offset_minutes: Annotated[
        Annotated[int, Meta(ge=-1439, le=1439)] | None,
        openapi_description("The time zone of the text, in minutes east of UTC. The default is that of the cluster."),
    ] = None


class HistoryBody(Fields):
    """The history of one record."""

    text: Annotated[str, openapi_description("Its lines in a trace. Their wording is for people.")]


async def get_trace(call: ApiRequest) -> TraceBody:
    """Return the history of each record that contains a text."""
    query = text, topic = _parse_query(call)
    progress = call.server.traces[query] = Progress()
    try:
        trace = await run_in_turns(trace_text(brokers_of(call.cluster), text, topic, progress))
    finally:
        call.server.traces.pop(query, None)
    return TraceBody(trace.text, trace.matches)


async def get_trace_progress(call: ApiRequest) -> TraceProgressBody:
    """Return how far a running trace has got."""
    progress = call.server.traces.get(_parse_query(call))
    return TraceProgressBody(0, 0) if progress is None else TraceProgressBody(progress.searched, progress.total)


def _parse_query(call: ApiRequest) -> tuple[bytes, str | None]:
    text, topic = call.given["text"], call.given["topic"]
    if call.given["hex"] and not re.fullmatch("(?:[0-9a-fA-F]{2})+", text):
        raise bad_request("with hex=true, text must have two hexadecimal digits for each byte, as in 00ff")
    return bytes.fromhex(text) if call.given["hex"] else text.encode(), topic


async def get_record_history(call: ApiRequest) -> dict[str, Any]:
    """Return the history of the record at an offset."""
    partition = TopicPartition(call.given["topic"], call.given["partition"])
    minutes = call.given["utc_offset_minutes"]
    zone = None if minutes is None else timezone(timedelta(minutes=minutes))
    return {"text": await run_in_turns(trace_offset(brokers_of(call.cluster), partition, call.given["offset"], zone))}
