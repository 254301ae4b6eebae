"""Valid values of requests, and the errors for invalid ones."""

from typing import Any

import pytest

from minikafka.broker.net.http.errors import HttpError
from minikafka.http.fields import parse_url_parameter, validate_value
from minikafka.http.routes.route_table import ROUTES
from minikafka.http.struct_parts import Blob, Count, Fields, Name
from minikafka.http.structs import AdvanceBody, NewRecordsBody, NewTopicBody

FETCH = next(each.parameters for each in ROUTES if each.name == "fetch")

CutBody = next(route.body for route in ROUTES if route.name == "partition_network")


class Circle(Fields, tag="circle"):
    """One of two types that a field `type` selects."""

    size: int


class Word(Fields, tag="word"):
    """The other type."""

    size: str


def refusal(value: object, kind: Any) -> str:
    """Return the message for an invalid value, which is one short line of ASCII."""
    with pytest.raises(HttpError) as caught:
        validate_value(value, kind, "it")
    message = caught.value.message
    assert caught.value.status == 400
    assert message.isprintable()
    assert message.isascii()
    assert len(message) < 300
    return message


@pytest.mark.parametrize(
    ("value", "read"), [(None, None), (b"\xff", b"\xff"), ("é", "é".encode()), ({"base64": "/w=="}, b"\xff")]
)
def test_bytes_field_accepts_binary_text_or_base64(value: object, read: object) -> None:
    """A string is UTF-8, and not Base64 as in msgspec."""
    assert validate_value(value, Blob | None, "it") == read


@pytest.mark.parametrize("value", [1, {"base64": "!"}, {"base64": "é"}, {"base64": "", "a": 1}, {"base64": None}])
def test_invalid_bytes_field_is_rejected_with_a_list_of_the_accepted_forms(value: object) -> None:
    """The error names the forms."""
    assert 'it must be a string, null or {"base64": "..."}, not' in refusal(value, Blob | None)


@pytest.mark.parametrize(("given", "acks"), [(1, 1), ("-1", -1), ("0", 0), (" ALL", -1)])
def test_acks_field_accepts_a_number_or_a_string(given: object, acks: int) -> None:
    """Missing fields have their defaults."""
    body = validate_value({"records": [{"value": None}], "acks": given}, NewRecordsBody, "it")
    assert (body.acks, body.timeout_ms, body.records[0].headers) == (acks, 30_000, [])


@pytest.mark.parametrize(
    ("kind", "value", "message"),
    [
        (NewTopicBody, [], "it must be object, not []"),
        (NewTopicBody, {}, "it: object missing required field name; known are: name, "),
        (NewTopicBody, {"name": "a", "size": 1}, "unknown field size; known are: name, part"),
        (NewTopicBody, {"name": "a", "é\n" * 999: 1}, "unknown field \\xe9\\n"),
        (NewTopicBody, {"name": "a", "x - at `$.name`": 1}, "it: object contains unknown"),
        (NewTopicBody, {"name": "a", 2: 1}, "it has a name that must be str, not 2"),
        (NewTopicBody, {"name": ""}, "it.name must be str of length >= 1, not ''"),
        (NewTopicBody, {"name": b"a"}, "it.name must be str, not b'a'"),
        (NewTopicBody, {"name": "x" * 10**6}, "it.name must be str of length <= 1000, not 'x"),
        (NewTopicBody, {"name": "a", "partitions": 0}, "it.partitions must be int >= 1, not 0"),
        (NewTopicBody, {"name": "a", "partitions": True}, "must be int, not True"),
        (NewTopicBody, {"name": "a", "partitions": 1.0}, "must be int, not 1.0"),
        (NewTopicBody, {"name": "a", "partitions": "1"}, "must be int, not '1'"),
        (NewTopicBody, {"name": "a", "config": {"a.b": []}}, "it.config.a.b must be bool |"),
        (NewTopicBody, {"name": "a", "config": {1: 1}}, "it.config has a name that must be"),
        (CutBody, {"a": [], "b": [1]}, "it.a must be array of length >= 1, not []"),
        (CutBody, {"a": [1], "b": [2, 2**70]}, "it.b[1] must be int <= 2147483647"),
        (AdvanceBody, {"days": float("nan")}, "it.days must be float >= 0.0, not nan"),
        (
            NewRecordsBody,
            {"records": [{"value": None}, {"value": None, "headers": [{}]}]},
            "it.records[1].headers[0]: ",
        ),
        (NewRecordsBody, {"records": [{"value": None}], "acks": 2}, "acks must be one of -1, 0, 1, all"),
        (NewRecordsBody, {"records": [{"value": None}], "acks": True}, "it.acks must be int | str"),
        (FETCH["isolation"].type, "x", "known are: read_committed, read_uncommitted"),
        (Circle | Word, {"type": "word", "size": 1}, "it.size must be str, not 1"),
        (Circle | Word, {"type": "x"}, "'x'; known are: circle, word"),
        (Circle | Word, {"size": 1}, "required field type; known are: circle, word"),
    ],
    ids=lambda each: each[:40] if isinstance(each, str) else "",
)
def test_error_names_the_field_the_problem_and_the_fix(kind: Any, value: object, message: str) -> None:
    """The path has the indexes of lists and the keys of mappings."""
    assert message in refusal(value, kind)


@pytest.mark.parametrize(
    ("kind", "text", "read"),
    [
        (Count | None, "007", 7),
        (bool, "true", True),
        (bool, "FALSE", False),
        (Name | None, "true", "true"),
        (Name | None, "1", "1"),
        (FETCH["isolation"].type, "READ_COMMITTED", "read_committed"),
    ],
)
def test_url_parameter_is_converted_to_its_declared_type(kind: Any, text: str, read: object) -> None:
    """Parameters in a URL are strings."""
    assert parse_url_parameter(text, kind, "it") == read


@pytest.mark.parametrize("text", ["", "+1", "0x1", "1_0", "١", "1e1", " 1", "9" * 20, "null", "\udcff"])
def test_numeric_url_parameter_accepts_only_decimal_digits(text: str) -> None:
    """`int` and msgspec accept more formats than the API."""
    with pytest.raises(HttpError):
        parse_url_parameter(text, Count | None, "it")
