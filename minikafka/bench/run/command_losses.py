"""Counts the lost records of a user's commands, which report nothing to the run.

The count comes from the cluster's own list (design note 0040). The records of the built-in clients
are left out of it, because the ledger judges those without trusting the brokers.
"""

from collections.abc import Collection
from typing import NamedTuple

from minikafka.bench.clients.events import OTHERS, parse_producer_and_record_number
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import OutcomeCause
from minikafka.bench.run.causes import LOSSES
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.ledger import Ledger
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.losses.lost_batches import Loss, LostBatch
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.versions import ApiKey


class CommandCount(NamedTuple):
    """The records of commands that certainly had one outcome, such as a loss.

    Attributes:
        doubt: why there may be more, as a clause that can follow "because"; empty if the count is complete.
        cure: the sentences that say how to remove the doubt.
        is_lower_bound: with a doubt, the figure is a lower bound instead of unknown.
    """

    causes: list[OutcomeCause]
    doubt: str = ""
    cure: str = ""
    is_lower_bound: bool = False

    @property
    def records(self) -> int:
        """The number of records."""
        return sum(cause.records for cause in self.causes)


class CommandLosses:
    """The writes of all commands of one run.

    Args:
        brokers: None unless the cluster runs in this process.
    """

    def __init__(
        self, experiment: Experiment, brokers: Brokers | None, monitor: ClusterMonitor, ledger: Ledger
    ) -> None:
        self._experiment = experiment
        self._brokers = brokers
        self._monitor = monitor
        self._ledger = ledger
        self._last_number = 0
        self._has_seen_acks_0 = False

    def follow_requests(self, built_in_ids: Collection[str]) -> None:
        """Look for writes with acks=0. Call this often, because the journal keeps only the newest requests."""
        if self._brokers is None or not self._experiment.has_commands or self._has_seen_acks_0:
            return
        for exchange in map(Exchange._make, self._brokers.traffic.journal.entries_after(self._last_number)):
            header, self._last_number = exchange.header, exchange.number
            is_unanswered = not exchange.response or isinstance(exchange.response, str)
            if header.api_key == ApiKey.PRODUCE and is_unanswered and header.client_id not in built_in_ids:
                request = RecordedRequest(exchange, lambda _: None).request
                self._has_seen_acks_0 |= request is not None and request.acks == 0

    def count(self) -> dict[str, CommandCount]:
        """Return `lost` after the logs have been read; nothing if the file has no command."""
        if not self._experiment.has_commands:
            return {}
        if self._brokers is None:
            return {"lost": CommandCount([], self.describe_blindness("the lost records"))}
        report = self._brokers.losses.report()
        causes = []
        doubts = ["a command wrote with acks=0, which no broker acknowledges"] if self._has_seen_acks_0 else []
        doubts += [f"{partition} {reason}" for partition, reason in report.unsettled.items()]
        for loss in report.losses:
            counts = [self._count_records_of_commands(loss.partition, batch) for batch in loss.batches]
            if None in counts:
                doubts.append(f"{loss.partition} lost too many records to tell who had written them")
            if records := sum(filter(None, counts)):
                causes.append(_cause_of(loss, records))
        if not causes:
            doubts.append(self.describe_blindness("the lost records"))
        return {"lost": CommandCount(causes, doubts[0] if doubts else "")}

    def written_topics(self) -> list[str]:
        """Return the file's topics that have records of commands."""
        return list({each.topic: None for each in self._ledger.stored if self._has_records_of_commands(each)})

    def describe_blindness(self, subject: str) -> str:
        """Return why the run has seen nothing of what commands write; empty if it has, or if they only read."""
        has_producer = any(plan.command for plan in self._experiment.producers)
        has_written = bool(self.written_topics())
        if self._brokers is None and (has_producer or has_written):
            key = "processes" if self._experiment.cluster.processes else "bootstrap_servers"
            return f"a cluster with {key} does not list {subject} of a command"
        return "the file's topics got no record from a command" if has_producer and not has_written else ""

    def _has_records_of_commands(self, partition: TopicPartition) -> bool:
        log = self._ledger.stored[partition]
        if self._has_built_in_writer(partition.topic):
            is_result = any(plan.writes_to == partition.topic for plan in self._experiment.consumers)
            return not is_result and log.numbers[OTHERS].end > self._count_initial_records(partition)
        return log.position > self._count_initial_records(partition)

    def _has_built_in_writer(self, topic: str) -> bool:
        written = (plan.topic for plan in self._experiment.producers if not plan.command)
        return topic in (*written, *(plan.writes_to for plan in self._experiment.consumers))

    def _count_initial_records(self, partition: TopicPartition) -> int:
        topic = self._experiment.topics[partition.topic]
        return len(range(partition.partition, topic.records, topic.partitions))

    def _count_records_of_commands(self, partition: TopicPartition, batch: LostBatch) -> int | None:
        """Return None if a built-in client may have written the batch, and the cluster has not kept its bytes."""
        if partition not in self._ledger.ends:  # the run's clients write only to the file's partitions
            return batch.record_count
        first_epoch = next(role.leader_epoch for role in self._monitor.changes if role.of == str(partition))
        count = batch.record_count
        if batch.epoch <= first_epoch:
            count -= batch.count_below(self._count_initial_records(partition))
        if not (count and self._has_built_in_writer(partition.topic)):
            return count
        if batch.batch is None:
            return None
        records = batch.records(partition)
        return sum(parse_producer_and_record_number(r.offset, r.key, r.headers)[0] == OTHERS for r in records)


def _cause_of(loss: Loss, records: int) -> OutcomeCause:
    event = loss.event
    kind = event.reason
    reason = LOSSES.get(kind, event.cause())
    evidence = f"In {loss.partition}, {event.cause()}." if kind in LOSSES else ""
    cure = f"Set {event.setting}." if event.setting else ""
    settings = dict(loss.batches[0].cause.configs)
    return OutcomeCause("lost", kind, reason, evidence, cure, settings, records=records)
