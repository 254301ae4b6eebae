"""The root command. It loads only the module of `commands/` that declares the command to run."""

import os
from collections.abc import Sequence
from importlib import import_module
from typing import override

import click
lazy from click import shell_completion

from minikafka import __version__
from minikafka.cli.arguments.declaring import CONTEXT_SETTINGS, Group, option
from minikafka.cli.terminal.failures import UsageFailed
lazy from minikafka.cli.arguments.first_guesses import hints_for_broker_argument, hints_for_foreign_words
lazy from minikafka.cli.arguments.help_layout import Overview, format_help
lazy from minikafka.cli.commands.faults import COMMANDS_BY_TARGET
lazy from minikafka.cli.terminal.completion import install_completion, show_completion

COMPLETION_VARIABLE = "_MINIKAFKA_COMPLETE"
"""A shell sets this variable when it asks for completions."""

_DAILY = "Commands for daily work"
_TESTS = "Test an application or a setting"
_FAULTS = "Inject and repair faults in a running cluster"
COMMANDS_BY_JOB = {
    _DAILY: {
        "up": "cluster", "down": "cluster", "ps": "cluster", "logs": "cluster", "run": "cluster",
        "status": "control", "summary": "control", "top": "control", "wait": "faults",
        "topics": "topics", "groups": "groups",
        "produce": "records", "consume": "records", "trace": "control", "lost": "control", "duplicates": "control",
    },
    _TESTS: {"check": "check", "matrix": "matrix", "bench": "bench"},
    "Work with a single broker and its files": {"broker": "cluster", "health": "cluster", "recover": "records"},
    _FAULTS: {"faults": "request_faults", "start": "control"},
}  # fmt: skip
"""The module of each command, by its panel in the help. The module `faults` derives all other commands."""
_MODULES = {name: module for commands in COMMANDS_BY_JOB.values() for name, module in commands.items()}


def _load_commands(module: str) -> Group:
    commands: Group = import_module(f"minikafka.cli.commands.{module}").commands
    return commands


class _Root(Group):
    @override
    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(dict.fromkeys([*_MODULES, *_load_commands("faults").list_commands(ctx)]))

    @override
    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        return _load_commands(_MODULES.get(cmd_name, "faults")).get_command(ctx, cmd_name)

    @override
    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        panels = dict.fromkeys(self.list_commands(ctx), _FAULTS)
        panels |= {name: title for title, names in COMMANDS_BY_JOB.items() for name in names}
        formatter.write(format_help(ctx, panels, Overview((_DAILY, _TESTS), {_FAULTS: COMMANDS_BY_TARGET})))


def _set_up_completion(context: click.Context, flag: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        set_up = install_completion if flag.name == "install_completion" else show_completion
        set_up(context.command, COMPLETION_VARIABLE)
        context.exit()


@click.group("minikafka", cls=_Root, context_settings=CONTEXT_SETTINGS)
@click.version_option(__version__, message="minikafka %(version)s", help="Show the version.")
@option(
    "--install-completion",
    is_flag=True,
    callback=_set_up_completion,
    expose_value=False,
    help="Install completion for the current shell.",
)
@option(
    "--show-completion",
    is_flag=True,
    callback=_set_up_completion,
    expose_value=False,
    help="Show completion for the current shell, to copy it or customize the installation.",
)
def root() -> None:
    """A replicated Kafka cluster in one Python process.

    For example, start a cluster, write and read a record, and stop the cluster:

      minikafka up -d --topic orders
      echo "one coffee" | minikafka produce orders
      minikafka consume orders --from-beginning --exit-at-end
      minikafka down
    """


def run_command_line(arguments: Sequence[str]) -> int:
    """Return the exit code of a command line.

    Raises:
        UsageFailed: the command line is invalid.
        CommandFailed: the command failed.
    """
    if instruction := os.environ.get(COMPLETION_VARIABLE):
        return shell_completion.shell_complete(root, {}, "minikafka", COMPLETION_VARIABLE, instruction)
    try:
        # Calling `root` would let click choose the exit codes for Ctrl-C and a closed pipe.
        with root.make_context("minikafka", list(arguments) or ["--help"]) as context:
            code: int = root.invoke(context)
    except click.exceptions.Exit as early_exit:
        code = early_exit.exit_code
    except click.UsageError as error:
        command = error.ctx.command_path if error.ctx else "minikafka"
        raise UsageFailed(command, _describe_usage_error(error, command, arguments)) from error
    return code if arguments else 2


def _describe_usage_error(error: click.UsageError, command: str, arguments: Sequence[str]) -> str:
    """Return the problem, with our spelling of what the user may have meant."""
    if isinstance(error, click.BadParameter) and error.param and error.param.name == "broker":
        hints = hints_for_broker_argument(command)
    else:
        hints = hints_for_foreign_words(command, arguments)
    problem = error.format_message().rstrip(".")
    if isinstance(error, click.NoSuchOption):
        problem = f"No such option: {error.option_name}"
        if error.possibilities and not hints:  # a similar option would contradict the hints
            problem += f". Did you mean {', '.join(error.possibilities)}?"
    advice = "; ".join([*hints, f"see {command} --help"])
    return f"{problem} {advice[0].upper()}{advice[1:]}" if problem.endswith("?") else f"{problem}; {advice}"
