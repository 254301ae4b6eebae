"""The commands and options of `minikafka bench`. Each command runs in a module imported on use."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Annotated, Any

import typer

from minikafka.cli.arguments.typer_commands import with_shared_options

bench_app = typer.Typer()

Faults = Annotated[
    str,
    typer.Option(
        metavar="kill,power,pause,isolate,cut-in,cut-out,alone",
        help="Faults to inject. 'power' is a power loss, and 'alone' is a power loss of "
        "the last in-sync replica. 'isolate' cuts a broker off from the others, and "
        "'cut-in' and 'cut-out' block only its incoming or outgoing traffic.",
    ),
]
Lag = Annotated[
    int,
    typer.Option(
        min=0,
        max=900,
        help="Make the followers lag before each fault, by delaying the leader's traffic "
        "by this many milliseconds. This does not apply with --processes, "
        "--target=controller or --fault=alone.",
    ),
]
Acks = Annotated[str, typer.Option(metavar="0,1,all", help="Values of the producer's acks to compare.")]
Client = Annotated[
    str, typer.Option("--client", metavar="aiokafka|confluent-kafka|kafka-python", help="Client library to use.")
]
Commits = Annotated[
    str,
    typer.Option(
        "--commit",
        metavar="each,every-N,async,auto-MS",
        help="When the consumer commits: 'each' after each record, 'every-N' after every N "
        "records, 'async' after each record without waiting, and 'auto-MS' "
        "automatically every MS milliseconds.",
    ),
]
Rate = Annotated[int, typer.Option(min=1, max=20_000, help="Rate of the client's load, in records per second.")]
Rounds = Annotated[int, typer.Option(min=1, max=100, help="Number of faults for each combination of settings.")]
Unclean = Annotated[str, typer.Option(metavar="on,off", help="Whether to allow unclean leader elections.")]
Seed = Annotated[int, typer.Option(help="Seed for the experiment's random choices.")]
Runs = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=100,
        help="Run each row this many times, with different placements and timings, and compare the rows. "
        "It takes 5 runs to tell a difference from chance.",
    ),
]
OnlyRun = Annotated[
    int | None,
    typer.Option(
        min=1, metavar="N", help="Of each row's runs, repeat only the one with this number, with the same seed."
    ),
]
Jobs = Annotated[
    int | None, typer.Option(min=1, help="Number of runs at a time, with --virtual. Default: one per core.")
]
Virtual = Annotated[
    bool,
    typer.Option(
        "--virtual",
        help="Run in a simulation with a virtual clock, instead of on real sockets. The "
        "experiment must use aiokafka as its client.",
    ),
]
JsonFile = Annotated[str | None, typer.Option("--json", metavar="FILE", help="Write the results as JSON.")]
ChartFile = Annotated[str | None, typer.Option("--chart", metavar="FILE.svg", help="Write a chart of the results.")]
ReportFile = Annotated[str | None, typer.Option(metavar="FILE.html", help="Write an HTML report with charts.")]
Explain = Annotated[
    bool,
    typer.Option("--explain", help="On a terminal, print every sentence about each row, as a pipe always gets them."),
]
Settings = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Override a setting of the experiment, such as producers.config.acks=1. Can be repeated.",
    ),
]


def _with_runs(settings: list[str] | None, runs: int | None) -> list[str]:
    return [*(settings or ()), *([] if runs is None else [f"runs={runs}"])]


@bench_app.callback(invoke_without_command=True)
def _list_experiments_by_default(context: typer.Context) -> None:
    """Measure how faults affect clients under load."""
    if context.invoked_subcommand is None:
        from minikafka.bench.file.built_in_files import built_in_experiment_files
        from minikafka.cli.experiments.bench_built_in import read_experiment_title
        from minikafka.cli.terminal.output import show_lines, show_text

        for name, file in built_in_experiment_files().items():
            show_text(f"{name:17} {read_experiment_title(file)}")
        show_lines(
            [
                "",
                "Run one:       minikafka bench failover",
                "Copy one:      minikafka bench show failover > mine.toml",
                "Run your own:  minikafka bench run mine.toml --report mine.html",
            ]
        )


@bench_app.command("run")
def bench_run(
    file: Annotated[str, typer.Argument(metavar="FILE", help="The experiment's TOML file.")],
    virtual: Virtual = False,
    runs: Runs = None,
    only_run: OnlyRun = None,
    jobs: Jobs = None,
    settings: Settings = None,
    report: ReportFile = None,
    json_file: JsonFile = None,
    chart: ChartFile = None,
    explain: Explain = False,
    engine: Annotated[
        str | None, typer.Option(metavar="local|dask", help="Run on this machine or on a Dask cluster.")
    ] = None,
    scheduler: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT", help="Address of the Dask scheduler that distributes the runs with --engine dask."
        ),
    ] = None,
) -> int:
    """Run an experiment file, once for each combination of its settings.

    Exits with code 1 if a condition in the file's `expect` table is not met, or if a record was
    lost that Kafka guarantees to keep.
    """
    from pathlib import Path

    from minikafka.bench.sweep_run import RunOptions
    from minikafka.cli.experiments.bench import OutputOptions, print_results_and_write_reports, run_experiment_file
    from minikafka.cli.experiments.bench_built_in import parse_set_options
    from minikafka.cli.experiments.engines import resolve_dask_scheduler
    from minikafka.cli.terminal.failures import translate_errors

    command = "minikafka bench run"
    output = OutputOptions(json_file, report, chart, explain)
    with translate_errors(command):
        changes = parse_set_options(_with_runs(settings, runs))
    address = resolve_dask_scheduler(command, engine, scheduler)
    results = run_experiment_file(command, Path(file), changes, output, RunOptions(virtual, only_run, jobs, address))
    return print_results_and_write_reports(command, results, output)


@bench_app.command("show")
def print_built_in_experiment(
    name: Annotated[str, typer.Argument(metavar="NAME", help="Name of a built-in experiment.")],
) -> int:
    """Print a built-in experiment, as a starting point for your own."""
    from minikafka.bench.file.built_in_files import built_in_experiment_files
    from minikafka.cli.arguments.parsing import parse_choice
    from minikafka.cli.terminal.failures import translate_errors
    from minikafka.cli.terminal.output import show_lines

    files = built_in_experiment_files()
    with translate_errors("minikafka bench show"):
        show_lines(files[parse_choice("NAME", name, list(files))].read_text("utf-8").splitlines())
    return 0


def _built_in_experiment_runner(
    seed: Seed = 0,
    virtual: Virtual = False,
    runs: Runs = None,
    only_run: OnlyRun = None,
    jobs: Jobs = None,
    settings: Settings = None,
    json_file: JsonFile = None,
    report: ReportFile = None,
    chart: ChartFile = None,
    explain: Explain = False,
) -> Callable[[str, dict[str, Any]], int]:
    """Return a function that runs the built-in experiment of a name with its own flags."""
    from minikafka.bench.sweep_run import RunOptions
    from minikafka.cli.experiments.bench import OutputOptions
    from minikafka.cli.experiments.bench_built_in import run_built_in_experiment

    output = OutputOptions(json_file, report, chart, explain)
    return partial(
        run_built_in_experiment, seed, _with_runs(settings, runs), output, RunOptions(virtual, only_run, jobs)
    )


@bench_app.command("failover")
@with_shared_options(_built_in_experiment_runner)
def bench_failover(
    run_experiment: Any,
    acks: Annotated[
        str | None,
        typer.Option(metavar="0,1,all", help="Values of the producer's acks to compare. Default: every valid value."),
    ] = None,
    min_insync_replicas: Annotated[
        str, typer.Option(metavar="1,2", help="The topic's min.insync.replicas, 1 to 3.")
    ] = "2",
    unclean: Unclean = "off",
    fault: Faults = "kill",
    target: Annotated[
        str,
        typer.Option(
            metavar="leader,controller,both",
            help="Which broker fails: the partition leader, the controller, or one with both roles.",
        ),
    ] = "leader",
    client: Annotated[
        str, typer.Option(metavar="aiokafka,confluent-kafka,kafka-python", help="Client libraries to compare.")
    ] = "aiokafka",
    processes: Annotated[
        bool,
        typer.Option(
            "--processes", help="Run each broker in its own process. Only the faults kill and pause are then available."
        ),
    ] = False,
    faults: Rounds = 3,
    rate: Rate = 500,
    lag: Lag = 150,
    idempotence: Annotated[str, typer.Option(metavar="on,off", help="The producer's enable.idempotence.")] = "off",
    config: Annotated[
        list[str] | None, typer.Option(metavar="KEY=VALUE", help="Set a broker config. Can be repeated.")
    ] = None,
) -> int:
    """Measure leader and controller failovers while a client writes.

    Shows how long there was no leader or controller, how long writes stalled, and which
    acknowledged records were lost, duplicated or reordered. Exits with code 1 if a row violates
    Kafka's guarantees for its settings, or if writes did not resume.
    """
    return int(run_experiment("failover", locals()))


@bench_app.command("slow-follower")
@with_shared_options(_built_in_experiment_runner)
def bench_slow_follower(
    run_experiment: Any,
    acks: Acks = "1,all",
    delay: Annotated[
        str,
        typer.Option(
            metavar="0,50,200", help="Network delays between leader and follower to compare, in milliseconds."
        ),
    ] = "0,50,200",
    seconds: Annotated[float, typer.Option(min=0.1, help="Length of each measurement, in seconds.")] = 2.0,
    client: Client = "aiokafka",
    rate: Rate = 300,
) -> int:
    """Measure how a slow or unreachable follower affects a producer."""
    return int(run_experiment("slow-follower", locals()))


@bench_app.command("rolling-restart")
@with_shared_options(_built_in_experiment_runner)
def bench_rolling_restart(
    run_experiment: Any,
    acks: Acks = "1,all",
    how: Annotated[
        str, typer.Option(metavar="shutdown,kill", help="Shut each broker down cleanly, or kill it.")
    ] = "shutdown,kill",
    client: Client = "aiokafka",
    rate: Rate = 300,
) -> int:
    """Measure how long writes pause during a rolling restart."""
    return int(run_experiment("rolling-restart", locals()))


@bench_app.command("unclean")
@with_shared_options(_built_in_experiment_runner)
def bench_unclean_election(
    run_experiment: Any,
    unclean: Unclean = "off,on",
    faults: Rounds = 1,
    client: Client = "aiokafka",
    rate: Rate = 300,
    fault: Annotated[
        str,
        typer.Option(
            metavar="kill|power",
            help="How that replica fails. A killed broker keeps its data, so only an unclean election loses "
            "records. A power loss also destroys its unflushed data, so both settings lose records.",
        ),
    ] = "power",
) -> int:
    """Measure data loss and downtime when the last in-sync replica fails."""
    return int(run_experiment("unclean", locals()))


@bench_app.command("coordinator")
@with_shared_options(_built_in_experiment_runner)
def bench_coordinator_failover(
    run_experiment: Any,
    commit: Commits = "each,auto-1000",
    faults: Annotated[int, typer.Option(min=1, max=100, help="Number of times to kill the coordinator.")] = 2,
    client: Client = "aiokafka",
    rate: Rate = 200,
) -> int:
    """Measure how long a consumer pauses when its coordinator is killed."""
    return int(run_experiment("coordinator", locals()))


@bench_app.command("rebalance")
@with_shared_options(_built_in_experiment_runner)
def bench_rebalance(
    run_experiment: Any,
    protocol: Annotated[
        str,
        typer.Option(
            metavar="eager,cooperative,consumer",
            help="Rebalance protocols to compare. 'consumer' is the KIP-848 protocol.",
        ),
    ] = "eager,cooperative,consumer",
) -> int:
    """Measure which partitions pause when a consumer joins. Requires confluent-kafka."""
    return int(run_experiment("rebalance", locals()))


@bench_app.command("commit-frequency")
@with_shared_options(_built_in_experiment_runner)
def bench_commit_frequency(
    run_experiment: Any,
    commit: Commits = "each,every-100,auto-1000,auto-5000",
    crashes: Annotated[int, typer.Option(min=1, max=100, help="Number of times to kill the consumer.")] = 3,
    rate: Annotated[
        int,
        typer.Option(
            min=1, max=20_000, help="Records to produce per second while the consumer is being killed and restarted."
        ),
    ] = 1_000,
    seconds: Annotated[float, typer.Option(min=0.1, help="Length of the throughput measurement, in seconds.")] = 2.0,
    records: Annotated[
        int, typer.Option(min=100, help="Number of records to preload for the throughput measurement.")
    ] = 50_000,
    bootstrap: Annotated[
        str | None,
        typer.Option(
            "--bootstrap-servers",
            "--bootstrap-server",
            "-b",
            metavar="HOST:PORT,...",
            help="Measure this cluster instead of starting a new one.",
        ),
    ] = None,
    client: Client = "aiokafka",
) -> int:
    """Measure how commit frequency affects throughput and duplicates."""
    return int(run_experiment("commit-frequency", locals()))
