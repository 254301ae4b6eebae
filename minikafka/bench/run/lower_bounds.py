"""Finds the figures that the run has cut short, by ending its load or by repairing its faults. Pure.

A longer load could have shown higher values, so these figures are lower bounds. Some records are on
their way at the end of any load, and many clients wait on purpose. So a pause at the end counts only
if it never ended, or if it is unlike the pauses before it and the run may have ended it. A backlog
counts only if it was still growing.
"""

import math
from collections.abc import Collection, Iterator, Sequence

from minikafka.bench.experiment import Experiment, ProducerPlan
from minikafka.bench.results import ExperimentRow, Explanation, FaultSpan, Latency, note
from minikafka.bench.run.backlogs import SIMILAR, find_backlogs, is_lag_growing
from minikafka.bench.run.ledger import STALL_S, LastPauses, Ledger
from minikafka.core.base.words import format_list

_LATENCIES = [f"latency_ms.{name}" for name in Latency.__struct_fields__]
_RECENT_S = 1.0
_REPAIR_S = 2.0


class LowerBounds:
    """What was unfinished at the end of one load.

    Args:
        repaired: the faults that the run has repaired after the load.
        last_change_s, repeating_since_s, finished_faults: see `FaultRunner`.

    Attributes:
        paused: the indexes of the producers, and the names of the groups, whose pause was cut short.
        behind: the same for their latency. A client that was paused is behind, too, unless it
            is a producer that was down, whose records are never sent.
    """

    def __init__(
        self,
        experiment: Experiment,
        ledger: Ledger,
        end_s: float,
        repaired: Sequence[FaultSpan],
        *,
        last_change_s: float = 0.0,
        repeating_since_s: float = math.inf,
        finished_faults: Sequence[tuple[float, float]] = (),
    ) -> None:
        self._experiment = experiment
        self._ledger = ledger
        self._end_s = end_s
        self._last_fault_s = max((fault.at_s for fault in repaired), default=None)
        self._repeating_since_s = repeating_since_s
        clients = (*experiment.producers, *experiment.consumers)
        times = (at_s for plan in clients for at_s in (plan.start, plan.stop or 0.0) if at_s < end_s)
        self._last_change_s = max([last_change_s, *times])
        self._finished_faults = finished_faults
        self._lagging: set[str] = set()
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
        streams = self._ledger.streams_of(index)
        if self._is_paused([stream.last_pauses for stream in streams], [plan]):
            self.paused.add(index)
        backlogs = [*find_backlogs(stream) for stream in streams]
        recent_s = self._end_s - _RECENT_S
        seen_s = max((each.latency_s for each in backlogs if each.to_s <= recent_s), default=0.0)
        if any(each.to_s > recent_s and self._is_new(each.from_s, each.latency_s, seen_s) for each in backlogs):
            self.behind.add(index)

    def _has_fault_stopped_writes(self, topic: str) -> bool:
        """A command has no schedule, so only the time of its last write shows that it has paused."""
        written_s = self._ledger.last_write_in_load_s.get(topic, 0.0)
        if self._last_fault_s is None or not self._last_fault_s - _RECENT_S < written_s < self._end_s - _RECENT_S:
            return False
        seen = (stall.to_s - stall.from_s for stall in self._ledger.stalls.stalls() if stall.to_s < self._end_s)
        return self._is_new(written_s, self._end_s - written_s, max(seen, default=0.0))

    def _examine_group(self, name: str) -> None:
        experiment = self._experiment
        account = self._ledger.groups[name]
        plans = [plan for plan in experiment.consumers if plan.group == name]
        if all(plan.stop is not None and plan.stop < self._end_s for plan in plans):
            return
        topics = {plan.topic for plan in plans}
        inputs = {index: plan for index, plan in enumerate(experiment.producers) if plan.topic in topics}
        if self._blocked & inputs.keys() or self._is_paused(account.last_pauses.values(), inputs.values()):
            self.paused.add(name)
        rate = sum(plan.rate for plan in experiment.scheduled_producers_of(name).values())
        lags = self._ledger.series.lags(name, self._end_s)
        bursts = [(plan.start, plan.stop) for plan in inputs.values() if plan.stop is not None]
        strains = [(from_s, to_s) for from_s, to_s in (*bursts, *self._finished_faults) if to_s <= self._end_s]
        # The last sample is older than the end of the load, and a group can catch up at once.
        has_backlog = rate and account.lag_at_end > STALL_S * rate
        is_growing = name in self.paused or (has_backlog and is_lag_growing(lags, rate, self._last_change_s, strains))
        if is_growing or self.behind & inputs.keys() or self._is_backlog_aging(name):
            self.behind.add(name)
            # Records that were held up can raise the lag after the load.
            if is_growing or all(lag < account.lag_max for _, lag in lags):
                self._lagging.add(name)

    def _is_backlog_aging(self, group: str) -> bool:
        """Return True if a group's latency was still growing when a repair relieved it, or when the run gave up."""
        latency_s, at_s = self._ledger.groups[group].slowest
        was_interrupted = self._last_fault_s is not None or not self._ledger.is_drained(group)
        return (
            was_interrupted
            and at_s - latency_s < self._end_s - _RECENT_S < at_s
            and self._ledger.groups[group].lag_at_end > 0
        )

    def _is_new(self, from_s: float, length_s: float, seen_s: float) -> bool:
        """Return False if a wait began while faults only repeated, and is no longer than one that was seen whole."""
        return from_s < self._repeating_since_s or length_s > seen_s + STALL_S

    def _is_paused(self, partitions: Collection[LastPauses], producers: Collection[ProducerPlan]) -> bool:
        seen_s = max((pauses.longest_s for pauses in partitions), default=0.0)
        for pauses in partitions:
            if pauses.unfinished_since_s is not None:
                from_s, to_s = pauses.unfinished_since_s, self._end_s
            elif pauses.after_load is not None and self._is_cut_short(pauses, *pauses.after_load, producers):
                from_s, to_s = pauses.after_load
            else:
                continue
            if self._is_new(from_s, to_s - from_s, seen_s):
                return True
        return False

    def _is_cut_short(
        self, pauses: LastPauses, from_s: float, to_s: float, producers: Collection[ProducerPlan]
    ) -> bool:
        fault_s = self._last_fault_s
        if fault_s is not None and pauses.progress_s < fault_s:
            return True
        # The repair itself can delay the last records a little.
        if from_s > self._end_s - STALL_S and to_s < self._end_s + _REPAIR_S:
            return False
        similar = [start_s for start_s, end_s in pauses.in_load if end_s - start_s >= SIMILAR * (to_s - from_s)]
        fill_s = max(
            (plan.transaction_records / plan.rate for plan in producers if plan.transaction_records), default=0
        )
        if fault_s is None:
            # The end of the load commits the last transaction early, and stops a fault from repeating.
            return (fill_s > 0 or self._repeating_since_s < math.inf) and not similar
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
            own += ["lag_max"] if name in self._lagging else []
            own += _LATENCIES if name in self.behind and figures.latency_ms.max is not None else []
            if name in self.paused and self._ledger.groups[name].was_stopped_at_end and figures.stopped_s is not None:
                own.append("stopped_s")
            yield from (f"groups.{name}.{figure}" for figure in own)
        if self._last_fault_s is not None and (row.recovered_s or 0.0) > self._end_s:
            yield "recovered_s"

    def describe(self) -> Iterator[Explanation]:
        """Yield a note that says why figures are lower bounds, and how to measure them in full."""
        unfinished = self.behind | self.paused
        producers = [plan.name for index, plan in enumerate(self._experiment.producers) if index in unfinished]
        clients = [*producers, *(f"group {name}" for name in self._ledger.groups if name in self.behind)]
        if not clients:
            return
        repair = "" if self._last_fault_s is None else ", and the run then repaired the faults"
        figures = " and ".join(["pauses"] * bool(self.paused) + ["latencies"] * bool(self.behind))
        cure = "To measure them in full, raise the file's seconds, or let the faults end earlier."
        if self._last_fault_s is None and not self.paused:
            cure = "If they grow with the file's seconds, the load is too high: lower its rate, or add capacity."
        text = (
            f"The load ended while {format_list(clients)} {'was' if len(clients) == 1 else 'were'} still waiting or "
            f"behind{repair}. So {'its' if len(clients) == 1 else 'their'} {figures} are lower bounds. {cure}"
        )
        yield note("lower-bounds", *clients, text=text)
