"""Computes the rates of producers and groups during the load. Pure.

Work after the load counts only for a client that was keeping up. Its last records are then merely
on their way, as some always are. For any other client, they are a backlog.
"""

from collections.abc import Collection, Mapping, Sequence

from minikafka.bench.clients.client_configs import client_setting_value, fetch_wait_setting
from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.run.ledger import STALL_S, GroupAccount, Ledger


class Rates:
    """The rates of one run.

    Args:
        behind: the producers and groups that were behind at the end of the load; see `LowerBounds`.
    """

    def __init__(self, experiment: Experiment, ledger: Ledger, end_s: float, behind: Collection[int | str]) -> None:
        self._experiment = experiment
        self._ledger = ledger
        self._end_s = end_s
        self._behind = behind

    def of_producers(self, producers: Collection[int]) -> float:
        """Return the acknowledged records a second of the producers with these indexes."""
        count = 0
        for index in producers:
            streams = self._ledger.streams_of(index)
            keeps_up = self._is_producer_keeping_up(index)
            count += sum(len(stream.acked) if keeps_up else stream.acked_in_load for stream in streams)
        return round(count / self._end_s, 1)

    def of_group(self, name: str) -> float:
        """Return the processed records a second, from when the group had work until it had no more."""
        account = self._ledger.groups[name]
        plans = [plan for plan in self._experiment.consumers if plan.group == name]
        inputs = self._experiment.scheduled_producers_of(name)
        stop_s = min(self._end_s, max(plan.stop or self._end_s for plan in plans))
        input_end_s = min(stop_s, max((plan.stop or stop_s for plan in inputs.values()), default=0.0))
        has_work_left = account.lag_at_end or account.processed > account.processed_in_load
        until_s = stop_s if has_work_left and stop_s == self._end_s else max(account.last_in_load_s, input_end_s)
        keeps_up = bool(inputs) and self._is_group_keeping_up(name, plans, inputs)
        span_s = until_s - self._work_due_s(account, plans, inputs.values(), keeps_up=keeps_up)
        count = account.processed if keeps_up else account.processed_in_load
        return round(count / span_s, 1) if span_s > 0 else 0.0

    def _work_due_s(
        self, account: GroupAccount, plans: Sequence[ConsumerPlan], inputs: Collection[ProducerPlan], *, keeps_up: bool
    ) -> float:
        first_s = account.first_s or 0.0
        if all(plan.start for plan in plans):
            # A late group shows how fast it works off its backlog, unless it has then followed its input.
            usual_lag = sum(max(plan.rate, plan.transaction_records or 0) for plan in inputs)
            has_caught_up = keeps_up or account.lag_at_end <= usual_lag
            follows_input = has_caught_up and any((plan.stop or self._end_s) > first_s for plan in inputs)
            return min(first_s, account.first_planned_s) if follows_input else first_s
        if inputs:
            return min(account.first_planned_s, *(plan.start for plan in inputs))
        # Records that have piled up for a running group arrive at once, but they stand for the whole wait.
        return account.first_due_s if first_s - account.first_due_s >= STALL_S else first_s

    def _is_producer_keeping_up(self, index: int) -> bool:
        streams = [stream for stream in self._ledger.streams_of(index) if stream.runs]
        if index in self._behind or not streams:
            return False
        linger_s = _linger_s(self._experiment.producers[index])
        return all(each.acked_s <= self._end_s + linger_s + each.latency_min_s + STALL_S for each in streams)

    def _is_group_keeping_up(
        self, name: str, plans: Sequence[ConsumerPlan], inputs: Mapping[int, ProducerPlan]
    ) -> bool:
        account = self._ledger.groups[name]
        if name in self._behind or not self._ledger.is_drained(name) or any(plan.command for plan in plans):
            return False
        punctual = (index for index in inputs if self._is_producer_keeping_up(index))
        input_s = max([self._end_s, *(each.acked_s for index in punctual for each in self._ledger.streams_of(index))])
        # The records of a batch or a transaction arrive together.
        burst = sum(plan.transaction_records or 1 + plan.rate * _linger_s(plan) for plan in inputs.values())
        delay_s = max(_fetch_delay_s(plan) + burst * plan.work_ms / 1000 for plan in plans)
        last_s = max(account.processed_s.values(), default=0.0)
        return last_s <= input_s + delay_s + min(account.latency_min_s, last_s) + STALL_S


def _linger_s(plan: ProducerPlan) -> float:
    return float(client_setting_value(plan, "linger.ms", 0)) / 1000


def _fetch_delay_s(plan: ConsumerPlan) -> float:
    """Return how long the leader may hold back the last records, which are fewer than a member asks for."""
    return float(fetch_wait_setting(plan)[1]) / 1000 if client_setting_value(plan, "fetch.min.bytes", 1) > 1 else 0.0
