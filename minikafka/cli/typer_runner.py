"""Builds the command that a command line names, and runs it."""

from __future__ import annotations

import copy
import functools
import os
from collections.abc import Sequence
from importlib import import_module
from typing import Any

import typer
import typer.main

from minikafka.cli.arguments.first_guesses import hints_for_broker_argument, hints_for_foreign_words
from minikafka.cli.arguments.help_layout import use_help_layout
from minikafka.cli.arguments.number_limits import limit_numbers
from minikafka.cli.arguments.typer_commands import (
    CONTEXT_SETTINGS,
    arrange_commands_in_help_panels,
    check_click_version,
    find_command_path,
)
from minikafka.cli.terminal.failures import UsageFailed

# BadParameter is public, its bases are not; they are the errors of a command line.
_UsageError: Any = typer.BadParameter.__base__
_CommandLineError: Any = _UsageError.__base__

_SEPARATE_GROUPS = {
    "topics": ("minikafka.cli.data.topics_options", "topics_app"),
    "groups": ("minikafka.cli.data.groups_options", "groups_app"),
    "bench": ("minikafka.cli.experiments.bench_options", "bench_app"),
}
"""The groups of commands that can be imported without `command_line.py`."""


def run_command_line(arguments: list[str]) -> int:
    """Return the exit code of a command line.

    Raises:
        UsageFailed: the command line is invalid.
        CommandFailed: the command failed.
    """
    root = build_commands(*(word.lower() for word in arguments[:2]))
    if os.environ.get("_MINIKAFKA_COMPLETE"):
        root(prog_name="minikafka")  # prints the completions for the shell, and exits
    try:
        # Calling `root` would let typer choose the exit codes for Ctrl-C and a closed pipe.
        with root.make_context("minikafka", list(arguments) or ["--help"]) as context:
            code = root.invoke(context)
    except typer.Exit as early_exit:
        code = early_exit.exit_code
    except _CommandLineError as error:
        context = getattr(error, "ctx", None)
        command = find_command_path(root, arguments) if context is None else context.command_path
        raise UsageFailed(command, _describe_usage_error(error, command, arguments)) from error
    if not arguments:
        return 2
    return code if isinstance(code, int) else 0


def _describe_usage_error(error: Any, command: str, arguments: Sequence[str]) -> str:
    """Return typer's message, with our spelling of what the user may have meant."""
    if getattr(getattr(error, "param", None), "name", None) == "broker":
        hints = hints_for_broker_argument(command)
    else:
        hints = hints_for_foreign_words(command, arguments)
    if hints and getattr(error, "possibilities", None):
        error.possibilities = None  # a similar option would contradict the hints
    problem = error.format_message().rstrip(".")
    advice = "; ".join([*hints, f"see {command} --help"])
    return f"{problem} {advice[0].upper()}{advice[1:]}" if problem.endswith("?") else f"{problem}; {advice}"


@functools.lru_cache
def build_commands(*words: str) -> Any:
    """Return the root command, with only the subcommand that the words name.

    Building all commands takes longer than many of them run. Only help, completion and the
    suggestions for a misspelled name need them all.
    """
    check_click_version()
    overview = None
    if words and words[0] in _SEPARATE_GROUPS:
        module, name = _SEPARATE_GROUPS[words[0]]
        parent = typer.Typer(context_settings=CONTEXT_SETTINGS)
        parent.add_typer(getattr(import_module(module), name), name=words[0])
        root: Any = typer.main.get_group(_select_command(parent, words))
    else:
        from minikafka.cli.command_line import COMMANDS_BY_JOB, OVERVIEW, app

        selected = _select_command(app, words)
        root = typer.main.get_command(selected)
        if selected is app:
            arrange_commands_in_help_panels(root, COMMANDS_BY_JOB)
            overview = OVERVIEW
    use_help_layout(root, overview)
    limit_numbers(root, "minikafka")
    return root


def _select_command(app: typer.Typer, words: Sequence[str]) -> typer.Typer:
    """Return a copy with only the named command, or `app` itself if it has no such command."""
    commands = [command for command in app.registered_commands if command.name in words[:1]]
    groups = [copy.copy(group) for group in app.registered_groups if group.name in words[:1]]
    if not commands and not groups:
        return app
    for group in groups:
        assert group.typer_instance is not None
        group.typer_instance = _select_command(group.typer_instance, words[1:])
    selected = copy.copy(app)
    selected.registered_commands = commands
    selected.registered_groups = groups
    return selected
