"""A run that a Dask worker performs in a process of its own."""

import asyncio
import os
from functools import partial

import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.process.worker_run import perform_run_on_worker

pytestmark = pytest.mark.realtime


@pytest.mark.long
def test_task_that_dask_repeats_gets_a_new_run_id() -> None:
    return_run_id = partial(asyncio.sleep, 0)
    first, second = (perform_run_on_worker(return_run_id, "70001") for _ in range(2))
    assert first != second
    assert first.startswith("70001")
    assert first.isdecimal()


def test_error_has_the_exit_code_and_output_of_a_run_that_crashed() -> None:
    outcome = perform_run_on_worker(os.chdir, "70001")
    assert isinstance(outcome, CheckImpossible)
    assert str(outcome) == "a run on a Dask worker ended early, exit code 1"
    assert "FileNotFoundError" in outcome.output[-1]
