"""The durable election state of a quorum node: its epoch, its vote and the last known leader.

Counterpart: org.apache.kafka.raft.FileQuorumStateStore, with its file name and fields. KIP-595,
KIP-853.
"""

import uuid

import msgspec
from msgspec import Struct

from minikafka.core.base.ids import NO_LEADER, ZERO_ID, BrokerId, format_base64_uuid, parse_base64_uuid
from minikafka.core.log.checkpoint import METADATA_FIX, DamagedFile, read_checkpoint, write_checkpoint
from minikafka.core.log.storage import Storage

_FILE = "quorum-state"
_DATA_VERSION = 1


class ElectionState(Struct, frozen=True):
    """The state of one quorum epoch; an id of -1 means none."""

    epoch: int = 0
    voted_id: BrokerId = NO_LEADER
    leader_id: BrokerId = NO_LEADER
    voted_directory_id: uuid.UUID = ZERO_ID


class QuorumStateStore:
    """The durable election state of one node.

    Args:
        storage: the storage of the node.
        directory: the directory of the metadata log.
    """

    __slots__ = ("_name", "_storage")

    def __init__(self, storage: Storage, directory: str) -> None:
        self._storage = storage
        self._name = f"{directory}/{_FILE}"

    def read(self) -> ElectionState:
        """Return the stored state, or that of epoch 0 on a new disk.

        Raises:
            DamagedFile: a node without the state could vote twice in an epoch.
        """
        text = read_checkpoint(self._storage, self._name)
        if text is None:
            return ElectionState()
        try:
            fields = msgspec.json.decode(text)
            return ElectionState(
                fields["leaderEpoch"],
                fields["votedId"],
                fields["leaderId"],
                parse_base64_uuid(fields.get("votedDirectoryId", format_base64_uuid(ZERO_ID))),
            )
        except (msgspec.DecodeError, ValueError, KeyError, TypeError, AttributeError) as error:
            raise DamagedFile(self._name, "is damaged", METADATA_FIX) from error

    def write(self, state: ElectionState) -> None:
        """Store the state; it is durable on return."""
        fields = {
            "leaderId": state.leader_id,
            "leaderEpoch": state.epoch,
            "votedId": state.voted_id,
            "votedDirectoryId": format_base64_uuid(state.voted_directory_id),
            "data_version": _DATA_VERSION,
        }
        write_checkpoint(self._storage, self._name, msgspec.json.encode(fields).decode())
