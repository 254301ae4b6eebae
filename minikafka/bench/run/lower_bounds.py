"""Finds the figures that the run has cut short, by ending its load or by repairing its faults. Pure.

A longer load could have shown higher values, so these figures are lower bounds. Some records are on
their way at the end of any load, and many clients wait on purpose. So a pause at the end counts only
if it never ended, or if it is unlike the pauses before it and the run may have ended it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from minikafka.bench.experiment import Experiment, ProducerPlan
from minikafka.bench.results import ExperimentRow, FaultSpan, Latency
from minikafka.bench.run.backlogs import find_backlogs
from minikafka.bench.run.ledger import STALL_S, LastPauses, Ledger
from minikafka.core.base.words import format_list

_LATENCIES = [f"latency_ms.{name}" for name in Latency.__struct_fields__]
_SIMILAR = 2 / 3
"""An earlier pause resembles a later one if it has at least this share of its length."""
_RECENT_S = 1.0
_REPAIR_S = 2.0


class LowerBounds:
    """What was unfinished at the end of one load.

    Args:
        repaired: the faults that the run has repaired after the load.

    Attributes:
        paused: the indexes of the producers, and the names of the groups, whose pause was cut short.
        behind: the same for their latency. A client that was paused is behind, too, unless it
            is a producer that was down, whose records are never sent.
    """

    def __init__(self, experiment: Experiment, ledger: Ledger, end_s: float, repaired: Sequence[FaultSpan]) -> None:
        self._experiment = experiment
        self._ledger = ledger
        self._end_s = end_s
        self._last_fault_s = max((fault.at_s for fault in repaired), default=None)
        self.paused: set[int | str] = set()
        self.behind: set[int | str] = set()
        for index in range(len(experiment.producers)):
            self._examine_producer(index)
        down = {fault.client for fault in repaired if fault.exits}
        self._blocked = {
            index for index, plan in enumerate(experiment.producers) if plan.name not in down
        } & self.paused
        self.behind |= self._blocked
        for name in ledger.groups:
            self._examine_group(name)

    def _examine_producer(self, index: int) -> None:
        plan = self._experiment.producers[index]
        if plan.command and self._has_fault_stopped_writes(plan.topic):
            self.paused.add(index)
        for stream in self._ledger.streams_of(index):
            if self._is_cut_short(stream.last_pauses, [plan]):
                self.paused.add(index)
            if self._last_fault_s is not None and any(
                backlog.to_s > self._end_s - _RECENT_S for backlog in find_backlogs(stream)
            ):
                self.behind.add(index)

    def _has_fault_stopped_writes(self, topic: str) -> bool:
        """A command has no schedule, so only the time of its last write shows that it has paused."""
        written_s = self._ledger.last_write_in_load_s.get(topic, 0.0)
        return self._last_fault_s is not None and self._last_fault_s - _RECENT_S < written_s < self._end_s - _RECENT_S

    def _examine_group(self, name: str) -> None:
        experiment = self._experiment
        account = self._ledger.groups[name]
        plans = [plan for plan in experiment.consumers if plan.group == name]
        if all(plan.stop is not None and plan.stop < self._end_s for plan in plans):
            return
        topics = {plan.topic for plan in plans}
        inputs = {index: plan for index, plan in enumerate(experiment.producers) if plan.topic in topics}
        pauses = account.last_pauses.values()
        if self._blocked & inputs.keys() or any(self._is_cut_short(each, inputs.values()) for each in pauses):
            self.paused.add(name)
            self.behind.add(name)
        was_drained = self._last_fault_s is None and self._ledger.is_drained(name)
        if self.behind & inputs.keys() or (self._has_backlog(name) and not was_drained):
            self.behind.add(name)

    def _has_backlog(self, group: str) -> bool:
        """Return True if more than the latest records were waiting for a group at the end of the load."""
        account = self._ledger.groups[group]
        inputs = self._experiment.scheduled_producers_of(group)
        if not inputs:
            return False
        streams = (stream for index in inputs for stream in self._ledger.streams_of(index))
        have_writes_ended = all(stream.acked_s < self._end_s - _RECENT_S for stream in streams)
        if have_writes_ended and account.processed > account.processed_in_load:
            return True
        return account.lag_at_end > _RECENT_S * sum(plan.rate for plan in inputs.values()) > 0

    def _is_cut_short(self, pauses: LastPauses, producers: Collection[ProducerPlan]) -> bool:
        if pauses.is_unfinished:
            return True
        if pauses.after_load is None:
            return False
        from_s, to_s = pauses.after_load
        fault_s = self._last_fault_s
        if fault_s is not None and pauses.progress_s < fault_s:
            return True
        # The repair itself can delay the last records a little.
        if from_s > self._end_s - STALL_S and to_s < self._end_s + _REPAIR_S:
            return False
        similar = [start_s for start_s, end_s in pauses.in_load if end_s - start_s >= _SIMILAR * (to_s - from_s)]
        fill_s = max(
            (plan.transaction_records / plan.rate for plan in producers if plan.transaction_records), default=0
        )
        if fault_s is None:
            return fill_s > 0 and not similar  # the end of the load commits the last transaction early
        if similar and from_s < self._end_s < from_s + fill_s and to_s < self._end_s + _REPAIR_S:
            return False  # its transaction was not full yet, so no fault has delayed the commit
        return len(similar) < 2 or similar[-1] < fault_s  # the first pause after a fault may be that of its failover

    def mark(self, row: ExperimentRow) -> None:
        """Note the figures and the pauses of a row that are lower bounds."""
        row.lower_bounds = list(dict.fromkeys(self._paths(row)))
        producers = {self._experiment.producers[index].name for index in self.paused if isinstance(index, int)}
        for stall in row.stalls:
            is_paused = stall.group in self.paused if stall.group else stall.producer in producers
            stall.is_lower_bound = is_paused and stall.to_s >= row.seconds

    def _paths(self, row: ExperimentRow) -> Iterator[str]:
        for index, plan in enumerate(self._experiment.producers):
            for owner in ("",) if plan.command else ("", f"producers.{plan.name}."):
                yield from [f"{owner}longest_pause_s"] if index in self.paused else ()
                yield from (f"{owner}{name}" for name in _LATENCIES if index in self.behind and not plan.command)
            if index in self.paused and row.next_write_s is not None:
                yield "next_write_s"
        for name, figures in row.groups.items():
            own = ["longest_pause_s"] if name in self.paused else []
            if name in self.behind:
                own += ["lag_max", *(_LATENCIES if figures.latency_ms.max is not None else ())]
            if name in self.paused and self._ledger.groups[name].was_stopped_at_end and figures.stopped_s is not None:
                own.append("stopped_s")
            yield from (f"groups.{name}.{figure}" for figure in own)
        if self._last_fault_s is not None and (row.recovered_s or 0.0) > self._end_s:
            yield "recovered_s"

    def describe(self) -> Iterator[str]:
        """Yield a note that says why figures are lower bounds, and how to measure them in full."""
        unfinished = self.behind | self.paused
        producers = [plan.name for index, plan in enumerate(self._experiment.producers) if index in unfinished]
        clients = [*producers, *(f"group {name}" for name in self._ledger.groups if name in self.behind)]
        if not clients:
            return
        repair = "" if self._last_fault_s is None else ", and the run then repaired the faults"
        figures = " and ".join(["pauses"] * bool(self.paused) + ["latencies"] * bool(self.behind))
        yield (
            f"The load ended while {format_list(clients)} {'was' if len(clients) == 1 else 'were'} still waiting or "
            f"behind{repair}. So {'its' if len(clients) == 1 else 'their'} {figures} are lower bounds. To measure them "
            "in full, raise the file's seconds, or let the faults end earlier."
        )
