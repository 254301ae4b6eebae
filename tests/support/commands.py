"""Finds the declarations of minikafka's commands."""

from collections.abc import Iterator

import click

from minikafka.cli.command_line import root


def subcommands(command: click.Command) -> dict[str, click.Command]:
    """Return the commands of a group by name, including the hidden ones."""
    if not isinstance(command, click.Group):
        return {}
    context = click.Context(command)
    return {name: found for name in command.list_commands(context) if (found := command.get_command(context, name))}


def find_command(*words: str) -> click.Command:
    """Return the command that these words after `minikafka` name."""
    command: click.Command = root
    for word in words:
        command = subcommands(command)[word]
    return command


def walk_commands(*words: str) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    """Yield a command and all commands below it, each with its words."""
    command = find_command(*words)
    yield words, command
    for name in subcommands(command):
        yield from walk_commands(*words, name)
