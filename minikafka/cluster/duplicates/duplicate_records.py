"""`duplicate_records`: the duplicates of a topic as a test reads them."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from minikafka.cluster.brokers import Brokers
    from minikafka.cluster.duplicates.duplicate import Duplicate
    from minikafka.cluster.duplicates.write_index import WriteIndex
    from minikafka.cluster.views.partition_state import Record


class DuplicateRecords:
    """The part of `AsyncCluster` that lists the records which a topic has twice."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers

    def duplicate_records(self, topic: str, by: Callable[[Record], Hashable] | None = None) -> list[Duplicate]:
        """Return each record that has the key and the value of an earlier one, in any partition of a topic.

        The method compares the records that `records` returns, so it leaves out aborted and deleted ones. The list is
        ordered by the partition and the offset of the copies.

        The `reason` of a duplicate says what the brokers saw when the last equal record before it was written:

        - `"unacknowledged"`: they stored it, but their response was an error, was lost, or came after the connection
          had ended. This does not apply if an idempotent retry was acknowledged.
        - `"slow-response"`: a fault held or delayed the response, or it took more than a second.
        - `"sent-again"`: they saw nothing wrong. The application wrote an equal record, on purpose or because it
          processed its input twice.
        - `"unknown"`: they have no history of that write, for example because it is older than this run of the cluster.

        If a fault held a request until its repetition was stored, the reason is about that request.

        Args:
            topic: name of the topic.
            by: a function of a record whose result is compared instead, such as `lambda record: record.key`.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE if a partition has no running leader.
        """
        from minikafka.cluster.duplicates.finder import find_duplicates

        return find_duplicates(self._brokers.logs.records(topic), by, index_writes(self._brokers, topic))


def index_writes(brokers: Brokers, topic: str) -> WriteIndex:
    """Return the writes of a topic's partitions that have a running leader."""
    from minikafka.cluster.duplicates.write_index import WriteIndex

    logs = {number: brokers.view.leader_log(topic, number) for number in brokers.view.partitions(topic)}
    return WriteIndex(brokers.clients.writes, topic, {number: log for number, log in logs.items() if log is not None})
