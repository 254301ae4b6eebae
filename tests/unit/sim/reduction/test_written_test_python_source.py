"""Values and calls as source code that a formatter leaves alone."""

import ast

import pytest

from minikafka.sim.reduction.written_test import SourceCall, SourceName, format_source
from tests.trials.profiles import TransactionPlan

LONG = {f"some.config.of.a.broker.{number}": number for number in range(4)}


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ('it\'s "so"', r'"it\'s \"so\""'.replace(r"\'", "'")),
        ((1.5,), "(1.5,)"),
        ([None, True, b"x"], "[None, True, b'x']"),
        ({"orders": 1}, '{"orders": 1}'),
        (SourceName("s.calm"), "s.calm"),
        (SourceCall("f", (1,), {"x": ()}), "f(1, x=())"),
        (TransactionPlan(1, 0, 0, 2), "TransactionPlan(writers=1, own_writers=0, "),
    ],
)
def test_short_value_is_formatted_on_one_line(value: object, text: str) -> None:
    """A dataclass has only the arguments that differ from their defaults."""
    (line,) = format_source(value)
    assert line.startswith(text)


def test_long_call_is_wrapped_as_a_formatter_does() -> None:
    """Arguments share a line if they fit; a long dict has a line for each item."""
    lines = format_source(SourceCall("s.at", (1.25, SourceName("s.network.set_link"), "b" * 51)), depth=1)
    assert [len(line) - len(line.lstrip()) for line in lines] == [4, 8, 4]
    lines = format_source(SourceCall("sim.test", (), {"config": LONG}), prefix="@")
    assert lines[:3] == ["@sim.test(", "    config={", '        "some.config.of.a.broker.0": 0,']
    assert lines[-2:] == ["    },", ")"]
    parsed = ast.parse("\n".join(lines)[1:]).body[0]
    assert isinstance(parsed, ast.Expr)
    assert isinstance(parsed.value, ast.Call)
    assert ast.literal_eval(parsed.value.keywords[0].value) == LONG
