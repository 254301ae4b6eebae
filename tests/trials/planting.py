"""Runs simulations with a planted bug."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, override

from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import warm_up_simulator
from minikafka.sim.testing import SimTest
from tests.trials.mutations.all_mutations import mutated


@contextmanager
def simulator_with_bug(bug: str | None) -> Iterator[None]:
    """Give the simulations in this block a planted bug, or none for None."""
    warm_up_simulator()  # this runs a cluster, which must not have the bug
    with mutated(bug):
        yield


@dataclass(frozen=True)
class _SimTestWithBug(SimTest):
    bug: str

    @override
    def run_seed(self, *args: Any, **options: Any) -> Report:
        with simulator_with_bug(self.bug):
            return super().run_seed(*args, **options)

    @override
    def assert_seed_passes_in_process(self, **options: Any) -> None:
        with simulator_with_bug(self.bug):
            super().assert_seed_passes_in_process(**options)


def with_planted_bug(bug: str) -> Callable[[Callable[[], None]], Callable[[], None]]:
    """Plant a bug in each run of the decorated `sim.test`."""

    def decorate(test: Any) -> Any:
        original = test.simulation
        test.simulation = _SimTestWithBug(original.scenario, original.seeds, original.options, bug)
        return test

    return decorate
