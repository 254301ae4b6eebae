"""Small files that are replaced as a whole: a power loss leaves the old or the new content.

Counterpart: org.apache.kafka.server.common.CheckpointFile.
"""

from minikafka.core.log.storage import Storage

TEMPORARY_SUFFIX = ".tmp"
DAMAGED_METADATA = "metadata.damaged"
"""If a user has moved the metadata log here, the broker copies it from the other voters."""
# Not an empty data directory: the broker may have the only copy of a record.
METADATA_FIX = (
    "If this broker is the only voter, restore its whole data directory from a backup. Otherwise "
    "run this in the data directory (`move` on Windows), and the broker copies the metadata from "
    "the voters: "
    f"mv __cluster_metadata-0 {DAMAGED_METADATA}"
)
"""The advice to the user if a file of the metadata quorum is damaged."""


class DamagedFile(Exception):
    """A broker cannot start, because a file on its disk is damaged or missing.

    Args:
        name: the name of the file in the broker's storage.
        reason: what is wrong, as a clause.
        fix: what the user can do, as a sentence.
    """

    def __init__(self, name: str, reason: str, fix: str) -> None:
        super().__init__(f"{name} {reason}. {fix}")
        self.name = name


def write_checkpoint(storage: Storage, name: str, content: str | bytes) -> None:
    """Replace the content of file `name`; it is durable on return."""
    temporary = name + TEMPORARY_SUFFIX
    storage.delete(temporary)  # left by a crash between the steps below
    storage.append(temporary, content.encode() if isinstance(content, str) else content)
    storage.fsync(temporary)
    storage.rename(temporary, name)


def read_whole_file(storage: Storage, name: str) -> bytes:
    """Return all bytes of a file; a missing file has none."""
    return b"".join(storage.read(name, 0, storage.size(name)))


def read_checkpoint(storage: Storage, name: str) -> str | None:
    """Return the content of file `name`, or None if it is missing or empty.

    Bytes that are not UTF-8 are replaced, so that the reader can refuse the text.
    """
    data = read_whole_file(storage, name)
    return data.decode(errors="replace") if data else None
