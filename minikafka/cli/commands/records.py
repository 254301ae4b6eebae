"""`minikafka produce`, `consume` and `recover`."""

from pathlib import Path
from typing import Any

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import Number
from minikafka.cli.commands.shared import connection_options, topic_argument
lazy from minikafka.cli.data import consume_command, produce_command, recover_command

commands = Group()

_registry_option = option(
    "--schema-registry",
    "registry",
    metavar="URL",
    help="URL of the schema registry. Default: the one of this project's cluster, then MINIKAFKA_SCHEMA_REGISTRY, "
    "then http://127.0.0.1:8081.",
)


@commands.command("produce")
@topic_argument
@option(
    "--format",
    "-f",
    "form",
    metavar="value|json",
    help="With 'value', each line is a record's value exactly as it is. With 'json', the input has whole records, "
    'such as {"key": ..., "value": ...} or the output of `consume --format json` or `recover`. Default: a value '
    "for each line of text or JSON value.",
)
@option("--key-separator", help="Split each line into a key and a value at this text. Default: records have no key.")
@option(
    "--header", "headers", multiple=True, metavar="NAME=VALUE", help="Add a header to every record. Can be repeated."
)
@option("--partition", type=Number(int, 0), help="Send all records to this partition. Default: chosen by the key.")
@option(
    "--partitioner",
    metavar="java|librdkafka|sarama",
    help="Choose each key's partition as this client does. Use librdkafka if your application produces with "
    "confluent-kafka, and sarama for Sarama or kafka-go's Hash. Overrides the partitions of a dump. "
    "Default: java, unless the topic's keys contradict it.",
)
@option(
    "--acks", default="all", metavar="0|1|all", help="How many replicas must store a record before it is acknowledged."
)
@option("--compression", default="none", metavar="none|gzip|snappy|lz4|zstd", help="Compression codec.")
@option(
    "--schema",
    metavar="FILE|SUBJECT|ID",
    help="Encode JSON values with this schema. An .avsc, .proto or JSON Schema file is registered as TOPIC-value. "
    "Add :NAME to choose a Protobuf message.",
)
@option("--key-schema", metavar="FILE|SUBJECT|ID", help="Encode JSON keys with this schema.")
@option(
    "--native-json",
    is_flag=True,
    help="Read the JSON that Avro or Protobuf specifies: a decimal is its bytes, and a union names its branch.",
)
@_registry_option
@connection_options
def produce(target: Any, topic: str, **options: Any) -> int:
    """Send each line of standard input as a record."""
    return produce_command.produce(target, topic, **options)


@commands.command("consume")
@topic_argument
@option("--from-beginning", is_flag=True, help="Read existing records too, not only new ones.")
@option(
    "--from",
    "from_position",
    metavar="OFFSET|TIME",
    help="Start at this offset in each partition, or at a time such as 2026-03-01T09:30+01:00 or a printed "
    "timestamp. A time without a zone is in UTC.",
)
@option(
    "--until",
    metavar="OFFSET|TIME",
    help="Stop before the record at which --from would start, or at the current end if that comes first.",
)
@option("--tail", type=Number(int, 0), metavar="N", help="Start with the last N records of each partition.")
@option("--max-messages", "-n", type=Number(int, 0), metavar="N", help="Stop after N records.")
@option("--exit-at-end", "-e", is_flag=True, help="Stop at the current end. Starts at the beginning by default.")
@option(
    "--partition",
    "partitions",
    type=Number(int, 0),
    multiple=True,
    metavar="PARTITION",
    help="Read only this partition. Can be repeated.",
)
@option(
    "--isolation",
    default="read_committed",
    metavar="read_uncommitted|read_committed",
    help="With read_uncommitted, records of aborted and open transactions are printed too.",
)
@option(
    "--format",
    "-f",
    "form",
    default="value",
    metavar="value|key|full|json",
    help="What to print besides the value: 'key' adds the key, 'full' also adds partition, offset and timestamp, and "
    "'json' prints the whole record with its headers.",
)
@option("--decode", is_flag=True, help="Print Avro, Protobuf and JSON Schema records as JSON.")
@_registry_option
@connection_options
def consume(target: Any, topic: str, partitions: tuple[int, ...], **options: Any) -> int:
    """Print a topic's records, one per line, until you press Ctrl-C."""
    return consume_command.consume(target, topic, partitions=partitions or None, **options)


@commands.command("recover")
@argument("directory", metavar="DIR", help="The data folder of a cluster or broker (its --data).")
@option("--topic", help="Print only this topic's records.")
@option(
    "--list",
    "only_list",
    is_flag=True,
    help="List the files that contain recoverable records, without printing the records.",
)
def print_recoverable_records(directory: str, topic: str | None, only_list: bool) -> int:
    """Print the records that a broker removed from a log but kept on disk, as JSON.

    To put them back, pipe the output to `minikafka produce TOPIC --format json`.
    """
    return recover_command.print_removed_records(Path(directory), topic, only_list=only_list)
