"""ExistingCluster: the methods of `Cluster` that any Kafka cluster can do, over TCP.

`pytest --kafka-bootstrap` gives it to tests. `clean_up_after_test` deletes the topics and groups of a test, and
nothing else.
"""

import asyncio
import os
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, NoReturn, Self, override

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.client.admin_client import default_replication_factor, metadata_request
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.client.single_requests import RemoteClient, produce_values
from minikafka.cluster.client.values import Headers
from minikafka.cluster.duplicates.duplicate import Duplicate
from minikafka.cluster.duplicates.finder import find_duplicates
from minikafka.cluster.forwarding import refuse_client_method
from minikafka.cluster.listeners.cluster_listeners import parse_security_protocol
from minikafka.cluster.open_services import close_services, first_failure, services_of
from minikafka.cluster.overview import Overview
from minikafka.cluster.polling import (
    KAFKA_SESSION_MS,
    Condition,
    ConditionPoller,
    ServiceFailed,
    add_blocked_loop_hint,
    default_wait_timeout_s,
    hide_frames_of_failed_wait,
)
from minikafka.cluster.remote.cleanup import Cleanup, CleanupLog, Usage
from minikafka.cluster.remote.remote_catch_up import CATCH_UP_S, RemoteCatchUp
from minikafka.cluster.remote.remote_groups import SETTLE_S, SeenSubscriptions, SettlingGroup
from minikafka.cluster.remote.remote_overview import read_overview, read_quorum
from minikafka.cluster.remote.remote_reader import RemoteReader
from minikafka.cluster.remote.surveyed_cluster import SurveyedCluster
from minikafka.cluster.reports.state_report import format_cluster_summary
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.runtime.seed_and_clock import thread_time_s, wall_ms
from minikafka.cluster.security.client_settings import ClientLibrary, ConnectionDetails, client_settings
from minikafka.cluster.services.command_template import ClusterAccess
from minikafka.cluster.services.service import Service
from minikafka.cluster.services.service_host import ServiceHost
from minikafka.cluster.short_repr import short_repr
from minikafka.cluster.sync import Cluster
from minikafka.cluster.sync_client import SyncClient
from minikafka.cluster.views.fetched_records import Isolation
from minikafka.cluster.views.partition_state import MaybeNone, PartitionState, Record
from minikafka.cluster.waits.conditions import LeadersCondition, predicate_condition, replicas_in_sync_condition
from minikafka.cluster.waits.consumption import Consumption
from minikafka.cluster.waits.group_view import Group
from minikafka.cluster.waits.log_progress import RecordCounter, records_condition
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.properties import client_properties_file
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import format_config_value
from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.client.client_security import ClientSecurity

__tracebackhide__ = hide_frames_of_failed_wait

TOPIC_TIMEOUT_S = 30.0
_POLL_S = 0.05


@with_argument_type_checks
class ExistingCluster:
    """A running Kafka cluster, for synchronous tests.

    Args:
        bootstrap_servers: addresses as in a client's `bootstrap.servers`.
        refuse: called with the name of a method of `Cluster` that needs a cluster of this
            process; must raise.
        settings: TLS and SASL, by the names of the Java client; None connects without them.
        cleanup_log: receives what `clean_up_after_test` does with topics.

    Raises:
        ValueError: a setting is invalid.
    """

    def __init__(
        self,
        bootstrap_servers: str,
        refuse: Callable[[str], NoReturn],
        settings: Mapping[str, str] | None = None,
        cleanup_log: CleanupLog | None = None,
    ) -> None:
        self.bootstrap_servers = bootstrap_servers
        self.bootstrap_server = bootstrap_servers.partition(",")[0].strip()
        self._refuse = refuse
        self._protocol = (settings or {}).get("security.protocol", "plaintext").lower()
        self._security: ClientSecurity | None = None
        if settings is not None:
            self._security = ClientSecurity(settings)
        self._thread = LoopThread(self._connect, self._disconnect)
        self._cleanup_log = cleanup_log or CleanupLog()
        self._usage = Usage()
        self._kept = Usage()
        self._session_topics: set[str] = set()

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: f"at {self.bootstrap_server}")

    async def _connect(self) -> None:
        self._remote = await SurveyedCluster.connect(self.bootstrap_servers, security=self._security)
        self._remote.agreement = "leaders"
        clock = LoopClock(asyncio.get_running_loop().time, wall_ms)
        self._client = RemoteClient(self._remote, clock)
        self._impatient = SurveyedCluster(parse_bootstrap_servers(self.bootstrap_servers), CATCH_UP_S, self._security)
        self._impatient.brokers = dict(self._remote.brokers)
        self._impatient.cluster_id = self._remote.cluster_id
        self._remote_catch_up = RemoteCatchUp(self._impatient)

    async def _disconnect(self) -> None:
        await self._remote.close()
        await self._impatient.close()

    def _catch_up(self, topics: Iterable[str] | None = ()) -> None:
        """Wait briefly until the brokers serve what clients were told is done; None means all topics."""
        self._thread.run(self._remote_catch_up.wait(topics))

    def _read_groups(self, read: Callable[[], list[Group]]) -> list[Group]:
        """Return groups after their coordinators, and then the leaders of their topics, have caught up."""
        self._catch_up([OFFSETS_TOPIC])
        groups = self._retry_while_loading(read)
        offsets = (item for group in groups for item in group.offsets.items())
        if unknown := {partition.topic for partition, offset in offsets if offset.lag is None}:
            self._catch_up(sorted(unknown))
            groups = self._retry_while_loading(read)
        return groups

    def _retry_while_loading(self, read: Callable[[], list[Group]]) -> list[Group]:
        for _ in range(int(CATCH_UP_S / _POLL_S)):
            try:
                return read()
            except KafkaError as error:
                if error.code not in (ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NOT_COORDINATOR):
                    raise
            self._thread.run(asyncio.sleep(_POLL_S))
        return read()

    def start(self) -> None:
        """Connect to the cluster.

        Raises:
            ConnectionLost: no broker answers.
        """
        self._thread.start()
        self._reader = RemoteReader(self._remote, self._client, self._thread)
        self._subscriptions = SeenSubscriptions(self._reader)

    def close(self) -> None:
        """Kill the services that are left, and close all connections."""
        try:
            close_services(services_of(self))
        finally:
            self._thread.close()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    def __getattr__(self, name: str) -> Any:
        """Refuse a method that needs a cluster in this process, such as `crash`."""
        if not name.startswith("_") and hasattr(Cluster, name):
            self._refuse(name)
        refuse_client_method(self, name)
        raise AttributeError(f"{type(self).__name__} has no attribute {name!r}")

    def client_settings(
        self,
        client: ClientLibrary,
        *,
        user: str | None = None,
        mechanism: str | None = None,
        listener: str | None = None,
    ) -> dict[str, Any]:
        """Return the settings with which a client connects; see `AsyncCluster.client_settings`."""
        for name, given in (("user", user), ("mechanism", mechanism), ("listener", listener)):
            if given is not None:
                self._refuse(f"client_settings({name}={given!r})")
        if self._security is None:
            return client_settings(client, ConnectionDetails(self.bootstrap_servers))
        return self._security.client_settings(client, self.bootstrap_servers)

    def service(
        self,
        command: Sequence[str | os.PathLike[str]],
        *,
        env: Mapping[str, str | os.PathLike[str]] | None = None,
        cwd: str | os.PathLike[str] | None = None,
    ) -> Service:
        """Return a service that starts when its block is entered; see `AsyncCluster.service`."""
        __tracebackhide__ = True  # the arguments can contain passwords
        return Service(self.service_host(), self._thread, command, env, cwd)

    def service_host(self) -> ServiceHost:
        """Return what a service needs. The sessions of its members cannot be skipped here."""
        access = ClusterAccess(self.bootstrap_servers, client_properties_file(self.client_settings("java")))
        return ServiceHost(
            self,
            access=lambda: access,
            ports=lambda: [broker.port for broker in self._remote.brokers.values()],
            refuse_registry=lambda: self._refuse("{registry}"),
            timeout_s=default_wait_timeout_s(),
            sleep=asyncio.sleep,
        )

    # --- brokers and topics ------------------------------------------------------------------

    @property
    def brokers(self) -> tuple[int, ...]:
        """Ids of the running brokers, in ascending order."""
        return tuple(sorted(self._remote.brokers))

    @property
    def voters(self) -> tuple[int, ...]:
        """Ids of the nodes that vote in the metadata quorum."""
        return read_quorum(self._reader).voters

    def controller(self) -> int | MaybeNone:
        """Return the id of the controller."""
        return read_quorum(self._reader).controller

    def overview(self, *, with_topics: bool = True) -> Overview:
        """Return the state of all brokers and topics, with the offsets of the leaders."""
        self._catch_up(None if with_topics else ())
        return read_overview(self._reader, with_topics=with_topics)

    def status(self) -> str:
        """Return the cluster's state as text, a line for each broker and partition."""
        state = self.overview()
        lines = [f"metadata offset {state.metadata_offset}"]
        lines += [f"broker {broker.id}: unfenced" for broker in state.brokers if not broker.fenced]
        lines += [str(partition) for topic in state.topics.values() for partition in topic.partitions]
        return "\n".join(lines)

    def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Create a topic and wait until every partition has a leader; see `Cluster`."""
        factor = default_replication_factor(self.brokers) if replication_factor is None else replication_factor
        self._thread.run(self._remote.admin.create_topic(name, partitions, factor, config))
        self._usage.created.add(name)
        self._cleanup_log.in_use.add(name)

        def describe_unready_leader() -> str | None:
            for broker in self.brokers:
                leaders = [partition.leader_id for partition in self._metadata_of(broker, name).partitions]
                if (len(leaders) != partitions and partitions > 0) or -1 in leaders:
                    return f"broker {broker} does not know all leaders of topic {name!r}"
            # A leader answers this request only after it has begun to lead.
            if None in self._reader.offset_ranges(name):
                return f"a leader of topic {name!r} is not ready"
            return None

        self._wait(describe_unready_leader, TOPIC_TIMEOUT_S, is_own_step=True)

    def delete_topic(self, name: str) -> None:
        """Delete a topic that was created during the test.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_DELETION_DISABLED.
            ValueError: the topic existed before the test.
        """
        if name in self._usage.topics_before:
            raise ValueError(f"topic {name!r} existed before the test, so it is not deleted")
        topic_id = self._thread.run(self._remote.describe_topics([name]))[name].topic_id
        self._thread.run(self._remote.admin.delete_topic(name))

        def describe_pending_deletion() -> str | None:
            for broker in self.brokers:
                metadata = self._metadata_of(broker, name)
                # A running client can create a topic of this name again, which then has another id.
                if metadata.partitions and topic_id in (None, str(field_or_default(metadata, "topic_id", None))):
                    return f"broker {broker} still has topic {name!r}"
            return None

        self._wait(describe_pending_deletion, TOPIC_TIMEOUT_S, is_own_step=True)

    def _metadata_of(self, broker: int, topic: str) -> Any:
        """Return a topic in a broker's Metadata response; it has no partitions if the broker lacks it."""
        (metadata,) = self._reader.send_request(broker, ApiKey.METADATA, metadata_request([topic])).topics
        return metadata

    def leader(self, topic: str, partition: int) -> int | MaybeNone:
        """Return the id of the partition's leader, or None if it has no leader."""
        return self.describe(topic, partition).leader

    def isr(self, topic: str, partition: int) -> frozenset[int]:
        """Return the ids of the in-sync replicas."""
        return self.describe(topic, partition).isr

    def describe(self, topic: str, partition: int) -> PartitionState:
        """Return the state of a partition, with the offsets of its leader."""
        self._catch_up([topic])
        return self._reader.describe(topic, partition)

    def records(
        self, topic: str, partition: int | None = None, *, isolation: Isolation = "read_committed"
    ) -> list[Record]:
        """Return the committed records of a topic, ordered by partition and offset."""
        self._catch_up([topic])
        return self._reader.records(topic, partition, isolation)

    def duplicate_records(self, topic: str, by: Callable[[Record], Hashable] | None = None) -> list[Duplicate]:
        """Return the records that equal an earlier one. Their reasons are unknown."""
        return find_duplicates(self.records(topic), by)

    def client(self, *, client_id: str | None = None) -> SyncClient:
        """Return a client that sends one request for each call and never retries."""
        if client_id is not None:
            self._refuse(f"client(client_id={client_id!r})")
        return SyncClient(self._client, self._thread)

    def produce(
        self,
        topic: str,
        values: object,
        *,
        key: object = None,
        headers: Headers | None = None,
        partition: int | None = None,
        partitioner: str = "java",
        acks: int | str = "all",
    ) -> list[Record]:
        """Write one value or several, and return their records; see `AsyncCluster.produce`."""
        return self._thread.run(produce_values(self._client, topic, values, key, headers, partition, partitioner, acks))

    # --- groups and waits --------------------------------------------------------------------

    def group(self, name: str) -> Group:
        """Return a group: its state, members, assignment, committed offsets and lag."""
        self._usage.groups.add(name)

        def read() -> list[Group]:
            group = self._reader.group(name)
            self._subscriptions.observe(group)
            return [group]

        return self._read_groups(read)[0]

    def groups(self, coordinator: int | None = None, *, members: bool = True) -> list[Group]:
        """Return all groups, sorted by name; see `AsyncCluster.groups`."""
        return self._read_groups(lambda: self._reader.groups(coordinator, members=members))

    def coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Return the id of the broker that coordinates a group or a transactional id."""
        key = transactional_id if group is None else group
        if key is None or None not in (group, transactional_id):
            raise ValueError("name either a group or a transactional_id")
        self._catch_up()
        coordinators = []

        def has_coordinator() -> bool:
            coordinators.append(self._reader.coordinator(key, is_transactional=group is None))
            return True

        # The first request fails while the cluster creates its internal topic.
        self._wait(predicate_condition(has_coordinator), TOPIC_TIMEOUT_S, is_own_step=True)
        return coordinators[-1]

    def summary(self) -> str:
        """Return the topics and groups that were created during the test, as text."""
        try:
            self._catch_up()
            topics = self._reader.topic_names() - self._usage.topics_before
            self._catch_up([*sorted(topics), OFFSETS_TOPIC])
            overview = self._reader.overview(sorted(topics))
            try:
                groups = self._groups_created_by_test()
            except (KafkaError, ConnectionLost) as error:
                return "\n".join(format_cluster_summary(overview, (), RecordCounter(self._reader), error))
            return "\n".join(format_cluster_summary(overview, groups, RecordCounter(self._reader)))
        except ConnectionLost as error:
            return f"topics and groups are unknown: {error}"

    def _groups_created_by_test(self) -> list[Group]:
        names = self._reader.group_names() - self._usage.groups_before
        return [self._reader.group(name) for name in sorted(names)]

    def wait_until(self, predicate: Callable[[], object], timeout: float | None = None) -> None:
        """Wait until `predicate()` returns true."""
        self._wait(predicate_condition(predicate), timeout)

    def wait_for_group(self, name: str, members: int = 1, timeout: float | None = None) -> None:
        """Wait until a group has this many members and a stable assignment, and time for its positions.

        No request shows a member's position or its connections; see `remote_groups.py`.
        """
        self._usage.groups.add(name)
        now = self._thread.call(asyncio.get_running_loop).time
        group = SettlingGroup(self._reader, self._subscriptions, now, name, members)
        try:
            self._wait(group, timeout)
        except TimeoutError:
            if not group.is_settling:
                raise
        if group.is_settling:  # the group was ready in time, so our own allowance must not fail the test
            self._wait(group, 3 * SETTLE_S)

    def wait_consumed(
        self,
        name: str,
        timeout: float | None = None,
        *,
        topics: Sequence[str] | None = None,
        allow_missed: bool = False,
    ) -> None:
        """Wait until a group has committed everything, also in the topics of members that were seen to leave.

        An existing cluster does not show missed records, so the wait always behaves as with `allow_missed=True`.
        """
        condition = Consumption(self._subscriptions.group_work, self._reader.record_finder, name, topics)
        self._usage.groups.add(name)
        with suppress(KafkaError, ConnectionLost):  # the wait retries or reports it
            self._catch_up(topics or sorted({partition.topic for partition in self.group(name).offsets}))
        self._wait(condition, timeout)

    def wait_for_records(
        self, topic: str, count: int, timeout: float | None = None, *, where: Callable[[Record], object] | None = None
    ) -> list[Record]:
        """Wait until a topic has at least `count` committed records, and return its records."""
        self._catch_up([topic])
        condition = records_condition(self._reader, topic, count, where)
        self._wait(condition, timeout)
        return condition.records()

    def wait_for_leader(
        self, topic: str, partition: int | None = None, timeout: float | None = None
    ) -> int | MaybeNone:
        """Wait until a partition, or each partition of the topic, has a leader that answers."""
        condition = LeadersCondition(self._reader, topic, partition)
        self._wait(condition, timeout)
        return condition.leader

    def wait_in_sync(self, topic: str | None = None, timeout: float | None = None) -> None:
        """Wait until every partition has a leader and all its replicas in the ISR."""
        self._catch_up()
        self._wait(replicas_in_sync_condition(self._reader, topic), timeout)

    def client_thread_cpu_seconds(self) -> float:
        """Return the seconds that this object has spent on requests and responses."""
        return self._thread.call(thread_time_s)

    def _wait(self, condition: Condition, timeout_s: float | None, *, is_own_step: bool = False) -> None:
        """Wait for a condition. A step of another method goes on if a service has failed."""
        failure = None if is_own_step else partial(first_failure, self)
        now = self._thread.call(asyncio.get_running_loop).time
        attempts = ConditionPoller(condition, timeout_s, now, self.summary, self.client_thread_cpu_seconds, failure)
        try:
            while not attempts.poll_condition():
                if not attempts.is_unfinished:
                    rest_s = min(attempts.seconds_until_timeout, max(attempts.rest_s, _POLL_S))
                    self._thread.run(asyncio.sleep(rest_s))
        except TimeoutError as error:
            raise add_blocked_loop_hint(error).with_traceback(None) from None
        except ServiceFailed as error:
            raise error.with_traceback(None) from None

    # --- the end of a test -------------------------------------------------------------------

    def describe_option_mismatch(self, options: Mapping[str, Any]) -> str | None:
        """Describe the first `Cluster` option that this cluster does not match, if any."""
        if (options.get("brokers") or 1) > len(self.brokers):
            return f"{options['brokers']} brokers, and the cluster has {len(self.brokers)}"
        if parse_security_protocol(options.get("security") or self._protocol).lower() != self._protocol:
            return f"security={options['security']}, and the cluster has {self._protocol}"
        config = options.get("config") or {}
        if str(options.get("defaults")).strip().lower() == "kafka":
            config = {"broker.session.timeout.ms": KAFKA_SESSION_MS, **config}
        return self.describe_config_mismatch(config) if config else None

    def describe_config_mismatch(self, config: Mapping[str, ConfigInput]) -> str | None:
        """Describe the first of these broker configs that has another value here, if any."""
        broker = self.brokers[0]
        try:
            entries = self._thread.run(self._remote.admin.describe_configs(broker))
        except KafkaError as error:
            return f"configs that the cluster does not show: {error.code.name}"
        actual = {entry.name: entry.value for entry in entries}
        for name, value in config.items():
            if actual.get(name) != format_config_value(value):
                return f"{name}={format_config_value(value)}, and the brokers have {actual.get(name)}"
        return None

    @contextmanager
    def clean_up_after_test(self, was_used: Callable[[], object] | None = None) -> Iterator[None]:
        """Delete the topics and groups of a test at its end, unless `was_used()` is false.

        A topic belongs to the test if `create_topic` has created it. A group belongs to
        the test if it is new, and the test named it or it reads only topics of the test and its
        session. Other new topics and groups may belong to other users of the cluster, so they stay.

        Raises:
            KafkaError, ConnectionLost, TimeoutError: something could not be deleted. Everything
                else has been deleted, and the notes of the error name further failures.
        """
        outer = self._usage
        topics = frozenset(self._reader.topic_names())
        self._session_topics |= (topics - outer.topics_before) & outer.created
        usage = self._usage = Usage(topics, frozenset(self._reader.group_names()))
        self._subscriptions.forget_all_but(usage.groups_before)
        cleanup = Cleanup(self._remote, self._reader, self._remote_catch_up, self._thread, self.delete_topic)
        try:
            yield
        finally:
            try:
                if was_used is None or was_used():
                    cleanup.run(usage, self._session_topics, self._cleanup_log)
            finally:
                self._usage = outer
                outer.take_over(self._kept, self._kept.created, self._kept.groups)
            if cleanup.errors:
                first, *others = cleanup.errors
                for error in others:
                    first.add_note(f"the clean-up also failed with {error}")
                raise first

    def begin_exempting_changes_from_cleanup(self) -> Callable[[], None]:
        """Until the returned function is called, new topics and groups belong to the session."""
        topics = self._reader.topic_names()
        groups = self._reader.group_names()

        def stop_exempting() -> None:
            new_topics = self._reader.topic_names() - topics
            new_groups = self._reader.group_names() - groups
            self._usage.topics_before |= new_topics
            self._usage.groups_before |= new_groups
            self._session_topics |= new_topics & self._usage.created
            self._kept.take_over(self._usage, new_topics, new_groups)

        return stop_exempting
