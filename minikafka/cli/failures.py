"""Exceptions that end a command with one line on stderr."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager


class CommandFailed(Exception):
    """The command failed; exit code 1.

    Args:
        command: e.g. `minikafka topics list`.
    """

    def __init__(self, command: str, message: str) -> None:
        self.command = command
        super().__init__(message)


class UsageFailed(CommandFailed):
    """The command line is invalid; exit code 2."""


class ClusterUnreachable(CommandFailed):
    """The cluster does not answer. It may still be starting."""


@contextmanager
def failures_of(command: str) -> Iterator[None]:
    """Turn Kafka and socket errors into `CommandFailed`, `ValueError` into `UsageFailed`."""
    from minikafka.core.base.errors import KafkaError

    try:
        yield
    except KafkaError as error:
        raise CommandFailed(command, str(error)) from error
    except BrokenPipeError:
        raise
    except ValueError as error:
        raise UsageFailed(command, str(error)) from error
    except OSError as error:
        raise CommandFailed(command, error.strerror or str(error)) from error
