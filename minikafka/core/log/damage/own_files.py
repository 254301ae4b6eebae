"""The names that a broker gives to the directories and files of logs.

A user may keep other files in a data directory, such as a copy of a log before a repair.

Rules of this file
    only-own-files: A broker reads, changes and deletes only files with the names that it writes.
"""

import re

from minikafka.core.log.storage import Storage

_DIRECTORY = r"[a-zA-Z0-9._-]+-(0|[1-9][0-9]*)"
_FILE = (
    r"([0-9]{20}\.(log|log\.cleaned|index|timeindex|txnindex|snapshot|cut)"
    r"|[0-9]{20}-[0-9]{20}\.damaged"
    r"|(log-start-offset|leader-epoch|compaction|aborts)-checkpoint|partition\.metadata"
    r"|missing-records|replica\.copy"
    r")(\.tmp)?"
)


def log_names(storage: Storage) -> list[str]:
    """Return the directories that are named `<topic>-<partition>`, sorted."""
    directories = dict.fromkeys(name.rpartition("/")[0] for name in storage.list(""))
    return sorted(name for name in directories if is_log_name(name))


def is_log_name(name: str) -> bool:
    """Return True for a name of the form `<topic>-<partition>`."""
    return re.fullmatch(_DIRECTORY, name) is not None


def is_partition_log_file(name: str) -> bool:
    """Return True for the name of a file that a broker writes for the log of a partition."""
    return re.fullmatch(f"{_DIRECTORY}/{_FILE}", name) is not None


def files_with_records(storage: Storage, log_name: str) -> list[str]:
    """Return the files of a log that can contain batches."""
    names = filter(is_partition_log_file, storage.list(f"{log_name}/"))
    return [name for name in names if name.endswith((".log", ".cut", ".damaged"))]


def delete_log(storage: Storage, log_name: str) -> None:
    """Delete the files that a broker has written into the directory of a log."""
    storage.delete_all([name for name in storage.list(f"{log_name}/") if is_partition_log_file(name)])
