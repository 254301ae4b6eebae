"""The way back from a data folder that cannot start: importing its records into a new folder."""

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any

from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.nodes.hosting import DataDirectoryDamaged
from minikafka.system import chain_shell_commands, expand_home
lazy from minikafka.cli.discovery.start_request import format_up_command
lazy from minikafka.cluster.importing.partition_directories import find_partitions
lazy from minikafka.cluster.importing.segment_files import ImportRefused


@contextmanager
def advise_rescue(data: str | None, typed: Mapping[str, Any]) -> Iterator[None]:
    """Add the rescuing command to the error of a start that has failed because of its folder."""
    try:
        yield
    except CommandFailed as error:
        is_stuck = isinstance(error.__cause__, DataDirectoryDamaged | TimeoutError)
        if is_stuck and data and (advice := describe_rescue(data, typed)):
            raise CommandFailed(error.command, f"{str(error).rstrip('.')}. {advice}") from error
        raise


def describe_rescue(data: str, typed: Mapping[str, Any], *, is_running: bool = False) -> str | None:
    """Return a sentence that ends with the rescuing command; None if the folder has no partitions.

    Args:
        typed: the options on the command line, which the command repeats.
    """
    folder = Path(os.path.abspath(expand_home(data)))
    sources = []
    for directory in sorted(folder.glob("broker-*")):
        with suppress(ImportRefused, OSError):
            if directory.name.removeprefix("broker-").isdecimal() and find_partitions([directory]):
                sources.append(str(directory))
    if not sources:
        return None
    names = (f"{folder}-rescued{number if number > 1 else ''}" for number in count(1))
    target = next(name for name in names if not os.path.lexists(name))
    command = format_up_command({**typed, "data": target, "import_from": sources, "input": ()})
    return (
        f"You can copy the records, offsets and schemas to {target}, and use that as the data folder "
        f"from then on. To do so, run: {chain_shell_commands('minikafka down', command) if is_running else command}"
    )
