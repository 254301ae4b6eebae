"""Values become bytes, and keys go where Kafka's own producers send them."""

import re
from collections import namedtuple
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date
from types import MappingProxyType
from typing import Any, NamedTuple
from uuid import UUID

import pytest
from aiokafka.partitioner import DefaultPartitioner

from minikafka import Record
from minikafka.cluster.client.values import OutgoingRecord, murmur2, partition_for_key, to_outgoing_records

# Input and signed result, as asserted by Kafka's own clients.
KNOWN = {
    b"21": -973932308,
    b"foobar": -790332482,
    b"a-little-bit-long-string": -985981536,
    b"a-little-bit-longer-string": -1486304829,
    b"abc": 479470107,
}


@pytest.mark.parametrize(("key", "signed"), KNOWN.items())
def test_murmur2_matches_the_java_client(key: bytes, signed: int) -> None:
    assert murmur2(key) == signed % (1 << 32)


@pytest.mark.parametrize("partitions", [1, 2, 7])
def test_keys_map_to_valid_partitions(partitions: int) -> None:
    """The partition is below the count, also where the hash has its sign bit set."""
    chosen = {partition_for_key(b"%d" % number, partitions) for number in range(200)}
    assert chosen == set(range(partitions))


def test_partitioner_matches_aiokafka() -> None:
    partitions = list(range(7))
    for key in (bytes(range(200, 200 + length)) for length in range(20)):
        assert partition_for_key(key, 7) == DefaultPartitioner()(key, partitions, partitions)


@dataclass
class Order:
    """An object with fields."""

    id: int
    day: date


class Model:
    """Like a model of pydantic, it iterates over its fields."""

    def __iter__(self) -> Any:
        return iter([("id", 1)])

    def model_dump(self, mode: str) -> dict[str, str]:
        """Return the fields."""
        return {"mode": mode}


@pytest.mark.parametrize(
    ("given", "encoded"),
    [
        (b"\xff", b"\xff"),
        (bytearray(b"ab"), b"ab"),
        (b"", b""),
        ("café", "café".encode()),
        ({"id": 1, "item": "café"}, '{"id":1,"item":"café"}'.encode()),
        (MappingProxyType({"id": 1}), b'{"id":1}'),
        ({}, b"{}"),
        (7, b"7"),
        (False, b"false"),
        (Order(1, date(2020, 1, 2)), b'{"id":1,"day":"2020-01-02"}'),
        (Model(), b'{"mode":"json"}'),
        (UUID(int=1), b"00000000-0000-0000-0000-000000000001"),
    ],
)
def test_python_object_is_serialized_identically_in_record_values_keys_and_headers(
    given: object, encoded: bytes
) -> None:
    """Each of these is one value, alone and in a list."""
    expected = [OutgoingRecord(encoded, encoded, (("h", encoded),))]
    assert to_outgoing_records("values", given, given, {"h": given}) == expected
    assert to_outgoing_records("values", [(given, given)], None, [("h", given)]) == expected


def test_iterable_of_values_is_produced_as_one_record_per_value() -> None:
    """A list inside of the list is one value, and a `Record` keeps its time and headers."""
    record = Record("t", 3, 9, 1_000, b"k", b"v", (("a", None),))
    assert to_outgoing_records("values", iter(["a", [1, 2], None, record]), None, {"b": "c"}) == [
        OutgoingRecord(None, b"a", (("b", b"c"),)),
        OutgoingRecord(None, b"[1,2]", (("b", b"c"),)),
        OutgoingRecord(None, None, (("b", b"c"),)),
        OutgoingRecord(b"k", b"v", (("a", None), ("b", b"c")), 1_000),
    ]


def test_none_value_with_a_key_is_produced_as_a_tombstone() -> None:
    """Without a key, None is a mistake."""
    assert to_outgoing_records("values", None, "k", None) == [OutgoingRecord(b"k", None)]


@pytest.mark.parametrize(
    ("values", "key", "headers", "message"),
    [
        (None, None, None, "values must be a value or a list, not None; a tombstone needs key="),
        (["a", object()], None, None, "values[1] cannot be written as JSON or text (JSON has no"),
        ({"raw": b"x"}, None, None, "values cannot be written as JSON"),
        ({"price": float("nan")}, None, None, "values cannot be written as JSON"),
        ("\ud800", None, None, "values cannot be written as JSON or text"),
        ("a", object(), None, "key cannot be written as JSON"),
        ([("k", "v")], "other", None, "values[0] has a key of its own; leave out key="),
        ([(1, 2, 3)], None, None, "values[0] must be a value, a (key, value) pair or a Record"),
        ("a", None, "h=v", "headers must be a dict such as"),
        ("a", None, ("ab", "cd"), "headers must be a dict such as"),
        ("a", None, {1: "v"}, "headers must be a dict such as"),
    ],
)
def test_unencodable_value_key_or_header_is_named_in_the_error(
    values: Any, key: Any, headers: Any, message: str
) -> None:
    with pytest.raises(TypeError, match=f"^{re.escape(message)}"):
        to_outgoing_records("values", values, key, headers)


def test_named_tuple_is_produced_as_one_record() -> None:
    """Only the fields `key` and `value` make it a pair, alone and in a list."""

    class Order(NamedTuple):
        id: int
        item: str

    class Pair(NamedTuple):
        key: str
        value: str

    for given, record in {
        Order(1, "tea"): OutgoingRecord(None, b'{"id":1,"item":"tea"}'),
        Pair("c7", "tea"): OutgoingRecord(b"c7", b"tea"),
    }.items():
        assert to_outgoing_records("values", given, None, None) == [record]
        assert to_outgoing_records("values", [given], None, None) == [record]
    wide = namedtuple("wide", "a b c")(1, 2, 3)
    assert to_outgoing_records("values", [Order(1, "tea"), tuple(Order(1, "tea")), wide], None, None) == [
        OutgoingRecord(None, b'{"id":1,"item":"tea"}'),
        OutgoingRecord(b"1", b"tea"),
        OutgoingRecord(None, b'{"a":1,"b":2,"c":3}'),
    ]


def test_iterable_dataclass_is_produced_as_one_record_per_item_unless_it_yields_its_fields() -> None:
    """An object that can be iterated is one record only if it yields its own fields."""

    @dataclass
    class Basket:
        items: list[str]

        def __iter__(self) -> Iterator[object]:
            return iter(self.items)

    class Unpacked(Basket):
        def __iter__(self) -> Iterator[object]:
            yield self.items

    class QuerySet(list[str]):
        _fields = ("item",)  # as in Django

    for given in (Basket(["a", "b"]), QuerySet("ab")):
        assert [each.value for each in to_outgoing_records("v", given, None, None)] == [b"a", b"b"]
    one = OutgoingRecord(None, b'{"items":["a"]}')
    assert to_outgoing_records("values", Unpacked(["a"]), None, None) == [one]
