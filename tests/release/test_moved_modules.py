"""Module paths of earlier releases import the current modules."""

import subprocess
import sys
from importlib import import_module
from pkgutil import iter_modules

import pytest

from minikafka.moved_modules import MOVED


@pytest.mark.parametrize(
    ("released", "present"),
    [
        *MOVED.items(),
        ("log.storage", "core.log.storage"),
        ("report.page", "harness.page"),
        ("wire.shapes", "core.wire.shapes"),
        ("wire.versions", "core.wire.versions"),
    ],
)
def test_old_import_path_resolves_to_the_moved_module(released, present):
    """An alias is the same object, so `isinstance` and patches work across both paths."""
    old, new = import_module(f"minikafka.{released}"), import_module(f"minikafka.{present}")
    # `git pull` leaves the folder of a moved package if it contains __pycache__.
    assert old is new or (hasattr(new, "__path__") and not list(iter_modules(old.__path__)))


def test_unknown_module_below_a_moved_package_is_not_found():
    """The error names the path that the program wrote."""
    with pytest.raises(ModuleNotFoundError, match=r"minikafka\.log\.nothing"):
        import_module("minikafka.log.nothing")


def test_user_simulation_imports_no_selftest_module():
    """`sim.run` with every public kind of fault imports no module of `selftest/`."""
    program = """
import sys
import minikafka.wire.versions
from minikafka import sim
async def scenario(s):
    await s.chaos(*sim.ALL_KINDS, until=10)
assert sim.run(scenario, seed=1, topics={"t": 1}).error is None
assert minikafka.wire.versions.ApiKey.FETCH == 1
assert not [name for name in sys.modules if "selftest" in name or name == "aiohttp"]
"""
    subprocess.run([sys.executable, "-c", program], check=True)
