"""The extensions of typer for this command line."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import typer
from typer.core import TyperCommand

__all__ = [
    "CONTEXT_SETTINGS",
    "CheckCommand",
    "leave_out_types_of_flags",
    "typed_command",
]

# The case of commands and options does not matter.
CONTEXT_SETTINGS: dict[str, Any] = {
    "help_option_names": ["-h", "--help"],
    "token_normalize_func": str.lower,
}


def leave_out_types_of_flags(command: Any) -> None:
    """Help shows `<bool>` after a flag, as if it had a value. An empty metavar removes it."""
    context = typer.Context(command, **CONTEXT_SETTINGS)
    for parameter in (*command.params, command.get_help_option(context)):
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    for each in getattr(command, "commands", {}).values():
        leave_out_types_of_flags(each)


def typed_command(command: Any, arguments: Sequence[str]) -> str:
    """Return the name of the command in a command line, which some errors of typer lack."""
    words = ["minikafka"]
    for word in arguments:
        command = getattr(command, "commands", {}).get(word.lower())
        if command is None:
            break
        words.append(word.lower())
    return " ".join(words)


class CheckCommand(TyperCommand):
    """Puts the arguments after `--` into the context."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Read the arguments before `--`."""
        if "--" in args:
            end = args.index("--")
            ctx.obj, args = args[end + 1 :], args[:end]
        return super().parse_args(ctx, args)
