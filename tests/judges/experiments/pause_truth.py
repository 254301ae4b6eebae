"""The states that the clients of a virtual experiment were really in, to judge its pauses.

They are read from the simulator's hosts and the library's calls. `EventTruth` judges the states of the brokers.
"""

import re
from collections import defaultdict
from functools import partial
from itertools import count, takewhile

from minikafka.bench.clients.schedule import SendSchedule
from minikafka.core.base.ids import TopicPartition

SAMPLE_S = 0.1
POLLING_S = 1.5
"""The run polls the roles, so it sees a change up to a second late."""

CLAIMS = re.compile(
    r"backlog of [\w-]+|(?<=, )[\w-]+-\d was (down|paused)(?=\.)|(writes|polls) of [\w-]+ failed"
    r"|[\w-]+ was waiting for room"
)
"""The parts of an explanation that `PauseTruth` can judge."""


class PauseTruth:
    """Samples which of the `CLAIMS` are true of each partition."""

    def __init__(self, truth):
        self._truth = truth
        self._times = defaultdict(list)  # by partition and claim
        self.last_failed_poll = {}  # the time, by client id

    def sample(self):
        """Note the claims that are true now, and do so again after `SAMPLE_S`."""
        simulation = self._truth.simulation
        self._timer = simulation.loop.call_later(SAMPLE_S, self.sample)
        for partition in self._truth.partition_states:
            for claim in (*self._backlogs(partition), *self._of_clients()):
                self._times[str(partition), claim].append(simulation.now - self._truth.zero_s)

    def stop(self):
        """Take no more samples."""
        self._timer.cancel()

    def _of_clients(self):
        simulation = self._truth.simulation
        for name, host in simulation.network.hosts.items():
            if host.paused or not host.up:
                yield f"{name} was {'paused' if host.up else 'down'}"
        for name, at_s in self.last_failed_poll.items():
            if simulation.now - at_s < 3 * SAMPLE_S:
                yield f"polls of {name} failed"

    def _seconds_of_failed_writes(self, stall):
        """Return the part of a pause whose records the client got, and never acknowledged."""
        truth = self._truth
        index, plan = next(pair for pair in enumerate(truth.experiment.producers) if pair[1].name == stall.producer)
        partition = int(stall.partition.rpartition("-")[2])
        due_s = partial(SendSchedule(plan).planned_send_time_in_partition_s, partition)
        seconds = 0.0
        for number in takewhile(lambda number: due_s(number) < stall.to_s, count()):
            record = (plan.topic, partition, f"{index}-{number}")
            # A failed transaction does not reach the client in full.
            if record not in truth.acked and (record in truth.sent or plan.transaction_records):
                seconds += max(0, due_s(number + 1) - max(due_s(number), stall.from_s))
        return seconds

    def _backlogs(self, partition: TopicPartition):
        """Yield a claim for each producer with a record that is due, but that no broker has."""
        truth = self._truth
        for index, plan in enumerate(truth.experiment.producers):
            if plan.topic == partition.topic and partition.partition in plan.partitions:
                number = truth.next_to_append[*partition, index]
                due_s = SendSchedule(plan).planned_send_time_in_partition_s(partition.partition, number)
                if truth.zero_s + due_s < truth.simulation.now:
                    yield from (f"backlog of {plan.name}", f"{plan.name} was waiting for room")

    def differences(self):
        """Yield a line for each state that a pause had for a shorter time than the row says."""
        for stall in self._truth.row.stalls:
            for sentence in stall.cause.split("For ")[1:]:
                true_s = stall.to_s - stall.from_s
                claim = CLAIMS.search(sentence)
                if claim and claim[0].startswith("writes of"):
                    true_s = self._seconds_of_failed_writes(stall)
                elif claim:
                    times = self._times[stall.partition, claim[0]]
                    true_s = SAMPLE_S * sum(stall.from_s <= t <= stall.to_s for t in times)
                if float(sentence.split()[0]) > true_s + POLLING_S:
                    yield f"{stall.partition}: {sentence!r} was true for only {true_s:.1f} s"
