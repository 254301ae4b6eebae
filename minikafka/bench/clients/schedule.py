"""The planned time and the partition of each record of a producer. Pure."""

import math
from bisect import bisect_left

from minikafka.bench.experiment import ProducerPlan


class SendSchedule:
    """Records at equal intervals, to the partitions of the plan in turn.

    If the client chooses the partitions, a record's number is its index in the whole schedule, so
    each partition gets only some of the numbers.

    >>> schedule = SendSchedule(ProducerPlan("orders", rate=10, partitions=[0, 0, 1]))
    >>> (
    ...     schedule.count_records_due(0.25),
    ...     schedule.partition_and_record_number(4),
    ...     schedule.planned_send_time_in_partition_s(0, 3),
    ... )
    (3, (0, 3), 0.4)
    """

    def __init__(self, plan: ProducerPlan) -> None:
        self.rate = plan.rate
        self.is_partitioned_by_client = plan.partitioner is not None
        self._start_s = plan.start
        self._stop_s = math.inf if plan.stop is None else plan.stop
        self._turns: dict[int, list[int]] = {}
        self._slots = []
        for turn, partition in enumerate(plan.partitions):
            turns = self._turns.setdefault(partition, [])
            self._slots.append((partition, len(turns)))
            turns.append(turn)

    @property
    def partitions(self) -> list[int]:
        """The partitions that get records."""
        return list(self._turns)

    def count_records_due(self, now_s: float) -> int:
        """Return the number of records that are planned before a time."""
        return max(0, math.ceil((min(now_s, self._stop_s) - self._start_s) * self.rate))

    def planned_send_time_s(self, index: int) -> float:
        """Return the planned time of a record, counted over all partitions."""
        return self._start_s + index / self.rate

    def partition_and_record_number(self, index: int) -> tuple[int, int]:
        """Return the partition of a record, and its number in that partition."""
        if self.is_partitioned_by_client:
            return self._slots[0][0], index
        rounds, turn = divmod(index, len(self._slots))
        partition, rank = self._slots[turn]
        return partition, rounds * len(self._turns[partition]) + rank

    def count_earlier_records_in_partition(self, partition: int, index: int) -> int:
        """Return how many records a partition gets before a record of the whole schedule."""
        if self.is_partitioned_by_client:
            return index
        rounds, turn = divmod(index, len(self._slots))
        turns = self._turns[partition]
        return rounds * len(turns) + bisect_left(turns, turn)

    def planned_send_time_in_partition_s(self, partition: int, record_number: int) -> float:
        """Return the planned time of a record, by its number in its partition."""
        if self.is_partitioned_by_client:
            return self.planned_send_time_s(record_number)
        turns = self._turns[partition]
        rounds, rank = divmod(record_number, len(turns))
        return self.planned_send_time_s(rounds * len(self._slots) + turns[rank])

    def mean_send_interval_s(self, partition: int) -> float:
        """Return the mean time between two records of a partition."""
        return len(self._slots) / len(self._turns[partition]) / self.rate
