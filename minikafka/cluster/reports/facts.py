"""What the rules and the lines of one summary know about a cluster."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property

from msgspec.structs import replace

from minikafka.advice.cure import Setting
from minikafka.advice.profiles import recognize_client
from minikafka.advice.wording import Program
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.miss_finder import REPORT_BYTES_MAX
from minikafka.cluster.reports.connection_activity import ConnectionActivity, read_clients
from minikafka.cluster.reports.failed_requests import FailedRequest, FailureFinder
from minikafka.cluster.reports.key_samples import KeySample, sample_keys
from minikafka.cluster.reports.repeated_delivery import RepeatedDeliveries
from minikafka.cluster.reports.repeated_writes import RepeatedWrites, find_repeated_writes
from minikafka.cluster.waits.group_misses import GroupMisses, find_misses
from minikafka.cluster.waits.group_view import Group
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.observed_cluster import ObservedCluster
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.events import Event
from minikafka.core.metadata.image import MetadataImage


class Facts:
    """The facts of a cluster at one moment. Each is read when the first rule needs it.

    Attributes:
        brokers: the nodes, their logs, and the history of clients in `brokers.clients`.
        known: whether members are still there, and what they subscribe to.
        steady_ms: the time as the history of clients has it, which `clock.advance` does not change.
        wall_ms: the time as events and requests have it.
    """

    def __init__(self, brokers: Brokers) -> None:
        self.brokers = brokers
        self.known = KnownClients(brokers)
        self.steady_ms = brokers.hosting.clock.unadvanced_monotonic_ms()
        self.wall_ms = brokers.hosting.clock.wall_ms()

    @cached_property
    def image(self) -> MetadataImage | None:
        """The newest metadata, even if no broker is running; None before the first."""
        return self.brokers.view.commits.newest_image()

    def events[E: Event](self, kind: type[E]) -> list[E]:
        """Return the cluster's latest events of a class, oldest first."""
        return [event for event in tuple(self.brokers.events.events) if isinstance(event, kind)]

    # --- groups ---

    @property
    def groups(self) -> Mapping[str, Group]:
        """The groups of the running coordinators, with the offsets of all partitions that they read."""
        return self._groups_and_problem[0]

    @property
    def groups_problem(self) -> KafkaError | None:
        """The reason why `groups` may be incomplete."""
        return self._groups_and_problem[1]

    @cached_property
    def _groups_and_problem(self) -> tuple[dict[str, Group], KafkaError | None]:
        observed = ObservedCluster(self.brokers)
        groups: dict[str, Group] = {}
        problem = None
        for broker in sorted(self.brokers.nodes):
            try:
                for group in observed.groups(broker, members=True):
                    groups[group.name] = GroupWorkReader(self.brokers, self.known, group).group_with_all_partitions()
                observed.require_coordinators_of_all_groups()
            except KafkaError as error:
                problem = error
        return groups, problem

    @cached_property
    def misses(self) -> Mapping[str, GroupMisses]:
        """The records that each group has missed."""
        return {name: find_misses(self.brokers, name, REPORT_BYTES_MAX, self.known) for name in sorted(self.groups)}

    @cached_property
    def starts(self) -> Sequence[ExpectedFetch]:
        """For each group and partition, the latest expected fetch since the last restore for which a consumer has asked."""
        history = self.brokers.clients
        asked = (each.asked for group in history.ledger.groups.values() for each in group.progress.values())
        starts = [expected for expected in asked if expected is not None and expected.at_ms > history.restored_ms]
        starts = [expected for expected in starts if not expected.consumer.is_given_up]  # it may have fetched
        return sorted(starts, key=lambda expected: (expected.group, expected.partition))

    @cached_property
    def deliveries(self) -> RepeatedDeliveries:
        """The records that groups were sent more than once."""
        return RepeatedDeliveries(self.brokers, self.groups)

    # --- logs ---

    @cached_property
    def repeated_writes(self) -> RepeatedWrites:
        """The duplicates of writes that were not acknowledged in time."""
        return find_repeated_writes(self.brokers)

    @cached_property
    def key_samples(self) -> Sequence[KeySample]:
        """The keys that are in more than one partition, for each topic."""
        return list(sample_keys(self.brokers))

    # --- clients ---

    @cached_property
    def clients(self) -> Sequence[Sequence[ConnectionActivity]]:
        """The connections of each client."""
        topic_names = {} if self.image is None else self.image.topic_names
        return read_clients(self.brokers.clients, self.known.records, topic_names)

    @cached_property
    def connections(self) -> Sequence[ConnectionActivity]:
        """The connections of all clients."""
        return [*client for client in self.clients]

    @cached_property
    def namesakes(self) -> Mapping[str | None, Sequence[ConnectionActivity]]:
        """The connections by their client id."""
        namesakes = defaultdict(list)
        for connection in self.connections:
            namesakes[connection.client_id].append(connection)
        return dict(namesakes)

    @cached_property
    def failed_requests(self) -> Sequence[FailedRequest]:
        """The errors that their clients have not overcome."""
        finder = FailureFinder(self.brokers.clients.writes, self.namesakes, self.groups, self.wall_ms)
        return [*finder.failures_of(client) for client in self.clients]

    def program_of(self, client_id: str | None, connection_id: int = 0, *in_use: Setting) -> Program:
        """Return what a cure must know about a client.

        Args:
            connection_id: one of its connections. If that is forgotten, only the client id suggests its library.
            in_use: the settings that the brokers have seen it use.
        """
        own = next((each for each in self.namesakes.get(client_id, ()) if each.id == connection_id), None)
        software = None if own is None else own.software_name
        return Program(
            recognize_client(software, client_id),
            frozenset(in_use),
            is_client_guessed=software is None,
            has_new_protocol=own is not None and "ConsumerGroupHeartbeat" in own.last_requests,
        )

    def program_of_member(self, group: str, member_id: str) -> Program:
        """Return what a cure must know about a current or former member."""
        member = self.brokers.clients.members_of(group).get(member_id)
        program = Program() if member is None else self.program_of(member.client_id, member.connection)
        if member is None or not any(each.id == member.connection for each in self.connections):
            return replace(program, has_new_protocol=group in self.groups and self.groups[group].kind == "consumer")
        return program
