"""`minikafka bench`."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import SEED, Number
from minikafka.cli.commands.shared import scheduler_option
lazy from minikafka.cli.experiments import bench_commands

commands = Group()

_Command = Callable[..., Any]
_RUN_OPTIONS = (
    option(
        "--virtual",
        is_flag=True,
        help="Run in a simulation with a virtual clock, instead of on real sockets. The experiment must use aiokafka "
        "as its client.",
    ),
    option(
        "--runs",
        type=Number(int, 1, 100),
        help="Run each row this many times, with different placements and timings, and compare the rows. It takes 5 "
        "runs to tell a difference from chance.",
    ),
    option(
        "--only-run",
        type=Number(int, 1),
        metavar="N",
        help="Of each row's runs, repeat only the one with this number, with the same seed.",
    ),
    option("--jobs", type=Number(int, 1), help="Number of runs at a time, with --virtual. Default: one per core."),
    option(
        "--set",
        "settings",
        multiple=True,
        metavar="KEY=VALUE",
        help="Override a setting of the experiment, such as producers.config.acks=1. Can be repeated.",
    ),
    option("--json", "json_file", metavar="FILE", help="Write the results as JSON."),
    option("--report", metavar="FILE.html", help="Write an HTML report with charts."),
    option("--chart", metavar="FILE.svg", help="Write a chart of the results."),
    option(
        "--explain",
        is_flag=True,
        help="On a terminal, print every sentence about each row, as a pipe always gets them.",
    ),
)
_seed_option = option("--seed", type=SEED, default=0, help="Seed for the experiment's random choices.")
_defaults_option = option(
    "--defaults",
    metavar="minikafka|kafka",
    help="The brokers have Kafka's timeouts unless you pass 'minikafka', whose short timeouts make a run in real time "
    "quick. 'kafka' also keeps minikafka from adjusting the configs that depend on a timeout that you set.",
)
_acks_option = option("--acks", default="1,all", metavar="0,1,all", help="Values of the producer's acks to compare.")
_client_option = option(
    "--client", default="aiokafka", metavar="aiokafka|confluent-kafka|kafka-python", help="Client library to use."
)


def _run_options(command: _Command) -> _Command:
    for add_option in reversed(_RUN_OPTIONS):
        command = add_option(command)
    return command


def _rate_option(default: int) -> Callable[[_Command], _Command]:
    return option(
        "--rate", type=Number(int, 1, 20_000), default=default, help="Rate of the client's load, in records per second."
    )


def _faults_option(default: int) -> Callable[[_Command], _Command]:
    return option(
        "--faults", type=Number(int, 1, 100), default=default, help="Number of faults for each combination of settings."
    )


def _unclean_option(default: str) -> Callable[[_Command], _Command]:
    return option("--unclean", default=default, metavar="on,off", help="Whether to allow unclean leader elections.")


def _commit_option(default: str) -> Callable[[_Command], _Command]:
    return option(
        "--commit",
        default=default,
        metavar="each,every-N,async,auto-MS",
        help="When the consumer commits: 'each' after each record, 'every-N' after every N records, 'async' after "
        "each record without waiting, and 'auto-MS' automatically every MS milliseconds.",
    )


@commands.group("bench", invoke_without_command=True)
@click.pass_context
def bench(context: click.Context) -> int:
    """Measure how faults affect clients under load."""
    if context.invoked_subcommand is not None:
        return 0
    return bench_commands.list_built_in_experiments()


@bench.command("run")
@argument("file", help="The experiment's TOML file.")
@_run_options
@option("--engine", metavar="local|dask", help="Run on this machine or on a Dask cluster.")
@scheduler_option
def run_experiment_file(file: str, **options: Any) -> int:
    """Run an experiment file, once for each combination of its settings.

    Exits with code 1 if a condition in the file's `expect` table is not met, or if a record was
    lost that Kafka guarantees to keep.
    """
    return bench_commands.run_file(Path(file), **options)


@bench.command("show")
@argument("name", help="Name of a built-in experiment.")
def print_built_in_experiment(name: str) -> int:
    """Print a built-in experiment, as a starting point for your own."""
    return bench_commands.print_built_in_experiment(name)


def _run_built_in(name: str, options: dict[str, Any]) -> int:
    return bench_commands.run_built_in(name, **options)


@bench.command("failover")
@option("--acks", metavar="0,1,all", help="Values of the producer's acks to compare. Default: every valid value.")
@option("--min-insync-replicas", default="2", metavar="1,2", help="The topic's min.insync.replicas, 1 to 3.")
@_unclean_option("off")
@option(
    "--fault",
    default="kill",
    metavar="kill,power,pause,isolate,cut-in,cut-out,alone",
    help="Faults to inject. 'power' is a power loss, and 'alone' is a power loss of the last in-sync replica. "
    "'isolate' cuts a broker off from the others, and 'cut-in' and 'cut-out' block only its incoming or "
    "outgoing traffic.",
)
@option(
    "--target",
    default="leader",
    metavar="leader,controller,both",
    help="Which broker fails: the partition leader, the controller, or one with both roles.",
)
@option(
    "--client", default="aiokafka", metavar="aiokafka,confluent-kafka,kafka-python", help="Client libraries to compare."
)
@option(
    "--processes",
    is_flag=True,
    help="Run each broker in its own process. Only the faults kill and pause are then available.",
)
@_faults_option(3)
@_rate_option(50)
@option(
    "--lag",
    type=Number(int, 0, 900),
    default=150,
    help="Make the followers lag before each fault, by delaying the leader's traffic by this many milliseconds. This "
    "does not apply with --processes, --target=controller or --fault=alone.",
)
@option("--idempotence", default="off", metavar="on,off", help="The producer's enable.idempotence.")
@option("--config", multiple=True, metavar="KEY=VALUE", help="Set a broker config. Can be repeated.")
@_defaults_option
@_seed_option
@_run_options
def bench_failover(**options: Any) -> int:
    """Measure leader and controller failovers while a client writes.

    Shows how long there was no leader or controller, how long writes stalled, and which
    acknowledged records were lost, duplicated or reordered. Exits with code 1 if a row violates
    Kafka's guarantees for its settings, or if writes did not resume.
    """
    return _run_built_in("failover", options)


@bench.command("slow-follower")
@_acks_option
@option(
    "--delay",
    default="0,50,200",
    metavar="0,50,200",
    help="Network delays between leader and follower to compare, in milliseconds.",
)
@option("--seconds", type=Number(float, 0.1), default=2.0, help="Length of each measurement, in seconds.")
@_client_option
@_rate_option(50)
@_defaults_option
@_seed_option
@_run_options
def bench_slow_follower(**options: Any) -> int:
    """Measure how a slow or unreachable follower affects a producer."""
    return _run_built_in("slow-follower", options)


@bench.command("rolling-restart")
@_acks_option
@option("--how", default="shutdown,kill", metavar="shutdown,kill", help="Shut each broker down cleanly, or kill it.")
@_client_option
@_rate_option(50)
@_defaults_option
@_seed_option
@_run_options
def bench_rolling_restart(**options: Any) -> int:
    """Measure how long writes pause during a rolling restart."""
    return _run_built_in("rolling-restart", options)


@bench.command("unclean")
@_unclean_option("off,on")
@_faults_option(1)
@_client_option
@_rate_option(50)
@option(
    "--fault",
    default="power",
    metavar="kill|power",
    help="How that replica fails. A killed broker keeps its data, so only an unclean election loses records. A power "
    "loss also destroys its unflushed data, so both settings lose records.",
)
@_defaults_option
@_seed_option
@_run_options
def bench_unclean(**options: Any) -> int:
    """Measure data loss and downtime when the last in-sync replica fails."""
    return _run_built_in("unclean", options)


@bench.command("coordinator")
@_commit_option("each,auto-1000")
@option("--faults", type=Number(int, 1, 100), default=2, help="Number of times to kill the coordinator.")
@_client_option
@_rate_option(50)
@_defaults_option
@_seed_option
@_run_options
def bench_coordinator(**options: Any) -> int:
    """Measure how long a consumer pauses when its coordinator is killed."""
    return _run_built_in("coordinator", options)


@bench.command("rebalance")
@option(
    "--protocol",
    default="eager,cooperative,consumer",
    metavar="eager,cooperative,consumer",
    help="Rebalance protocols to compare. 'consumer' is the KIP-848 protocol.",
)
@_defaults_option
@_seed_option
@_run_options
def bench_rebalance(**options: Any) -> int:
    """Measure which partitions pause when a consumer joins. Requires confluent-kafka."""
    return _run_built_in("rebalance", options)


@bench.command("commit-frequency")
@_commit_option("each,every-100,auto-1000,auto-5000")
@option("--crashes", type=Number(int, 1, 100), default=3, help="Number of times to kill the consumer.")
@option(
    "--rate",
    type=Number(int, 1, 20_000),
    default=200,
    help="Records to produce per second while the consumer is being killed and restarted.",
)
@option("--seconds", type=Number(float, 0.1), default=2.0, help="Length of the throughput measurement, in seconds.")
@option(
    "--records",
    type=Number(int, 100),
    default=50_000,
    help="Number of records to preload for the throughput measurement.",
)
@option(
    "--bootstrap-servers",
    "--bootstrap-server",
    "-b",
    "bootstrap",
    metavar="HOST:PORT,...",
    help="Measure this cluster instead of starting a new one.",
)
@_client_option
@_defaults_option
@_seed_option
@_run_options
def bench_commit_frequency(**options: Any) -> int:
    """Measure how commit frequency affects throughput and duplicates."""
    return _run_built_in("commit-frequency", options)
