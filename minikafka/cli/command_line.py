"""Every command, option and help text. Each command runs in a module that is imported on use."""

from __future__ import annotations

import functools
from inspect import Parameter
from pathlib import Path
from typing import Annotated, Any

import typer
import typer.main
from msgspec.structs import replace

from minikafka import __version__
from minikafka.cli.bench_options import bench_app
from minikafka.cli.check_flags import Engine, Scheduler, check
from minikafka.cli.cluster_flags import broker_options, cluster_options
from minikafka.cli.failures import UsageFailed
from minikafka.cli.fault_commands import HTTP_SECONDS, fault_command
from minikafka.cli.topics_options import (
    Internal,
    TimeoutSeconds,
    TopicName,
    target_options,
    topics_app,
)
from minikafka.cli.typer_commands import (
    CONTEXT_SETTINGS,
    CheckCommand,
    group_commands,
    leave_out_types_of_flags,
    typed_command,
    with_options_of,
)
from minikafka.cli.up_options import BrokerArguments, UpOptions
from minikafka.cluster.method_calls import CLUSTER_CALLS, WAIT_CALLS, verb_of
from minikafka.faults import cluster_faults

app = typer.Typer(
    name="minikafka",
    help="A replicated Kafka cluster in one Python process.",
    no_args_is_help=False,
    pretty_exceptions_enable=False,
    context_settings=CONTEXT_SETTINGS,
)
app.add_typer(topics_app, name="topics")
faults_app = typer.Typer(
    help="Break single requests of clients of a running `minikafka up`. Without a command: list the faults.",
    invoke_without_command=True,
)
app.add_typer(faults_app, name="faults")
wait_app = typer.Typer(
    help="Wait until a running `minikafka up` is in a state; exit 1 if it is not."
)
app.add_typer(wait_app, name="wait")
app.add_typer(bench_app, name="bench")

# BadParameter is public, its bases are not; they are the errors of a command line.
_UsageError: Any = typer.BadParameter.__base__
_CommandLineError: Any = _UsageError.__base__

DEFAULT_SERVERS = "127.0.0.1:9092"
_FAULT_COMMANDS = {verb_of(kind.name): kind for kind in (*cluster_faults(), *CLUSTER_CALLS)}

HttpUrl = Annotated[
    str,
    typer.Option(
        "--http",
        metavar="URL",
        envvar="MINIKAFKA_HTTP",
        help="HTTP API of the cluster. Set MINIKAFKA_HTTP_TOKEN if it needs a token.",
    ),
]
ValueSchema = Annotated[
    str | None,
    typer.Option(
        "--schema",
        metavar="FILE|SUBJECT|ID",
        help="Values are JSON; encode them with this schema. An .avsc, .proto or JSON Schema "
        "file gets registered as TOPIC-value. Add :NAME to choose a Protobuf message.",
    ),
]
KeySchema = Annotated[
    str | None,
    typer.Option("--key-schema", metavar="FILE|SUBJECT|ID", help="The same for keys."),
]
Decode = Annotated[
    bool, typer.Option("--decode", help="Print Avro, Protobuf and JSON Schema records as JSON.")
]
RegistryUrl = Annotated[
    str | None,
    typer.Option(
        "--schema-registry",
        metavar="URL",
        help="Use the schemas of this registry. Default: MINIKAFKA_SCHEMA_REGISTRY, or "
        "http://127.0.0.1:8081.",
    ),
]
Seconds = Annotated[float, typer.Option(min=0.1, help="Simulated seconds of load and faults.")]
Profile = Annotated[
    str,
    typer.Option(
        metavar="NAME",
        help="Mix of faults and workloads: default, calm, storm, swarm, disks, files, upkeep, groups, streams, transactions, security, admin or late.",
    ),
]
Mutate = Annotated[
    str | None,
    typer.Option(
        metavar="NAME",
        help="Plant this bug, which the checks must find. docs/maintainers/mutations.md lists them.",
    ),
]
COMMANDS_BY_JOB = {
    "Commands that start a cluster": ("up", "run", "broker"),
    "Commands for the files of a broker": ("recover",),
    "Commands for topics and records of any Kafka cluster": ("topics", "produce", "consume"),
    "Commands that watch and break a running cluster": (
        "status", "top", *_FAULT_COMMANDS, "faults", "wait",
    ),
    "Commands that find what is lost, and what faults cost": ("check", "matrix", "bench"),
    "Commands that test minikafka itself": ("trial", "trials"),
}  # fmt: skip
DEFAULT_URL = "http://127.0.0.1:8080"


@functools.cache
def _command() -> Any:
    """Return `app` as a callable command. Building it takes longer than many commands run."""
    command = typer.main.get_command(app)
    leave_out_types_of_flags(command)
    group_commands(command, COMMANDS_BY_JOB)
    return command


def run(arguments: list[str]) -> int:
    """Return the exit code of a command line.

    Raises:
        UsageFailed: the command line is invalid.
        CommandFailed: the command failed.
    """
    try:
        code = _command()(
            args=arguments or ["--help"], prog_name="minikafka", standalone_mode=False
        )
    except _CommandLineError as error:
        context = getattr(error, "ctx", None)
        command = (
            typed_command(_command(), arguments) if context is None else context.command_path
        )
        problem = error.format_message().rstrip(".")
        end = " See" if problem.endswith("?") else "; see"
        raise UsageFailed(command, f"{problem}{end} {command} --help") from error
    except typer.Abort:
        raise KeyboardInterrupt from None
    if not arguments:
        return 2
    return code if isinstance(code, int) else 0


def _version(value: bool) -> None:
    if value:
        typer.echo(f"minikafka {__version__}")
        raise typer.Exit


@app.callback()
def _root(
    version: Annotated[
        bool,
        typer.Option("--version", callback=_version, is_eager=True, help="Show the version."),
    ] = False,
) -> None:
    """A replicated Kafka cluster in one Python process."""


# --- starting a cluster ---------------------------------------------------------------------


@app.command()
@with_options_of(cluster_options)
def up(
    options: UpOptions,
    in_container: Annotated[bool, typer.Option("--in-container", hidden=True)] = False,
) -> int:
    """Run a cluster until Ctrl-C.

    Once every broker is ready, it prints two lines: bootstrap.servers=HOST:PORT,... and
    http=URL (http=off without the HTTP API). With --schema-registry, schema.registry.url=URL
    follows.
    """
    from minikafka.cli import up as command

    return command.up(replace(options, in_container=in_container))


@app.command("run", context_settings={"allow_interspersed_args": False})
@with_options_of(cluster_options)
def _run(
    options: UpOptions,
    command: Annotated[
        list[str] | None,
        typer.Argument(metavar="-- COMMAND", help="The program and its arguments."),
    ] = None,
    env: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME=VALUE",
            help="Variable for the command, for example BROKERS={address}; repeatable.",
        ),
    ] = None,
) -> int:
    """Run a command beside a new cluster, and exit with its exit code.

    The command finds the cluster in KAFKA_BOOTSTRAP_SERVERS. Its arguments
    and --env can have the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir} and {free_port}.
    """
    from minikafka.cli.run_command import run_beside

    return run_beside(options, env or (), command or ())


@app.command(hidden=True)
def health(
    address: Annotated[str, typer.Argument(metavar="HOST:PORT")] = DEFAULT_SERVERS,
) -> int:
    """Exit with 0 if the broker of this container accepts connections."""
    from minikafka.cli import container

    return container.health(address)


@app.command()
@with_options_of(broker_options)
def broker(options: BrokerArguments) -> int:
    """Run one broker of a cluster that has one process per broker, until Ctrl-C.

    Once the broker has joined the cluster, it prints bootstrap.servers=HOST:PORT. Ctrl-C and
    SIGTERM shut it down cleanly; a second signal ends it at once.
    """
    from minikafka.cli import broker_command

    return broker_command.broker(options)


# --- a running `minikafka up`, over its HTTP API --------------------------------------------


@app.command()
def status(http: HttpUrl = DEFAULT_URL, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """Show brokers, partitions and groups of a running `minikafka up`."""
    from minikafka.cli import running_cluster

    return running_cluster.status(http, timeout)


@app.command()
def top(
    interval: Annotated[
        float, typer.Option("--interval", min=0.1, help="Seconds between two refreshes.")
    ] = 1.0,
    once: Annotated[
        bool, typer.Option("--once", help="Print the cluster once and exit.")
    ] = False,
    internal: Internal = False,
    http: HttpUrl = DEFAULT_URL,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Watch brokers, partitions and groups of a running `minikafka up` until Ctrl-C."""
    from minikafka.cli.top import top as watch

    return watch(http, timeout, interval_s=interval, once=once, internal=internal)


_HTTP_OPTIONS = (
    Parameter("http", Parameter.KEYWORD_ONLY, default=DEFAULT_URL, annotation=HttpUrl),
    Parameter(
        "timeout", Parameter.KEYWORD_ONLY, default=HTTP_SECONDS, annotation=TimeoutSeconds
    ),
)
for _verb, _fault in _FAULT_COMMANDS.items():
    app.command(_verb)(fault_command(_fault, _HTTP_OPTIONS))
for _wait in WAIT_CALLS:
    wait_app.command(verb_of(_wait.name))(fault_command(_wait, _HTTP_OPTIONS))
    wait_app.command(_wait.name, hidden=True)(fault_command(_wait, _HTTP_OPTIONS))


@faults_app.callback()
def _faults(context: typer.Context) -> int:
    return run(["faults", "list"]) if context.invoked_subcommand is None else 0


@faults_app.command("list")
def faults_list(http: HttpUrl = DEFAULT_URL, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """List the faults that can still happen, with the number of requests that each has changed."""
    from minikafka.cli import running_cluster

    return running_cluster.request_faults("list", http, timeout)


@faults_app.command("clear")
def faults_clear(http: HttpUrl = DEFAULT_URL, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """Remove all faults."""
    from minikafka.cli import running_cluster

    return running_cluster.request_faults("clear", http, timeout)


@faults_app.command("add")
def faults_add(
    api: Annotated[
        str, typer.Argument(metavar="API", help="Requests to change, for example Produce.")
    ],
    error: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="Respond with this error, for example NOT_LEADER_OR_FOLLOWER."
        ),
    ] = None,
    drop: Annotated[
        bool, typer.Option("--drop", help="Close the connection instead of responding.")
    ] = False,
    delay: Annotated[
        int | None, typer.Option(min=1, metavar="MS", help="Delay the request by so many ms.")
    ] = None,
    hold: Annotated[
        bool, typer.Option("--hold", help="Delay the request until the fault is removed.")
    ] = False,
    throttle: Annotated[
        int | None,
        typer.Option(min=1, metavar="MS", help="Throttle the client for so many ms."),
    ] = None,
    after: Annotated[
        bool,
        typer.Option("--after", help="Change only the response: the request takes effect."),
    ] = False,
    topic: Annotated[str | None, typer.Option(help="Only for this topic.")] = None,
    partition: Annotated[
        int | None, typer.Option(min=0, help="Only for this partition.")
    ] = None,
    broker: Annotated[int | None, typer.Option(min=0, help="Only on this broker.")] = None,
    group: Annotated[str | None, typer.Option(help="Only for this group.")] = None,
    client_id: Annotated[
        str | None, typer.Option(help="Only for clients with this client.id.")
    ] = None,
    times: Annotated[
        int | None, typer.Option(min=1, help="Number of requests to change. Default: no limit.")
    ] = None,
    chance: Annotated[
        int | None,
        typer.Option(min=1, max=100, metavar="PERCENT", help="Probability. Default: 100."),
    ] = None,
    http: HttpUrl = DEFAULT_URL,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Let requests of clients fail, wait, or lose their response."""
    from minikafka.cli import running_cluster

    rule = {
        "api": api, "error": error, "drop": drop, "delay_ms": delay, "hold": hold,
        "throttle_ms": throttle, "after": after, "topic": topic, "partition": partition,
        "broker": broker, "group": group, "client_id": client_id, "times": times,
        "chance_percent": chance,
    }  # fmt: skip
    return running_cluster.request_faults("add", http, timeout, rule)


# --- any Kafka cluster, over its protocol ---------------------------------------------------


@app.command()
@with_options_of(target_options)
def produce(
    target: Any,
    topic: TopicName,
    key_separator: Annotated[
        str | None,
        typer.Option(
            help="Text between key and value of a line. Default: records have no key."
        ),
    ] = None,
    header: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME=VALUE", help="Header of every record; repeatable."),
    ] = None,
    partition: Annotated[
        int | None,
        typer.Option(min=0, help="Partition of all records. Default: chosen by the key."),
    ] = None,
    acks: Annotated[
        str,
        typer.Option(
            metavar="0|1|all",
            help="Replicas that must have a record before the broker acknowledges it.",
        ),
    ] = "all",
    compression: Annotated[
        str, typer.Option(metavar="none|gzip|snappy|lz4|zstd", help="Codec of the batches.")
    ] = "none",
    schema: ValueSchema = None,
    key_schema: KeySchema = None,
    schema_registry: RegistryUrl = None,
) -> int:
    """Send each line of stdin as a record."""
    from minikafka.cli import client_commands

    return client_commands.produce(
        target,
        topic,
        key_separator=key_separator,
        headers=header or [],
        partition=partition,
        acks=acks,
        compression=compression,
        schema=schema,
        key_schema=key_schema,
        registry=schema_registry,
    )


@app.command()
def recover(
    directory: Annotated[Path, typer.Argument(metavar="DIR", help="The directory of --data.")],
    topic: Annotated[str | None, typer.Option(help="Only the records of this topic.")] = None,
    only_list: Annotated[bool, typer.Option("--list", help="Only list the files.")] = False,
) -> int:
    """Print the records that a broker has set aside, as JSON."""
    from minikafka.cli import recover_command

    return recover_command.recover(directory, topic, only_list=only_list)


@app.command()
@with_options_of(target_options)
def consume(
    target: Any,
    topic: TopicName,
    from_beginning: Annotated[
        bool,
        typer.Option("--from-beginning", help="Start with the oldest record, not the end."),
    ] = False,
    max_messages: Annotated[
        int | None, typer.Option("--max-messages", "-n", min=0, help="Stop after N records.")
    ] = None,
    exit_at_end: Annotated[
        bool, typer.Option("--exit-at-end", "-e", help="Stop at the current end of the topic.")
    ] = False,
    partition: Annotated[
        list[int] | None,
        typer.Option(min=0, help="Partition to read; repeatable. Default: all."),
    ] = None,
    isolation: Annotated[
        str,
        typer.Option(
            metavar="read_uncommitted|read_committed",
            help="read_committed leaves out aborted and open transactions.",
        ),
    ] = "read_uncommitted",
    format_: Annotated[
        str,
        typer.Option(
            "--format",
            "-f",
            metavar="value|key|full|json",
            help="key adds the key; full adds partition, offset and timestamp; json has it all.",
        ),
    ] = "value",
    decode: Decode = False,
    schema_registry: RegistryUrl = None,
) -> int:
    """Print the records of a topic, one per line, until Ctrl-C."""
    from minikafka.cli import client_commands

    return client_commands.consume(
        target,
        topic,
        from_beginning=from_beginning,
        max_messages=max_messages,
        exit_at_end=exit_at_end,
        partitions=partition or None,
        isolation=isolation,
        form=format_,
        decode=decode,
        registry=schema_registry,
    )


# --- simulated clusters, and benchmarks -----------------------------------------------------


@app.command()
def trial(
    seed: Annotated[int, typer.Option(help="Determines the whole run.")],
    seconds: Seconds = 60.0,
    profile: Profile = "default",
    mutate: Mutate = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the report as JSON.")] = False,
    in_process: Annotated[
        bool,
        typer.Option("--in-process", help="Run in this process, for a debugger; no replay."),
    ] = False,
    timeline: Annotated[
        int,
        typer.Option(
            metavar="LINES",
            min=0,
            help="After a violation, also print the last requests, responses and faults.",
        ),
    ] = 0,
    shrink: Annotated[
        bool,
        typer.Option("--shrink", help="After a violation, find the few faults that it needs."),
    ] = False,
    shrink_seconds: Annotated[
        float, typer.Option(min=0, metavar="SECONDS", help="Real time for --shrink.")
    ] = 60.0,
    write: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="Write a pytest file with only these faults; includes --shrink.",
        ),
    ] = None,
    picture: Annotated[
        str | None,
        typer.Option(metavar="FILE.html", help="Draw the run as a page for a browser."),
    ] = None,
) -> int:
    """Simulate a cluster with clients and faults from one seed; exit 1 on a violation."""
    shrinks = shrink or write is not None
    if shrinks and as_json:
        raise UsageFailed("minikafka trial", "--shrink prints text: leave out --json")
    from minikafka.cli.trial_commands import trial as run_one

    return run_one(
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


@app.command()
def trials(
    seeds: Annotated[
        str, typer.Option(metavar="FIRST:END", help="Seeds to run; END is exclusive.")
    ],
    jobs: Annotated[
        int | None, typer.Option(min=1, help="Seeds to run in parallel. Default: one per core.")
    ] = None,
    seconds: Seconds = 60.0,
    profile: Profile = "default",
    mutate: Mutate = None,
    stop_at_first: Annotated[
        bool, typer.Option("--stop-at-first", help="Stop at the first violation.")
    ] = False,
    engine: Engine = None,
    scheduler: Scheduler = None,
) -> int:
    """Simulate many seeds; print each failing one with the command that replays it."""
    first, colon, end = seeds.partition(":")
    if not colon or not first.isdecimal() or not end.isdecimal() or int(first) >= int(end):
        message = f"--seeds must look like FIRST:END, for example 0:100, not {seeds!r}"
        raise UsageFailed("minikafka trials", message)
    from minikafka.cli.engines import scheduler_of
    from minikafka.cli.trial_commands import trials as run_many

    return run_many(
        int(first),
        int(end),
        seconds=seconds,
        profile=profile,
        mutate=mutate,
        jobs=jobs,
        stop_at_first=stop_at_first,
        scheduler=scheduler_of("minikafka trials", engine, scheduler),
    )


app.command(cls=CheckCommand, context_settings={"allow_extra_args": True})(check)


@app.command()
def matrix(
    row: Annotated[
        list[str] | None,
        typer.Option(
            metavar="SETTINGS",
            help="Only rows with these settings, for example acks=all,min.insync.replicas=2; "
            "may be repeated.",
        ),
    ] = None,
    fault: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Only this fault; may be repeated."),
    ] = None,
    seeds: Annotated[
        int,
        typer.Option(
            min=1,
            help="Runs of each cell. A cell gets up to 25 if an expected outcome has not appeared.",
        ),
    ] = 5,
    seed: Annotated[
        int | None, typer.Option(help="Show one run, event by event. Needs --row and --fault.")
    ] = None,
    everything: Annotated[
        bool, typer.Option("--all", help="Include rare settings and faults.")
    ] = False,
    explain: Annotated[
        bool, typer.Option("--explain", help="Print a sentence for each cell, not a table.")
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object.")] = False,
    write: Annotated[
        str | None,
        typer.Option(metavar="FILE", help="Run everything, and write the page of the manual."),
    ] = None,
) -> int:
    """Show what acks and other settings lose, duplicate or reorder under which fault."""
    from minikafka.cli.matrix_command import matrix as run_matrix

    return run_matrix(
        row or (),
        fault or (),
        seeds=seeds,
        seed=seed,
        everything=everything,
        explain=explain,
        as_json=as_json,
        write=write,
    )
