"""Runs a test made by `minikafka.sim.test` with the `--sim-*` options."""

from functools import partial
from typing import Any

import pytest

from minikafka.pytest_plugin.options import option_value


def run_simulated_test(item: pytest.Function, simulation: Any) -> None:
    """Run the seeds that the options select, and fail the test if one of them fails."""
    option = partial(option_value, item.config)
    if option("--sim-in-process"):
        simulation.assert_seed_passes_in_process(
            seed=option("--sim-seed"), test_id=item.nodeid, timeline_lines=option("--sim-timeline") or 0
        )
        return
    problem = None
    shrinks = option("--sim-shrink") or option("--sim-write")
    try:
        simulation.assert_seeds_pass(
            seed=option("--sim-seed"),
            seeds=option("--sim-seeds"),
            jobs=option("--sim-jobs"),
            test_id=item.nodeid,
            timeline_lines=option("--sim-timeline") or 0,
            shrink_s=option("--sim-shrink-seconds") if shrinks else None,
            write_to=option("--sim-write"),
            picture_file=option("--sim-picture"),
        )
    except AssertionError as error:
        problem = str(error)
    if problem is not None:
        # The message has the details; a traceback of the runner would hide it.
        pytest.fail(problem, pytrace=False)
