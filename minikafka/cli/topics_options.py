"""The commands and options of `minikafka topics`. Their work is in a module imported on use."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from minikafka.cli.typer_commands import with_options_of

topics_app = typer.Typer(help="List, create, delete and describe topics of any Kafka cluster.")

BootstrapServers = Annotated[
    str | None,
    typer.Option(
        "--bootstrap-servers",
        "-b",
        metavar="HOST:PORT,...",
        envvar="MINIKAFKA_BOOTSTRAP_SERVERS",
        help="Brokers to connect to first. Default: bootstrap.servers in --command-config, or "
        "127.0.0.1:9092.",
    ),
]
CommandConfig = Annotated[
    str | None,
    typer.Option(
        "--command-config",
        metavar="FILE",
        envvar="MINIKAFKA_COMMAND_CONFIG",
        help="Properties file with the settings of a Java client, for TLS and SASL.",
    ),
]
TimeoutSeconds = Annotated[
    float, typer.Option("--timeout", min=0.001, help="Seconds to wait for each answer.")
]
TopicName = Annotated[str, typer.Argument(metavar="TOPIC", help="Name of the topic.")]
Internal = Annotated[bool, typer.Option("--internal", help="Include Kafka's internal topics.")]


def target_options(
    bootstrap_servers: BootstrapServers = None,
    command_config: CommandConfig = None,
    timeout: TimeoutSeconds = 30.0,
) -> Any:
    """Return the `Target` of a command."""
    from minikafka.cli.client_commands import Target

    return Target(bootstrap_servers, command_config, timeout)


@topics_app.command("list")
@with_options_of(target_options)
def topics_list(
    target: Any,
    internal: Annotated[bool, typer.Option(help="Include Kafka's internal topics.")] = False,
) -> int:
    """List the topics, one per line."""
    from minikafka.cli import client_commands

    return client_commands.list_topics(target, internal=internal)


@topics_app.command("create")
@with_options_of(target_options)
def topics_create(
    target: Any,
    topic: TopicName,
    partitions: Annotated[
        int,
        typer.Option("--partitions", "-p", min=-1, help="-1 uses the broker's num.partitions."),
    ] = -1,
    replication_factor: Annotated[
        int,
        typer.Option(
            "--replication-factor",
            "-r",
            min=-1,
            help="-1 uses the broker's default.replication.factor.",
        ),
    ] = -1,
    config: Annotated[
        list[str] | None,
        typer.Option(metavar="KEY=VALUE", help="Topic config under Kafka's name; repeatable."),
    ] = None,
) -> int:
    """Create a topic."""
    from minikafka.cli import client_commands

    return client_commands.create_topic(
        target, topic, partitions, replication_factor, config or []
    )


@topics_app.command("delete")
@with_options_of(target_options)
def topics_delete(target: Any, topic: TopicName) -> int:
    """Delete a topic and all its records."""
    from minikafka.cli import client_commands

    return client_commands.delete_topic(target, topic)


@topics_app.command("describe")
@with_options_of(target_options)
def topics_describe(
    target: Any,
    topic: Annotated[
        str | None, typer.Argument(metavar="TOPIC", help="Default: all topics.")
    ] = None,
) -> int:
    """Show leaders, replicas, ISR and configs of topics."""
    from minikafka.cli import client_commands

    return client_commands.describe_topics(target, topic)
