"""`minikafka status`: the brokers, partitions, losses and groups of a running `minikafka up`."""

from collections.abc import Mapping, Sequence
from contextlib import closing

from minikafka.cli.control.cluster_state import (
    describe_halts,
    describe_state,
    describe_unknown_parts,
    fetch_cluster_snapshot,
    format_lag,
    high_watermark,
)
from minikafka.cli.control.rows import BROKER_COLUMNS, broker_row, mark_state, print_rows
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.discovery.tokens import find_console_url
from minikafka.cli.terminal.output import (
    is_stdout_terminal,
    join_numbers,
    print_to_stderr,
    show_fields,
    show_lines,
    show_text,
)
from minikafka.cli.terminal.text import Harm, harm_if
from minikafka.core.base.words import format_count
from minikafka.http.coordinator_queries import GroupBody
from minikafka.http.routes.loss_routes import LossBody, LossesBody
from minikafka.http.routes.summary_routes import SummaryBody
from minikafka.http.routes.views import PartitionBody, TopicBody


def print_cluster_status(url: str | None, timeout_s: float) -> int:
    """Show the cluster, its brokers, partitions and groups."""
    with closing(find_cluster_http_api("minikafka status", url, timeout_s)) as api:
        now = fetch_cluster_snapshot(api, internal=True)
        lost = api.get("/v1/losses?limit=0", LossesBody)
        summary = api.get("/v1/summary", SummaryBody)
    losses, doubts, causes = lost.losses, lost.doubts, summary.causes
    unknown = {**now.unknown, **({"losses": doubts[0]} if doubts else {})}
    if summary.doubts and not causes:
        # What hides another part also hides its causes, and one sentence can name both.
        unknown["causes"] = next(iter(unknown.values()), summary.doubts[0])
    cluster = now.cluster
    controller = "none" if cluster.controller is None else str(cluster.controller)
    servers = cluster.bootstrap_servers
    if is_stdout_terminal():
        console = find_console_url(api.url)
        fields = {"state": describe_state(now), "brokers": servers, "console": console, "controller": controller}
        show_fields(f"Cluster {cluster.cluster_id}", fields)
    else:
        show_lines([f"cluster id={cluster.cluster_id} controller={controller} bootstrap.servers={servers}"])
    partitions = [(topic, partition) for topic in now.topics for partition in topic.partitions]
    # With Kafka's defaults, a hundred internal partitions would push the rest off the screen.
    shown = [
        _partition_row(topic, partition)
        for topic, partition in partitions
        if not (is_stdout_terminal() and topic.internal and high_watermark(partition) is not None)
    ]
    tables: Mapping[Sequence[str], Sequence[Sequence[str]]] = {
        BROKER_COLUMNS: list(map(broker_row, now.brokers)),
        ("controller", "state"): [(str(node.id), mark_state(node)) for node in cluster.controllers],
        ("partition", "leader", "epoch", "replicas", "isr", "high_watermark"): shown,
        ("lost", "records", "offsets", "reason"): list(map(_loss_row, losses)),
        ("group", "type", "state", "lag"): list(map(_group_row, now.groups)),
    }
    for columns, rows in tables.items():
        if rows and is_stdout_terminal():
            show_text("")
        print_rows(columns, rows)
    if is_stdout_terminal():
        _show_further_commands(len(partitions) - len(shown), len(causes), has_losses=bool(losses))
    else:
        show_lines([f"causes count={len(causes)}"] if causes else [])
        show_lines([*(f"unknown {part}" for part in unknown), f"console url={api.url}/"])
    for problem in filter(None, [*describe_halts(now), cluster.quorum_problem]):
        print_to_stderr(Harm(f"minikafka status: {problem}"))
    for sentence in describe_unknown_parts(unknown):
        print_to_stderr(f"minikafka status: {sentence}")
    return 0


def _show_further_commands(hidden_partitions: int, causes: int, *, has_losses: bool) -> None:
    if hidden_partitions:
        partitions = format_count(hidden_partitions, "internal partition")
        show_text(f"\nTo see {partitions} too, run: minikafka top --once --internal")
    if has_losses:
        show_text("\nTo see the lost records and their causes, run: minikafka lost")
    if causes:
        show_text(f"\nTo see {format_count(causes, 'likely cause')} of a failure, run: minikafka summary")


def _partition_row(topic: TopicBody, partition: PartitionBody) -> Sequence[str]:
    leader = partition.leader
    watermark = high_watermark(partition)
    return (
        f"{topic.name}-{partition.partition}",
        harm_if(watermark is None, "none" if leader is None else str(leader)),
        str(partition.leader_epoch),
        join_numbers(partition.replicas),
        harm_if(len(partition.isr) < len(partition.replicas), join_numbers(partition.isr)),
        "-" if watermark is None else str(watermark),
    )


def _loss_row(loss: LossBody) -> Sequence[str]:
    first, last = loss.start_offset, loss.end_offset - 1
    offsets = str(first) if first == last else f"{first}-{last}"
    return f"{loss.topic}-{loss.partition}", Harm(loss.count), offsets, loss.reason


def _group_row(group: GroupBody) -> Sequence[str]:
    plain = "-" if group.lag is None else str(group.lag)
    return (group.group_id, group.type, group.state, format_lag(group) if is_stdout_terminal() else plain)
