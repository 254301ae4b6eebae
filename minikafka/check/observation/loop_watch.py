"""Recognizes an application that gets the same record again and again, and so never finishes its input."""

from collections import Counter
from collections.abc import Callable, Sequence

from minikafka.check.anomaly_cause import LOOPS
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.observation.application_run import Position, RunStep
from minikafka.check.observation.observed_run import EndlessLoop
from minikafka.check.observation.results import LOGS, AppResult
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.reports.repeated_delivery import find_repeat_reasons
from minikafka.core.base.ids import TopicPartition

DELIVERIES_MIN = 3
"""One rebalance and one retry can bring a record back twice without any loop."""


class LoopWatch:
    """Counts the deliveries since the application last committed, started or got new input.

    Args:
        now: the clock for `seconds_without_progress`.
    """

    def __init__(self, cluster: AsyncCluster, recorder: StepRecorder, now: Callable[[], float]) -> None:
        self._cluster = cluster
        self._recorder = recorder
        self._now = now
        self._deliveries: Counter[Position] = Counter()
        self._since_s = 0.0
        recorder.on_step.append(self._on_step)

    def _on_step(self, step: RunStep) -> None:
        if step.kind in ("stored", "committed", "started"):
            self._deliveries.clear()
            self._since_s = self._now()
        elif step.kind == "received" and step.position is not None:
            self._deliveries[step.position] += 1

    @property
    def seconds_without_progress(self) -> float:
        """The time for which the deliveries have been counted."""
        return self._now() - self._since_s

    def find_loop(self, results: Sequence[AppResult]) -> EndlessLoop | None:
        """Return the loop that the application is in, if there is one.

        A consumer that pauses fetches its records again, too. So deliveries count only together with a cause in the
        cluster's summary, or with as many results.
        """
        recorder = self._recorder
        suspects = {
            name: position
            for name, position in recorder.inputs.items()
            if self._deliveries[position] >= DELIVERIES_MIN and not recorder.is_committed(position)
        }
        if not suspects:
            return None
        topics = list(dict.fromkeys(position.topic for position in suspects.values()))
        stored = (result for result in results if result.sink not in LOGS.values())
        counts = Counter(name for result in stored for name in find_record_ids(topics, result.text))
        usual = max((count for name, count in counts.items() if name not in suspects), default=1)
        record = max(suspects, key=counts.__getitem__)
        has_repeats = counts[record] >= (DELIVERIES_MIN - 1) * usual
        reasons = find_repeat_reasons(brokers_of(self._cluster), TopicPartition(*suspects[record][:2]))
        departure = next(filter(LOOPS.__contains__, reasons), "")
        return EndlessLoop(record, departure, has_repeats) if departure or has_repeats else None
