"""Draws where the faults of a run fall between periodic events, which chance decides in production. Pure.

A new cluster starts all its timers at once, so a fault at a fixed time would always meet them in the same phase.
"""

from collections.abc import Iterable, Mapping

from minikafka.bench.clients.client_configs import CommitPolicy, client_setting_value
from minikafka.bench.experiment import ClientPlan, ConsumerPlan, Experiment, ProducerPlan
from minikafka.core.base.seeds import Seeds

PERIOD_MAX_S = 60.0
"""A longer period is drawn only if the load is as long. Otherwise a run would mostly wait."""
FAULT_DELAY_MAX_S = 1.0
REPLICA_LAG_TIME = "replica.lag.time.max.ms"
HEARTBEAT_INTERVAL = "broker.heartbeat.interval.ms"
_BROKER_PERIODS = {
    REPLICA_LAG_TIME: (0.0005, 30_000),  # the leader checks its ISR twice in this time
    HEARTBEAT_INTERVAL: (0.001, 2_000),
    "replica.high.watermark.checkpoint.interval.ms": (0.001, 5_000),
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": (0.001, 10_000),
    "log.retention.check.interval.ms": (0.001, 300_000),
    "leader.imbalance.check.interval.seconds": (1.0, 300),
    "offsets.retention.check.interval.ms": (0.001, 600_000),
}
"""The seconds of the period for each unit of a config, and Kafka's default."""
_CLIENT_PERIODS_MS = {
    "metadata.max.age.ms": 300_000,
    "topic.metadata.refresh.interval.ms": 300_000,
    "heartbeat.interval.ms": 5_000,  # as in the consumer protocol; the classic one has 3 seconds
}


class Phases:
    """The waits that shift the faults of one run. Without `runs`, or without faults, there are none."""

    def __init__(self, experiment: Experiment) -> None:
        self._experiment = experiment
        self._is_drawn = experiment.runs is not None and bool(experiment.faults)
        self._has_initial_records = any(topic.records for topic in experiment.topics.values())
        self._period_max_s = max(PERIOD_MAX_S, experiment.seconds or 0.0)

    def wait_for_brokers_s(self, configs: Mapping[str, str]) -> float:
        """Return the time for which the brokers run before the topics are created.

        Args:
            configs: those of a broker; empty if the run may not read them.
        """
        return self._draw_within_longest("brokers", (broker_period_s(name, configs) for name in _BROKER_PERIODS))

    def wait_for_clients_s(self) -> float:
        """Return the time for which the connected clients are idle before the load."""
        experiment = self._experiment
        if self._has_initial_records:
            return 0.0  # these records would be consumed, or expire, meanwhile
        plans = [plan for plan in (*experiment.producers, *experiment.consumers) if not plan.command]
        return self._draw_within_longest("clients", (period for plan in plans for period in _client_periods_s(plan)))

    def fault_delay_s(self) -> float:
        """Return the delay of all faults, which puts them anywhere between two records of a producer."""
        experiment = self._experiment
        limits = [FAULT_DELAY_MAX_S, max((1 / plan.rate for plan in experiment.producers), default=0.0)]
        if experiment.seconds is not None:  # the load must not end before a fault is due
            limits += [(experiment.seconds - step.at) / 2 for step in experiment.faults if step.at is not None]
        return self._draw_within_longest("faults", [min(limits)])

    def first_batch_records(self, name: str, plan: ClientPlan) -> int | None:
        """Return the number of records before the first commit of a client that commits by count."""
        count = 0
        if isinstance(plan, ProducerPlan):
            count = plan.transaction_records or 0
        elif isinstance(plan, ConsumerPlan):
            count = CommitPolicy.parse(plan.commit).every
        return 1 + int(count * self._draw_fraction(f"batch of {name}")) if self._is_drawn and count else None

    def shifts_commits_of(self, plan: ConsumerPlan) -> bool:
        """Return True if `runs` shifts the commits of a consumer. A timer must have started before the load."""
        commits = CommitPolicy.parse(plan.commit)
        is_idle_first = not (self._has_initial_records or plan.start)
        return bool(commits.every) or (is_idle_first and commits.interval_ms / 1000 <= self._period_max_s)

    def _draw_within_longest(self, name: str, periods_s: Iterable[float]) -> float:
        longest_s = max((period for period in periods_s if 0 < period <= self._period_max_s), default=0.0)
        return longest_s * self._draw_fraction(name) if self._is_drawn else 0.0

    def _draw_fraction(self, name: str) -> float:
        return Seeds(self._experiment.seed).new_generator(f"phase of {name}").random()


def broker_period_s(name: str, configs: Mapping[str, str]) -> float:
    """Return the period of the event that a broker config controls; Kafka's default if the config is unknown."""
    unit, default = _BROKER_PERIODS[name]
    return unit * float(configs.get(name) or default)


def _client_periods_s(plan: ClientPlan) -> list[float]:
    names = [name for name in _CLIENT_PERIODS_MS if isinstance(plan, ConsumerPlan) or "heartbeat" not in name]
    periods_ms = [float(client_setting_value(plan, name, _CLIENT_PERIODS_MS[name])) for name in names]
    if isinstance(plan, ConsumerPlan):
        periods_ms.append(CommitPolicy.parse(plan.commit).interval_ms)
    return [period / 1000 for period in periods_ms]
