"""Runs a cell of the producer's table: a producer with the row's settings meets a fault."""

from __future__ import annotations

import asyncio
import logging
from random import Random

from minikafka.bench.matrix.producer_rows import ACKS, IDEMPOTENCE, MIN_ISR, UNCLEAN
from minikafka.bench.matrix.retrying_producer import RetryingProducer
from minikafka.bench.matrix.table import (
    LETTERS,
    CellRun,
    Column,
    Row,
    order_number,
)
from minikafka.cluster.client.remote_cluster import parse_bootstrap_servers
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
            self._count()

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
                self._producer.produce(number)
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

    def _count(self) -> None:
        """Count the outcomes, and add the story of the record with the worst one."""
        outcome = self.outcome
        records = self.simulation.cluster.records(TOPIC, 0, isolation="read_uncommitted")
        stored = [order_number(record.value) for record in records]
        outcome.count_orders(self._producer.written, stored, "LDR")
        if name := next(filter(None, map(outcome.examples.get, LETTERS)), None):
            value = name.encode()
            outcome.story += self._producer.stories[order_number(value)]
            outcome.story.sort(key=lambda line: line[0])
            offsets = [str(record.offset) for record in records if record.value == value]
            where = f"at offset {' and '.join(offsets)}" if offsets else "not there"
            self.add_step(f"in the end, {name} is {where}")

    def _is_settled(self) -> bool:
        """Return True if every record has a result, and consumers can read the whole log."""
        state = self.simulation.cluster.describe(TOPIC, 0)
        leader = state.replica_states.get(state.leader)
        is_readable = leader is not None and leader.high_watermark == leader.log_end_offset
        return is_readable and self._producer.idle

    def _leader_id(self) -> int | None:
        return self.simulation.cluster.leader(TOPIC, 0)
