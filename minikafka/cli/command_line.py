"""Every command, option and help text. Each command runs in a module that is imported on use."""

from __future__ import annotations

from inspect import Parameter
from pathlib import Path
from typing import Annotated, Any

import typer
from msgspec.structs import replace

from minikafka import __version__
from minikafka.cli.arguments.help_layout import Overview
from minikafka.cli.arguments.typer_commands import CONTEXT_SETTINGS, CheckCommand, with_shared_options
from minikafka.cli.control.fault_commands import HTTP_SECONDS, build_fault_command
from minikafka.cli.data.groups_options import groups_app
from minikafka.cli.data.topics_options import Internal, TimeoutSeconds, TopicName, connection_options, topics_app
from minikafka.cli.experiments.bench_options import bench_app
from minikafka.cli.experiments.check_flags import check_application_under_faults
from minikafka.cli.settings.cluster_flags import broker_options, cluster_options, up_options
from minikafka.cli.settings.up_options import BrokerArguments, UpOptions
from minikafka.cli.start import start_cluster
from minikafka.cluster.exposed_methods import CLUSTER_CALLS, WAIT_CALLS, MethodCall, cli_command_for_method
from minikafka.faults import BrokerFault, Fault, LeaderFault, LinkFault, RegistryFault, cluster_faults

app = typer.Typer(
    name="minikafka", no_args_is_help=False, pretty_exceptions_enable=False, context_settings=CONTEXT_SETTINGS
)
app.add_typer(topics_app, name="topics")
app.add_typer(groups_app, name="groups")
faults_app = typer.Typer(
    help="Add, list and clear faults in client requests.\n\nWithout a command, this lists the active request faults.",
    invoke_without_command=True,
)
app.add_typer(faults_app, name="faults")
wait_app = typer.Typer(
    help="Wait for a group, for records or for replicas.\n\n"
    "These commands also wait for a cluster that is still starting. They exit with code 1 "
    "if the timeout expires."
)
app.add_typer(wait_app, name="wait")
app.add_typer(bench_app, name="bench")

DEFAULT_SERVERS = "127.0.0.1:9092"
_FAULT_COMMANDS = {cli_command_for_method(kind.name): kind for kind in (*cluster_faults(), *CLUSTER_CALLS)}

HttpUrl = Annotated[
    str | None,
    typer.Option(
        "--http",
        metavar="URL",
        envvar="MINIKAFKA_HTTP",
        help="URL of the cluster's HTTP API. If it requires a token, set "
        "MINIKAFKA_HTTP_TOKEN. Default: the cluster of this project, or without one http://127.0.0.1:8080.",
    ),
]
ValueSchema = Annotated[
    str | None,
    typer.Option(
        "--schema",
        metavar="FILE|SUBJECT|ID",
        help="Encode JSON values with this schema. An .avsc, .proto or JSON Schema "
        "file is registered as TOPIC-value. Add :NAME to choose a Protobuf message.",
    ),
]
KeySchema = Annotated[
    str | None, typer.Option("--key-schema", metavar="FILE|SUBJECT|ID", help="Encode JSON keys with this schema.")
]
InputFormat = Annotated[
    str | None,
    typer.Option(
        "--format",
        "-f",
        metavar="value|json",
        help="With 'value', each line is a record's value exactly as it is. With "
        '\'json\', the input has whole records, such as {"key": ..., "value": ...} or the output '
        "of `consume --format json` or `recover`. Default: a value for each line of text or JSON value.",
    ),
]
Decode = Annotated[bool, typer.Option("--decode", help="Print Avro, Protobuf and JSON Schema records as JSON.")]
RegistryUrl = Annotated[
    str | None,
    typer.Option(
        "--schema-registry",
        metavar="URL",
        help="URL of the schema registry. Default: the one of this project's cluster, then "
        "MINIKAFKA_SCHEMA_REGISTRY, then http://127.0.0.1:8081.",
    ),
]
Chance = Annotated[
    int | None, typer.Option(min=1, max=100, metavar="PERCENT", help="Percentage of requests to affect. Default: 100.")
]
OutputFormat = Annotated[
    str,
    typer.Option(
        "--format",
        "-f",
        metavar="value|key|full|json",
        help="What to print besides the value: 'key' adds the key, 'full' also adds "
        "partition, offset and timestamp, and 'json' prints the whole record with its "
        "headers.",
    ),
]
StartPosition = Annotated[
    str | None,
    typer.Option(
        "--from",
        metavar="OFFSET|TIME",
        help="Start at this offset in each partition, or at a time such as "
        "2026-03-01T09:30+01:00 or a printed timestamp. A time without a zone is in UTC.",
    ),
]
Tail = Annotated[int | None, typer.Option(min=0, metavar="N", help="Start with the last N records of each partition.")]
Partitioner = Annotated[
    str | None,
    typer.Option(
        metavar="java|librdkafka",
        help="Choose each key's partition as this client does. Use librdkafka if your "
        "application produces with confluent-kafka. Overrides the partitions of a dump. Default: java, "
        "unless the topic's keys contradict it.",
    ),
]
AffectsResponse = Annotated[
    bool,
    typer.Option(
        "--after", help="Let the broker carry out the request first, and apply the fault only to its response."
    ),
]
MatrixSeeds = Annotated[
    int,
    typer.Option(
        min=1,
        max=100_000,
        help="Number of simulations for each combination of settings and fault. Unless "
        "this is 1, a combination that Kafka's rules predict to harm records gets up "
        "to 25 simulations to show that outcome.",
    ),
]
_DAILY = "Commands for daily work"
_TESTS = "Test an application or a setting"
_FAULTS = "Inject and repair faults in a running cluster"
COMMANDS_BY_JOB = {
    _DAILY: (
        "up", "down", "ps", "logs", "run", "status", "top", "wait",
        "topics", "groups", "produce", "consume", "lost",
    ),
    _TESTS: ("check", "matrix", "bench"),
    "Work with a single broker and its files": ("broker", "recover"),
    _FAULTS: ("faults", "start", *_FAULT_COMMANDS),
}  # fmt: skip


def _fault_commands_of(base: type[Fault]) -> list[str]:
    return [name for name, kind in _FAULT_COMMANDS.items() if issubclass(kind, base)]


OVERVIEW = Overview(
    described=(_DAILY, _TESTS),
    named={
        _FAULTS: {
            "Brokers": ["start", *_fault_commands_of(BrokerFault)],
            "Network": _fault_commands_of(LinkFault),
            "Requests": ["faults"],
            "Leaders": _fault_commands_of(LeaderFault),
            "Nodes": _fault_commands_of(MethodCall),
            "Registry": _fault_commands_of(RegistryFault),
        }
    },
)


def _print_version(value: bool) -> None:
    if value:
        typer.echo(f"minikafka {__version__}")
        raise typer.Exit


@app.callback()
def _global_options(
    version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Show the version.")
    ] = False,
) -> None:
    """A replicated Kafka cluster in one Python process.

    For example, start a cluster, write and read a record, and stop the cluster:

      minikafka up -d --topic orders
      echo "one coffee" | minikafka produce orders
      minikafka consume orders --from-beginning --exit-at-end
      minikafka down
    """


# --- starting a cluster ---------------------------------------------------------------------


@app.command("up")
@with_shared_options(up_options)
def bring_cluster_up(
    options: UpOptions,
    context: typer.Context,
    in_container: Annotated[bool, typer.Option("--in-container", hidden=True)] = False,
) -> int:
    """Start a cluster, in the foreground or with -d in the background.

    When the cluster is ready, this prints bootstrap.servers=HOST:PORT,... and http=URL, and
    schema.registry.url=URL if there is a schema registry. For example:

      minikafka up -d --data .kafka --topic orders:3

    A project can declare these options once, in the [up] table of a file minikafka.toml.
    """
    sources = {name: context.get_parameter_source(name) for name in context.params}
    typed = [name for name, source in sources.items() if source and source.name == "COMMANDLINE"]
    return start_cluster(replace(options, in_container=in_container), typed)


@app.command("down")
def stop_detached_cluster(
    timeout: Annotated[
        float,
        typer.Option(min=0.1, metavar="SECONDS", help="Fail if the cluster has not stopped after this many seconds."),
    ] = 120.0,
) -> int:
    """Stop the cluster that `up -d` started.

    Run this in the directory in which you started the cluster, or below it. The --data folder is
    kept. The command also succeeds if no cluster is running.
    """
    from minikafka.cli.detached import detach

    return detach.stop_background_cluster(timeout)


@app.command("ps")
def list_detached_clusters() -> int:
    """List the clusters of your projects, with their directories, addresses and health."""
    from minikafka.cli.detached import project_commands

    return project_commands.list_detached_clusters()


@app.command("logs")
def print_cluster_log(
    follow: Annotated[bool, typer.Option("--follow", "-f", help="Keep printing until the cluster stops.")] = False,
) -> int:
    """Print the log of the cluster that `up -d` started here."""
    from minikafka.cli.detached import project_commands

    return project_commands.print_log(follow=follow)


@app.command("run", context_settings={"allow_interspersed_args": False})
@with_shared_options(cluster_options)
def run_command_with_cluster(
    options: UpOptions,
    command: Annotated[
        list[str] | None, typer.Argument(metavar="-- COMMAND", help="The program and its arguments.")
    ] = None,
    env: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME=VALUE",
            help="Set an environment variable for the command, such as BROKERS={address}. Can be repeated.",
        ),
    ] = None,
) -> int:
    """Start a cluster, run a command, and stop the cluster.

    The exit code is that of the command.
    The command receives a broker's address in KAFKA_BOOTSTRAP_SERVERS. Its arguments
    and --env can contain the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir} and {free_port}.
    """
    from minikafka.cli.serving.run_command import run_with_cluster

    return run_with_cluster(options, env or (), command or ())


@app.command("health", hidden=True)
def check_broker_health(
    address: Annotated[
        str,
        typer.Argument(
            metavar="HOST:PORT",
            help="Address of the broker to connect to. If an environment variable such as "
            "KAFKA_LISTENERS sets the broker's listeners, those are used instead.",
        ),
    ] = DEFAULT_SERVERS,
) -> int:
    """Exit with 0 if a broker of this container accepts connections."""
    from minikafka.cli.serving import container

    return container.check_health(address)


@app.command("broker")
@with_shared_options(broker_options)
def run_single_broker(options: BrokerArguments) -> int:
    """Run a single broker in its own process.

    Once the broker has joined the cluster, it prints bootstrap.servers=HOST:PORT. Ctrl-C and
    SIGTERM shut it down cleanly; a second signal stops it immediately.
    """
    from minikafka.cli.serving import broker_command

    return broker_command.run_broker(options)


# --- a running `minikafka up`, over its HTTP API --------------------------------------------


@app.command("status")
def show_cluster_status(http: HttpUrl = None, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """Show the cluster's brokers, partitions and groups."""
    from minikafka.cli.control import running_cluster

    return running_cluster.print_cluster_status(http, timeout)


@app.command("lost")
def show_lost_records(
    topic: Annotated[str | None, typer.Argument(metavar="[TOPIC]", help="The default is all topics.")] = None,
    group: Annotated[
        str | None,
        typer.Option("--group", "-g", metavar="NAME", help="List the records that this group has missed instead."),
    ] = None,
    form: Annotated[
        str,
        typer.Option(
            "--format",
            "-f",
            metavar="text|json",
            help="'json' prints the records as `produce` reads them, and exits with 0 if it has them all.",
        ),
    ] = "text",
    http: HttpUrl = None,
    servers: Annotated[
        str | None,
        typer.Option(
            "--bootstrap-servers",
            "--bootstrap-server",
            "-b",
            metavar="HOST:PORT,...",
            help="Find the cluster by its brokers.",
        ),
    ] = None,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Show which acknowledged records are lost, and why.

    The exit code is 1 if there are any.
    """
    from minikafka.cli.control.lost_command import print_losses

    return print_losses(topic, group, form, http, servers, timeout)


@app.command("top")
def show_live_dashboard(
    interval: Annotated[float, typer.Option("--interval", min=0.1, help="Seconds between refreshes.")] = 1.0,
    once: Annotated[bool, typer.Option("--once", help="Print the status once and exit.")] = False,
    internal: Internal = False,
    http: HttpUrl = None,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Watch the cluster's status until you press Ctrl-C."""
    from minikafka.cli.control.top import run_dashboard as watch

    return watch(http, timeout, interval_s=interval, once=once, internal=internal)


@app.command("start")
def start(
    broker: Annotated[int, typer.Argument(metavar="BROKER", min=0, help="Id of the broker.")],
    http: HttpUrl = None,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Make sure that a broker runs, whether it is down, paused or already up."""
    from minikafka.cli.control import running_cluster

    return running_cluster.start_broker(broker, http, timeout)


_HTTP_OPTIONS = (
    Parameter("http", Parameter.KEYWORD_ONLY, default=None, annotation=HttpUrl),
    Parameter("timeout", Parameter.KEYWORD_ONLY, default=HTTP_SECONDS, annotation=TimeoutSeconds),
)
for _verb, _fault in _FAULT_COMMANDS.items():
    app.command(_verb)(build_fault_command(_fault, _HTTP_OPTIONS))
app.command("kill", help="An alias of crash.", hidden=True)(
    build_fault_command(_FAULT_COMMANDS["crash"], _HTTP_OPTIONS)
)
for _wait in WAIT_CALLS:
    wait_app.command(cli_command_for_method(_wait.name))(build_fault_command(_wait, _HTTP_OPTIONS))


@faults_app.callback()
def _list_faults_by_default(context: typer.Context) -> int:
    if context.invoked_subcommand is not None:
        return 0
    group: Any = context.command
    command = group.commands["list"]
    with command.make_context("list", [], parent=context) as list_context:
        return int(command.invoke(list_context))


@faults_app.command("list")
def faults_list(http: HttpUrl = None, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """List the active request faults, and how many requests each has affected."""
    from minikafka.cli.control import running_cluster

    return running_cluster.run_faults_command("list", http, timeout)


@faults_app.command("clear")
def faults_clear(http: HttpUrl = None, timeout: TimeoutSeconds = HTTP_SECONDS) -> int:
    """Remove all request faults."""
    from minikafka.cli.control import running_cluster

    return running_cluster.run_faults_command("clear", http, timeout)


@faults_app.command("add")
def faults_add(
    api: Annotated[str, typer.Argument(metavar="API", help="The Kafka API to affect, such as Produce.")],
    error: Annotated[
        str | None, typer.Option(metavar="NAME", help="Respond with this error, for example NOT_LEADER_OR_FOLLOWER.")
    ] = None,
    drop: Annotated[bool, typer.Option("--drop", help="Close the connection instead of responding.")] = False,
    delay_ms: Annotated[
        int | None, typer.Option(min=1, metavar="MS", help="Delay the request by MS milliseconds.")
    ] = None,
    hold: Annotated[bool, typer.Option("--hold", help="Delay the request until the fault is removed.")] = False,
    throttle_ms: Annotated[
        int | None, typer.Option(min=1, metavar="MS", help="Throttle the client for MS milliseconds.")
    ] = None,
    after: AffectsResponse = False,
    topic: Annotated[str | None, typer.Option(help="Apply the fault only to requests for this topic.")] = None,
    partition: Annotated[
        int | None, typer.Option(min=0, help="Apply the fault only to requests for this partition.")
    ] = None,
    broker: Annotated[int | None, typer.Option(min=0, help="Apply the fault only to requests to this broker.")] = None,
    group: Annotated[str | None, typer.Option(help="Apply the fault only to requests for this group.")] = None,
    client_id: Annotated[str | None, typer.Option(help="Affect only clients with this client.id.")] = None,
    times: Annotated[int | None, typer.Option(min=1, help="Number of requests to affect. Default: no limit.")] = None,
    chance_percent: Chance = None,
    http: HttpUrl = None,
    timeout: TimeoutSeconds = HTTP_SECONDS,
) -> int:
    """Make client requests fail, stall or lose their response."""
    from minikafka.cli.control import running_cluster

    rule = {
        "api": api, "error": error, "drop": drop, "delay_ms": delay_ms, "hold": hold,
        "throttle_ms": throttle_ms, "after": after, "topic": topic, "partition": partition,
        "broker": broker, "group": group, "client_id": client_id, "times": times,
        "chance_percent": chance_percent,
    }  # fmt: skip
    return running_cluster.run_faults_command("add", http, timeout, rule)


# --- any Kafka cluster, over its protocol ---------------------------------------------------


@app.command("produce")
@with_shared_options(connection_options)
def produce(
    target: Any,
    topic: TopicName,
    format_: InputFormat = None,
    key_separator: Annotated[
        str | None,
        typer.Option(help="Split each line into a key and a value at this text. Default: records have no key."),
    ] = None,
    header: Annotated[
        list[str] | None, typer.Option(metavar="NAME=VALUE", help="Add a header to every record. Can be repeated.")
    ] = None,
    partition: Annotated[
        int | None, typer.Option(min=0, help="Send all records to this partition. Default: chosen by the key.")
    ] = None,
    partitioner: Partitioner = None,
    acks: Annotated[
        str, typer.Option(metavar="0|1|all", help="How many replicas must store a record before it is acknowledged.")
    ] = "all",
    compression: Annotated[str, typer.Option(metavar="none|gzip|snappy|lz4|zstd", help="Compression codec.")] = "none",
    schema: ValueSchema = None,
    key_schema: KeySchema = None,
    native_json: Annotated[
        bool,
        typer.Option(
            "--native-json",
            help="Read the JSON that Avro or Protobuf specifies: a decimal is its bytes, and a union names its branch.",
        ),
    ] = False,
    schema_registry: RegistryUrl = None,
) -> int:
    """Send each line of standard input as a record."""
    from minikafka.cli.data import produce_command

    return produce_command.produce(
        target,
        topic,
        key_separator=key_separator,
        headers=header or [],
        partition=partition,
        partitioner=partitioner,
        acks=acks,
        compression=compression,
        form=format_,
        schema=schema,
        key_schema=key_schema,
        registry=schema_registry,
        native_json=native_json,
    )


@app.command("recover")
def print_recoverable_records(
    directory: Annotated[
        Path, typer.Argument(metavar="DIR", help="The data folder of a cluster or broker (its --data).")
    ],
    topic: Annotated[str | None, typer.Option(help="Print only this topic's records.")] = None,
    only_list: Annotated[
        bool,
        typer.Option("--list", help="List the files that contain recoverable records, without printing the records."),
    ] = False,
) -> int:
    """Print the records that a broker removed from a log but kept on disk, as JSON.

    To put them back, pipe the output to `minikafka produce TOPIC --format json`.
    """
    from minikafka.cli.data import recover_command

    return recover_command.print_removed_records(directory, topic, only_list=only_list)


@app.command("consume")
@with_shared_options(connection_options)
def consume(
    target: Any,
    topic: TopicName,
    from_beginning: Annotated[
        bool, typer.Option("--from-beginning", help="Read existing records too, not only new ones.")
    ] = False,
    from_position: StartPosition = None,
    until: Annotated[
        str | None,
        typer.Option(
            metavar="OFFSET|TIME",
            help="Stop before this position, written as for --from, or at the current end if that comes first.",
        ),
    ] = None,
    tail: Tail = None,
    max_messages: Annotated[
        int | None, typer.Option("--max-messages", "-n", metavar="N", min=0, help="Stop after N records.")
    ] = None,
    exit_at_end: Annotated[
        bool, typer.Option("--exit-at-end", "-e", help="Stop at the current end. Starts at the beginning by default.")
    ] = False,
    partition: Annotated[
        list[int] | None, typer.Option(min=0, help="Read only this partition. Can be repeated.")
    ] = None,
    isolation: Annotated[
        str,
        typer.Option(
            metavar="read_uncommitted|read_committed",
            help="With read_uncommitted, records of aborted and open transactions are printed too.",
        ),
    ] = "read_committed",
    format_: OutputFormat = "value",
    decode: Decode = False,
    schema_registry: RegistryUrl = None,
) -> int:
    """Print a topic's records, one per line, until you press Ctrl-C."""
    from minikafka.cli.data import consume_command

    return consume_command.consume(
        target,
        topic,
        from_beginning=from_beginning,
        from_position=from_position,
        until=until,
        tail=tail,
        max_messages=max_messages,
        exit_at_end=exit_at_end,
        partitions=partition or None,
        isolation=isolation,
        form=format_,
        decode=decode,
        registry=schema_registry,
    )


# --- simulated clusters, and benchmarks -----------------------------------------------------


app.command("check", cls=CheckCommand, context_settings={"allow_extra_args": True})(check_application_under_faults)


@app.command("matrix")
def show_delivery_guarantee_matrix(
    row: Annotated[
        list[str] | None,
        typer.Option(
            metavar="SETTINGS",
            help="Test only configurations with these settings, such as "
            "acks=all,min.insync.replicas=2. Can be repeated.",
        ),
    ] = None,
    fault: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Inject only this fault. Can be repeated.")
    ] = None,
    seeds: MatrixSeeds = 5,
    seed: Annotated[
        int | None,
        typer.Option(
            help="Run one simulation with this random seed, and print its events. Requires --row and --fault."
        ),
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Also test the less common settings and faults.")] = False,
    explain: Annotated[
        bool,
        typer.Option(
            "--explain",
            help="Describe the outcome of each combination of settings and fault in a sentence, instead of a table.",
        ),
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print the results as JSON.")] = False,
    write: Annotated[
        str | None,
        typer.Option(
            metavar="FILE", help="Test all settings under all faults, and write the outcomes to this Markdown file."
        ),
    ] = None,
) -> int:
    """Show which settings lose, duplicate or reorder records under faults."""
    from minikafka.cli.experiments.matrix_command import run_delivery_guarantee_matrix

    return run_delivery_guarantee_matrix(
        row or (),
        fault or (),
        seeds=seeds,
        seed=seed,
        everything=everything,
        explain=explain,
        as_json=as_json,
        write=write,
    )
