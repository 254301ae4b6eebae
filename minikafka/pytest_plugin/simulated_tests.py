"""Runs a test made by `minikafka.sim.test` with the `--sim-*` options, and reports the doubts of simulations."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from minikafka.cluster.waits.doubts import is_tolerated
from minikafka.pytest_plugin.options import option_value
from minikafka.pytest_plugin.summary_notes import Note, add_note
from minikafka.sim.doubts import take_doubts

_HEADING = "Simulations with a doubt"
_ADVICE = "These tests may have passed wrongly. If a task is meant to die, await it and catch its exception."
_LOSSES_HEADING = "Simulations that lost acknowledged records"
_LOSSES_ADVICE = "If a loss is intended, replace no_acked_lost with an assert on s.lost_records(topic)."


def note_doubtful_simulations(report: pytest.TestReport) -> None:
    """Add a note for each doubt of a simulation since the previous report."""
    for doubt in take_doubts():
        is_about_losses = "no_acked_lost passed" in doubt
        heading, advice = (_LOSSES_HEADING, _LOSSES_ADVICE) if is_about_losses else (_HEADING, _ADVICE)
        add_note(report, Note(heading, doubt, advice, is_tolerated(doubt)))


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
