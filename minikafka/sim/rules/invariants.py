"""The registry of checks, the events that they look at, and the object that runs them.

A check is a function that takes an event and returns the problem, or None. `@register_check`
registers it. `Invariants` observes every broker of a run, updates the model and runs the checks
of each hook. The rules themselves are in `log_rules`, `answer_rules` and the other files of
this folder.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

import msgspec

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.partition import Partition
from minikafka.core.base.clock import Clock
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, TopicPartition
from minikafka.core.groups.streams.streams_commands import MemberCommand
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.records.batch import Batch
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.transactions.metadata import TransactionMetadata
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.model.group_model import OffsetsModel
from minikafka.sim.model.log_chains import BatchHashChain, Entry, LogView
from minikafka.sim.model.metadata_history import MetadataHistory
from minikafka.sim.model.partition_model import ClusterModel, PartitionModel
from minikafka.sim.rules.subjects import Problem, Subject, violation_subject_of
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator

Hook: TypeAlias = Literal[
    "started",
    "opened",
    "appended",
    "truncated",
    "compacted",
    "filled",
    "watermark",
    "transacted",
    "led",
    "produced",
    "isr",
    "recorded",
    "applied",
    "snapshot",
    "commanded",
    "coordinated",
    "answered",
    "failed",
    "upkept",
]
type Check = Callable[..., "str | Problem | None"]

REGISTERED: dict[Hook, list[tuple[str, Check]]] = {hook: [] for hook in get_args(Hook)}
"""Name and function of each check, by the hook that calls it."""

ABOUT: dict[Check, tuple[int, ...]] = {}
"""The APIs whose responses a check examines. A check without an entry examines all APIs."""


class Violation(SimError):
    """An invariant does not hold; ends the run.

    Args:
        name: name of the rule, for example `R11`.
        subject: the record, broker, group or transaction concerned; None if unknown.
    """

    def __init__(self, name: str, text: str | Problem, subject: Subject | None = None) -> None:
        super().__init__(f"{name}: {text}")
        self.name = name
        self.text = str(text)
        self.subject = text.subject if isinstance(text, Problem) else subject or Subject()


_NO_MODEL = ClusterModel()


class ReplicaEvent(NamedTuple):
    """One replica at an event. The model includes the event already.

    Args:
        epoch: the leader epoch in which its broker is leader; -1 for a follower.
        entries: the batches that were appended, or removed by a truncation.
        before: log end offset before an append or truncation, or the previous high watermark.
        isr: the initial ISR of a new leader; empty for other events.
        partition: the log's partition with its role; None for a log without one.
        model: the model of the whole run.
    """

    broker: BrokerId
    log: PartitionLog
    expected: PartitionModel
    chain: BatchHashChain
    epoch: LeaderEpoch
    entries: Sequence[Entry] = ()
    before: Offset = 0
    isr: tuple[BrokerId, ...] = ()
    partition: Partition | None = None
    model: ClusterModel = _NO_MODEL

    @property
    def is_current_leader(self) -> bool:
        """True if its broker is leader in the current history of the partition."""
        return self.epoch >= self.expected.generation


@dataclass(frozen=True)
class CompactedLog:
    """A log in which a compaction has replaced `sources` by `batches`.

    Args:
        chain: the batches that should be in the log now; None if unknown.
    """

    broker: BrokerId
    log: PartitionLog
    sources: Sequence[Segment]
    batches: Sequence[Batch]
    clock: Clock
    chain: BatchHashChain | None = None


@dataclass(frozen=True)
class RepairEvent:
    """The batches that a repair has just copied into a hole of a log."""

    broker: BrokerId
    expected: PartitionModel
    chain: BatchHashChain
    batches: Sequence[Batch]


@dataclass(frozen=True)
class StartEvent:
    """A broker that has opened its logs and done nothing else yet."""

    broker: Broker
    model: ClusterModel


@dataclass(frozen=True)
class OpenEvent:
    """A log that a broker has just opened.

    Args:
        old: the same broker's log before the restart; None if there was none.
    """

    broker: BrokerId
    log: PartitionLog
    expected: PartitionModel
    chain: BatchHashChain
    old: BatchHashChain | None


@dataclass(frozen=True)
class ProduceEvent:
    """A producer's batch that a leader has just appended."""

    broker: BrokerId
    leader: PartitionLeader
    acks: int


@dataclass(frozen=True)
class IsrProposalEvent:
    """The ISR that a leader is about to request; `change` is None if it requests no change."""

    broker: BrokerId
    expected: PartitionModel
    leader: PartitionLeader
    change: IsrRequest | None
    now_ms: int
    model: ClusterModel


@dataclass(frozen=True)
class ApplyEvent:
    """Metadata that a broker has just applied.

    Args:
        newest: no broker has applied newer metadata.
        before: the newest metadata before it; None if another broker has applied the same
            already.
    """

    broker: BrokerId
    image: MetadataImage
    delta: MetadataDelta
    model: ClusterModel = _NO_MODEL
    newest: bool = False
    before: MetadataImage | None = None


@dataclass(frozen=True)
class SnapshotEvent:
    """A new metadata snapshot of a broker, and the image that it contains."""

    broker: Broker
    snapshot: SnapshotId
    image: MetadataImage
    model: ClusterModel
    history: MetadataHistory


class CommandEvent(NamedTuple):
    """A command that a coordinator has accepted; `latest` if there is no later coordinator."""

    broker: BrokerId
    groups: CoordinatorRunner[GroupCoordinator]
    offsets: OffsetsModel
    command: MemberCommand
    now_ms: int
    latest: bool


class GroupEvent(NamedTuple):
    """A step of a coordinator. `offsets` still holds the state of its groups before the step.

    Args:
        first: the coordinator has just loaded its partition.
        decision: the coordinator's decision; None if the step only commits earlier decisions.
        answer: the response to the decision.
    """

    broker: BrokerId
    groups: CoordinatorRunner[GroupCoordinator]
    offsets: OffsetsModel
    now_ms: int
    latest: bool
    first: bool
    decision: Decision[Any] | None
    answer: Deferred[Any] | None
    model: ClusterModel


class TransactionEvent(NamedTuple):
    """One committed record of a transactional id; see `TransactionStep`."""

    transactional_id: str
    before: TransactionMetadata | None
    after: TransactionMetadata | None
    asked: bool
    model: ClusterModel
    idle_ms: int = 0


class ResponseEvent(msgspec.Struct, frozen=True):
    """A response that a broker is about to send."""

    broker: Broker
    model: ClusterModel
    api_key: int
    version: int
    request: Any
    response: Any
    from_broker: bool
    history: MetadataHistory = msgspec.field(default_factory=MetadataHistory)

    def partition_results(self) -> Iterator[tuple[TopicPartition, Any]]:
        """Yield each partition of a known topic in a Produce or Fetch response, with its result."""
        for topic in self.response.topics:
            name = topic.name
            if name is None and topic.topic_id is not None:
                name = self.broker.image.topic_names.get(topic.topic_id)
            if name is not None:
                for result in topic.partitions:
                    yield TopicPartition(name, result.index), result


class RespondingCoordinator(NamedTuple):
    """The coordinator that sends a response: its partition's model and its leader epoch."""

    offsets: OffsetsModel
    epoch: LeaderEpoch

    @property
    def is_latest(self) -> bool:
        """True if no coordinator has acted in a later epoch."""
        return self.epoch >= self.offsets.epoch


def responding_coordinator(answer: ResponseEvent, group_id: str) -> RespondingCoordinator | None:
    """Return the coordinator that responds for a group.

    Return None if the broker has no replica of the group's partition, or after a permitted
    loss.
    """
    broker = answer.broker
    index = answer.model.offsets_partition_of(group_id)
    partition = broker.replicas.partition(TopicPartition(OFFSETS_TOPIC, index))
    offsets = answer.model.groups.offsets_partition_model(index)
    if partition is None or answer.model.get_or_create_partition(partition.log).may_have_lost:
        return None
    epoch = -1 if partition.leader is None else partition.leader.leader_epoch
    return None if offsets.may_have_lost else RespondingCoordinator(offsets, epoch)


class MaintenanceEvent(NamedTuple):
    """A log that a broker leads, with its state at the previous check.

    Args:
        expiration_ms: producer.id.expiration.ms.
    """

    broker: BrokerId
    before: LogView
    now_timestamp_ms: int
    expiration_ms: int


class FailureEvent(NamedTuple):
    """An exception of a request handler that is not a Kafka error."""

    broker: BrokerId
    api_key: int
    error: Exception


def register_check(name: str, hook: Hook, *api_keys: int) -> Callable[[Check], Check]:
    """Register a check under the name of its rule.

    Args:
        api_keys: the APIs whose responses it checks; by default all.
    """

    def register(function: Check) -> Check:
        REGISTERED[hook].append((name, function))
        if api_keys:
            ABOUT[function] = api_keys
        return function

    return register


class Invariants:
    """The checks of one run and the model that they use.

    Args:
        report: called with the name, text and subject of a violation.
    """

    def __init__(self, report: Callable[[str, str, Subject], None]) -> None:
        self.model = ClusterModel()
        self.history = MetadataHistory()
        self.report = report
        self.hooks: dict[Hook, list[tuple[str, Check]]] = {hook: list(checks) for hook, checks in REGISTERED.items()}
        self.on_answer: list[Callable[[ResponseEvent], None]] = []
        self._by_api: dict[int, list[tuple[str, Check]]] = {}
        self._sorted_in = 0

    def add_check(self, name: str, hook: Hook, function: Check) -> None:
        """Run an additional check in this run."""
        self.hooks[hook].append((name, function))

    def run_hook_checks(self, hook: Hook, event: object) -> None:
        """Run the checks of a hook."""
        self._run_checks(self.hooks[hook], event)

    def check_response(self, answer: ResponseEvent) -> None:
        """Run the checks for a response of its API."""
        checks = self.hooks["answered"]
        if self._sorted_in != len(checks):
            self._by_api.clear()
            self._sorted_in = len(checks)
        key = answer.api_key
        api_checks = self._by_api.get(key)
        if api_checks is None:
            api_checks = self._by_api[key] = [entry for entry in checks if key in ABOUT.get(entry[1], (key,))]
        self._run_checks(api_checks, answer)

    def _run_checks(self, checks: Sequence[tuple[str, Check]], event: object) -> None:
        for name, function in checks:
            try:
                text = function(event)
            except Exception as error:  # noqa: BLE001 - a broker would swallow the error
                # A check may be the first reader of damaged records.
                text = None if _is_disk_error(error) else f"the check itself failed: {error!r}"
            if text is not None:
                subject = text.subject if isinstance(text, Problem) else violation_subject_of(event)
                self.report(name, str(text), subject)


def _is_disk_error(error: Exception) -> bool:
    """Return True if a broker cannot read its log, because a fault has damaged its disk."""
    return isinstance(error, KafkaError) and error.code in (ErrorCode.CORRUPT_MESSAGE, ErrorCode.KAFKA_STORAGE_ERROR)
