"""What is loaded before a run."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.realtime

PROGRAM = """
import sys
from minikafka.sim.scenario import warm_up_simulator
from tests.trials.trial import run_trial
from minikafka.core.wire.schemas import request_class, response_class

def schemas():
    return [loaded.cache_info().misses for loaded in (request_class, response_class)]

warm_up_simulator()
modules, before = set(sys.modules), schemas()
report = run_trial(1, seconds=10.0, profile="transactions")
assert report.ok, report.text
assert schemas() == before, (schemas(), before)
print(*(name for name in set(sys.modules) - modules if name.startswith("minikafka")))
"""


@pytest.mark.long
def test_simulation_run_loads_no_modules_or_schemas_after_preloading() -> None:
    """Otherwise each of hundreds of child processes would load them again."""
    ran = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False)
    assert (ran.returncode, ran.stdout.split()) == (0, []), ran.stderr
