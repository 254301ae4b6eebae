"""The options of `python -m tests.trials one` and `sweep`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Any

import typer
import typer.main

from minikafka.cli.arguments.number_limits import limit_numbers
from minikafka.cli.arguments.typer_commands import CONTEXT_SETTINGS
from minikafka.cli.experiments.check_flags import Engine, Scheduler
from minikafka.cli.experiments.engines import resolve_dask_scheduler
from minikafka.cli.terminal.failures import UsageFailed, run_and_report_failures
from tests.trials.commands import ONE, PROGRAM, SWEEP, simulate_seed, simulate_seed_range

app = typer.Typer(
    help="Test minikafka itself, in simulations with random faults.",
    add_completion=False,
    pretty_exceptions_enable=False,
    context_settings=CONTEXT_SETTINGS,
)

_SEEDS_MAX = 2**63 - 1
_UsageError: Any = typer.BadParameter.__base__  # typer does not export it

TimelineLines = Annotated[
    int,
    typer.Option(
        metavar="LINES",
        min=0,
        help="If a correctness check fails, print this many of the last requests, responses and faults.",
    ),
]
InProcess = Annotated[
    bool,
    typer.Option(
        "--in-process", help="Run in this process, so that you can use a debugger. The run may not be repeatable."
    ),
]
Seconds = Annotated[float, typer.Option(min=0.1, help="Length of a run, in simulated seconds.")]
Profile = Annotated[
    str,
    typer.Option(
        metavar="NAME",
        help="Kind of simulation. 'default' has random faults, 'calm' none and 'storm' "
        "many; 'swarm' varies the cluster's size and settings. 'groups', 'streams', "
        "'transactions', 'security' and 'admin' exercise that feature. 'disks' "
        "damages stored data, 'files' reads records from disk, 'upkeep' runs "
        "retention and compaction, 'late' delays metadata and transaction "
        "markers, 'races' lets clients lose Kafka's races, 'fixture' has the short timeouts of the "
        "pytest fixture, and 'kafka' turns off the brokers' shortcuts.",
    ),
]
Mutate = Annotated[
    str | None,
    typer.Option(
        metavar="NAME",
        help="Enable a deliberate bug in the brokers, to test that the simulation detects "
        "it. docs/maintainers/mutations.md shows how to list the names.",
    ),
]


@app.command("one")
def run_one_trial(
    seed: Annotated[int, typer.Option(help="Random seed. The same seed repeats the same run.")],
    seconds: Seconds = 60.0,
    profile: Profile = "default",
    mutate: Mutate = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the report as JSON.")] = False,
    in_process: InProcess = False,
    timeline: TimelineLines = 0,
    shrink: Annotated[
        bool,
        typer.Option("--shrink", help="If a correctness check fails, find a minimal set of faults that makes it fail."),
    ] = False,
    shrink_seconds: Annotated[
        float,
        typer.Option(min=0, metavar="SECONDS", help="Time limit for reducing a failed run to a minimal set of faults."),
    ] = 60.0,
    write: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="If the run fails, write a pytest file that reproduces it with a minimal set of faults.",
        ),
    ] = None,
    picture: Annotated[
        str | None, typer.Option(metavar="FILE.html", help="Write a timeline of the run as an HTML page.")
    ] = None,
) -> int:
    """Simulate a cluster with clients and random faults.

    Exits with code 1 if the run violates one of Kafka's guarantees.
    """
    shrinks = shrink or write is not None
    if shrinks and as_json:
        raise UsageFailed(ONE, "--shrink prints text: leave out --json")

    return simulate_seed(
        seed,
        seconds=seconds,
        profile=profile,
        mutate=mutate,
        as_json=as_json,
        in_process=in_process,
        timeline_lines=timeline,
        shrink_s=shrink_seconds if shrinks else None,
        write_to=write,
        picture_file=picture,
    )


@app.command("sweep")
def run_many_trials(
    seeds: Annotated[
        str,
        typer.Option(metavar="FIRST:END", help="Run one simulation for each random seed in this range, excluding END."),
    ],
    jobs: Annotated[
        int | None, typer.Option(min=1, help="Number of simulations to run in parallel. Default: one per core.")
    ] = None,
    seconds: Seconds = 60.0,
    profile: Profile = "default",
    mutate: Mutate = None,
    stop_at_first: Annotated[
        bool, typer.Option("--stop-at-first", help="Stop at the first simulation that fails a correctness check.")
    ] = False,
    engine: Engine = None,
    scheduler: Scheduler = None,
) -> int:
    """Run many simulations with random faults, and show how to replay each failure."""
    first, colon, end = seeds.partition(":")
    if not colon or not first.isdecimal() or not end.isdecimal() or int(first) >= int(end):
        message = f"--seeds must look like FIRST:END, for example 0:100, not {seeds!r}"
        raise UsageFailed(SWEEP, message)
    if int(end) - int(first) > _SEEDS_MAX:
        raise UsageFailed(SWEEP, f"--seeds can span at most {_SEEDS_MAX} seeds")

    return simulate_seed_range(
        int(first),
        int(end),
        seconds=seconds,
        profile=profile,
        mutate=mutate,
        jobs=jobs,
        stop_at_first=stop_at_first,
        scheduler=resolve_dask_scheduler(SWEEP, engine, scheduler),
    )


def main(arguments: Sequence[str]) -> int:
    """Run a command, and return its exit code: 1 for a violation or a failure, and 2 for invalid usage."""
    root = typer.main.get_command(app)
    limit_numbers(root, PROGRAM)

    def run_command() -> int:
        try:
            code: int = root.main(list(arguments), prog_name=PROGRAM, standalone_mode=False)
        except _UsageError as error:
            raise UsageFailed(PROGRAM, error.format_message()) from error
        return code

    return run_and_report_failures(run_command)
