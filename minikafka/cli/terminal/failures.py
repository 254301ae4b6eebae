"""Exceptions that end a command with a message on stderr."""

import errno
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from minikafka.cli.terminal.text import write_text
from minikafka.core.base.words import escape_control_characters, shorten_message
from minikafka.system import discard_buffered_stdout, is_closed_pipe, use_utf8_output
lazy from minikafka.core.base.errors import KafkaError

INTERRUPTED = 130
"""The exit code of a command that was interrupted before it had done its work."""

# The machine or a limit of the process causes these errors, so a traceback would not help.
_EXHAUSTED = {
    errno.EDQUOT, errno.EFBIG, errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOSPC,
}  # fmt: skip


class CommandFailed(Exception):
    """The command failed; exit code 1.

    Args:
        command: e.g. `minikafka topics list`.
        details: the lines that follow the message.
    """

    def __init__(self, command: str, message: str, details: Sequence[str] = ()) -> None:
        self.command = command
        self.details = details
        super().__init__(message)


class UsageFailed(CommandFailed):
    """The command line is invalid; exit code 2."""


class ClusterUnreachable(CommandFailed):
    """The cluster does not answer. It may still be starting."""


class ProjectStopped(ClusterUnreachable):
    """Nothing listens at the address that the project file declares."""


@contextmanager
def translate_errors(command: str) -> Iterator[None]:
    """Turn Kafka and socket errors into `CommandFailed`, `ValueError` and its notes into `UsageFailed`."""
    try:
        yield
    except KafkaError as error:
        raise CommandFailed(command, str(error)) from error
    except BrokenPipeError:
        raise
    except ValueError as error:
        details = [shorten_message(escape_control_characters(note)) for note in getattr(error, "__notes__", ())]
        raise UsageFailed(command, str(error), details) from error
    except OSError as error:
        raise CommandFailed(command, error.strerror or str(error)) from error


@contextmanager
def suppress_closed_pipe() -> Iterator[None]:
    """End the block if the reader of stdout has gone, and discard all later output."""
    try:
        yield
    except OSError as error:
        if not is_closed_pipe(error):
            raise
        discard_buffered_stdout()


def run_and_report_failures(command: Callable[[], int]) -> int:
    """Return the exit code of a command; print an expected failure as one line, followed by its details."""
    use_utf8_output()
    try:
        code = 0
        with suppress_closed_pipe():
            code = command()
            # Otherwise Python would flush at exit, and report a full disk in its own format.
            sys.stdout.flush()
        return code
    except CommandFailed as error:
        # Only line breaks go, because other spaces can be part of a name in a recommended command.
        lines = (line.strip(" \t\r") for line in str(error).split("\n"))
        message = shorten_message(" ".join(filter(None, lines)))
        write_text(sys.stderr, "\n".join([f"{error.command}: {message}", *error.details]))
        return 2 if isinstance(error, UsageFailed) else 1
    except MemoryError:
        sys.stderr.write("minikafka: out of memory\n")
        return 1
    except OSError as error:
        if error.errno not in _EXHAUSTED:
            raise
        where = "" if error.filename is None else f" {error.filename}"
        write_text(sys.stderr, f"minikafka: cannot write{where}: {error.strerror}")
        discard_buffered_stdout()
        return 1
