"""`minikafka topics`, which works with any Kafka cluster."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from minikafka.cli.failures import failures_of
from minikafka.cli.output import numbers_text, on_terminal, show_lines, show_table
from minikafka.cli.parsing import parse_pairs
from minikafka.cli.target import ClusterClients, Target
from minikafka.cluster.client.cluster_connections import RemoteTopic, TopicConfig
from minikafka.core.base.errors import ErrorCode, KafkaError


def list_topics(target: Target, *, internal: bool) -> int:
    """Show the topics, sorted by name; in a pipe only the names, one per line."""

    async def work(clients: ClusterClients) -> None:
        found = await clients.cluster.topics()
        shown = [
            topic for _, topic in sorted(found.items()) if internal or not topic.is_internal
        ]
        if not on_terminal():
            show_lines(topic.name for topic in shown)
            return
        rows = [
            (topic.name, str(len(topic.partitions)), str(_replication_factor(topic)))
            for topic in shown
        ]
        show_table(None, ("topic", "partitions", "replication factor"), rows)

    return target.run("minikafka topics list", work)


def create_topic(
    target: Target,
    topic: str,
    partitions: int,
    replication_factor: int,
    config: Sequence[str],
    *,
    if_not_exists: bool,
) -> int:
    """Create a topic."""
    command = "minikafka topics create"
    with failures_of(command):
        pairs = parse_pairs("--config", config)

    async def work(clients: ClusterClients) -> None:
        with _accepting(ErrorCode.TOPIC_ALREADY_EXISTS if if_not_exists else None):
            await clients.admin.create_topic(topic, partitions, replication_factor, pairs)

    return target.run(command, work)


def delete_topic(target: Target, topic: str, *, if_exists: bool) -> int:
    """Delete a topic."""

    async def work(clients: ClusterClients) -> None:
        with _accepting(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if if_exists else None):
            await clients.admin.delete_topic(topic)

    return target.run("minikafka topics delete", work)


@contextmanager
def _accepting(code: ErrorCode | None) -> Iterator[None]:
    try:
        yield
    except KafkaError as error:
        if error.code != code:
            raise


def empty_topic(target: Target, topic: str) -> int:
    """Delete all records of a topic."""
    return target.run(
        "minikafka topics empty", lambda clients: clients.admin.empty_topic(topic)
    )


def alter_topic(
    target: Target, topic: str, partitions: int | None, config: Sequence[str]
) -> int:
    """Add partitions and set configs. If either change is invalid, make neither."""
    command = "minikafka topics alter"
    with failures_of(command):
        pairs = parse_pairs("--config", config)
        if partitions is None and not pairs:
            raise ValueError(
                "there is nothing to change; add --partitions N or --config KEY=VALUE"
            )

    async def work(clients: ClusterClients) -> None:
        await clients.cluster.topic(topic)  # unlike the errors below, its error names the topic
        if pairs:
            if partitions is not None:
                await clients.admin.add_partitions(topic, partitions, validate_only=True)
            await clients.admin.alter_configs(topic, pairs)
        if partitions is not None:
            await clients.admin.add_partitions(topic, partitions)

    return target.run(command, work)


def describe_topics(target: Target, topic: str | None) -> int:
    """Show one topic, or all that are not internal: a line each, and one per partition."""

    async def work(clients: ClusterClients) -> None:
        if topic is None:
            found = await clients.cluster.topics()
            shown = [each for _, each in sorted(found.items()) if not each.is_internal]
        else:
            shown = [await clients.cluster.topic(topic)]
        for each in shown:
            _show_topic(each, await clients.cluster.configs(each.name))

    return target.run("minikafka topics describe", work)


def _show_topic(topic: RemoteTopic, configs: Sequence[TopicConfig]) -> None:
    given = ",".join(f"{each.name}={each.value}" for each in configs if each.given) or "-"
    head = (
        f"{topic.name} id={topic.topic_id or '-'} partitions={len(topic.partitions)} "
        f"replication_factor={_replication_factor(topic)} configs={given}"
    )
    rows = [
        (
            str(each.number),
            "none" if each.leader < 0 else str(each.leader),
            numbers_text(each.replicas),
            numbers_text(each.isr),
            numbers_text(each.offline),
        )
        for each in topic.partitions
    ]
    if on_terminal():
        show_table(head, ("partition", "leader", "replicas", "isr", "offline"), rows)
        return
    show_lines([head])
    show_lines(
        f"{topic.name} partition={number} leader={leader} replicas={replicas} isr={isr} "
        f"offline={offline}"
        for number, leader, replicas, isr, offline in rows
    )


def _replication_factor(topic: RemoteTopic) -> int:
    return max((len(each.replicas) for each in topic.partitions), default=0)
