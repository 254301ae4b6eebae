"""The core does not use clocks or random numbers, or depend on the order of a set."""

from pathlib import Path

import pytest

from tests.house.calls import banned_uses
from tests.house.sets import set_iterations
from tests.house.tree import ROOT, modules, parsed, plant

FOLDERS = ("minikafka/core", "minikafka/broker")
DOOR = "minikafka/core/base/seeds.py"
"""The only module that may create random generators."""


def clock_and_chance(root: Path) -> list[str]:
    """Return the banned calls in the core and in the folders that run it."""
    return [
        f"{path.relative_to(root)}:{line}: {name} is banned"
        for path in modules(root, *FOLDERS)
        if path != root / DOOR
        for line, name in banned_uses(parsed(path))
    ]


def sets_in_order(root: Path) -> list[str]:
    """Return the places in the core and its drivers that depend on the order of a set."""
    return [
        f"{path.relative_to(root)}:{line}: iterates a set; sort it, or keep a dict"
        for path in modules(root, *FOLDERS)
        for line in set_iterations(parsed(path))
    ]


def test_core_uses_no_clock_or_random_source() -> None:
    """Time and random numbers are arguments, so that a run can be repeated."""
    assert clock_and_chance(ROOT) == []


def test_core_never_depends_on_set_iteration_order() -> None:
    """The order of a set differs between processes, so no behaviour may depend on it."""
    assert sets_in_order(ROOT) == []


@pytest.mark.parametrize(
    "text",
    [
        "import time\nx = time.monotonic()",
        "import time as t\nx = t.time",
        "from time import perf_counter as clock\nx = clock()",
        "import random\nx = random.Random(1)",
        "from random import choice\nx = choice([1])",
        "import uuid\nx = uuid.uuid4()",
        "from uuid import uuid4\nx = uuid4()",
        "import datetime\nx = datetime.datetime.now()",
        "from datetime import datetime\nx = datetime.utcnow()",
        "import os\nx = os.urandom(4)",
        "from minikafka.unpatched.files import os\nx = os.urandom(4)",
        "x = id(object())",
    ],
)
def test_use_of_a_clock_or_random_source_is_reported(text: str, tmp_path: Path) -> None:
    assert len(clock_and_chance(plant(tmp_path, "minikafka/core/log/a.py", text))) == 1


@pytest.mark.parametrize(
    "text",
    [
        "import uuid\nx = uuid.UUID(int=1)",
        "def f(time): return time.now()",
        "class C:\n    id: int\ndef f(c): return c.id",
        "import datetime\nx = datetime.timedelta(1)",
        "import random\ndef f(g: random.Random): return g.random()",
    ],
)
def test_names_that_only_resemble_a_clock_or_random_source_are_allowed(text: str, tmp_path: Path) -> None:
    assert clock_and_chance(plant(tmp_path, "minikafka/core/log/a.py", text)) == []


@pytest.mark.parametrize(
    "text",
    [
        "for x in {1, 2}: pass",
        "x = [y for y in set(z)]",
        "x = list(frozenset(z))",
        "x = [*{1, 2}]",
        "for x in set(a) - set(b): pass",
        "for x in a.keys() & b.keys(): pass",
        "x = ','.join({'a', 'b'})",
        "def f(isr: frozenset[int] | None) -> None:\n    for broker in isr: pass",
        "def f():\n    seen = set()\n    return tuple(seen)",
        "class C:\n    isr: set[int]\n    def f(self):\n        for x in self.isr: pass",
        "class C:\n    def __init__(self): self.s = set()\n    def f(self): return self.s.pop()",
    ],
)
def test_iteration_over_a_set_is_reported(text: str, tmp_path: Path) -> None:
    assert len(sets_in_order(plant(tmp_path, "minikafka/core/quorum/a.py", text))) == 1


@pytest.mark.parametrize(
    "text",
    [
        "for x in sorted({1, 2}): pass",
        "x = min(y for y in {1, 2})",
        "x = {y for y in {1, 2}}",
        "x = 3 in {1, 2}",
        "x = len(set(y))",
        "s = {1}\ndef f(s: list[int]):\n    for x in s: pass",
        "def f(a: int, b: int):\n    for x in range(a - b): pass",
    ],
)
def test_order_independent_set_operations_are_allowed(text: str, tmp_path: Path) -> None:
    assert sets_in_order(plant(tmp_path, "minikafka/core/quorum/a.py", text)) == []
