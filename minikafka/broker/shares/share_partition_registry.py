"""The share-partitions that members read from this broker as the leader.

Counterpart: SharePartitionManager, SharePartitionCache. KIP-932.
"""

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

    def __init__(self, services: BrokerServices, replicas: ReplicaManager, persister: Persister) -> None:
        self._services = services
        self._replicas = replicas
        self._persister = persister
        config = services.config
        self.sessions = ShareSessions(config.get_int("group.share.max.share.sessions"))
        self._dead_letters = DeadLetters(services)
        self._runners: dict[ShareKey, SharePartitionRunner] = {}
        self._ending: dict[ShareKey, SharePartitionRunner] = {}

    def find(self, key: ShareKey) -> SharePartitionRunner | None:
        """Return a share-partition, or None if no member reads it here."""
        return self._runners.get(key)

    def get_or_load(self, key: ShareKey, topic: str) -> SharePartitionRunner:
        """Return a share-partition; start to load it on first use.

        Raises:
            KafkaError: as `ReplicaManager.get_leader_partition`.
        """
        partition = self._replicas.get_leader_partition(topic, key.partition)
        runner = self._runners.get(key)
        if runner is None:
            former = self._ending.pop(key, None)
            runner = SharePartitionRunner(
                self._services, self._persister, key, partition, self._dead_letters, self._on_runner_dropped, former
            )
            self._runners[key] = runner
            self._services.work.spawn(runner.load_state())
        return runner

    def _on_runner_dropped(self, runner: SharePartitionRunner) -> None:
        if self._runners.get(runner.key) is runner:
            del self._runners[runner.key]
        if runner.is_writing:
            self._ending[runner.key] = runner
        elif self._ending.get(runner.key) is runner:
            del self._ending[runner.key]

    # --- members ---------------------------------------------------------------------------

    def acknowledge(self, key: ShareKey, member_id: str, batches: Iterable[AcknowledgementBatch]) -> Deferred[None]:
        """Acknowledge records for a member; see `SharePartitionRunner.acknowledge`.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION if no member reads the share-partition here.
        """
        runner = self._runners.get(key)
        if runner is None:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, _NOT_HERE)
        return runner.acknowledge(member_id, batches)

    # --- sessions --------------------------------------------------------------------------

    def end_session(self, key: SessionKey) -> None:
        """End a member's session and release its records."""
        session = self.sessions.remove(key)
        if session is not None:
            self._release_records(session)

    def on_disconnect(self, connection_id: int) -> None:
        """End the sessions of a closed connection.

        A group without sessions loses its share-partitions here, after the release of the records
        is stored. So if a record crashes its consumer, that delivery still counts.
        """
        for session_key in self.sessions.pop_keys_of_connection(connection_id):
            self.end_session(session_key)
            group_id = session_key.group_id
            if not self.sessions.has_group(group_id):
                runners = [runner for runner in self._runners.values() if runner.key.group_id == group_id]
                for runner in runners:
                    runner.stop_after_pending_writes()

    def _release_records(self, session: ShareSession) -> None:
        group_id, member_id = session.key
        for topic_id, index in session.partition_keys:
            runner = self._runners.get(ShareKey(group_id, topic_id, index))
            if runner is not None:
                # If the write fails, the locks expire.
                runner.release_acquired_records(member_id)

    # --- changes of role ---------------------------------------------------------------------

    def on_partition_role_change(self, partition: Partition) -> None:
        """Drop the share-partitions of a partition whose leader epoch has changed."""
        leader = partition.leader
        runners = [runner for runner in self._runners.values() if runner.partition is partition]
        for runner in runners:
            if leader is None or leader.leader_epoch != runner.leader_epoch:
                runner.stop_and_fail_pending_writes()


_NOT_HERE = "This server does not host this topic-partition."
