"""The rows of an experiment on the threads of a Dask worker."""

import subprocess
import sys
from types import SimpleNamespace

import pytest
from msgspec import json

from minikafka.bench import row_process

FIRST_ROWS = """
import sys
from concurrent.futures import ThreadPoolExecutor
from msgspec import json
from minikafka.bench import row_process

row_process.run_row = lambda experiment, is_virtual: experiment
text = json.encode(row_process.Experiment())
sys.setswitchinterval(1e-6)
with ThreadPoolExecutor(8) as threads:
    rows = list(threads.map(row_process._run_row_on_dask_worker, [text] * 8, [True] * 8))
assert len(set(rows)) == 1
"""


@pytest.mark.long
def test_threads_of_a_new_worker_can_start_their_first_rows_at_the_same_time() -> None:
    """Only msgspec before 0.23 can crash here; `make versions` runs such a version."""
    assert subprocess.call([sys.executable, "-c", FIRST_ROWS]) == 0


def test_worker_builds_no_decoder_on_its_threads(monkeypatch) -> None:
    """This is the cause of that crash, and shows with any version of msgspec."""
    text = json.encode(row_process.Experiment(title="first"))
    monkeypatch.setattr(row_process, "run_row", lambda experiment, is_virtual: experiment.title)
    monkeypatch.setattr(row_process, "json", SimpleNamespace(encode=json.encode))
    assert row_process._run_row_on_dask_worker(text, True) == b'"first"'
