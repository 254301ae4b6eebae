"""Draws the run of a seed: runs it again in a worker, which writes the page."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds


def run_seed_and_write_picture(job: Job, seed: int, file: str) -> str:
    """Write the picture of a seed's run to a file; return a line that names the file.

    Args:
        job: its target takes the option `picture_file`.

    Raises:
        OSError: the file cannot be written.
    """
    path = Path(file).absolute()
    path.write_bytes(b"")  # fail here, not in the worker
    with suppress(StopIteration):
        next(run_seeds(replace(job, options={**job.options, "picture_file": str(path)}), [seed]))
    return f"The picture of seed {seed} is in {file}."
