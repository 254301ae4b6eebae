"""The options of `python -m tests.trials one` and `sweep`."""

from collections.abc import Sequence
from typing import Any

import click

from minikafka.cli.arguments.declaring import CONTEXT_SETTINGS, Group, option
from minikafka.cli.arguments.numbers import SEED, Number, Timeout
from minikafka.cli.commands.shared import engine_option, scheduler_option
from minikafka.cli.experiments.engines import resolve_dask_scheduler
from minikafka.cli.terminal.failures import UsageFailed, run_and_report_failures
from tests.trials.commands import ONE, PROGRAM, SWEEP, simulate_seed, simulate_seed_range

root = Group(help="Test minikafka itself, in simulations with random faults.", context_settings=CONTEXT_SETTINGS)

_SEEDS_MAX = 2**63 - 1

_seconds_option = option(
    "--seconds", type=Number(float, 0.1), default=60.0, help="Length of a run, in simulated seconds."
)
_profile_option = option(
    "--profile",
    default="default",
    metavar="NAME",
    help="Kind of simulation. 'default' has random faults, 'calm' none and 'storm' many; 'swarm' varies the "
    "cluster's size and settings. 'groups', 'streams', 'transactions', 'security' and 'admin' exercise that "
    "feature. 'disks' damages stored data, 'files' reads records from disk, 'upkeep' runs retention and "
    "compaction, 'late' delays metadata and transaction markers, 'races' lets clients lose Kafka's races, "
    "'fixture' has the short timeouts of the pytest fixture, and 'kafka' turns off the brokers' shortcuts.",
)
_mutate_option = option(
    "--mutate",
    metavar="NAME",
    help="Enable a deliberate bug in the brokers, to test that the simulation detects it. "
    "docs/maintainers/mutations.md shows how to list the names.",
)


@root.command("one")
@option("--seed", required=True, type=SEED, help="Random seed. The same seed repeats the same run.")
@_seconds_option
@_profile_option
@_mutate_option
@option("--json", "as_json", is_flag=True, help="Print the report as JSON.")
@option(
    "--in-process",
    is_flag=True,
    help="Run in this process, so that you can use a debugger. The run may not be repeatable.",
)
@option(
    "--timeline",
    "timeline_lines",
    type=Number(int, 0),
    default=0,
    metavar="LINES",
    help="If a correctness check fails, print this many of the last requests, responses and faults.",
)
@option("--shrink", is_flag=True, help="If a correctness check fails, find a minimal set of faults that makes it fail.")
@option(
    "--shrink-seconds",
    type=Timeout(0),
    default=60.0,
    metavar="SECONDS",
    help="Time limit for reducing a failed run to a minimal set of faults.",
)
@option(
    "--write",
    "write_to",
    metavar="FILE",
    help="If the run fails, write a pytest file that reproduces it with a minimal set of faults.",
)
@option("--picture", "picture_file", metavar="FILE.html", help="Write a timeline of the run as an HTML page.")
def run_one_trial(seed: int, shrink: bool, shrink_seconds: float, **options: Any) -> int:
    """Simulate a cluster with clients and random faults.

    Exits with code 1 if the run violates one of Kafka's guarantees.
    """
    shrinks = shrink or options["write_to"] is not None
    if shrinks and options["as_json"]:
        raise UsageFailed(ONE, "--shrink prints text: leave out --json")
    return simulate_seed(seed, shrink_s=shrink_seconds if shrinks else None, **options)


@root.command("sweep")
@option(
    "--seeds",
    required=True,
    metavar="FIRST:END",
    help="Run one simulation for each random seed in this range, excluding END.",
)
@option("--jobs", type=Number(int, 1), help="Number of simulations to run in parallel. Default: one per core.")
@_seconds_option
@_profile_option
@_mutate_option
@option("--stop-at-first", is_flag=True, help="Stop at the first simulation that fails a correctness check.")
@engine_option
@scheduler_option
def run_many_trials(seeds: str, engine: str | None, scheduler: str | None, **options: Any) -> int:
    """Run many simulations with random faults, and show how to replay each failure."""
    first, colon, end = seeds.partition(":")
    if not colon or not first.isdecimal() or not end.isdecimal() or int(first) >= int(end):
        message = f"--seeds must look like FIRST:END, for example 0:100, not {seeds!r}"
        raise UsageFailed(SWEEP, message)
    if int(end) - int(first) > _SEEDS_MAX:
        raise UsageFailed(SWEEP, f"--seeds can span at most {_SEEDS_MAX} seeds")
    scheduler = resolve_dask_scheduler(SWEEP, engine, scheduler)
    return simulate_seed_range(int(first), int(end), scheduler=scheduler, **options)


def main(arguments: Sequence[str]) -> int:
    """Run a command, and return its exit code: 1 for a violation or a failure, and 2 for invalid usage."""

    def run_command() -> int:
        try:
            code: int = root.main(list(arguments), prog_name=PROGRAM, standalone_mode=False)
        except click.UsageError as error:
            raise UsageFailed(PROGRAM, error.format_message()) from error
        return code

    return run_and_report_failures(run_command)
