"""Judges the pauses, latencies, lags and rates of virtual experiments by the times of their single records.

The times come from the calls of the client library, and the judge shares no code with the ledger.
Some relations compare two runs, which are identical until their files begin to differ.

    python -m tests.judges times FIRST_SEED END_SEED [-v]
"""

import argparse
import asyncio
import logging
import math
import random
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from contextlib import ExitStack
from copy import deepcopy
from functools import cache, cached_property
from itertools import count, takewhile
from typing import NamedTuple
from unittest import mock

from aiokafka import AIOKafkaProducer

from minikafka.bench.clients import consuming
from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.row_run import run_virtually
from tests.judges.experiments.truth import experiment_of, record_name
from tests.support.experiment_files import LEADER, draw_tables, file_text

EXACT_S = 0.06
"""Clients report their progress every 50 ms."""
SCATTER_S = 0.6
"""The effect of a run's end on the last records, such as a fetch that waits for half a second."""
LONGER_S = 45
"""The additional load, which outlasts the default timeouts of the ISR and of a request."""


class Record(NamedTuple):
    """A planned record. The initial records of a topic have the producer -1."""

    producer: int
    partition: int
    number: int


def draw_file(seed):
    """Return the tables of a file whose faults may also last until the end of its load."""
    pick = random.Random(seed).choice
    tables = draw_tables(pick)
    tables["seconds"] = pick([6, 11, 16])
    tables["faults"] = tables["faults"][: pick([0, 1, 1, 1, 2, 3])]
    for fault in tables["faults"]:
        if pick([False, False, True]):
            fault.pop("seconds", None)
    for producer in tables["producers"]:
        producer["config"]["linger.ms"] = pick([None, 100, 700])
        producer["transaction_records"] = producer["transaction_records"] and pick([4, 15])
    vary = {0: _overload_group, 2: _batch_fetches, 4: _repeat_fault, 7: _outlast_load}.get(seed % 10)
    if vary is not None:
        vary(tables, pick)
    return tables


def _overload_group(tables, pick):
    """The group needs a little less or more than a second for the records of one second."""
    rate = sum(producer["rate"] for producer in tables["producers"])
    work_ms = round(1000 * pick([0.7, 1.15, 1.4, 2]) / rate)
    tables["consumers"] = [{"topic": "orders", "group": "billing", "work_ms": work_ms}]
    tables["faults"] = tables["faults"][: pick([0, 0, 1])]


def _batch_fetches(tables, pick):
    config = {"fetch.min.bytes": 1_000_000, "fetch.max.wait.ms": pick([1500, 2500, 4000])}
    tables["consumers"] = [{"topic": "orders", "group": "billing", "work_ms": pick([0, 20]), "config": config}]
    tables["faults"] = []


def _repeat_fault(tables, pick):
    victim = pick([{"broker": LEADER}, {"broker": LEADER}, {"broker": "random"}, {"client": "producer-1"}])
    schedule = {"after": pick([0.2, 0.7]), "seconds": pick([1.5, 2]), "every": pick([3, 5, [3, 5]])}
    tables["faults"] = [{"do": pick(["pause", "pause", "stop"]), **victim, **schedule}]


def _outlast_load(tables, pick):
    tables["faults"] = [{"after": tables["seconds"] - pick([2, 5]), "do": "isolate", "broker": LEADER}]


class TimedRun:
    """Runs a file, and notes when each record was planned, acknowledged and processed."""

    def __init__(self, tables):
        self.tables = tables
        self.longer = cache(lambda more_s: TimedRun(tables | {"seconds": tables["seconds"] + more_s}))
        self.experiment = experiment_of(file_text(tables))
        self.acked = {}
        self.processed = []  # time and record
        self._zero_s = math.inf
        with ExitStack() as stack:
            self._spy(stack)
            self.row = run_virtually(self.experiment, lambda _: None)
        self.planned = dict(self._plan_records())
        self.lower_bounds = getattr(self.row, "lower_bounds", [])

    def _now_s(self):
        return max(0.0, asyncio.get_running_loop().time() - self._zero_s)

    def _spy(self, stack):
        send, commit = AIOKafkaProducer.send, AIOKafkaProducer.commit_transaction
        build_events, begin = consuming._build_processed_range_events, ClusterMonitor.mark_load_start
        uncommitted = defaultdict(list)

        def acknowledge(records):
            self.acked.update(dict.fromkeys(records, self._now_s()))

        async def spied_send(producer, topic, value, key, partition, timestamp, headers):
            future = await send(producer, topic, value, key, partition, timestamp, headers)
            if topic == "orders":
                index, number = map(int, record_name(0, key, headers).split("-"))
                record = Record(index, partition, number)
                if self.experiment.producers[index].transaction_records:
                    uncommitted[producer].append(record)
                else:
                    future.add_done_callback(lambda done: done.cancelled() or done.exception() or acknowledge([record]))
            return future

        async def spied_commit(producer):
            await commit(producer)
            acknowledge(uncommitted.pop(producer, ()))

        def spied_events(records, at_s):
            self.processed += [(self._now_s(), Record(of, partition, n)) for partition, _, of, n in records]
            return build_events(records, at_s)

        def spied_begin(monitor):
            self._zero_s = asyncio.get_running_loop().time()
            begin(monitor)

        stack.enter_context(mock.patch.object(AIOKafkaProducer, "send", spied_send))
        stack.enter_context(mock.patch.object(AIOKafkaProducer, "commit_transaction", spied_commit))
        stack.enter_context(mock.patch.object(consuming, "_build_processed_range_events", spied_events))
        stack.enter_context(mock.patch.object(ClusterMonitor, "mark_load_start", spied_begin))

    def _plan_records(self):
        topic = self.experiment.topics["orders"]
        for index in range(topic.records):
            yield Record(-1, index % topic.partitions, index // topic.partitions), 0.0
        for producer, plan in enumerate(self.experiment.producers):
            numbers = defaultdict(count)
            for index in takewhile(lambda index: index < self.experiment.seconds * plan.rate, count()):  # noqa: B023
                partition = plan.partitions[index % len(plan.partitions)]
                yield Record(producer, partition, next(numbers[partition])), index / plan.rate

    def clients(self):
        """Yield each producer and the group."""
        for index, plan in enumerate(self.experiment.producers):
            done = sorted((at_s, record) for record, at_s in self.acked.items() if record.producer == index)
            planned = {record: at_s for record, at_s in self.planned.items() if record.producer == index}
            yield Client(self, f"producers.{plan.name}", self.row.producers[plan.name], planned, done, [plan])
        for plan in self.experiment.consumers:
            figures = self.row.groups[plan.group]
            yield Client(
                self, f"groups.{plan.group}", figures, self.planned, self.processed, self.experiment.producers, plan
            )


class Client:
    """The single records of a producer or a group.

    Args:
        done: the time and the record of each acknowledgement or processing, in order.
        producers: those whose records these are.
    """

    def __init__(self, run, path, figures, planned, done, producers, consumer=None):
        self.run, self.path, self.figures, self.planned, self.done = run, path, figures, planned, done
        self.end_s = run.experiment.seconds
        self.start_s = consumer.start if consumer else 0.0
        self.first_done = {record: at_s for at_s, record in reversed(done)}
        self.interval_s = max(len(plan.partitions) / plan.rate for plan in producers)
        self.usual_s = 0.1 + (consumer.work_ms / 1000 if consumer else 0.0)
        self.usual_s += max(
            (plan.config.get("linger.ms") or 0) / 1000 + (plan.transaction_records or 0) / plan.rate
            for plan in producers
        )
        self.has_several_inputs = len(producers) > 1
        self._progress = defaultdict(list)
        for at_s, record in done:
            self._progress[record.partition].append(at_s)

    def is_complete(self, figure):
        return f"{self.path}.{figure}" not in self.run.lower_bounds

    def in_longer_load(self, more_s):
        return next(client for client in self.run.longer(more_s).clients() if client.path == self.path)

    @cached_property
    def latencies_s(self):
        done = (record for record in self.planned if record.producer >= 0 and record in self.first_done)
        return sorted(self.first_done[record] - self.planned[record] for record in done)

    def lags(self, from_s, to_s):
        """Return the number of written records that a group has not processed, for each tenth of a second."""
        written = self.run.acked | {record: 0.0 for record in self.planned if record.producer < 0}
        arrivals = sorted(written.values())
        departures = []
        passed_s = {}  # a skipped record leaves the lag with the next one of its producer
        for record in sorted(written, reverse=True):
            passed_s[record[:2]] = self.first_done.get(record, passed_s.get(record[:2], math.inf))
            departures.append(max(written[record], passed_s[record[:2]]))
        departures.sort()
        times = (tenth / 10 for tenth in range(round(10 * from_s), round(10 * to_s)))
        return [bisect_right(arrivals, at_s) - bisect_right(departures, at_s) for at_s in times]

    def longest_latency_s(self, before_s=math.inf):
        """Return the longest latency of the records that were planned before a time, and are done."""
        due = ((record, at_s) for record, at_s in self.planned.items() if at_s < before_s and record.producer >= 0)
        return max((self.first_done[record] - at_s for record, at_s in due if record in self.first_done), default=0.0)

    def _longest_gap_s(self, partition, from_s, to_s):
        """Return the longest time without progress in a partition, between two times."""
        times = self._progress[partition]
        within = times[bisect_left(times, from_s) : bisect_left(times, to_s)]
        return max(later - earlier for earlier, later in zip([from_s, *within], [*within, to_s], strict=True))

    def shortest_possible_pause_s(self, before_s=math.inf):
        """Return the longest pause if only the records that were done in the end have been due."""
        waits = (
            self._longest_gap_s(record.partition, max(at_s, self.start_s), self.first_done[record])
            for record, at_s in self.planned.items()
            if record in self.first_done and at_s < before_s
        )
        return max(waits, default=0.0)

    def longest_possible_pause_s(self):
        """Return the longest pause if all records have been due for as long as their partition had no progress."""
        pauses = [0.0]
        for partition in {record.partition for record in self.planned}:
            due_s = min(at_s for record, at_s in self.planned.items() if record.partition == partition)
            last_s = max([self.end_s, *self._progress[partition]])
            pauses.append(self._longest_gap_s(partition, max(due_s, self.start_s), last_s))
        return max(pauses)

    def peaks_at_the_end(self):
        """Return True if a record that was not done in the load has waited longer than all that were."""
        waits = {False: [0.0], True: [0.0]}
        for record, at_s in self.planned.items():
            # A written record that a group never gets, as after retention, waits for ever.
            done_s = self.first_done.get(record, math.inf if record in self.run.acked else None)
            if done_s is not None:
                waits[done_s > self.end_s].append(done_s - at_s)
        return max(waits[True]) > max(waits[False]) + EXACT_S

    def is_punctual(self, from_s=0.0):
        """Return True if each record from a time on was done as soon as the client's settings allow."""
        return all(
            self.first_done.get(record, math.inf) <= at_s + self.usual_s
            for record, at_s in self.planned.items()
            if at_s >= from_s
        )


def wrong_pauses(client):
    """Each pause follows from the single records."""
    pause_s = client.figures.longest_pause_s
    # The ledger takes the record that ends a pause, which need not be the oldest of all producers.
    least_s = client.shortest_possible_pause_s() - (client.interval_s if client.has_several_inputs else 0.0)
    is_exact = client.first_done.keys() == client.planned.keys() and len(client.done) == len(client.planned)
    most_s = client.shortest_possible_pause_s() if is_exact else client.longest_possible_pause_s()
    if not least_s - EXACT_S <= pause_s <= most_s + EXACT_S:
        yield "pause differs from the records", f"{pause_s} s is not within {least_s:.3f} to {most_s:.3f} s"


def wrong_latencies(client):
    """Each percentile lies between the two latencies that surround its rank, within the histogram's accuracy."""
    latencies_s = client.latencies_s or [0.0]
    for name, part in {"p50": 0.5, "p99": 0.99, "p999": 0.999, "max": 1}.items():
        rank = part * (len(latencies_s) - 1)
        least_s, most_s = latencies_s[math.floor(rank)], latencies_s[math.ceil(rank)]
        error_s = EXACT_S + (0 if name == "max" else 0.02 * most_s)
        reported_s = (getattr(client.figures.latency_ms, name) or 0.0) / 1000
        if not least_s - error_s <= reported_s <= most_s + error_s:
            yield "latency differs from the records", f"{name} of {reported_s} s is not {least_s:.3f} to {most_s:.3f} s"


def wrong_rates(client):
    """No rate exceeds its input, and a client that keeps up has the rate of its input."""
    rate = client.figures.records_per_s
    repeats = len(client.done) - len(client.first_done)
    planned_rate = len(client.planned) / client.end_s
    has_caught_up = client.is_punctual(client.end_s - 2)
    # A group that starts late may work off its backlog as fast as it can.
    if (has_caught_up or not client.start_s) and rate > planned_rate + repeats / client.end_s + 0.051:
        yield "rate exceeds its input", f"{rate} a second from {planned_rate:.2f}"
    if not client.start_s and rate > len(client.done) / client.end_s + 0.051:
        yield "rate leaves a wait out", f"{rate} a second, but {len(client.done)} records in {client.end_s} s"
    in_load = sum(at_s <= client.end_s - EXACT_S for at_s, _ in client.done)
    if rate < in_load / client.end_s - 0.051:
        yield "rate leaves records out", f"{rate} a second, but {in_load} records in {client.end_s} s"
    if client.is_punctual() and rate < planned_rate - 0.051:
        yield "rate of a punctual client is low", f"{rate} a second from {planned_rate:.2f}"


def needless_lower_bounds(client):
    """A client that has long been punctual at the end of the load keeps its figures."""
    marked = [figure for figure in ("longest_pause_s", "latency_ms.max") if not client.is_complete(figure)]
    last_s = max((at_s for at_s, _ in client.done if at_s <= client.end_s), default=0.0)
    if any(fault.ended_s is None and fault.at_s > last_s for fault in client.run.row.faults):
        return  # the run has not seen whether the client can work despite this fault
    if marked and client.is_punctual(client.end_s - 2 - 3 * client.usual_s):
        yield "needless lower bound", f"{marked}"


def lower_bounds_that_no_load_raises(client):
    """A figure is complete if no longer load raises it, unless the run has never seen the effect of a fault end."""
    run = client.run
    if run.tables["faults"] and not _has_seen_a_whole_period(run):
        return
    if client.peaks_at_the_end():
        return  # nothing tells the run that this is the highest value
    figures = {
        "longest_pause_s": lambda figures: figures.longest_pause_s,
        "latency_ms.max": lambda figures: (figures.latency_ms.max or 0.0) / 1000,
        "lag_max": lambda figures: figures.lag_max,
    }
    for name, read in figures.items():
        longer = (read(client.in_longer_load(more_s).figures) for more_s in (3, LONGER_S))
        if not client.is_complete(name) and all(each <= read(client.figures) + EXACT_S for each in longer):
            yield "no longer load raises a lower bound", name


def _has_seen_a_whole_period(run):
    return "every" in run.tables["faults"][0] and len(run.row.faults) > 1


def backlog_that_grows_for_ever(client):
    """The lag and the latency of a group that is too slow for its input are lower bounds."""
    if not client.path.startswith("groups") or client.run.row.not_covered:
        return
    complete = [name for name in ("lag_max", "latency_ms.max") if client.is_complete(name)]
    # The run can see an overload only if the group has been behind for a while, and has not gained ground.
    earlier, later = client.lags(client.end_s - 6, client.end_s - 3), client.lags(client.end_s - 3, client.end_s)
    if complete and client.latencies_s and min(later) > min(earlier) + 1 and max(later) > max(earlier):
        longer = client.in_longer_load(LONGER_S)
        if min(longer.figures.lag, *longer.lags(longer.end_s - 10, longer.end_s)) > client.figures.lag_max + 10:
            yield "backlog grows with the load", f"{complete}: {client.figures.lag_max} becomes {longer.figures.lag}"


def loss_that_the_repair_hides(run):
    """If a longer load loses records of the shorter one, that one does not simply say that nothing was lost."""
    row = run.row
    if row.lost or row.unknown or row.not_covered or "before the cluster had reacted" in row.sentence:
        return
    lost = [harm for harm in run.longer(LONGER_S).row.harms if harm.kind == "lost" and harm.from_s < row.seconds]
    if lost:
        yield "repair hides a loss", f"{lost[0]}"


def figures_that_grow_with_the_load(run):
    """In a longer load, the same records have no longer pause or latency than was reported as complete."""
    unsettled = [
        client
        for client in run.clients()
        if any(client.first_done.get(record, math.inf) > client.end_s for record in client.planned)
        and (client.is_complete("longest_pause_s") or client.is_complete("latency_ms.max"))
    ]
    if not unsettled or run.row.not_covered:
        return  # the two runs would be identical for these records, or would have different faults
    for client in unsettled:
        # The last transaction of a load is committed early, and the last fetch finds no further records.
        scatter_s = SCATTER_S + client.usual_s
        # A fault at the very end has had no effect that the run could have seen.
        before_s = client.end_s - client.usual_s
        # After the shorter load has ended, chance can differ. A figure that was cut short grows in every longer load.
        loads = [LONGER_S, *(math.ceil(scatter_s) + more_s for more_s in (1, 2, 3))]
        latency_s = (client.figures.latency_ms.max or math.inf) / 1000
        for kind, figure, reported_s, measure in (
            ("pause", "longest_pause_s", client.figures.longest_pause_s, Client.shortest_possible_pause_s),
            ("latency", "latency_ms.max", latency_s, Client.longest_latency_s),
        ):
            longer = (measure(client.in_longer_load(more_s), before_s) for more_s in loads)
            if client.is_complete(figure) and all(each_s > reported_s + scatter_s for each_s in longer):
                grown_s = measure(client.in_longer_load(LONGER_S), before_s)
                yield f"{kind} grows with the load", f"{client.path}: {reported_s} s becomes {grown_s:.1f} s"


def faults_that_hide_at_the_start(tables):
    """A single fault causes a pause at the start, too, if it causes one later."""
    fault = deepcopy(tables["faults"][0])
    fault.pop("after")
    early, late = (TimedRun(tables | {"faults": [fault | {"at": at_s}]}) for at_s in (0, 2))
    for first, second in zip(early.clients(), late.clients(), strict=True):
        least_s = min(second.figures.longest_pause_s, fault["seconds"], first.end_s - 2) - first.start_s
        if first.figures.longest_pause_s < least_s - SCATTER_S - first.interval_s - first.usual_s:
            pauses = f"{first.figures.longest_pause_s} s, and {second.figures.longest_pause_s} s two seconds later"
            yield "fault hides at the start", f"{first.path}: {pauses}"


JUDGES_OF_A_CLIENT = (
    wrong_pauses,
    wrong_latencies,
    wrong_rates,
    needless_lower_bounds,
    lower_bounds_that_no_load_raises,
    backlog_that_grows_for_ever,
)


def wrong_times_and_rates(seed, run=None):
    """Return the kind and the description of each broken relation, for the file of a seed and its run."""
    tables = draw_file(seed)
    found = []
    try:
        run = run or TimedRun(tables)
        for client in run.clients():
            for judge in JUDGES_OF_A_CLIENT:
                found += [(kind, f"{client.path}: {text}") for kind, text in judge(client)]
        found += figures_that_grow_with_the_load(run)
        found += loss_that_the_repair_hides(run)
        faults = tables["faults"]
        if len(faults) == 1 and faults[0].get("seconds", 0) >= 5 and faults[0]["do"] in ("crash", "pause", "stop"):
            found += faults_that_hide_at_the_start(tables)
    except ExperimentFailed as error:
        if " is impossible: " not in str(error):  # two faults can exclude each other
            raise
    return found


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges times", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("first_seed", type=int)
    parser.add_argument("end_seed", type=int)
    parser.add_argument("-v", dest="verbose", action="store_true", help="print each file that has a fault")
    options = parser.parse_args()
    logging.disable()
    kinds = Counter()
    for seed in range(options.first_seed, options.end_seed):
        found = wrong_times_and_rates(seed)
        kinds.update({kind for kind, _ in found})
        kinds["files"] += 1
        kinds["files with a fault"] += bool(found)
        for kind, text in found:
            print(f"seed {seed}: {kind}: {text}", flush=True)
        if found and options.verbose:
            print(file_text(draw_file(seed)))
    print(dict(kinds))
    return int(kinds["files with a fault"] > 0)
