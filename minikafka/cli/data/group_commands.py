"""`minikafka groups`, which works with any Kafka cluster."""

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial

from minikafka.cli.data.group_notes import GroupNotes
from minikafka.cli.data.positions import (
    describe_position,
    parse_position,
    recognize_timestamp,
    warn_about_positions_outside_log,
)
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import (
    is_stdout_terminal,
    print_aligned_columns,
    print_to_stderr,
    show_lines,
    show_text,
)
from minikafka.cluster.admin.offset_reset import (
    LogPosition,
    ResetTarget,
    plan_offset_reset,
    refuse_offset_beyond_all_ends,
)
from minikafka.cluster.remote.remote_group_source import OFFSETS_TOPIC, RemoteGroupSource
from minikafka.cluster.waits.group_view import Group, known_lag, read_group, read_groups_of_coordinator, with_offsets
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition

_SUMMARY = ("GROUP", "TYPE", "STATE", "MEMBERS", "LAG")


async def _read_in_thread[T](clients: ClusterClients, read: Callable[[RemoteGroupSource], T]) -> T:
    """Return the result of a function of `group_view.py`. These block, because the waits of a cluster share them."""
    loop = asyncio.get_running_loop()
    source = RemoteGroupSource(
        clients.cluster,
        lambda request: asyncio.run_coroutine_threadsafe(request, loop).result(),
        skips_unavailable=False,
    )
    return await loop.run_in_executor(None, read, source)


async def _fetch_group(clients: ClusterClients, name: str, *, must_exist: bool, offsets: bool = True) -> Group:
    read = partial(read_group, name=name, offsets=offsets)
    try:
        group = await clients.admin.call_with_retries(partial(_read_in_thread, clients, read))
    except KafkaError as error:
        if error.code != ErrorCode.COORDINATOR_NOT_AVAILABLE:
            raise
        message = f"the coordinator of the group {name!a} is down; try again when it is back"
        raise KafkaError(error.code, message) from error
    if must_exist and group.state == "Dead":
        listing = clients.options.format_command("groups", "list")
        message = f"there is no group {name!a}; to see all groups, run: {listing}"
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, message)
    return group


def list_groups(target: ConnectionOptions) -> int:
    """Show the groups, sorted by name; in a pipe only the names, one per line."""
    command = "minikafka groups list"

    async def fetch_and_print(clients: ClusterClients) -> None:
        offsets_topic = (await clients.cluster.describe_topics([OFFSETS_TOPIC]))[OFFSETS_TOPIC]
        leaders = {partition.leader for partition in offsets_topic.partitions}
        is_complete = leaders <= clients.cluster.brokers.keys()
        # A user may list groups without the right to describe their topic.
        brokers = [broker for broker in clients.cluster.brokers if broker in leaders or not leaders]
        if is_stdout_terminal():
            groups = await _read_in_thread(
                clients, lambda source: [*read_groups_of_coordinator(source, broker) for broker in brokers]
            )
            _require_single_coordinators([group.name for group in groups])
            print_aligned_columns(_SUMMARY, sorted(map(_group_summary_row, groups)))
            if not groups and is_complete:
                show_text("No groups were found.")
        else:
            names = [each.group_id for broker in brokers for each in await clients.admin.list_groups(broker)]
            _require_single_coordinators(names)
            show_lines(sorted(names))
        if not is_complete:
            raise CommandFailed(command, "a coordinator is down, so groups may be missing; try again when it is back")

    return target.run_with_clients(
        command,
        lambda clients: clients.admin.call_with_retries(partial(fetch_and_print, clients)),
        effect="reads",
    )


def _require_single_coordinators(names: Sequence[str]) -> None:
    """Raise a retriable error if a former coordinator has not yet given up a group."""
    for name, count in Counter(names).items():
        if count > 1:
            message = f"two brokers act as the coordinator of the group {name!a}; try again when one has resigned"
            raise KafkaError(ErrorCode.NOT_COORDINATOR, message)


def _group_summary_row(group: Group) -> tuple[str, ...]:
    return (group.name, group.kind, group.state or "-", str(len(group.members)), _number_or_dash(known_lag(group)))


def _number_or_dash(value: int | None) -> str:
    return "-" if value is None else str(value)


def describe_group(target: ConnectionOptions, name: str) -> int:
    """Show the state of a group, its offsets and lag, its members, its missed records and its likely causes."""
    command = "minikafka groups describe"

    async def fetch_and_print(clients: ClusterClients) -> None:
        group = await _fetch_group(clients, name, must_exist=True)
        notes = await asyncio.get_running_loop().run_in_executor(None, GroupNotes, command, clients, name)
        if not group.offsets.keys() >= set(notes.partitions):
            read = partial(with_offsets, group=group, assigned=notes.partitions)
            group = await clients.admin.call_with_retries(partial(_read_in_thread, clients, read))
        print_aligned_columns(_SUMMARY, [_group_summary_row(group)])
        readers = {partition: member.member_id for member in group.members for partition in member.partitions}
        offsets = [
            (
                partition.topic,
                str(partition.partition),
                _number_or_dash(offset.committed),
                _number_or_dash(offset.high_watermark),
                _number_or_dash(offset.lag),
                readers.get(partition, "-"),
            )
            for partition, offset in group.offsets.items()
        ]
        members = [
            (member.member_id, member.client_id or "-", member.client_host, str(len(member.partitions)))
            for member in group.members
        ]
        if offsets:
            show_lines([""])
            print_aligned_columns(("TOPIC", "PARTITION", "OFFSET", "END", "LAG", "MEMBER"), offsets, keys=2)
        if members:
            show_lines([""])
            print_aligned_columns(("MEMBER", "CLIENT-ID", "HOST", "PARTITIONS"), members)
        await asyncio.get_running_loop().run_in_executor(None, notes.show, group)
        if group.kind == "share":
            print_to_stderr(f"{command}: for the offsets of a share group, use kafka-share-groups.sh")

    return target.run_with_clients(command, fetch_and_print, effect="reads")


def delete_group(target: ConnectionOptions, name: str) -> int:
    """Delete a group without members."""
    command = "minikafka groups delete"

    async def send_delete(clients: ClusterClients) -> None:
        await _fetch_group(clients, name, must_exist=True, offsets=False)
        try:
            await clients.admin.delete_group(name)
        except KafkaError as error:
            # The group has just existed, so this is the response to a retry after a lost one.
            if error.code != ErrorCode.GROUP_ID_NOT_FOUND:
                raise
        print_to_stderr(f"{command}: deleted {name!a} and its offsets from {clients.place}")

    return target.run_with_clients(command, send_delete)


def reset_group_offsets(
    target: ConnectionOptions,
    name: str,
    *,
    to: str | None,
    shift_by: int | None,
    topics: Sequence[str],
    partitions: Sequence[int],
    dry_run: bool,
) -> int:
    """Commit new offsets for a group without members, and show them beside the previous ones."""
    command = "minikafka groups reset"
    with translate_errors(command):
        if (to is None) == (shift_by is None):
            raise ValueError("give either --to POSITION or --shift-by N")
        given = ResetTarget("shift", shift_by or 0) if to is None else parse_position("--to", to)

    async def reset_offsets(clients: ClusterClients) -> None:
        group = await _fetch_group(clients, name, must_exist=not topics)
        chosen = await _choose_partitions(clients, group, topics, partitions)
        wanted = await recognize_timestamp(clients.admin, given, chosen)
        positions: dict[TopicPartition, LogPosition] = {}
        for topic, numbers in chosen.items():
            positions |= await plan_offset_reset(clients.admin, group, topic, numbers, wanted)
        refuse_offset_beyond_all_ends(wanted, positions)
        if wanted.kind in ("offset", "timestamp"):
            print_to_stderr(f"{command}: --to is read as {describe_position(wanted)}")
        warn_about_positions_outside_log(command, wanted, positions)
        offsets = {partition: position.offset for partition, position in positions.items()}
        if not dry_run:
            await clients.admin.commit_offsets(name, offsets)
            print_to_stderr(f"{command}: set the offsets of {name!a} in {clients.place}")
            if group.state == "Dead":
                print_to_stderr(f"{command}: the group {name!a} did not exist, and has been created")
        previous = group.committed
        rows = [
            (topic, str(number), _number_or_dash(previous.get((topic, number))), str(offset))
            for (topic, number), offset in offsets.items()
        ]
        print_aligned_columns(("TOPIC", "PARTITION", "PREVIOUS", "NEW"), rows, keys=2)

    return target.run_with_clients(command, reset_offsets, effect="reads" if dry_run else "destroys")


async def _choose_partitions(
    clients: ClusterClients, group: Group, topics: Sequence[str], partitions: Sequence[int]
) -> dict[str, list[int]]:
    """Return the partitions to reset, by topic; without options, those with an offset."""
    chosen = {topic: list(await clients.admin.leaders_by_partition(topic)) for topic in topics}
    for topic, number in () if topics else group.offsets:
        chosen.setdefault(topic, []).append(number)
    if not chosen:
        raise ValueError(f"the group {group.name!a} has no offsets; name a topic with --topic")
    if not partitions:
        return chosen
    if len(chosen) > 1 and not topics:
        raise ValueError(f"--partition needs --topic, because the group reads {', '.join(chosen)}")
    for topic in chosen:
        count = len(await clients.admin.leaders_by_partition(topic))
        if max(partitions) >= count:
            message = f"{topic} has no partition {max(partitions)}; its last one is {count - 1}"
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    return {topic: list(partitions) for topic in chosen}
