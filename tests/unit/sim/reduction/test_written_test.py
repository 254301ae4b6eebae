"""The text of a written test."""

import ast

from minikafka.faults import Crash
from minikafka.sim.reduction.recorded_faults import FaultFunctionCall, RecordedFaultRun, TimedFault
from minikafka.sim.reduction.written_test import GeneratedTest

FAULTS = (
    RecordedFaultRun("kill", (TimedFault(2.0, Crash(1, "power")),)),
    RecordedFaultRun("own", (TimedFault(1.0, FaultFunctionCall("shop.faults", "deploy", 7)),)),
)


def test_generated_test_imports_the_scenario_and_schedules_its_faults() -> None:
    """The calls are ordered by time, and the imports by name."""
    test = GeneratedTest(
        5,
        {"brokers": 1, "random_faults": False},
        FAULTS,
        scenario=("shop.test_orders", "test_sale"),
        why='AssertionError: "lost"',
    )
    assert (
        test.render_source(time_limit_s=9)
        == '''\
"""Seed 5 fails: AssertionError: 'lost'"""

from random import Random

from minikafka import faults, sim
from shop.faults import deploy
from shop.test_orders import test_sale as original


@sim.test(seeds=[5], brokers=1, random_faults=False, time_limit=9)
async def test_seed_5(s: sim.Simulation) -> None:
    s.at(1.0, deploy, s, Random(7))
    s.at(2.0, faults.Crash(1, mode="power"))
    await original.simulation.scenario(s)
'''
    )


def test_long_failure_message_is_wrapped_and_truncated() -> None:
    """The docstring has at most four lines for the failure, and further paragraphs."""
    source = GeneratedTest(1, {}, (), ("m", "f"), why="word " * 200 + "\n\nMore.").render_source()
    lines = source.splitlines()
    assert lines[0].startswith('"""Seed 1 fails: word')
    assert lines[4:7] == ["", "More.", '"""']
    assert max(map(len, lines)) <= 88


def test_generated_source_is_valid_for_any_failure_text() -> None:
    """A failure may quote the bytes of a record, and a config may have any character."""
    for width in range(70, 90):
        text = "x" * width + '\x00 """ \\N \udc80 \r \x1b[2J \\'
        test = GeneratedTest(1, {"config": {"a": text}}, (), scenario=("m", "f"), why=text)
        tree = ast.parse(test.render_source().encode())
        assert "\\x00" in (ast.get_docstring(tree) or "").replace("\n", "")
        assert text in [node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)]
