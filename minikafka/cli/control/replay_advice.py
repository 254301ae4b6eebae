"""The part of `minikafka lost` that says how to write lost records again, and whom that affects."""

import os
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from minikafka.cli.terminal.output import show_table, show_text
from minikafka.core.base.cluster_variables import HTTP_VARIABLE
from minikafka.core.base.words import format_count, format_list
from minikafka.http.routes.loss_routes import CommittedBody, ReplayBody
from minikafka.system import join_shell_command


class ReplayAddress(NamedTuple):
    """The options with which the advised commands reach the cluster that this command was given."""

    for_api: Sequence[str] = ()
    for_brokers: Sequence[str] = ()

    @classmethod
    def from_options(cls, url: str | None, servers: str | None, own_servers: str) -> ReplayAddress:
        """Return the options; `own_servers` is the address that the cluster reports."""
        if url is not None and url != os.environ.get(HTTP_VARIABLE):
            return cls(["--http", url], ["--bootstrap-server", own_servers])
        if servers is not None:
            return cls(["--bootstrap-server", servers], ["--bootstrap-server", own_servers if url else servers])
        return cls()


def show_groups(groups: Sequence[CommittedBody]) -> None:
    """Name the groups that had committed lost records. In a table, a name cannot pass for advice."""
    if groups:
        show_text("These groups had committed lost records, and may process them twice:")
        rows = [(each.group, f"{each.count:,}") for each in groups]
        show_table(None, ("group", "records"), rows)


def describe_left_out(topic: str, replay: ReplayBody) -> Iterator[str]:
    """Yield a sentence for each reason to leave records out of a replay."""
    reasons = {"whose key has a newer record or a tombstone": replay.superseded, "without a key": replay.keyless}
    for reason, indexes in reasons.items():
        if indexes:
            yield f"The replay leaves out {format_count(len(indexes), 'record')} {reason}, because {topic} is compacted."


def show_replay(topic: str, replay: ReplayBody, address: ReplayAddress) -> None:
    """Show the steps that write the lost records of a topic again."""
    for note in describe_left_out(topic, replay):
        show_text(note)
    if not replay.count:
        return
    if partitions := replay.below_min_isr:
        show_text(
            f"Before a replay, bring back the replicas of {format_list(partitions)}, which min.insync.replicas needs."
        )
    if configs := [word for name, value in replay.configs.items() for word in ("--config", f"{name}={value}")]:
        alter = _format_command(["topics", "alter"], topic, [*configs, *address.for_brokers])
        show_text(f"So that {topic} accepts and keeps its lost records, run: {alter}")
    compression = [] if replay.compression == "none" else ["--compression", replay.compression]
    read = _format_command(["lost"], topic, ["--format", "json", *address.for_api])
    write = _format_command(["produce"], topic, ["--format", "json", *compression, *address.for_brokers])
    show_text(f"To write {format_count(replay.count, 'record')} of {topic} again, run: {read} | {write}")


def _format_command(command: Sequence[str], topic: str, options: Sequence[str]) -> str:
    arguments = [*options, "--", topic] if topic.startswith("-") else [topic, *options]
    return join_shell_command(["minikafka", *command, *arguments])
