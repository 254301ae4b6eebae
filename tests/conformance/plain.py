"""Answers as plain values that two servers can be compared by.

Takes out what may differ between two right servers (addresses, ids, the time of day, the
wording of messages) and keeps all else: error codes, offsets, defaults, null against empty.
Lists of structures become mappings by their natural key, so that a difference has a stable
path; where Kafka promises an order, the order is kept beside.

Kafka counterpart: none.
"""

import dataclasses
import datetime
import enum
import functools
import os
import re
from collections.abc import Mapping
from typing import Any
from uuid import UUID

from tests.conformance.batches import describe

__all__ = ["Names", "normalise"]

# Fetch, FindCoordinator, DescribeConfigs, DescribeTopicPartitions answer in a known order.
ORDERED_APIS = frozenset({1, 10, 32, 75})
UNORDERED_FIELDS = frozenset({"configs", "synonyms"})
SETS = frozenset({"subscribed_topic_names"})
NATURAL_KEYS = (
    "name", "topic", "topic_id", "key", "resource_name", "api_key", "partition_index", "index",
    "partition", "broker_id", "node_id", "batch_index", "group_id", "member_id", "topic_name", "replica_id",
)  # fmt: skip
# Milliseconds above this are taken for the time of day, below for a time the case chose.
NOW_MS = 1_750_000_000_000
TEXT_FIELDS = frozenset({"error_message", "batch_index_error_message", "documentation"})
ID_FIELDS = frozenset({"session_id", "producer_id", "cluster_id", "finalized_features_epoch"})
MASKED_FIELDS = TEXT_FIELDS | ID_FIELDS | {"host", "port"}
ID_OF = "id of "
# An id that a coordinator made of the client id, and that no response has given to its member yet.
MEMBER = re.compile(r"\bconformance-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
PRODUCER = re.compile(r"(?<=producer=)\d+")
NOW = re.compile(r"\b17[5-9]\d{10}\b|\b1[89]\d{11}\b")


class Names:
    """What a case calls things: its topic names and the ids they got.

    Attributes:
        prefix: what every topic name of the case begins with; shown as "~".
        ids: topic ids by id; shown as "id of" and the name.
        aliases: what the server made up, e.g. member ids, and how it is shown.
        producers: names of producer ids; others are shown as "<id>", or as they are in batches.
    """

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.ids: dict[UUID, str] = {}
        self.aliases: dict[str, str] = {}
        self.producers: dict[int, str] = {}

    def short(self, text: str) -> str:
        """Return the text with the prefix shortened."""
        for made_up, shown in self.aliases.items():
            text = text.replace(made_up, shown)
        if "-" in text:
            text = MEMBER.sub("<member>", text)
        return text.replace(self.prefix, "~")

    def topic_id(self, value: UUID) -> str:
        """Return how an id is shown."""
        return f"{ID_OF}{self.short(self.ids[value])}" if value in self.ids else "<id>"


def _keep_texts() -> bool:
    return os.environ.get("MINIKAFKA_CONFORMANCE_TEXTS") == "1"


def _masked(field: str, value: Any) -> Any:
    """Return the value, or what stands for it where two right servers may differ."""
    if field in MASKED_FIELDS:
        if field in TEXT_FIELDS and value:
            return value if _keep_texts() else "<text>"
        if field in ID_FIELDS and value not in {None, "", 0, -1}:
            return "<id>"
        if field == "host" and value:
            return "<host>"
        if field == "port" and value > 0:
            return "<port>"
    if type(value) is int and NOW_MS < value < 2**43:
        return "<now>"
    return value


def _records(data: bytes, producers: Mapping[int, str]) -> list[str]:
    lines = []
    for line in describe(data):
        masked = NOW.sub("<now>", line)
        if producers:
            masked = PRODUCER.sub(lambda found: producers.get(int(found[0]), found[0]), masked)
        # The CRC covers the time of day and the producer id.
        lines.append(masked if masked == line else masked.rpartition(" ")[0])
    return lines


def _natural_key(item: Mapping[str, Any]) -> str:
    for name in NATURAL_KEYS:
        if name in item:
            # A topic has one key, asked by name or by id, so that versions compare.
            return str(item[name]).removeprefix(ID_OF)
    return "?"


@functools.cache
def _field_names(kind: type) -> tuple[str, ...] | None:
    """Return the compared fields of an entity's class, or None for another class."""
    if not dataclasses.is_dataclass(kind):
        return None
    return tuple(each.name for each in dataclasses.fields(kind) if each.name != "throttle_time")


@functools.cache
def _code(value: enum.IntEnum) -> str:
    return f"{int(value)} {value.name.upper()}"


class _Normaliser:
    def __init__(self, api_key: int, names: Names, codes: set[str]) -> None:
        self.ordered = api_key in ORDERED_APIS
        self.names = names
        self.codes = codes

    def value(self, field: str, value: Any) -> Any:
        kind = type(value)
        if kind is int:
            if field == "producer_id" and value in self.names.producers:
                return self.names.producers[value]
            return _masked(field, value)
        if kind is str:
            return _masked(field, self.names.short(value))
        if kind is tuple:
            return self.array(field, value)
        if _field_names(kind) is not None:
            return self.structure(value)
        if isinstance(value, enum.IntEnum):
            code = _code(value)
            self.codes.add(code)
            return code
        return self.rare(field, value)

    def rare(self, field: str, value: Any) -> Any:
        if isinstance(value, UUID):
            return self.names.topic_id(value)
        if isinstance(value, datetime.timedelta):
            return round(value.total_seconds() * 1000)
        if isinstance(value, datetime.datetime):
            return _masked(field, round(value.timestamp() * 1000))
        if isinstance(value, (bytes, bytearray, memoryview)):
            data = bytes(value)
            return _records(data, self.names.producers) if field == "records" else data.hex()
        return _masked(field, value)

    def structure(self, entity: Any) -> dict[str, Any]:
        names = _field_names(type(entity)) or ()
        return {name: self.value(name, getattr(entity, name)) for name in names}

    def array(self, field: str, items: tuple[Any, ...]) -> Any:
        plain = [self.value(field, each) for each in items]
        if not plain or not isinstance(plain[0], dict):
            return sorted(plain) if field in SETS else plain
        keyed: dict[str, Any] = {}
        for item in plain:
            key = _natural_key(item)
            if key in keyed:
                key = f"{key}#{sum(each.split('#')[0] == key for each in keyed) + 1}"
            keyed[key] = item
        if self.ordered and field not in UNORDERED_FIELDS:
            keyed["(order)"] = list(keyed)
        return keyed


def normalise(api_key: int, answer: Any, names: Names, codes: set[str] | None = None) -> dict[str, Any]:
    """Return the answer of an API as plain, comparable values.

    Args:
        codes: receives all error codes and other enumerated values in the answer.
    """
    found = set() if codes is None else codes
    return _Normaliser(api_key, names, found).structure(answer)
