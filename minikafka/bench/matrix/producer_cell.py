"""Runs a cell of the producer's table: a producer with the row's settings meets a fault."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Sequence
from random import Random

from minikafka.bench.matrix.producer_rows import ProducerRow
from minikafka.bench.matrix.retrying_producer import RetryingProducer
from minikafka.bench.matrix.situation import REPLICAS, TOPIC, Situation
from minikafka.bench.matrix.table import LETTERS, CellOutcome, CellScenario, Column
from minikafka.cluster.client.remote_cluster import parse_bootstrap_servers
from minikafka.core.histories.anomalies import tally
from minikafka.core.histories.history import History, Place
from minikafka.sim.placed_topic import create_placed_topic
from minikafka.sim.simulation import Simulation

BROKER_CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 500,
    "replica.lag.time.max.ms": 3_000,
}
"""A tenth to a quarter of Kafka's defaults, so that a run is short."""
_BURST = 4
"""Records that are produced at the same time, each in a batch of its own."""
_GAP_S = 0.4
_FRESH_S = 1.5
"""The topic is available if a record was written within this time before the end of the fault."""
_REPAIRED_S = 20.0
_LOOK_S = 0.02
_FAILURES_MAX = 3
"""The most failed attempts that the story of a record shows."""


def producer_scenario(row: ProducerRow, fault: Column) -> CellScenario:
    """Return how to run a cell."""
    options = {"brokers": len(REPLICAS) + 1, "voters": 1, "config": BROKER_CONFIG}
    if not row.elr:
        # Kafka 4.0 has ELRs only after `kafka-features.sh upgrade`. The invariants assume them.
        options |= {"version": "4.0", "check_invariants": False}
    return CellScenario(_ProducerCell(row, fault).run, options)


class _ProducerCell:
    """One run of a cell."""

    def __init__(self, row: ProducerRow, fault: Column) -> None:
        self._row = row
        self._fault = fault
        self._history = History()

    async def run(self, simulation: Simulation) -> CellOutcome:
        """Write records while the fault happens; return their outcome."""
        logging.getLogger("minikafka").setLevel(logging.CRITICAL)  # it logs damaged files
        await self._create_topic(simulation)
        producer = await self._producer(simulation)
        host = simulation.host("producer")
        sending = host.spawn(producer.run())
        writing = host.spawn(self._write(producer))
        draws = Random(f"{simulation.seed}:fault")  # noqa: S311 - reproducible
        at = Situation(simulation, producer, draws)
        watching = simulation.loop.create_task(self._watch_leader(at))
        await self._fault.cause(at)
        is_fresh = simulation.now - producer.last_success_s <= _FRESH_S
        available = is_fresh and at.current_leader() is not None
        writing.cancel()
        await self._repair(at)
        host.crash()
        sending.cancel()
        watching.cancel()
        self._read(simulation)
        outcome = producer_outcome(self._history, available=available)
        steps = record_story(
            outcome, self._history, (TOPIC, 0), producer.failures, simulation.now
        )
        outcome.story = sorted([*at.story, *steps], key=lambda line: line[0])
        return outcome

    async def _create_topic(self, simulation: Simulation) -> None:
        """Create the topic with one partition on the brokers in `REPLICAS`."""
        row = self._row
        configs = {
            "min.insync.replicas": str(row.min_isr),
            "unclean.leader.election.enable": str(row.unclean).lower(),
        }
        await create_placed_topic(simulation, TOPIC, REPLICAS, configs)

    async def _producer(self, simulation: Simulation) -> RetryingProducer:
        producer_id = -1
        if self._row.idempotent:
            producer_id = (await simulation.cluster.client().init_producer_id()).producer_id
        return RetryingProducer(
            parse_bootstrap_servers(simulation.bootstrap),
            TOPIC,
            self._history,
            Random(f"{simulation.seed}:producer"),  # noqa: S311 - reproducible
            acks=self._row.acks,
            producer_id=producer_id,
        )

    async def _write(self, producer: RetryingProducer) -> None:
        """Produce records, several at a time."""
        number = 0
        while True:
            for _ in range(_BURST):
                number += 1
                producer.produce(b"order-%d" % number)
            await asyncio.sleep(_GAP_S)

    async def _watch_leader(self, at: Situation) -> None:
        """Add each new leader to the story."""
        known: int | None = REPLICAS[0]
        while True:
            leader = at.current_leader()
            if leader != known:
                at.add_step(
                    "no broker can lead" if leader is None else f"broker {leader} leads"
                )
                known = leader
            await asyncio.sleep(_LOOK_S)

    async def _repair(self, at: Situation) -> None:
        """Repair everything, and wait until every record has a result."""
        at.heal()
        for broker in at.simulation.brokers:
            if not broker.up and not (self._fault.gone and broker is at.leader):
                broker.restart()
        if self._fault.gone and at.current_leader() is None:
            return
        await at.until(lambda: at.producer.idle and _is_readable(at), _REPAIRED_S)

    def _read(self, simulation: Simulation) -> None:
        """Store the log's records in the history, if the partition has a leader."""
        if simulation.cluster.leader(TOPIC, 0) is None:
            return
        records = simulation.cluster.records(TOPIC, 0, isolation="read_uncommitted")
        found = [(record.offset, record.value or b"") for record in records]
        self._history.final[TOPIC, 0] = found


def _is_readable(at: Situation) -> bool:
    """Return True if consumers can read the whole log."""
    state = at.simulation.cluster.describe(TOPIC, 0)
    leader = state.replica_states.get(state.leader)
    return leader is not None and leader.high_watermark == leader.log_end_offset


def producer_outcome(history: History, *, available: bool) -> CellOutcome:
    """Find lost, duplicated and reordered records of one producer.

    If the final content is unknown, because the partition is offline, no record counts as lost.

    Args:
        available: the topic accepted records at the end of the fault.
    """
    outcome = CellOutcome()
    if not available:
        outcome.add("U")
    for letter, records in zip("LDR", tally(history), strict=True):
        outcome.add_all(letter, records)
    return outcome


def record_story(
    outcome: CellOutcome,
    history: History,
    place: Place,
    failures: Mapping[bytes, Sequence[tuple[float, str]]],
    end_s: float,
) -> list[tuple[float, str]]:
    """Return the story of the record with the worst outcome, as (virtual seconds, text).

    Args:
        failures: by record, the failed attempts with their errors.
        end_s: when the final content was read.
    """
    name = next((outcome.examples[each] for each in LETTERS if outcome.examples.get(each)), "")
    send = next((each for each in history.sends if each.value.decode() == name), None)
    if send is None:
        return []
    lines = [
        (at_s, f"{name} failed with {error}: the producer sends it again")
        for at_s, error in failures.get(send.value, ())[:_FAILURES_MAX]
    ]
    if send.outcome == "ok":
        if not send.acks:
            text = f"the producer sends {name} and does not wait for a response"
        elif send.offset is None:
            text = f"a broker reports that it has {name} already"
        else:
            text = f"a broker reports that it has written {name} at offset {send.offset}"
        lines.append((send.completed_ms / 1000, text))
    offsets = [str(at) for at, value in history.final[place] if value == send.value]
    found = f"at offset {' and '.join(offsets)}" if offsets else "not there"
    lines.append((end_s, f"in the end, {name} is {found}"))
    return lines
