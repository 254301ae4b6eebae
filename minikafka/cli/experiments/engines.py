"""Chooses whether the seeds of a command run on this machine or on a Dask cluster, and reports their failures."""

from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec

from minikafka.cli.terminal.failures import CommandFailed, UsageFailed
from minikafka.core.base.extras import install_instruction
from minikafka.sim.runner.job import JobRefused
from minikafka.sim.runner.seed_runner import WorkerFailed

ENGINES = ("local", "dask")
CLIENTS = "aiokafka"


def resolve_dask_scheduler(command: str, engine: str | None, scheduler: str | None) -> str | None:
    """Return the address of the Dask scheduler that the options name; None for this machine."""
    if engine is not None and engine.lower() not in ENGINES:
        raise UsageFailed(command, f"--engine must be local or dask, not {engine!r}")
    chosen = engine.lower() if engine else "dask" if scheduler else "local"
    if chosen == "dask" and not scheduler:
        raise UsageFailed(command, "--engine dask needs the address: add --scheduler HOST:PORT")
    if chosen == "local" and scheduler:
        raise UsageFailed(command, "--scheduler needs --engine dask")
    if scheduler and ":" not in scheduler:
        raise UsageFailed(command, f"--scheduler must look like HOST:PORT, not {scheduler!r}")
    return scheduler


@contextmanager
def translate_simulation_errors(command: str) -> Iterator[None]:
    """Require the client of simulations, and turn errors of workers into those of a command."""
    if find_spec(CLIENTS) is None:
        message = f"{CLIENTS} is not installed; {install_instruction('sim')}"
        raise CommandFailed(command, message)
    try:
        yield
    except JobRefused as error:
        raise UsageFailed(command, str(error)) from error
    except WorkerFailed as error:
        raise CommandFailed(command, str(error)) from error
