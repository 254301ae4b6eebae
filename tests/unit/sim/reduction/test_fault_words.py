"""The calls of faults, in plain words."""

from __future__ import annotations

from typing import Any

import pytest

from minikafka.sim.reduction.fault_words import fault_line
from minikafka.sim.reduction.recorded_faults import FaultCall


@pytest.mark.parametrize(
    ("place", "name", "args", "options", "words"),
    [
        ("s.broker(2)", "crash", ("power",), {}, "broker 2 loses power"),
        ("s.broker(2)", "crash", (), {}, "broker 2 is killed"),
        ('s.host("shop")', "restart", (), {}, "shop starts again"),
        ("s.broker(1)", "pause", (1.5,), {}, "broker 1 is paused for 1.5 s"),
        ("s.broker(1)", "clock_skew", (-60.0,), {}, "the clock of broker 1 is 60 s late"),
        ("s.broker(1)", "clock_skew", (0.0,), {}, "the clock of broker 1 is right again"),
        (
            "s.network",
            "partition",
            ("b1", ["b2", "b3"]),
            {},
            "the link between broker 1 and brokers 2 and 3 is cut",
        ),
        (
            "s.network",
            "partition",
            ("b1", "shop"),
            {"oneway": True},
            "data from broker 1 to shop is lost",
        ),
        ("s.network", "heal", (), {}, "all links work again"),
        ("s.network", "refuse", ("b1",), {"refuse": False}, "broker 1 accepts new connections"),
        (
            "s.broker(3).disk",
            "fail_next",
            ("append",),
            {},
            "the next append on the disk of broker 3 fails",
        ),
        (
            "s.cluster",
            "reassign",
            ("orders", 0, [1, 2]),
            {"timeout": 1},
            "orders-0 is reassigned to brokers 1 and 2",
        ),
        ("minikafka.selftest.faults.quorum", "changed_voters", (1,), {}, "changed voters"),
    ],
)
def test_call_is_told_in_words(
    place: str, name: str, args: tuple[Any, ...], options: dict[str, Any], words: str
) -> None:
    """A line has the time and the effect."""
    line = fault_line(FaultCall(12.3456, place, name, args, tuple(options.items())))
    assert line == f"   12.346 s  {words}"
