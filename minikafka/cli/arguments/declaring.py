"""click's commands and parameters, with our help and with the same errors in every release of click."""

from collections.abc import Callable
from typing import Any, override
lazy import difflib

import click
lazy from click import shell_completion

lazy from minikafka.cli.arguments.help_layout import format_help

CONTEXT_SETTINGS: dict[str, Any] = {
    "help_option_names": ["-h", "--help"],
    # Only single letters keep their case, because kcat's -H and -F are not our -h and -f.
    "token_normalize_func": lambda name: name.lower() if len(name) > 1 else name,
}


class _CompletesFiles(click.Parameter):
    @override
    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[shell_completion.CompletionItem]:
        """Let the shell offer file names for any text, which it would do without our completion."""
        return [shell_completion.CompletionItem(incomplete, type="file")] if self.type is click.STRING else []


class Option(_CompletesFiles, click.Option):
    """An option, which the help lists under the title `panel`."""

    def __init__(self, *args: Any, panel: str = "Options", **attributes: Any) -> None:
        super().__init__(*args, **attributes)
        self.panel = panel


class Argument(_CompletesFiles, click.Argument):
    """An argument for which the shell offers file names."""


def option[F: Callable[..., Any]](*names: str, **attributes: Any) -> Callable[[F], F]:
    """Return a decorator that adds an `Option` to a command."""
    return click.option(*names, cls=Option, **attributes)


def argument[F: Callable[..., Any]](name: str, **attributes: Any) -> Callable[[F], F]:
    """Return a decorator that adds an `Argument` to a command."""
    return click.argument(name, cls=Argument, **attributes)


class Command(click.Command):
    """A command whose function returns the exit code."""

    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments, and make sure that an error names this command."""
        try:
            return super().parse_args(ctx, args)
        except click.UsageError as error:
            error.ctx = ctx
            raise

    @override
    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the help in panels."""
        formatter.write(format_help(ctx))


class Group(Command, click.Group):
    """A group of commands, which lists them in the order of their declaration."""

    command_class = Command
    group_class = type

    def __init__(self, *args: Any, **attributes: Any) -> None:
        super().__init__(*args, **attributes)
        self.no_args_is_help = False  # a missing command is an error of one line, like any other

    @override
    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the names of the commands."""
        return list(self.commands)

    @override
    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Return the command that the first argument names, or fail and suggest similar names."""
        name = args[0].lower()
        if not ctx.resilient_parsing and self.get_command(ctx, name) is None:
            similar = ", ".join(map(repr, difflib.get_close_matches(name, self.list_commands(ctx))))
            ctx.fail(f"No such command {args[0]!r}." + (similar and f" Did you mean {similar}?"))
        return super().resolve_command(ctx, [name, *args[1:]])
