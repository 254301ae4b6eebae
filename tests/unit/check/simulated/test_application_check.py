"""`sim.check_application`: the check of an application as an assertion."""

import pytest

from minikafka import sim
from minikafka.check.simulated import application_check

pytestmark = pytest.mark.realtime


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    """Run stand-ins instead of simulations."""
    monkeypatch.setattr(application_check, "TRIAL", "tests.support.check_targets")
    monkeypatch.setattr(application_check, "CLIENTS", "json")


def test_failed_check_raises_an_error_with_the_events_behind_the_bug() -> None:
    """The message has the command that shows the finding again."""
    with pytest.raises(AssertionError, match="Lost: order-1 ") as failure:
        sim.check_application("shop:main", topics={"orders": 2}, output="invoices", runs=2)
    again = "minikafka check shop:main --topic orders:2 --records 47 --output invoices --seed 1"
    assert f"Again: {again}\n" in str(failure.value)
    assert isinstance(failure.value, sim.ApplicationFailed)
    assert [each.kind for each in failure.value.findings] == ["lost"]


def test_correct_application_passes_the_check() -> None:
    """A clean application passes, and so does one with duplicates if `at_least_once` is set."""
    sim.check_application("shop:clean", runs=2)
    sim.check_application("shop:repeater", runs=2, at_least_once=True)


def test_application_that_does_nothing_is_refused() -> None:
    """A test of it would always pass."""
    with pytest.raises(ValueError, match="processed nothing without faults"):
        sim.check_application("shop:mute")
