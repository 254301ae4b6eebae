"""The share-partitions that members read from this broker as the leader.

Counterpart: SharePartitionManager, SharePartitionCache. KIP-932.
"""

from __future__ import annotations

from collections.abc import Iterable

from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.broker.shares.dead_letters import DeadLetters
from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_partition_runner import SharePartitionRunner
from minikafka.broker.shares.share_sessions import SessionKey, ShareSession, ShareSessions
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.shares.share_partition import AcknowledgementBatch
from minikafka.core.shares.share_state_records import ShareKey


class SharePartitionRegistry:
    """All share-partitions of this broker. The first fetch of a share-partition loads it."""

    def __init__(
        self, services: BrokerServices, replicas: ReplicaManager, persister: Persister
    ) -> None:
        self._services = services
        self._replicas = replicas
        self._persister = persister
        config = services.config
        self.sessions = ShareSessions(config.get_int("group.share.max.share.sessions"))
        self._dead_letters = DeadLetters(services)
        self._live: dict[ShareKey, SharePartitionRunner] = {}
        self._ending: dict[ShareKey, SharePartitionRunner] = {}

    def find(self, key: ShareKey) -> SharePartitionRunner | None:
        """Return a share-partition, or None if no member reads it here."""
        return self._live.get(key)

    def open(self, key: ShareKey, topic: str) -> SharePartitionRunner:
        """Return a share-partition; start to load it on first use.

        Raises:
            KafkaError: as `ReplicaManager.leading`.
        """
        partition = self._replicas.leading(topic, key.partition)
        live = self._live.get(key)
        if live is None:
            former = self._ending.pop(key, None)
            live = SharePartitionRunner(
                self._services,
                self._persister,
                key,
                partition,
                self._dead_letters,
                self._forget,
                former,
            )
            self._live[key] = live
            self._services.work.spawn(live.load())
        return live

    def _forget(self, live: SharePartitionRunner) -> None:
        if self._live.get(live.key) is live:
            del self._live[live.key]
        if live.is_writing:
            self._ending[live.key] = live
        elif self._ending.get(live.key) is live:
            del self._ending[live.key]

    # --- members ---------------------------------------------------------------------------

    def acknowledge(
        self, key: ShareKey, member_id: str, batches: Iterable[AcknowledgementBatch]
    ) -> Deferred[None]:
        """Acknowledge records for a member; see `SharePartitionRunner.acknowledge`.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION if no member reads the share-partition here.
        """
        live = self._live.get(key)
        if live is None:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, _NOT_HERE)
        return live.acknowledge(member_id, batches)

    # --- sessions --------------------------------------------------------------------------

    def end_session(self, key: SessionKey) -> None:
        """End a member's session and release its records."""
        session = self.sessions.remove(key)
        if session is not None:
            self._release(session)

    def on_disconnect(self, connection_id: int) -> None:
        """End the sessions of a closed connection.

        A group without sessions loses its share-partitions here, after the release of the records
        is stored. So if a record crashes its consumer, that delivery still counts.
        """
        for session_key in self.sessions.disconnected(connection_id):
            self.end_session(session_key)
            group_id = session_key.group_id
            if not self.sessions.has_group(group_id):
                for live in [
                    each for each in self._live.values() if each.key.group_id == group_id
                ]:
                    live.retire()

    def _release(self, session: ShareSession) -> None:
        group_id, member_id = session.key
        for topic_id, index in session.places:
            live = self._live.get(ShareKey(group_id, topic_id, index))
            if live is not None:
                # If the write fails, the locks expire.
                live.release(member_id)

    # --- changes of role ---------------------------------------------------------------------

    def on_role(self, partition: Partition) -> None:
        """Drop the share-partitions of a partition whose leader epoch has changed."""
        leader = partition.leader
        for live in [each for each in self._live.values() if each.partition is partition]:
            if leader is None or leader.leader_epoch != live.leader_epoch:
                live.drop()


_NOT_HERE = "This server does not host this topic-partition."
