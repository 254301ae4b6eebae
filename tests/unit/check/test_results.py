"""What counts as a result, and its text."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from minikafka.check.application_run import Position
from minikafka.check.results import LOGS, AppResult, LogResults, ResultDecoder


async def test_errors_are_no_results() -> None:
    """Nor are their details. An error word of the input marks no error."""
    log = LogResults(LOGS["stdout"], [b"level FATAL"])
    for line in ("Traceback:", "  save(order-1)", "KeyError: order-1", "", "FATAL order-2"):
        log.add(line)
    assert ([each.value for each in await log.read()], log.errors) == (["FATAL order-2"], 2)


@pytest.mark.parametrize(
    ("topic", "headers", "is_dead"),
    [
        ("orders.DLT", "", True),
        ("orders-failed", "", True),
        ("out", "x-exception=a", True),
        ("deadlines", "", False),
        ("out", "level=error", False),
    ],
)
def test_dead_letters(topic: str, headers: str, is_dead: bool) -> None:
    """The name of the topic or of a header marks them."""
    assert AppResult(Position(topic, 0, 0), None, "", headers).is_dead_letter == is_dead


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("café".encode(), "café"),
        ({"id": "order-5"}, '{"id": "order-5"}'),
        (None, "null"),
        ((300).to_bytes(8, "big"), "300"),
        (b"\n\x07order-1\x10\x05", '{"1": "order-1", "2": 5}'),
    ],
)
async def test_value_becomes_text(value: object, text: str) -> None:
    """Also an object, a binary number and a Protobuf message."""
    record = SimpleNamespace(key=b"k", value=value, headers=[("h", b"1")])
    result = await ResultDecoder().result(Position("out", 0, 0), record)
    assert (result.key, result.value, result.headers) == ("k", text, "h=1")
