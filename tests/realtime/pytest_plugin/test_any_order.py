"""A test of `kafka_session` sees the same cluster alone and in any order."""

import json
from pathlib import Path

import pytest

from tests.support.ordered_suite import generate_suite
from tests.support.user_project import run_python

pytestmark = pytest.mark.client

RUNS = """
import os, sys, pytest
for number, selection in enumerate(sys.argv[1:]):
    os.environ.update(ORDER=selection, NOTES=f"{number}.jsonl")
    only = ["-k", selection] if selection.startswith("test_") else []
    assert pytest.main(["-qx", "--tb=short", "-pminikafka", "-pno:cacheprovider", *only]) == 0, selection
"""


def assert_same_in_all_orders(folder: Path, seed: int, packages: int, orders: range) -> None:
    files, names = generate_suite(seed, packages)
    for name, text in {"pytest.ini": "[pytest]\n", **files}.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    run_python("-c", RUNS, *names, *orders, folder=folder)
    runs = [
        dict(map(json.loads, (folder / f"{number}.jsonl").read_text().splitlines()))
        for number in range(len(names) + len(orders))
    ]
    alone = {name: run[name] for name, run in zip(names, runs, strict=False)}
    assert len({json.dumps(seen) for seen in alone.values()}) > len(names) / 2
    for order, run in zip(orders, runs[len(names) :], strict=True):
        assert run == alone, f"order {order}"


@pytest.mark.long
def test_each_test_sees_the_same_alone_and_in_three_orders(tmp_path: Path) -> None:
    assert_same_in_all_orders(tmp_path, seed=0, packages=1, orders=range(3))


@pytest.mark.nightly
@pytest.mark.parametrize("first", range(0, 50, 10))
def test_each_test_sees_the_same_alone_and_in_fifty_orders(tmp_path: Path, first: int) -> None:
    assert_same_in_all_orders(tmp_path, seed=1, packages=2, orders=range(first, first + 10))
