"""The command line: `main`, which prints every failure as one line.

The commands are declared with click in `commands/`. `command_line.py` loads only the declaration of
the command that is called, and that command then imports the module that does its work.

Commands reach a cluster in three ways. Those in `serving/` start one in this process, and those in
`detached/` in the background, both with the options in `settings/`. `topics`, `groups`, `produce`
and `consume`, in `data/`, use Kafka's protocol, so they work with any Kafka. `status` and the fault
commands, in `control/`, call the HTTP API of a running `minikafka up`. The fault commands are derived
from `minikafka/faults/`, as the routes are, so that both offer the same faults. `discovery/`
decides which cluster a command talks to.

A command reports an expected failure by raising `CommandFailed`, or `UsageFailed` for invalid
usage, and `main` turns it into a line on stderr and an exit code. `terminal/output.py` draws tables
on a terminal and writes plain lines to a pipe. It also escapes control characters, because clients
choose many of the names that are printed. `arguments/` has the parsers and the help layout that commands share.

This package parses options and prints results. The work of `check`, `bench` and `matrix`, whose
commands are in `experiments/`, is in the packages below it, and none of those imports the command line.

Start with `main` below and with `commands/cluster.py`. Then read `serving/up.py`, a typical command, and
`terminal/running.py`, which ends a command cleanly after a signal or a closed pipe.
"""

import atexit
import gc
import sys
from collections.abc import Sequence

from minikafka.cli.terminal.failures import INTERRUPTED, run_and_report_failures
lazy from minikafka.cli.command_line import run_command_line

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
        return run_and_report_failures(lambda: run_command_line(words))
    except KeyboardInterrupt:
        is_server = words[:1] in (["up"], ["broker"]) and {"-d", "--detach"}.isdisjoint(words)
        return 0 if is_server else INTERRUPTED
