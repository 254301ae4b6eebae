"""`minikafka top`: a view of a running `minikafka up` that refreshes itself.

A frame is a pure function of two snapshots: rates are the differences between them.
"""

import asyncio
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass

from rich.console import Group, RenderableType
from rich.live import Live

from minikafka.cli.control.cluster_state import (
    Snapshot,
    describe_halts,
    describe_state,
    describe_unknown_parts,
    fetch_cluster_snapshot,
    format_lag,
    high_watermark,
)
from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.terminal.output import is_stdout_terminal
from minikafka.cli.terminal.running import run_until_signal
from minikafka.cli.terminal.tables import Line, lay_out_fields, lay_out_table
from minikafka.cli.terminal.text import Harm, Health, create_console, harm_if, highlight_line, wrap_line
from minikafka.core.base.words import format_count
from minikafka.http.coordinator_queries import GroupBody
from minikafka.http.routes.views import PartitionBody

GROUPS_MAX = 8
PARTITIONS_MIN = 3
PIPE_WIDTH = 160
LEGEND = "1* leader   2 in sync   3-7 out of sync, 7 records behind   4x unavailable"

_Table = tuple[Sequence[str], Sequence[Sequence[str]]]
"""The titles of the columns, and the rows."""


def run_dashboard(url: str | None, timeout_s: float, *, interval_s: float, once: bool, internal: bool) -> int:
    """Show the cluster until a signal arrives, or once."""
    with closing(find_cluster_http_api("minikafka top", url, timeout_s)) as api:
        return run_until_signal(_refresh_dashboard_periodically(api, interval_s, once=once, internal=internal))


async def _refresh_dashboard_periodically(api: ApiClient, interval_s: float, *, once: bool, internal: bool) -> int:
    # A pipe has no width, so names are not cut there.
    console = create_console(width=None if is_stdout_terminal() else PIPE_WIDTH)
    now = fetch_cluster_snapshot(api, internal=internal)
    if once:
        console.print(_draw_frame(None, now, console.width, None), soft_wrap=True)
        return 0
    with Live(console=console, screen=is_stdout_terminal(), auto_refresh=False) as live:
        before = None
        while True:
            live.update(_draw_frame(before, now, console.width, console.height), refresh=True)
            await asyncio.sleep(interval_s)
            # The requests block the loop, which has no other task.
            before, now = now, fetch_cluster_snapshot(api, internal=internal)


def _draw_frame(before: Snapshot | None, now: Snapshot, width: int, height: int | None) -> RenderableType:
    return Group(*map(highlight_line, lay_out_dashboard(before, now, width, height)))


def lay_out_dashboard(before: Snapshot | None, now: Snapshot, width: int, height: int | None) -> list[Line]:
    """Return the lines of a frame, with as many partitions as fit; all of them without a height."""
    partitions = sorted(_partition_rows_with_rates(before, now), key=_partition_sort_key)
    fields = {"state": describe_state(now), "brokers": now.cluster.bootstrap_servers}
    if halts := describe_halts(now):
        fields["halted"] = Harm("; ".join(halts))
    if problem := now.cluster.quorum_problem:
        fields["quorum"] = Harm(problem)
    if now.unknown:
        fields["unknown"] = Harm("; ".join(describe_unknown_parts(now.unknown)))
    head = [*lay_out_fields(fields, width), *_lay_out_section(_broker_table(now), len(now.brokers), width)]
    legend = [[line] for line in wrap_line(f"  {LEGEND}", width, indent=2)] if partitions else []
    groups = _lay_out_section(_group_table(now.groups), len(now.groups), width)
    shown = partitions[:height]
    while True:
        lines = [*head, *_lay_out_section(_partition_table(shown), len(partitions), width), *legend, *groups]
        if height is None or len(lines) <= height or len(shown) <= PARTITIONS_MIN:
            return lines
        shown.pop()


def _lay_out_section(table: _Table, total: int, width: int) -> list[Line]:
    columns, rows = table
    lines = [[], *lay_out_table(columns, rows, width)] if rows else []
    if len(rows) < total:
        lines.append([f"  and {format_count(total - len(rows), f'more {columns[0]}')}"])
    return lines


def _broker_table(now: Snapshot) -> _Table:
    rows = []
    for broker in now.brokers:
        state = ", ".join([broker.state, *["fenced"] * bool(broker.fenced), *["controller"] * broker.controller])
        mark = Health if broker.state == "up" and broker.fenced is False else Harm
        address = "" if broker.host is None else f"{broker.host}:{broker.port}"
        rows.append((str(broker.id), mark(state), "-" if broker.leads is None else str(broker.leads), address))
    return ("broker", "state", "leads", "address"), rows


@dataclass(frozen=True)
class _PartitionRow:
    partition: tuple[str, int]
    state: PartitionBody
    watermark: int | None
    per_second: float


def _partition_rows_with_rates(before: Snapshot | None, now: Snapshot) -> list[_PartitionRow]:
    former = [] if before is None else _partition_rows_with_rates(None, before)
    earlier = {line.partition: line.watermark for line in former}
    passed = 0.0 if before is None else max(now.seconds - before.seconds, 0.001)
    lines = []
    for topic in now.topics:
        for state in topic.partitions:
            partition = (topic.name, state.partition)
            watermark = high_watermark(state)
            was = earlier.get(partition)
            moved = 0 if watermark is None or was is None else max(0, watermark - was)
            lines.append(_PartitionRow(partition, state, watermark, moved / passed if moved else 0.0))
    return lines


def _partition_sort_key(line: _PartitionRow) -> tuple[bool, bool, float, tuple[str, int]]:
    """Sort leaderless partitions first, then under-replicated ones, then busy ones."""
    short = len(line.state.isr) < len(line.state.replicas)
    return (line.state.leader is not None, not short, -line.per_second, line.partition)


def _partition_table(lines: Sequence[_PartitionRow]) -> _Table:
    rows = [
        (
            f"{line.partition[0]}-{line.partition[1]}",
            Harm("none") if line.state.leader is None else str(line.state.leader),
            str(line.state.leader_epoch),
            _format_replicas(line.state),
            "-" if line.watermark is None else f"{line.watermark:,}",
            f"{line.per_second:,.0f}" if line.per_second else "",
        )
        for line in lines
    ]
    return ("partition", "leader", "epoch", "replicas", "watermark", "per second"), rows


def _format_replicas(state: PartitionBody) -> str:
    ends = {log.broker: log.log_end_offset for log in state.logs}
    words = []
    for broker in state.replicas:
        if broker == state.leader:
            words.append(f"{broker}*")
        elif broker in state.isr:
            words.append(str(broker))
        elif broker not in ends or state.leader not in ends:
            words.append(f"{broker}x")
        else:
            words.append(f"{broker}-{max(0, ends[state.leader] - ends[broker])}")
    return harm_if(len(state.isr) < len(state.replicas), " ".join(words))


def _group_table(groups: Sequence[GroupBody]) -> _Table:
    rows = [
        (group.group_id, group.type, group.state, str(len(group.members)), format_lag(group))
        for group in groups[:GROUPS_MAX]
    ]
    return ("group", "type", "state", "members", "lag"), rows
