"""`minikafka topics`, which works with any Kafka cluster."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.settings.deleting_configs import may_delete_data
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import (
    is_stdout_terminal,
    join_numbers,
    print_to_stderr,
    show_fields,
    show_lines,
    show_table,
    show_text,
)
from minikafka.cli.terminal.text import Harm, harm_if
from minikafka.cluster.client.admin_client import refuse_protected_topic
from minikafka.cluster.client.cluster_connections import RemoteTopic, TopicConfig
from minikafka.cluster.client.errors import RequestNotSent
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.config.own import SHORTCUTS
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

_BROKER_RESOURCE = 4
_DEFAULT_SOURCE = 5
_DEFAULT_FACTOR = "default.replication.factor"


def list_topics(target: ConnectionOptions, *, internal: bool) -> int:
    """Show the topics, sorted by name; in a pipe only the names, one per line."""

    async def fetch_and_print(clients: ClusterClients) -> None:
        by_name = await clients.cluster.describe_topics()
        shown = [topic for _, topic in sorted(by_name.items()) if internal or not topic.is_internal]
        if not is_stdout_terminal():
            show_lines(topic.name for topic in shown)
            return
        rows = [(topic.name, str(len(topic.partitions)), str(_replication_factor(topic))) for topic in shown]
        show_table(None, ("topic", "partitions", "replication factor"), rows)
        if not rows:
            show_text("There are no topics.")

    return target.run_with_clients("minikafka topics list", fetch_and_print, effect="reads")


def create_topic(
    target: ConnectionOptions,
    topic: str,
    partitions: int,
    replication_factor: int | None,
    config: Sequence[str],
    *,
    if_not_exists: bool,
) -> int:
    """Create a topic."""
    command = "minikafka topics create"
    with translate_errors(command):
        pairs = parse_key_value_pairs("--config", config)

    async def send_create(clients: ClusterClients) -> None:
        *factors, last = await _default_factors(clients) if replication_factor is None else [replication_factor]
        with (
            _ignore_error_code(ErrorCode.TOPIC_ALREADY_EXISTS if if_not_exists else None),
            _explain_unknown_outcome(command, clients, topic, "been created"),
        ):
            for factor in factors:
                with _ignore_error_code(ErrorCode.INVALID_REPLICATION_FACTOR):
                    await clients.admin.create_topic(topic, partitions, factor, pairs)
                    return
            await clients.admin.create_topic(topic, partitions, last, pairs)

    return target.run_with_clients(command, send_create, effect="changes")


async def _default_factors(clients: ClusterClients) -> Sequence[int]:
    """Return the replication factors to try: those of `Cluster.create_topic` on minikafka, and otherwise -1.

    Metadata leaves out the brokers that are down, so only the controller knows how many there are.
    """

    async def read_configs() -> dict[str, int]:
        broker = await clients.cluster.find_live_broker()
        if broker < 0:  # a bootstrap address, because the advertised ones are out of reach
            return {}
        resource = {"resource_type": _BROKER_RESOURCE, "resource_name": str(broker)}
        shape: Shape = {"resources": [{**resource, "configuration_keys": [SHORTCUTS, _DEFAULT_FACTOR]}]}
        (result,) = (await clients.cluster.request(broker, ApiKey.DESCRIBE_CONFIGS, shape)).results
        if KafkaError(result.error_code).retriable:
            raise KafkaError(result.error_code, result.error_message)
        return {entry.name: entry.config_source for entry in result.configs}

    sources = await clients.admin.call_with_retries(read_configs)
    return (3, 2, 1) if SHORTCUTS in sources and sources.get(_DEFAULT_FACTOR) == _DEFAULT_SOURCE else (-1,)


@contextmanager
def _explain_unknown_outcome(command: str, clients: ClusterClients, topic: str, change: str) -> Iterator[None]:
    """Say so if a change that is not confirmed may have been made nevertheless."""
    advice = f"to find out, run: {clients.options.format_command('topics', 'describe', topic)}"
    try:
        yield
    except RequestNotSent:
        raise
    except ConnectionLost as error:
        problem = f"{error} after the request was sent, so {topic!a} may have {change}"
        raise CommandFailed(command, f"{problem}; {advice}") from error
    except KafkaError as error:
        if error.code not in (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT):
            raise
        problem = (
            f"{error.code.name}: no controller has confirmed the change. It may still take effect, at the latest "
            "when a majority of the voters is running again"
        )
        raise CommandFailed(command, f"{problem}; {advice}") from error


def delete_topic(target: ConnectionOptions, topic: str, *, if_exists: bool) -> int:
    """Delete a topic."""
    command = "minikafka topics delete"

    async def send_delete(clients: ClusterClients) -> None:
        refuse_protected_topic(topic, "cannot be deleted")
        with (
            _ignore_error_code(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if if_exists else None),
            _explain_unknown_outcome(command, clients, topic, "been deleted"),
        ):
            await clients.admin.delete_topic(topic)
            print_to_stderr(f"{command}: deleted {topic!a} and its records from {clients.place}")

    return target.run_with_clients(command, send_delete)


@contextmanager
def _ignore_error_code(code: ErrorCode | None) -> Iterator[None]:
    try:
        yield
    except KafkaError as error:
        if error.code != code:
            raise


def empty_topic(target: ConnectionOptions, topic: str) -> int:
    """Delete all records of a topic."""
    command = "minikafka topics empty"

    async def delete_records(clients: ClusterClients) -> None:
        await clients.admin.delete_all_records(topic)
        print_to_stderr(f"{command}: deleted all records of {topic!a} from {clients.place}")

    return target.run_with_clients(command, delete_records)


def alter_topic(target: ConnectionOptions, topic: str, partitions: int | None, config: Sequence[str]) -> int:
    """Add partitions and set configs. If either change is invalid, make neither."""
    command = "minikafka topics alter"
    with translate_errors(command):
        pairs = parse_key_value_pairs("--config", config)
        if partitions is None and not pairs:
            raise ValueError("there is nothing to change; add --partitions N or --config KEY=VALUE")

    async def apply_changes(clients: ClusterClients) -> None:
        await clients.cluster.describe_topic(topic)  # unlike the errors below, its error names the topic
        if pairs:
            if partitions is not None:
                await clients.admin.add_partitions(topic, partitions, validate_only=True)
            with _explain_unknown_outcome(command, clients, topic, "got the new configs"):
                await clients.admin.alter_configs(topic, pairs)
        if partitions is not None:
            with _explain_unknown_outcome(command, clients, topic, "got the new partitions"):
                await clients.admin.add_partitions(topic, partitions)

    return target.run_with_clients(
        command, apply_changes, effect="destroys" if any(map(may_delete_data, pairs)) else "changes"
    )


def describe_topics(target: ConnectionOptions, topic: str | None) -> int:
    """Show one topic, or all that are not internal: a line each, and one per partition."""

    async def fetch_and_print(clients: ClusterClients) -> None:
        if topic is None:
            by_name = await clients.cluster.describe_topics()
            shown = [metadata for _, metadata in sorted(by_name.items()) if not metadata.is_internal]
        else:
            shown = [await clients.cluster.describe_topic(topic)]
        if not shown and is_stdout_terminal():
            show_text("There are no topics.")
        for number, metadata in enumerate(shown):
            if number and is_stdout_terminal():
                show_text("")
            _show_topic(metadata, await clients.cluster.describe_configs(metadata.name))

    return target.run_with_clients("minikafka topics describe", fetch_and_print, effect="reads", agreement="replicas")


def _show_topic(topic: RemoteTopic, configs: Sequence[TopicConfig]) -> None:
    given = ",".join(f"{config.name}={config.value}" for config in configs if config.given) or "-"
    head = (
        f"{topic.name} id={topic.topic_id or '-'} partitions={len(topic.partitions)} "
        f"replication_factor={_replication_factor(topic)} configs={given}"
    )
    rows = [
        (
            str(partition.number),
            Harm("none") if partition.leader < 0 else str(partition.leader),
            join_numbers(partition.replicas),
            harm_if(len(partition.isr) < len(partition.replicas), join_numbers(partition.isr)),
            harm_if(bool(partition.offline), join_numbers(partition.offline)),
        )
        for partition in topic.partitions
    ]
    if is_stdout_terminal():
        fields = {
            "id": topic.topic_id,
            "partitions": str(len(topic.partitions)),
            "replication factor": str(_replication_factor(topic)),
        }
        show_fields(topic.name, fields | {config.name: config.value or '""' for config in configs if config.given})
        show_text("")
        show_table(None, ("partition", "leader", "replicas", "isr", "offline"), rows)
        return
    show_lines([head])
    show_lines(
        f"{topic.name} partition={number} leader={leader} replicas={replicas} isr={isr} offline={offline}"
        for number, leader, replicas, isr, offline in rows
    )


def _replication_factor(topic: RemoteTopic) -> int:
    return max((len(partition.replicas) for partition in topic.partitions), default=0)
