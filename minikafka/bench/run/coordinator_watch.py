"""Follows the partitions of Kafka's internal topics that the clients of an experiment need."""

from contextlib import suppress
from typing import NamedTuple

from minikafka.bench.clients.client_configs import is_transactional, transactional_id_of
from minikafka.bench.experiment import ConsumerPlan
from minikafka.bench.results import RoleChange
from minikafka.bench.run.cluster_watch import ClusterMonitor, role_change_of
from minikafka.bench.run.load import Load, LoadClient
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition, java_hash

OFFSETS_TOPIC = "__consumer_offsets"
TRANSACTIONS_TOPIC = "__transaction_state"
_ROUND_S = 0.75
"""The time between two polls of a broker. A response describes 50 partitions of each topic."""


class CoordinatorKey(NamedTuple):
    """A group id or a transactional id, with the internal topic that stores its state."""

    topic: str
    name: str

    def partition_among(self, count: int) -> TopicPartition:
        """Return the partition whose leader is the coordinator."""
        return TopicPartition(self.topic, abs(java_hash(self.name)) % (1 << 31) % count)


def coordinator_keys_of(client: LoadClient) -> list[CoordinatorKey]:
    """Return the keys whose coordinators a client uses."""
    plan = client.plan
    keys = [CoordinatorKey(OFFSETS_TOPIC, plan.group)] if isinstance(plan, ConsumerPlan) else []
    if is_transactional(plan):
        keys.append(CoordinatorKey(TRANSACTIONS_TOPIC, transactional_id_of(plan, client.name)))
    return keys


class CoordinatorWatch:
    """The history of the coordinators' partitions.

    Attributes:
        partitions: a key is missing if its topic does not exist, or the login may not describe it.
        roles: the changes of each partition's leader and ISR.
    """

    def __init__(self, monitor: ClusterMonitor, load: Load) -> None:
        self.partitions: dict[CoordinatorKey, TopicPartition] = {}
        self.roles: dict[TopicPartition, list[RoleChange]] = {}
        self._monitor = monitor
        self._load = load

    async def describe_start(self) -> None:
        """Note the state before the load, because the first fault may be due at once."""
        async with self._monitor.open_client() as client:
            with suppress(KafkaError, OSError):
                await self._poll(client, self._monitor.choose_broker_to_query(0))
        for (first,) in self.roles.values():
            first.at_s = 0.0

    async def follow(self) -> None:
        """Poll until the monitor is closed."""
        if self._keys():
            await self._monitor.poll_also(self._poll, _ROUND_S)

    def _keys(self) -> list[CoordinatorKey]:
        return [*coordinator_keys_of(client) for client in self._load.clients.values()]

    async def _poll(self, client: RemoteCluster, broker: int) -> None:
        keys = self._keys()
        for topic in dict.fromkeys(key.topic for key in keys):
            states = await self._monitor.describe_partitions(client, broker, [topic])
            has_changed = False
            for key in (key for key in keys if key.topic == topic and states):
                partition = self.partitions[key] = key.partition_among(len(states))
                now_s = self._monitor.now_s()
                if self._monitor.take_report(broker, partition, states[partition]):
                    self.roles.setdefault(partition, []).append(role_change_of(partition, states[partition], now_s))
                    has_changed = True
            if has_changed:
                await self._read_configs(client, broker, topic)

    async def _read_configs(self, client: RemoteCluster, broker: int, topic: str) -> None:
        history = self._monitor.topic_configs.setdefault(topic, [(0.0, {})])
        from_s = self._monitor.now_s() if history[-1][1] else 0.0
        client.controller = broker
        with suppress(KafkaError):  # the login may not read them
            configs = await client.describe_configs(topic)
            history.append((from_s, {config.name: config.value or "" for config in configs}))
