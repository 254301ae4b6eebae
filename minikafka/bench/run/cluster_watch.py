"""Follows leaders, ISRs and the controller of any Kafka cluster by its protocol.

It asks all brokers in turn, often after a fault and seldom at other times. A change is dated by the
first broker that shows it, because any of them may be behind a cut link or have stale metadata.
"""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.results import RoleChange
from minikafka.bench.run.broker_polls import BrokerPolls
from minikafka.bench.run.connectivity import Connectivity
from minikafka.bench.run.partition_states import PartitionStates
from minikafka.cluster.client.admin_client import metadata_request
from minikafka.cluster.client.cluster_connections import (
    RemoteBroker,
    RemoteCluster,
    RemotePartition,
    parse_bootstrap_servers,
    parse_topic,
)
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.client.client_security import ClientSecurity

TIMEOUT_S = 120.0
"""The time limit of each wait for the cluster. Brokers start slowly on a busy machine."""
ROLE_CHANGES_MAX = 50_000
_REQUEST_S = 3.0
_OFTEN_S = 0.05
_SELDOM_S = 0.25
"""The times between the polls of two successive brokers."""
_ROUND_S = 0.3
"""While a fault lasts, each broker of a small cluster is asked this often. It may be the only one that knows."""
_IMPATIENT_S = 0.2
_EAGER_S = 3.0
"""The polls time each change of a role, so they are frequent for a while after a fault."""


class ClusterMonitor:
    """The latest known state of a cluster.

    Attributes:
        brokers: all that the metadata has ever named.
        struck: the brokers that have a fault now.
        down: the struck brokers that do not run.
        links: who can reach whom under the current faults.
        has_other_faults: a fault other than a stopped node is in effect, so roles can change at any time.
        voter_changes: the times from which the controller quorum had certain voters.
        replaced_leaders: by partition, broker and leader epoch, the first and the last time at
            which the broker named itself as the leader although the partition had a later epoch.
        topic_configs: for each topic, its effective configs and the times from which they applied.
        zero_s: the start of the load, on the clock of the event loop.
        changes: the changes of leaders, ISRs and the controller.
        on_change: functions to call after each of them.
    """

    def __init__(self, servers: str, security: ClientSecurity | None) -> None:
        self.brokers: dict[int, RemoteBroker] = {}
        self.partitions: dict[TopicPartition, RemotePartition] = {}
        self.controller: int | None = None
        self.struck: set[int] = set()
        self.down: set[int] = set()
        self.links = Connectivity()
        self.has_other_faults = False
        self.voter_changes: list[tuple[float, list[int]]] = []
        self.replaced_leaders: dict[tuple[TopicPartition, int, int], tuple[float, float]] = {}
        self.topic_configs: dict[str, list[tuple[float, dict[str, str]]]] = {}
        self.topics: list[str] = []
        self.changes: list[RoleChange] = []
        self.on_change: list[Callable[[], None]] = []
        self._time = asyncio.get_running_loop().time
        self.zero_s = self._eager_until_s = self._time()
        self._bootstrap = parse_bootstrap_servers(servers)
        self._security = security
        self._controller_epoch = -1
        self._states: dict[TopicPartition, PartitionStates] = defaultdict(PartitionStates)
        self._polls = [
            BrokerPolls(self.open_client, self._poll_metadata, self._metadata_turn_s),
            BrokerPolls(self.open_client, self._poll_quorum, self._quorum_turn_s),
            BrokerPolls(partial(self.open_client, _IMPATIENT_S), self._poll_for_new_controller, self._quorum_turn_s),
        ]

    def now_s(self) -> float:
        """Return the seconds since the start of the load."""
        return self._time() - self.zero_s

    @property
    def voters(self) -> list[int]:
        """The voters of the controller quorum; none if the cluster does not name them."""
        return self.voter_changes[-1][1] if self.voter_changes else []

    @property
    def dedicated_controllers(self) -> list[int]:
        """The nodes that have been voters, but no brokers."""
        return sorted({*voters for _, voters in self.voter_changes} - self.brokers.keys())

    @property
    def node_ids(self) -> list[int]:
        """The brokers and the dedicated controllers."""
        return sorted([*self.brokers, *self.dedicated_controllers])

    def healthy_brokers(self) -> list[int]:
        """Return the brokers that have no fault now."""
        return [broker for broker in self.brokers if broker not in self.struck]

    @asynccontextmanager
    async def open_client(self, timeout_s: float = _REQUEST_S) -> AsyncIterator[RemoteCluster]:
        """Yield a client with connections of its own."""
        client = RemoteCluster(self._bootstrap, timeout_s, self._security)
        client.brokers = self.brokers
        try:
            yield client
        finally:
            await client.close()

    async def connect(self, brokers: int) -> None:
        """Wait until the metadata lists at least this number of brokers, and begin to poll them."""

        async def lists_all_brokers(client: RemoteCluster, _: int) -> bool:
            client.brokers = {}
            await client.describe_topics([])
            self.brokers |= client.brokers
            return len(self.brokers) >= brokers

        await self.retry_on_healthy_broker(lists_all_brokers, f"the start of {brokers} brokers")
        for polls in self._polls:
            await polls.follow(self.brokers)

    async def poll_eagerly(self, reconnect: Collection[int] = ()) -> None:
        """Poll all brokers at once, and often for a while. Call this at each fault or repair.

        Args:
            reconnect: the brokers whose connections a fault may have left dead.
        """
        self._eager_until_s = self._time() + _EAGER_S
        for polls in self._polls:
            await polls.follow(self.brokers, reconnect)

    async def poll_also(self, poll: Callable[[RemoteCluster, int], Awaitable[None]], round_s: float) -> None:
        """Send a further request to each broker, about every `round_s` while the cluster changes."""

        def turn_s() -> float:
            # A stopped broker may have roles that only this poll sees.
            is_changing = self.down or self._is_changing()
            return max(round_s / len(self.brokers), _SELDOM_S) if is_changing else max(round_s, 2 * _SELDOM_S)

        self._polls.append(BrokerPolls(self.open_client, poll, turn_s))
        await self._polls[-1].follow(self.brokers)

    async def close(self) -> None:
        """Stop polling."""
        for polls in self._polls:
            await polls.close()

    def mark_load_start(self) -> None:
        """Reset the clock to zero, and restart the history from the current state."""
        self.zero_s = self._time()
        self.voter_changes[:] = [(0.0, voters) for _, voters in self.voter_changes[-1:]]
        self.changes = [RoleChange(0.0, "controller", self.controller)]
        self.changes += [role_change_of(partition, state, 0.0) for partition, state in self.partitions.items()]

    async def retry_on_healthy_broker[T](
        self, step: Callable[[RemoteCluster, int], Awaitable[T | None]], description: str, timeout_s: float = TIMEOUT_S
    ) -> T:
        """Repeat a step with a broker that has no fault, until it returns a value.

        The step is also retried if it returns None or False.

        Raises:
            ExperimentFailed: after `timeout_s`, or for an error that a retry does not repair.
        """
        deadline_s = self._time() + timeout_s
        failures = 0
        reason = ""
        while self._time() < deadline_s:
            try:
                async with self.open_client(10 * _REQUEST_S) as client:
                    # Any broker forwards requests to the controller.
                    client.controller = self.choose_broker_to_query(failures)
                    result = await step(client, client.controller)
                if result is not None and result is not False:
                    return result
            except (KafkaError, OSError) as error:
                if isinstance(error, KafkaError) and error.code not in RETRIABLE:
                    raise ExperimentFailed(f"{description} failed: {error}") from error
                failures = failures + 1
                reason = f": {error}"
            await asyncio.sleep(2 * _OFTEN_S)
        raise ExperimentFailed(f"{description} took more than {timeout_s:g} s{reason}")

    async def describe_partitions(
        self, client: RemoteCluster, broker: int, topics: Sequence[str] | None
    ) -> dict[TopicPartition, RemotePartition]:
        """Return the partitions of some topics, or of all, as one broker reports them."""
        response = await client.request(broker, ApiKey.METADATA, metadata_request(topics))
        for node in response.brokers:
            self.brokers[int(node.node_id)] = RemoteBroker(node.node_id, node.host, node.port, node.rack)
        return {
            TopicPartition(topic.name, state.number): replace(state, isr=tuple(sorted(state.isr)), offline=())
            for topic in map(parse_topic, response.topics)
            for state in topic.partitions
        }

    @staticmethod
    def have_leader_and_full_isr(partitions: Mapping[TopicPartition, RemotePartition]) -> bool:
        """Return True if each partition has a leader and all its replicas in the ISR."""
        return all(p.leader >= 0 and len(p.isr) == len(p.replicas) for p in partitions.values())

    async def wait_until_replicas_in_sync(self, brokers: Sequence[int] = ()) -> None:
        """Wait until all partitions of the experiment and of Kafka's own topics are in sync.

        Args:
            brokers: wait only for the replicas of these brokers, and for their own answer.
        """

        async def are_brokers_and_replicas_ready(client: RemoteCluster, informant: int) -> bool:
            for broker in dict.fromkeys((informant, *brokers)):
                if broker in self.dedicated_controllers:
                    continue  # a dedicated controller answers no client
                everything = await self.describe_partitions(client, broker, None)
                if not set(self.topics) <= {partition.topic for partition in everything}:
                    return False
                for partition, state in everything.items():
                    absent = set(state.replicas).intersection(brokers or state.replicas)
                    is_watched = partition.topic in self.topics or partition.topic.startswith("__")
                    if is_watched and absent and (state.leader < 0 or absent - set(state.isr)):
                        return False
            await self._poll_metadata(client, informant)
            return True

        await self.retry_on_healthy_broker(are_brokers_and_replicas_ready, "the wait for all replicas to be in sync")

    async def wait_for_coordinator(self, key: str, *, is_transactional: bool = False) -> int:
        """Return the coordinator of a group or a transactional id; wait for one."""
        fetch = partial(self.find_coordinator, key, is_transactional=is_transactional)
        return await self.retry_on_healthy_broker(fetch, f"the search for the coordinator of {key}")

    async def find_coordinator(
        self, key: str, client: RemoteCluster, broker: int, *, is_transactional: bool = False
    ) -> int | None:
        """Ask one broker for the coordinator of a group or a transactional id; None if there is none now."""
        shape: Shape = {"key": key, "key_type": int(is_transactional)}
        response = await client.request(broker, ApiKey.FIND_COORDINATOR, shape, 3)
        if response.error_code == ErrorCode.COORDINATOR_NOT_AVAILABLE:
            return None
        raise_for_error_code(response.error_code)
        return int(response.node_id)

    async def describe_configs(self, topic: str | None) -> dict[str, str]:
        """Return the configs of a topic, or of a broker; none if the login may not read them."""

        async def fetch_configs(client: RemoteCluster, broker: int) -> dict[str, str]:
            return {config.name: config.value or "" for config in await client.describe_configs(topic or broker)}

        try:
            return await self.retry_on_healthy_broker(fetch_configs, "the request for configs")
        except ExperimentFailed:
            return {}

    def choose_broker_to_query(self, failures: int) -> int:
        """Return the controller, which has the newest metadata, or after failures another."""
        links = self.links

        def is_impaired(broker: int) -> bool:
            return (
                broker in links.faults_freezing_metadata() or links.fault_refusing_new_connections(broker) is not None
            )

        healthy = self.healthy_brokers() or [*self.brokers, -1]
        healthy.sort(key=lambda broker: (is_impaired(broker), broker != self.controller, broker < 0, broker))
        return healthy[failures % len(healthy)]

    def _is_changing(self) -> bool:
        have_settled = all(p.leader >= 0 and {*p.isr} == {*p.replicas} - self.down for p in self.partitions.values())
        return self._may_split() or self._time() < self._eager_until_s or not have_settled

    def _may_split(self) -> bool:
        """Return True if the current faults can keep a running node from the others, or cost the quorum a vote."""
        return self.has_other_faults or not self.down.isdisjoint(self.voters)

    def _metadata_turn_s(self) -> float:
        awaits_election = any(state.leader in self.struck for state in self.partitions.values())
        return self._turn_s(is_eager=awaits_election or self.controller in self.struck, is_calm=not self._is_changing())

    def _quorum_turn_s(self) -> float:
        # The brokers forward this request, so any one that reaches the controller will do.
        return self._turn_s(is_eager=self.controller in self.struck, is_calm=not self._may_split())

    def _turn_s(self, *, is_eager: bool, is_calm: bool) -> float:
        if is_eager or self._time() < self._eager_until_s:
            return _OFTEN_S
        return _SELDOM_S if is_calm else max(_ROUND_S / len(self.brokers), _OFTEN_S)

    async def _poll_metadata(self, client: RemoteCluster, broker: int) -> None:
        for partition, seen in (await self.describe_partitions(client, broker, self.topics)).items():
            known = self.partitions.get(partition)
            if self.take_report(broker, partition, seen):
                self.partitions[partition] = seen
                if known is None or replace(known, replicas=seen.replicas) != seen:
                    self._record_role_change(role_change_of(partition, seen, self.now_s()))

    def take_report(self, broker: int, partition: TopicPartition, seen: RemotePartition) -> bool:
        """Return True if a broker shows a new state of a partition. Note it if it leads in an old one."""
        states = self._states[partition]
        if states.is_news(broker, seen, self._time()):
            return True
        if self._leads_although_replaced(broker, seen, states.newest):
            key = (partition, broker, seen.leader_epoch)
            now_s = self.now_s()
            self.replaced_leaders[key] = (self.replaced_leaders.get(key, (now_s,))[0], now_s)
        return False

    def _leads_although_replaced(self, broker: int, seen: RemotePartition, newest: RemotePartition) -> bool:
        # A broker with frozen metadata gives up the leadership that it still reports.
        is_frozen = broker in self.links.faults_freezing_metadata()
        return seen.leader == broker != newest.leader and seen.leader_epoch < newest.leader_epoch and not is_frozen

    async def _poll_for_new_controller(self, client: RemoteCluster, broker: int) -> None:
        """A request that a broker has forwarded to a silent controller hangs, so ask again without waiting for it."""
        if self.controller in self.struck and broker not in self.down:
            await self._poll_quorum(client, broker)

    async def _poll_quorum(self, client: RemoteCluster, broker: int) -> None:
        quorum = await client.admin.describe_quorum(broker)
        voters = sorted(int(voter.replica_id) for voter in quorum.current_voters)
        if quorum.leader_epoch >= self._controller_epoch and voters != self.voters:
            self.voter_changes.append((self.now_s(), voters))
        if quorum.leader_id >= 0 and quorum.leader_epoch > self._controller_epoch:
            self._controller_epoch = quorum.leader_epoch
            self.controller = int(quorum.leader_id)
            self._record_role_change(RoleChange(round(self.now_s(), 3), "controller", self.controller))

    def _record_role_change(self, change: RoleChange) -> None:
        if len(self.changes) < ROLE_CHANGES_MAX:
            self.changes.append(change)
        for listener in self.on_change:
            listener()


def role_change_of(partition: TopicPartition, state: RemotePartition, at_s: float) -> RoleChange:
    """Return the leader and the ISR in a partition's metadata."""
    leader = None if state.leader < 0 else state.leader
    return RoleChange(round(at_s, 3), str(partition), leader, list(state.isr), state.leader_epoch)
