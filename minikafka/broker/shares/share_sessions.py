"""Share sessions: the partitions that a member of a share group reads from this broker.

A member owns its session; a fetch session belongs to whichever client sends its id. When a
share session ends, the member's records are released. Counterpart: ShareSession,
ShareSessionCache. KIP-932.
"""

from collections.abc import Iterable
from typing import NamedTuple

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH, next_session_epoch

PartitionKey = tuple[TopicId, int]
"""Topic id and partition index."""


class SessionKey(NamedTuple):
    """The member that owns a session."""

    group_id: str
    member_id: str


class ShareSession:
    """The partitions that one member reads.

    Attributes:
        epoch: the session epoch of the next request.
        partition_keys: the partitions; those that had records last are at the end. The value is True if
            the next response must name the partition.
        topic_ids: the ids of the topics that the member has fetched, even if they have been deleted since.
    """

    def __init__(self, key: SessionKey, partition_keys: Iterable[PartitionKey]) -> None:
        self.key = key
        self.epoch = next_session_epoch(INITIAL_EPOCH)
        self.partition_keys = dict.fromkeys(partition_keys, False)
        self.topic_ids: set[TopicId] = set()

    def update_partitions(self, added: Iterable[PartitionKey], forgotten: Iterable[PartitionKey]) -> None:
        """Apply the changes of the next request."""
        for partition_key in added:
            self.partition_keys.setdefault(partition_key, True)
        for partition_key in forgotten:
            self.partition_keys.pop(partition_key, None)

    def update_and_check_must_respond(self, partition_key: PartitionKey, *, has_records: bool, has_error: bool) -> bool:
        """Return whether a response names a partition, and update the session."""
        owed = self.partition_keys.get(partition_key, False)
        if partition_key in self.partition_keys:
            if has_records:
                # Move the partition behind the partitions that had no records.
                del self.partition_keys[partition_key]
            self.partition_keys[partition_key] = has_error
        return owed or has_records or has_error


class ShareSessions:
    """All share sessions of one broker.

    Args:
        sessions_max: group.share.max.share.sessions.
    """

    def __init__(self, sessions_max: int) -> None:
        self._most = sessions_max
        self._sessions: dict[SessionKey, ShareSession] = {}
        self._connections: dict[int, dict[SessionKey, None]] = {}

    def __len__(self) -> int:
        return len(self._sessions)

    def create_session(
        self, key: SessionKey, partition_keys: Iterable[PartitionKey], connection_id: int
    ) -> ShareSession:
        """Return a new session, which replaces the member's former one.

        Args:
            connection_id: the connection on which the session begins; 0 for an in-process call.

        Raises:
            KafkaError: SHARE_SESSION_LIMIT_REACHED.
        """
        self._sessions.pop(key, None)
        if len(self._sessions) >= self._most:
            raise KafkaError(ErrorCode.SHARE_SESSION_LIMIT_REACHED, "The limit of share sessions has been reached.")
        session = self._sessions[key] = ShareSession(key, partition_keys)
        self._connections.setdefault(connection_id, {})[key] = None
        return session

    def find(self, key: SessionKey) -> ShareSession | None:
        """Return a member's session, or None."""
        return self._sessions.get(key)

    def get_and_advance_epoch(self, key: SessionKey, epoch: int) -> ShareSession:
        """Return the session of a request, and increment the session's epoch.

        Raises:
            KafkaError: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH.
        """
        session = self._sessions.get(key)
        if session is None:
            raise KafkaError(ErrorCode.SHARE_SESSION_NOT_FOUND, "The share session was not found.")
        if epoch == FINAL_EPOCH:
            return session
        if session.epoch != epoch:
            raise KafkaError(ErrorCode.INVALID_SHARE_SESSION_EPOCH, "The share session epoch is invalid.")
        session.epoch = next_session_epoch(session.epoch)
        return session

    def remove(self, key: SessionKey) -> ShareSession | None:
        """Remove a session; return it, or None if it does not exist."""
        return self._sessions.pop(key, None)

    def pop_keys_of_connection(self, connection_id: int) -> tuple[SessionKey, ...]:
        """Return the owners of all sessions that began on a closed connection, even ended ones."""
        return tuple(self._connections.pop(connection_id, ()))

    def has_group(self, group_id: str) -> bool:
        """Return True if a member of the group has a session."""
        return any(key.group_id == group_id for key in self._sessions)
