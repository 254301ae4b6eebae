"""Writes findings in English. This is the last step, so nothing reads its result again."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from string.templatelib import Interpolation, Template
from typing import override

from minikafka.advice.wording import write_cure, write_cure_sentence
from minikafka.cluster.findings.finding import Advice, Finding
from minikafka.cluster.local_requests import HTTP_CLIENT_ID
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.base.words import (
    escape_control_characters,
    format_client,
    format_count,
    format_member,
    format_offsets,
    name_some,
)


@dataclass(frozen=True, slots=True)
class Client:
    """A client, by its client id."""

    client_id: str | None

    @override
    def __str__(self) -> str:
        return "an HTTP client" if self.client_id == HTTP_CLIENT_ID else format_client(self.client_id)


@dataclass(frozen=True, slots=True)
class Member:
    """A current or former member of a group."""

    client_id: str | None
    member_id: str

    @override
    def __str__(self) -> str:
        return format_member(self.client_id, self.member_id)


class Records:
    """Some ranges of offsets. As a string, these are the first few after merging them.

    >>> str(Records((TopicPartition("orders", 0), each) for each in (range(3, 5), range(5, 6), range(9, 10))))
    'orders-0 (offsets 3 to 5) and orders-0 (offset 9)'
    """

    def __init__(self, ranges: Iterable[tuple[TopicPartition, range]]) -> None:
        self.ranges = list(ranges)

    @override
    def __str__(self) -> str:
        merged: defaultdict[TopicPartition, NumberRanges] = defaultdict(NumberRanges)
        for partition, offsets in self.ranges:
            merged[partition].add(offsets.start, len(offsets))
        return name_some(
            [f"{key} ({format_offsets(each.start, each.stop)})" for key in sorted(merged) for each in merged[key]]
        )


def write_finding(finding: Finding) -> str:
    """Return the line of a finding: its evidence, and then the cures that apply to its program."""
    sentences = [write_template(finding.evidence), *map(_write_advice, finding.advice)]
    return escape_control_characters(". ".join(filter(None, sentences)))


def _write_advice(advice: Advice) -> str:
    if not advice.condition:
        return write_cure_sentence(advice.cure, advice.program)
    clause = write_cure(advice.cure, advice.program)
    return clause and f"{advice.condition}, {clause}"


def write_template(template: Template) -> str:
    """Return the text of a template string.

    A list gives its first few items, and a template its own text. After a number, the format is the noun that it counts.

    >>> count, topics = 1200, ["orders", "refunds"]
    >>> write_template(t"{count:record} in {topics}")
    '1,200 records in orders and refunds'
    """
    return "".join(part if isinstance(part, str) else _write_interpolation(part) for part in template)


def _write_interpolation(part: Interpolation[object]) -> str:
    if part.conversion == "r":
        return repr(part.value)
    if isinstance(part.value, int) and part.format_spec:
        return format_count(part.value, part.format_spec)
    return format(part.value, part.format_spec) if part.format_spec else _write_value(part.value)


def _write_value(value: object) -> str:
    if isinstance(value, list):
        return name_some([_write_value(each) for each in value])
    return write_template(value) if isinstance(value, Template) else str(value)
