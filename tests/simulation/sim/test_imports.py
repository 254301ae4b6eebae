"""A user's simulation loads only what it needs."""

import subprocess
import sys

import pytest


@pytest.mark.long
def test_simulation_with_every_kind_of_fault_imports_neither_the_trials_nor_aiohttp():
    program = """
import sys
from minikafka import sim
async def scenario(s):
    await s.chaos(*sim.ALL_KINDS, until=10)
assert sim.run(scenario, seed=1, topics={"t": 1}).error is None
assert not [name for name in sys.modules if name.partition(".")[0] in ("tests", "aiohttp")]
"""
    subprocess.run([sys.executable, "-c", program], check=True)
