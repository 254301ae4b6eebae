"""`duplicate_records`: the duplicates of a topic as a test reads them."""

from __future__ import annotations

from collections.abc import Callable, Hashable

lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.duplicates.duplicate import Duplicate
lazy from minikafka.cluster.duplicates.finder import find_duplicates
lazy from minikafka.cluster.duplicates.write_index import WriteIndex
lazy from minikafka.cluster.views.partition_state import Record


class DuplicateRecords:
    """The part of `AsyncCluster` that lists the records which a topic has twice."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers

    def duplicate_records(self, topic: str, by: Callable[[Record], Hashable] | None = None) -> list[Duplicate]:
        """Return each record that has the key and the value of an earlier one, in any partition of a topic.

        For example, `assert cluster.duplicate_records("orders") == []` checks that no retry was stored twice.

        The method leaves out deleted records, and those of aborted or open transactions. Unlike `records`, it does not
        stop at an open transaction. The list is ordered by the partition and the offset of the copies.

        A producer usually writes a copy because something went wrong with the previous write of that record. The
        `reason` of a `Duplicate` therefore describes that previous write:

        - `"unacknowledged"`: a broker stored the record, but its response was an error, was lost, or came after
          the connection had closed.
        - `"slow-response"`: the response took more than a second, or a fault held or delayed it.
        - `"sent-again"`: the write went well. The application wrote an equal record, on purpose or because it
          processed its input twice.
        - `"unknown"`: the cluster does not remember the write, for example because it happened before the start.

        The retry of an idempotent producer creates no copy, and its acknowledgement counts for the original write.
        If the application then writes the record again, the reason is `"sent-again"`, or `"slow-response"` if the
        two attempts together took more than a second.

        A fault can hold a request for so long that the client's retry is stored first. The record of the original
        request is then the later one in the log, so it is listed as the copy. Its `reason` describes what went
        wrong with that original request.

        Args:
            topic: name of the topic.
            by: a function that returns what to compare instead of the key and the value. For example,
                `by=lambda record: record.key` lists each record with the key of an earlier one.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE if a partition has no running leader.
        """
        return find_duplicates(self._brokers.logs.committed_records(topic), by, index_writes(self._brokers, topic))


def index_writes(brokers: Brokers, topic: str) -> WriteIndex:
    """Return the writes of a topic's partitions that have a running leader."""
    logs = {number: brokers.view.leader_log(topic, number) for number in brokers.view.partitions(topic)}
    return WriteIndex(brokers.clients.writes, topic, {number: log for number, log in logs.items() if log is not None})
