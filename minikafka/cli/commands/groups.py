"""`minikafka groups`."""

from typing import Any

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import Number
from minikafka.cli.commands.shared import connection_options
lazy from minikafka.cli.data import group_commands

groups = Group("groups", help="List, describe, reset and delete consumer groups.")
commands = Group(commands=[groups])

_group_argument = argument("group", help="The group id.")


@groups.command("list")
@connection_options
def list_groups(target: Any) -> int:
    """List the groups, one per line."""
    return group_commands.list_groups(target)


@groups.command("describe")
@_group_argument
@connection_options
def describe_group(target: Any, group: str) -> int:
    """Show a group's members, committed offsets and lag.

    On a cluster of minikafka, the likely causes that concern the group follow.
    """
    return group_commands.describe_group(target, group)


@groups.command("reset")
@_group_argument
@option(
    "--to",
    metavar="earliest|latest|OFFSET|TIME",
    help="Where the group resumes reading: 'earliest', 'latest', an offset, or a time such as "
    "2026-03-01T09:30+01:00, -1h for an hour ago, or a timestamp that `consume` printed. A time without a zone "
    "is in UTC.",
)
@option("--shift-by", type=Number(int), metavar="N", help="Move the offsets forward by N, or back if N is negative.")
@option(
    "--topic",
    "topics",
    multiple=True,
    metavar="NAME",
    help="Reset only this topic. Can be repeated. Default: all topics of the group.",
)
@option(
    "--partition",
    "partitions",
    type=Number(int, 0),
    multiple=True,
    metavar="P",
    help="Reset only this partition. Can be repeated.",
)
@option("--dry-run", is_flag=True, help="Print the new offsets without committing them.")
@connection_options
def reset_group_offsets(target: Any, group: str, **options: Any) -> int:
    """Reset a group's offsets. Stop its consumers first."""
    return group_commands.reset_group_offsets(target, group, **options)


@groups.command("delete")
@_group_argument
@connection_options
def delete_group(target: Any, group: str) -> int:
    """Delete a group and its offsets. Stop its consumers first."""
    return group_commands.delete_group(target, group)
