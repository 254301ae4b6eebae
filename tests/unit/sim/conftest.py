"""Check that a test of an invariant fails without it, and clean up after crashed clients."""

import gc
import inspect
import logging
import sys
from collections.abc import Callable, Generator, Iterator
from logging.handlers import BufferingHandler

import pytest

import minikafka.sim.simulation  # noqa: F401 - registers the rules in the order that users get
from tests.support.rules_off import rule_off, rules_shown


@pytest.fixture(scope="module")
def buried() -> Iterator[None]:
    """Collect crashed clients without their warnings; once per module, because it is slow."""
    gc.disable()
    logged = BufferingHandler(sys.maxsize)
    logging.getLogger().addHandler(logged)
    yield
    logging.getLogger().removeHandler(logged)
    hook, sys.unraisablehook = sys.unraisablehook, lambda _: None
    # pytest still has the log of the last test, whose exceptions refer to connections.
    for record in logged.buffer:
        record.msg, record.args, record.exc_info = record.getMessage(), None, None
    gc.collect()
    sys.unraisablehook = hook
    gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Run it once more without each rule that it shows."""
    result = yield
    names = inspect.signature(pyfuncitem.obj).parameters
    arguments = {name: pyfuncitem.funcargs[name] for name in names if name in pyfuncitem.funcargs}
    if not arguments.get("broken", True):
        return result  # the case beside the others in which nothing is wrong
    for rule in rules_shown(pyfuncitem.originalname):
        with rule_off(rule):
            if not _fails(lambda: pyfuncitem.obj(**arguments)):
                pytest.fail(f"it passes without {rule}, too")
    return result


def _fails(test: Callable[[], None]) -> bool:
    try:
        test()
    except Exception:  # noqa: BLE001 - whichever way
        return True
    return False
