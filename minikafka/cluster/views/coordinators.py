"""Finds the parts of a list of groups or transactions that no running broker can supply."""

from minikafka.cluster.views.committed_logs import CommittedLogs
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.log.partition_log import PartitionLog


def find_missing_coordinators(logs: CommittedLogs, topic: str) -> list[int]:
    """Return the leaders of an internal topic that may have entries, but do not serve them.

    NO_LEADER stands for the partitions that have no leader.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the metadata is unknown.
    """
    known = logs.view.image().topics.get(topic)
    if known is None:
        return []
    missing = {
        known.partitions[number].leader
        for number, log in enumerate(logs.of_partitions(topic))
        if log is None and _may_have_entries(logs.view, topic, number)
    }
    return sorted(missing)


def describe_missing_coordinator(view: ClusterView, topic: str, broker: int) -> str:
    """Return why a coordinator's entries are missing."""
    if broker == NO_LEADER:
        return f"a partition of {topic} has no leader"
    if broker not in view.nodes:
        return f"the coordinator on broker {broker} is down"
    return f"the coordinator on broker {broker} is {'paused' if view.is_paused(broker) else 'not ready'}"


def _may_have_entries(view: ClusterView, topic: str, number: int) -> bool:
    """Return False if a running in-sync replica of the partition stores no entry."""
    isr = view.isr(topic, number)
    complete = [log for broker, log in view.logs_by_broker(topic, number).items() if broker in isr and not log.holes]
    return not complete or any(map(_has_key_without_tombstone, complete))


def _has_key_without_tombstone(log: PartitionLog) -> bool:
    """Return True if the last record of some key has a value."""
    deleted: set[bytes | None] = set()
    for segment in reversed(list(log.segments)):
        for batch in reversed(list(segment.batches_from(segment.base_offset))):
            for record in reversed(consumer_records(log.partition, batch, 0)):
                if record.value is None:
                    deleted.add(record.key)
                elif record.key not in deleted:
                    return True
    return False
