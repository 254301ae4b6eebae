"""The command line: `main`, which prints every failure as one line.

The commands are declared with typer in `command_line.py`. `typer_runner.py` builds only the one
that is called, and its module is imported on use. Loading typer itself takes about as long as
starting a cluster, so `main` first tries a small parser for `up` and `broker`. That parser
accepts only valid command lines, and leaves help and mistakes to typer.

Commands reach a cluster in three ways. Those in `serving/` start one in this process, and those in
`detached/` in the background, both with the options in `settings/`. `topics`, `groups`, `produce`
and `consume`, in `data/`, use Kafka's protocol, so they work with any Kafka. `status` and the fault
commands, in `control/`, call the HTTP API of a running `minikafka up`. The fault commands are derived
from `minikafka/faults/`, as the routes are, so that both offer the same faults. `discovery/`
decides which cluster a command talks to.

A command reports an expected failure by raising `CommandFailed`, or `UsageFailed` for invalid
usage, and `main` turns it into a line on stderr and an exit code. `terminal/output.py` draws tables
on a terminal and writes plain lines to a pipe. It also escapes control characters, because clients
choose many of the names that are printed. `arguments/` has the parsers that commands share.

This package parses options and prints results. The work of `check`, `bench` and `matrix`, whose
commands are in `experiments/`, is in the packages below it, and none of those imports the command line.

Start with `main` below and with `command_line.py`. Then read `serving/up.py`, a typical command, and
`terminal/running.py`, which ends a command cleanly after a signal or a closed pipe.
"""

from __future__ import annotations

import atexit
import gc
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from minikafka.cli.terminal.failures import INTERRUPTED, run_and_report_failures

if TYPE_CHECKING:
    from minikafka.cli.settings.up_options import BrokerArguments

__all__ = ["main"]

_ALLOCATIONS_PER_COLLECTION = 200_000


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one `minikafka` command and return its exit code.

    The code is 0 on success, 1 on failure, and 2 for invalid usage. After Ctrl-C it is 130,
    except for the commands that are meant to be ended that way, such as `up` and `consume`.
    """
    if arguments is None:
        # We own the process. Searching its modules and records for cycles is wasted time,
        # especially at exit.
        gc.set_threshold(_ALLOCATIONS_PER_COLLECTION)
        atexit.register(gc.freeze)
    words = list(sys.argv[1:] if arguments is None else arguments)
    try:
        return run_and_report_failures(lambda: _parse_and_run_command(words))
    except KeyboardInterrupt:
        is_server = words[:1] in (["up"], ["broker"]) and {"-d", "--detach"}.isdisjoint(words)
        return 0 if is_server else INTERRUPTED


def _parse_and_run_command(arguments: list[str]) -> int:
    if arguments and arguments[0].lower() == "up":
        from minikafka.cli.settings.up_options import add_default_container_name

        arguments = add_default_container_name(arguments)
    command = _parse_without_typer(arguments)
    if command is None:
        from minikafka.cli.typer_runner import run_command_line

        return run_command_line(arguments)
    # Loading hundreds of modules makes no garbage; the commands enable the collector again.
    gc.disable()
    try:
        return command()
    finally:
        gc.enable()


def _parse_without_typer(arguments: list[str]) -> Callable[[], int] | None:
    """Return the command if it can run without typer, which loads slower than a broker."""
    from minikafka.cli.settings.up_options import (
        BROKER_OPTIONS,
        BrokerArguments,
        UpOptions,
        fast_parse_options,
        fast_parse_up_options,
    )
    from minikafka.cli.start import start_cluster

    name = arguments[:1]
    options = arguments[1:]
    if name == ["up"]:
        typed = fast_parse_up_options(options)
        return None if typed is None else lambda: start_cluster(UpOptions(**typed), typed)
    if name == ["broker"]:
        values = fast_parse_options(BROKER_OPTIONS, options)
        return None if values is None else lambda: _run_broker(BrokerArguments(**values))
    return None


def _run_broker(options: BrokerArguments) -> int:
    from minikafka.cli.serving.broker_command import run_broker

    return run_broker(options)
