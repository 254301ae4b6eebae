"""Describes the groups of a cluster in this process, including all that clients were told is done.

The handlers of Kafka's describe requests are called directly: without a connection, without waiting,
and without the dispatcher, so that faults and logs of requests are not involved.

A coordinator can be behind its clients: it has just taken over, or it waits for the markers of a
committed transaction. The handlers then get a copy of the broker, whose coordinators are up to date.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import copy
from types import CoroutineType
from typing import Any, NamedTuple

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.local_requests import CLIENT_ID
from minikafka.cluster.views.committed_logs import CommittedLogs
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.coroutines import run_without_suspending
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, build_request, build_response
from minikafka.core.wire.versions import SERVED, ApiKey
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator


class LocalGroups:
    """The groups of a running cluster at one moment: a `GroupSource`.

    Create a new object for each read, because it caches the offsets that it has read.
    """

    def __init__(self, logs: CommittedLogs) -> None:
        self._logs = logs
        self._view = logs.view
        self._spans: dict[str, Sequence[tuple[int, int] | None]] = {}
        self._brokers: dict[int, Broker] = {}

    def send_request(self, broker_id: int, key: ApiKey, shape: Shape, max_version: int | None = None) -> Any:
        """Return the response of a broker's handler to a request that never waits."""
        broker = self._up_to_date_broker(broker_id)
        version = SERVED[key].max if max_version is None else max_version
        request = build_request(key, version, shape)
        context = RequestContext(broker, version, CLIENT_ID, 0, received_ms=broker.clock.monotonic_ms())
        result = REGISTERED[key].handler(request, context)
        if isinstance(result, CoroutineType):
            result = run_without_suspending(result)
        return build_response(key, version, result)

    def group_coordinator(self, group_id: str) -> int | None:
        """Return the running broker that coordinates a group; None if there are no groups.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE.
        """
        image = self._view.image()
        if OFFSETS_TOPIC not in image.topics:
            return None
        leader = next(iter(self._view.nodes.values())).broker.groups.coordinator_of(group_id, image)
        if leader is None or leader not in self._view.nodes:
            message = f"group {group_id!r} has no running coordinator"
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
        return leader

    def coordinator_state(self, broker_id: int, group_id: str) -> GroupCoordinator:
        """Return the state from which a broker describes a group. Callers must not change it."""
        return self._up_to_date_broker(broker_id).groups.runner_for(group_id).coordinator

    def coordinator_states(self, broker_id: int) -> list[GroupCoordinator]:
        """Return the states of all coordinators of a broker. Callers must not change them."""
        return [runner.coordinator for runner in self._up_to_date_broker(broker_id).groups.all_runners()]

    def offset_ranges(self, topic: str) -> Sequence[tuple[int, int] | None]:
        """Return log start and high watermark of each partition; None without a leader."""
        if topic not in self._spans:
            logs = self._logs.of_partitions(topic) if topic in self._view.image().topics else ()
            self._spans[topic] = [None if log is None else (log.start, log.end) for log in logs]
        return self._spans[topic]

    def _up_to_date_broker(self, broker_id: int) -> Broker:
        if broker_id not in self._brokers:
            actual = self._view.nodes[broker_id].broker
            self._brokers[broker_id] = broker = copy(actual)
            broker.metadata = copy(actual.metadata)
            broker.metadata.image = self._view.image()
            vars(broker)["groups"] = _UpToDateCoordinators(actual, self._logs)
        return self._brokers[broker_id]


class _Reader(NamedTuple):
    """The part of a coordinator's runner that the handlers of describe requests use."""

    coordinator: GroupCoordinator

    def run_read_operation[T](self, query: Callable[[GroupCoordinator], T]) -> T:
        return query(self.coordinator)


class _UpToDateCoordinators:
    """Takes the place of a broker's registry, with the partitions that the newest metadata gives it."""

    def __init__(self, broker: Broker, logs: CommittedLogs) -> None:
        self._broker = broker
        self._logs = logs
        self._image = logs.view.image()
        self._readers: dict[int, _Reader] = {}

    def runner_for(self, group_id: str) -> _Reader:
        return self._reader(self._broker.groups.partition_for(group_id, self._image))

    def all_runners(self) -> list[_Reader]:
        topic = self._image.topics.get(OFFSETS_TOPIC)
        states = enumerate(() if topic is None else topic.partitions)
        return [self._reader(number) for number, state in states if state.leader == self._broker.node_id]

    def _reader(self, number: int) -> _Reader:
        if number not in self._readers:
            (log,) = self._logs.of_partitions(OFFSETS_TOPIC, [number])
            if log is None:
                raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
            self._readers[number] = _Reader(self._coordinator(number, log))
        return self._readers[number]

    def _coordinator(self, number: int, log: CommittedLog) -> GroupCoordinator:
        registry = self._broker.groups
        runner = registry.runner_loaded_up_to(number, log.end)
        if runner is not None:
            coordinator = runner.coordinator
        else:
            try:
                coordinator = registry.read_groups(() if log.log is None else log.log.batches(), log.end)
            except KafkaError as error:
                raise KafkaError(ErrorCode.NOT_COORDINATOR, error.message) from error  # the log is damaged
        commits = [outcome.producer_id for outcome in log.outcomes.values() if outcome.committed]
        return coordinator.after_committed_transactions(commits) if commits else coordinator
