"""`minikafka topics`."""

from typing import Any

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import Number
from minikafka.cli.commands.shared import connection_options, topic_argument
lazy from minikafka.cli.data import topic_commands

topics = Group("topics", help="List, describe, create, alter, empty and delete topics.")
commands = Group(commands=[topics])

_config_option = option(
    "--config",
    multiple=True,
    metavar="KEY=VALUE",
    help="Set a topic config, such as retention.ms=60000. Can be repeated.",
)


@topics.command("list")
@option("--internal/--no-internal", help="Include Kafka's internal topics.")
@connection_options
def list_topics(target: Any, internal: bool) -> int:
    """List the topics, one per line."""
    return topic_commands.list_topics(target, internal=internal)


@topics.command("create")
@topic_argument
@option(
    "--partitions",
    "-p",
    type=Number(int, -1, 2**31 - 1),
    default=-1,
    help="Number of partitions. -1 uses the broker's num.partitions.",
)
@option(
    "--replication-factor",
    "-r",
    type=Number(int, -1, 2**15 - 1),
    help="Replicas per partition. -1 uses the broker's default.replication.factor. Default: -1, but on a minikafka "
    "cluster without that config, one replica on each broker, up to three.",
)
@_config_option
@option("--if-not-exists", is_flag=True, help="Do nothing if the topic already exists.")
@connection_options
def create_topic(target: Any, **options: Any) -> int:
    """Create a topic."""
    return topic_commands.create_topic(target, **options)


@topics.command("delete")
@topic_argument
@option("--if-exists", is_flag=True, help="Do nothing if the topic does not exist.")
@connection_options
def delete_topic(target: Any, topic: str, if_exists: bool) -> int:
    """Delete a topic and all its records."""
    return topic_commands.delete_topic(target, topic, if_exists=if_exists)


@topics.command("describe")
@argument("topic", required=False, help="Name of the topic. Default: all topics.")
@connection_options
def describe_topics(target: Any, topic: str | None) -> int:
    """Show each topic's leaders, replicas, ISR and configs."""
    return topic_commands.describe_topics(target, topic)


@topics.command("alter")
@topic_argument
@option(
    "--partitions", "-p", type=Number(int, 1, 2**31 - 1), metavar="N", help="Increase the number of partitions to N."
)
@_config_option
@connection_options
def alter_topic(target: Any, topic: str, partitions: int | None, config: tuple[str, ...]) -> int:
    """Add partitions to a topic, or change its configs."""
    return topic_commands.alter_topic(target, topic, partitions, config)


@topics.command("empty")
@topic_argument
@connection_options
def empty_topic(target: Any, topic: str) -> int:
    """Delete all records of a topic, but keep the topic and its configs."""
    return topic_commands.empty_topic(target, topic)
