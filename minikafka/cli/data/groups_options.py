"""The commands and options of `minikafka groups`. Their work is in a module imported on use."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from minikafka.cli.arguments.typer_commands import with_shared_options
from minikafka.cli.data.topics_options import connection_options

groups_app = typer.Typer(help="List, describe, reset and delete consumer groups.")

GroupName = Annotated[str, typer.Argument(metavar="GROUP", help="The group id.")]


@groups_app.command("list")
@with_shared_options(connection_options)
def groups_list(target: Any) -> int:
    """List the groups, one per line."""
    from minikafka.cli.data import group_commands

    return group_commands.list_groups(target)


@groups_app.command("describe")
@with_shared_options(connection_options)
def groups_describe(target: Any, group: GroupName) -> int:
    """Show a group's members, committed offsets and lag."""
    from minikafka.cli.data import group_commands

    return group_commands.describe_group(target, group)


@groups_app.command("reset")
@with_shared_options(connection_options)
def groups_reset(
    target: Any,
    group: GroupName,
    to: Annotated[
        str | None,
        typer.Option(
            metavar="earliest|latest|OFFSET|TIME",
            help="Where the group resumes reading: 'earliest', 'latest', an offset, or a time such as "
            "2026-03-01T09:30+01:00, -1h for an hour ago, or a timestamp that `consume` printed. A time without a "
            "zone is in UTC.",
        ),
    ] = None,
    shift_by: Annotated[
        int | None, typer.Option(metavar="N", help="Move the offsets forward by N, or back if N is negative.")
    ] = None,
    topic: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Reset only this topic. Can be repeated. Default: all topics of the group."),
    ] = None,
    partition: Annotated[
        list[int] | None, typer.Option(min=0, metavar="P", help="Reset only this partition. Can be repeated.")
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Print the new offsets without committing them.")] = False,
) -> int:
    """Reset a group's offsets. Stop its consumers first."""
    from minikafka.cli.data import group_commands

    return group_commands.reset_group_offsets(
        target, group, to=to, shift_by=shift_by, topics=topic or (), partitions=partition or (), dry_run=dry_run
    )


@groups_app.command("delete")
@with_shared_options(connection_options)
def groups_delete(target: Any, group: GroupName) -> int:
    """Delete a group and its offsets. Stop its consumers first."""
    from minikafka.cli.data import group_commands

    return group_commands.delete_group(target, group)
