"""The commands and options of `minikafka bench`. Each command runs in a module imported on use."""

from __future__ import annotations

from typing import Annotated

import typer

__all__ = ["bench_app"]

bench_app = typer.Typer(help="Measure a cluster under faults, over TCP and in real time.")

Faults = Annotated[
    str,
    typer.Option(
        metavar="kill,power,pause,cut,cut-in,cut-out,alone",
        help="Faults to inject. cut disconnects a broker from the others, cut-in and cut-out in "
        "one direction; alone cuts the power of the last in-sync replica.",
    ),
]
Lag = Annotated[
    int,
    typer.Option(
        min=0, max=900, help="Latency of the leader's links before a fault, in ms each way."
    ),
]
Acks = Annotated[
    str, typer.Option(metavar="0,1,all", help="The producer's acks, one or several.")
]
Producers = Annotated[
    str,
    typer.Option(
        "--client", metavar="aiokafka|confluent-kafka|kafka-python", help="Client to use."
    ),
]
Consumers = Annotated[
    str, typer.Option("--client", metavar="aiokafka|confluent-kafka", help="Client to use.")
]
Commits = Annotated[
    str,
    typer.Option(
        "--commit",
        metavar="each,every-N,async,auto-MS",
        help="When the consumer commits: after each record, after every N, after each without "
        "waiting, or automatically every MS milliseconds.",
    ),
]
Rate = Annotated[int, typer.Option(min=1, max=20_000, help="Records per second.")]
Seed = Annotated[int, typer.Option(help="Determines what is random.")]
JsonFile = Annotated[
    str | None, typer.Option("--json", metavar="FILE", help="Write the results to FILE.")
]
ChartFile = Annotated[
    str | None, typer.Option("--chart", metavar="FILE.svg", help="Draw the results.")
]


@bench_app.callback()
def _bench() -> None:
    """Measure a cluster under faults, over TCP and in real time."""


@bench_app.command("failover")
def bench_failover(
    acks: Annotated[
        str, typer.Option(metavar="0,1,all", help="The producer's acks, one or several.")
    ] = "0,1,all",
    min_insync_replicas: Annotated[
        str, typer.Option(metavar="1,2", help="The topic's min.insync.replicas, 1 to 3.")
    ] = "2",
    unclean: Annotated[
        str, typer.Option(metavar="on,off", help="Allow unclean leader elections.")
    ] = "off",
    fault: Faults = "kill",
    target: Annotated[
        str, typer.Option(metavar="leader,controller,both", help="Brokers to hit.")
    ] = "leader",
    client: Annotated[
        str,
        typer.Option(metavar="aiokafka,confluent-kafka,kafka-python", help="Clients to test."),
    ] = "aiokafka",
    processes: Annotated[
        bool,
        typer.Option("--processes", help="One process per broker; only for kill and pause."),
    ] = False,
    faults: Annotated[int, typer.Option(min=1, max=100, help="Faults per combination.")] = 3,
    rate: Annotated[int, typer.Option(min=1, max=20_000, help="Records per second.")] = 500,
    lag: Lag = 150,
    seed: Annotated[int, typer.Option(help="Determines the times of the faults.")] = 0,
    json_file: Annotated[
        str | None, typer.Option("--json", metavar="FILE", help="Write the results to FILE.")
    ] = None,
    chart: Annotated[
        str | None, typer.Option(metavar="FILE.svg", help="Draw the acknowledged writes.")
    ] = None,
) -> int:
    """Break leaders and controllers while a real client writes; one row per combination.

    Shows how long leader and controller were missing, how long writes stalled, and which
    acknowledged records were lost, duplicated or reordered. Exits with 1 if a row violates
    Kafka's guarantees for its settings, or if writes did not resume.
    """
    from minikafka.cli import bench as command

    return command.failover(
        command.FailoverArguments(
            acks,
            min_insync_replicas,
            unclean,
            fault,
            target,
            client,
            processes,
            faults,
            rate,
            lag,
            seed,
            json_file,
            chart,
        )
    )


@bench_app.command("slow-follower")
def bench_slow_follower(
    acks: Acks = "1,all",
    delay: Annotated[
        str, typer.Option(metavar="0,50,200", help="Latencies of the follower's links, in ms.")
    ] = "0,50,200",
    seconds: Annotated[float, typer.Option(min=0.1, help="Length of each measurement.")] = 2.0,
    client: Producers = "aiokafka",
    rate: Rate = 300,
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Delay one follower, then cut it off: what does it cost a producer?"""
    from minikafka.cli import bench_comparisons as command

    output = command.Output(client, seed, json_file, chart)
    return command.slow_follower(acks, delay, seconds, rate, output)


@bench_app.command("rolling-restart")
def bench_rolling_restart(
    acks: Acks = "1,all",
    how: Annotated[
        str,
        typer.Option(
            metavar="shutdown,kill", help="Shut each broker down cleanly, or kill it."
        ),
    ] = "shutdown,kill",
    client: Producers = "aiokafka",
    rate: Rate = 300,
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Restart all brokers, one after the other: how long do writes pause?"""
    from minikafka.cli import bench_comparisons as command

    output = command.Output(client, seed, json_file, chart)
    return command.rolling_restart(acks, how, rate, output)


@bench_app.command("unclean")
def bench_unclean(
    unclean: Annotated[
        str, typer.Option(metavar="on,off", help="Allow unclean leader elections.")
    ] = "off,on",
    client: Producers = "aiokafka",
    rate: Rate = 300,
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Lose the last replica in sync: are records lost, or do writes wait?

    The same as `bench failover --fault alone --acks all --min-insync-replicas 1 --unclean off,on
    --faults 1 --lag 0 --rate 300`.
    """
    from minikafka.cli import bench as command

    return command.failover(
        command.FailoverArguments(
            acks="all",
            min_insync_replicas="1",
            unclean=unclean,
            fault="alone",
            target="leader",
            client=client,
            processes=False,
            faults=1,
            rate=rate,
            lag_ms=0,
            seed=seed,
            json_file=json_file,
            chart_file=chart,
            command="minikafka bench unclean",
        )
    )


@bench_app.command("coordinator")
def bench_coordinator(
    commit: Commits = "each,auto-1000",
    faults: Annotated[int, typer.Option(min=1, max=100, help="Coordinators to kill.")] = 2,
    client: Consumers = "aiokafka",
    rate: Rate = 200,
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Kill the coordinator of a consumer group: how long does its consumer pause?"""
    from minikafka.cli import bench_comparisons as command

    output = command.Output(client, seed, json_file, chart)
    return command.coordinator(commit, faults, rate, output)


@bench_app.command("rebalance")
def bench_rebalance(
    protocol: Annotated[
        str,
        typer.Option(
            metavar="eager,cooperative,consumer",
            help="Rebalance protocols; consumer is the one of KIP-848.",
        ),
    ] = "eager,cooperative,consumer",
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Let a member join a consumer group: which partitions pause? Uses confluent-kafka."""
    from minikafka.cli import bench_comparisons as command

    output = command.Output("confluent-kafka", seed, json_file, chart)
    return command.rebalance(protocol, output)


@bench_app.command("commit-frequency")
def bench_commit_frequency(
    commit: Commits = "each,every-100,auto-1000,auto-5000",
    crashes: Annotated[int, typer.Option(min=1, max=100, help="Kills of the consumer.")] = 3,
    rate: Annotated[
        int, typer.Option(min=1, max=20_000, help="Records per second until a kill.")
    ] = 1_000,
    seconds: Annotated[
        float, typer.Option(min=0.1, help="Length of the measurement of the speed.")
    ] = 2.0,
    records: Annotated[int, typer.Option(min=100, help="Records in the topic.")] = 50_000,
    bootstrap: Annotated[
        str | None,
        typer.Option(
            "--bootstrap-servers",
            "-b",
            metavar="HOST:PORT,...",
            help="Existing cluster to measure. Default: a new one in this process.",
        ),
    ] = None,
    client: Consumers = "aiokafka",
    seed: Seed = 0,
    json_file: JsonFile = None,
    chart: ChartFile = None,
) -> int:
    """Commit often or rarely: what does it cost, and what does a crash repeat?"""
    from minikafka.cli import bench_comparisons as command

    output = command.Output(client, seed, json_file, chart)
    return command.commit_frequency(commit, crashes, rate, seconds, records, bootstrap, output)
