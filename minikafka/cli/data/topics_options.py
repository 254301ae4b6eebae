"""The commands and options of `minikafka topics`. Their work is in a module imported on use."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from minikafka.cli.arguments.typer_commands import with_shared_options

topics_app = typer.Typer(help="List, describe, create, alter, empty and delete topics.")

BootstrapServers = Annotated[
    str | None,
    typer.Option(
        "--bootstrap-servers",
        "--bootstrap-server",
        "-b",
        metavar="HOST:PORT,...",
        help="Brokers of any Kafka cluster. Default: those in --command-config, then MINIKAFKA_BOOTSTRAP_SERVERS, "
        "then the cluster of this project, or without one 127.0.0.1:9092.",
    ),
]
CommandConfig = Annotated[
    str | None,
    typer.Option(
        "--command-config",
        metavar="FILE",
        help="Properties file with Java client settings for TLS and SASL. Default: MINIKAFKA_COMMAND_CONFIG.",
    ),
]
TimeoutSeconds = Annotated[
    float,
    typer.Option(
        "--timeout", min=0.001, metavar="SECONDS", help="Fail if the cluster does not respond within this many seconds."
    ),
]
TopicName = Annotated[str, typer.Argument(metavar="TOPIC", help="Name of the topic.")]
TopicConfigs = Annotated[
    list[str] | None,
    typer.Option(metavar="KEY=VALUE", help="Set a topic config, such as retention.ms=60000. Can be repeated."),
]
Internal = Annotated[bool, typer.Option("--internal", help="Include Kafka's internal topics.")]


def connection_options(
    bootstrap_servers: BootstrapServers = None, command_config: CommandConfig = None, timeout: TimeoutSeconds = 30.0
) -> Any:
    """Return the `ConnectionOptions` of a command."""
    from minikafka.cli.data.target import ConnectionOptions

    return ConnectionOptions(bootstrap_servers, command_config, timeout)


@topics_app.command("list")
@with_shared_options(connection_options)
def topics_list(
    target: Any, internal: Annotated[bool, typer.Option(help="Include Kafka's internal topics.")] = False
) -> int:
    """List the topics, one per line."""
    from minikafka.cli.data import topic_commands

    return topic_commands.list_topics(target, internal=internal)


@topics_app.command("create")
@with_shared_options(connection_options)
def topics_create(
    target: Any,
    topic: TopicName,
    partitions: Annotated[
        int,
        typer.Option(
            "--partitions",
            "-p",
            min=-1,
            max=2**31 - 1,
            help="Number of partitions. -1 uses the broker's num.partitions.",
        ),
    ] = -1,
    replication_factor: Annotated[
        int,
        typer.Option(
            "--replication-factor",
            "-r",
            min=-1,
            max=2**15 - 1,
            help="Replicas per partition. -1 uses the broker's default.replication.factor.",
        ),
    ] = -1,
    config: TopicConfigs = None,
    if_not_exists: Annotated[
        bool, typer.Option("--if-not-exists", help="Do nothing if the topic already exists.")
    ] = False,
) -> int:
    """Create a topic."""
    from minikafka.cli.data import topic_commands

    return topic_commands.create_topic(
        target, topic, partitions, replication_factor, config or [], if_not_exists=if_not_exists
    )


@topics_app.command("delete")
@with_shared_options(connection_options)
def topics_delete(
    target: Any,
    topic: TopicName,
    if_exists: Annotated[bool, typer.Option("--if-exists", help="Do nothing if the topic does not exist.")] = False,
) -> int:
    """Delete a topic and all its records."""
    from minikafka.cli.data import topic_commands

    return topic_commands.delete_topic(target, topic, if_exists=if_exists)


@topics_app.command("describe")
@with_shared_options(connection_options)
def topics_describe(
    target: Any,
    topic: Annotated[
        str | None, typer.Argument(metavar="TOPIC", help="Name of the topic. Default: all topics.")
    ] = None,
) -> int:
    """Show each topic's leaders, replicas, ISR and configs."""
    from minikafka.cli.data import topic_commands

    return topic_commands.describe_topics(target, topic)


@topics_app.command("alter")
@with_shared_options(connection_options)
def topics_alter(
    target: Any,
    topic: TopicName,
    partitions: Annotated[
        int | None,
        typer.Option(
            "--partitions", "-p", min=1, max=2**31 - 1, metavar="N", help="Increase the number of partitions to N."
        ),
    ] = None,
    config: TopicConfigs = None,
) -> int:
    """Add partitions to a topic, or change its configs."""
    from minikafka.cli.data import topic_commands

    return topic_commands.alter_topic(target, topic, partitions, config or [])


@topics_app.command("empty")
@with_shared_options(connection_options)
def topics_empty(target: Any, topic: TopicName) -> int:
    """Delete all records of a topic, but keep the topic and its configs."""
    from minikafka.cli.data import topic_commands

    return topic_commands.empty_topic(target, topic)
