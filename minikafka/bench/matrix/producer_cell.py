"""Runs a cell of the producer's table: a producer with the row's settings meets a fault."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Sequence
from random import Random

from minikafka.bench.matrix.producer_rows import ACKS, IDEMPOTENCE, MIN_ISR, UNCLEAN
from minikafka.bench.matrix.retrying_producer import RetryingProducer
from minikafka.bench.matrix.table import LETTERS, CellOutcome, CellRun, Column, Row
from minikafka.cluster.client.remote_cluster import parse_bootstrap_servers
from minikafka.core.histories.anomalies import tally
from minikafka.core.histories.history import History, Place
from minikafka.sim.placed_topic import create_placed_topic
from minikafka.sim.simulation import BrokerHost, Simulation

TOPIC = "orders"
REPLICAS = (2, 3, 4)
"""The brokers with replicas; the first is the leader. Broker 1 is the controller."""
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
_LAG_S = (0.05, 0.15)
_LEADER_POLL_S = 0.02
_SUCCESS_POLL_S = 0.002
_FAILURES_MAX = 3
"""The most failed attempts that the story of a record shows."""


class ProducerRun(CellRun):
    """The cluster and the producer on which a fault of brokers acts.

    Attributes:
        leader: the first leader.
        followers: the first followers.
        controller: it has no replica.
    """

    def __init__(self, simulation: Simulation, row: Row) -> None:
        super().__init__(simulation, row, "fault")
        self.leader, *self.followers = map(simulation.broker, REPLICAS)
        self.controller = simulation.broker(1)
        self._history = History()

    async def run(self, fault: Column) -> None:
        """Write records while the fault happens, and compare the results with the log."""
        logging.getLogger("minikafka").setLevel(logging.CRITICAL)  # it logs damaged files
        simulation = self.simulation
        configs = {name: self.settings[name] for name in (MIN_ISR, UNCLEAN)}
        await create_placed_topic(simulation, TOPIC, REPLICAS, configs)
        self._producer = producer = await self._new_producer()
        host = simulation.host("producer")
        sending = host.spawn(producer.run())
        writing = host.spawn(self._write())
        watching = simulation.loop.create_task(self._watch_leader())
        await fault.cause(self)
        if simulation.now - producer.last_success_s > _FRESH_S or self._leader_id() is None:
            self.outcome.add("U")
        writing.cancel()
        await self._repair(fault)
        host.crash()
        sending.cancel()
        watching.cancel()
        if self._leader_id() is not None:  # the records of an offline partition are not lost
            records = simulation.cluster.records(TOPIC, 0, isolation="read_uncommitted")
            self._history.final[TOPIC, 0] = [
                (each.offset, each.value or b"") for each in records
            ]
        for letter, values in zip("LDR", tally(self._history), strict=True):
            self.outcome.add_all(letter, values)
        self.outcome.story += record_story(
            self.outcome, self._history, (TOPIC, 0), producer.failures, simulation.now
        )
        self.outcome.story.sort(key=lambda line: line[0])

    async def some_time(self) -> None:
        """Let the producer write for a while, until a random moment."""
        await asyncio.sleep(self.draws.uniform(0.5, 1.0))

    async def unreplicated_record(self) -> None:
        """Delay the followers by about 0.1 s, as under load, and wait for the next success.

        The producer has then just reported a record as written. With acks=0 and acks=1, no
        follower has this record.
        """
        for follower in self.followers:
            self.simulation.network.set_link(self.leader.host, follower.host, latency=_LAG_S)
        await self.some_time()
        before_s = self._producer.last_success_s
        while self._producer.last_success_s == before_s:  # noqa: ASYNC110 - in virtual time
            await asyncio.sleep(_SUCCESS_POLL_S)

    def cut(self, one: BrokerHost) -> None:
        """Cut the links between a broker and all other brokers."""
        others = [other.host for other in self.simulation.brokers if other is not one]
        self.simulation.network.partition(one.host, others)

    async def _new_producer(self) -> RetryingProducer:
        simulation, producer_id = self.simulation, -1
        if self.settings[IDEMPOTENCE] == "true":
            producer_id = (await simulation.cluster.client().init_producer_id()).producer_id
        return RetryingProducer(
            parse_bootstrap_servers(simulation.bootstrap_servers),
            TOPIC,
            self._history,
            Random(f"{simulation.seed}:producer"),  # noqa: S311 - reproducible
            acks=int(self.settings[ACKS].replace("all", "-1")),
            producer_id=producer_id,
        )

    async def _write(self) -> None:
        """Produce records, several at a time."""
        number = 0
        while True:
            for _ in range(_BURST):
                number += 1
                self._producer.produce(b"order-%d" % number)
            await asyncio.sleep(_GAP_S)

    async def _watch_leader(self) -> None:
        """Add each new leader to the story."""
        known: int | None = self.leader.id
        while True:
            if (leader := self._leader_id()) != known:
                self.add_step(
                    "no broker can lead" if leader is None else f"broker {leader} leads"
                )
                known = leader
            await asyncio.sleep(_LEADER_POLL_S)

    async def _repair(self, fault: Column) -> None:
        """Repair everything, and wait until every record has a result."""
        self.simulation.network.heal()
        for broker in self.simulation.brokers:
            if not broker.up and not (fault.gone and broker is self.leader):
                broker.restart()
        if not fault.gone or self._leader_id() is not None:
            await self.simulation.wait_until(self._is_settled, _REPAIRED_S)

    def _is_settled(self) -> bool:
        """Return True if every record has a result, and consumers can read the whole log."""
        state = self.simulation.cluster.describe(TOPIC, 0)
        leader = state.replica_states.get(state.leader)
        is_readable = leader is not None and leader.high_watermark == leader.log_end_offset
        return is_readable and self._producer.idle

    def _leader_id(self) -> int | None:
        return self.simulation.cluster.leader(TOPIC, 0)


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
