"""The rows of the producer's table, and the run in which a row's producer meets a fault."""

import asyncio
from random import Random
from typing import override

from minikafka.bench.matrix.retrying_producer import RetryingProducer
from minikafka.bench.matrix.table import LETTERS, CellRun, Column, Row, parse_order_number
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.sim.placed_topic import create_topic_on_brokers
from minikafka.sim.simulation import BrokerHost, Simulation

ACKS = "acks"
MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"
IDEMPOTENCE = "enable.idempotence"
ELR = "eligible.leader.replicas.version"
_WITHOUT_ELR = {"version": "4.0", "check_invariants": False}
"""Kafka 4.0 has ELRs only after `kafka-features.sh upgrade`. The invariants assume them."""
TOPIC = "orders"
REPLICAS = (2, 3, 4)
"""The brokers with replicas; the first is the leader. Broker 1 is the controller."""
BROKER_CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 500,
    "replica.lag.time.max.ms": 3_000,
}
"""A tenth to a quarter of Kafka's defaults, so that a run is short."""
BURST = 4
"""Records that are produced at the same time, each in a batch of its own."""
GAP_S = 0.4
FRESH_S = 1.5
"""The topic is available if a record was written within this time before the end of the fault."""
_REPAIRED_S = 20.0
LAG_S = (0.05, 0.15)
_LEADER_POLL_S = 0.02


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
        self._burst = asyncio.Event()
        self._burst_s = 0.0  # how long the last burst took

    @override
    async def run(self, fault: Column) -> None:
        """Write records while the fault happens, and compare the results with the log."""
        simulation = self.simulation
        configs = {name: self.settings[name] for name in (MIN_ISR, UNCLEAN)}
        await create_topic_on_brokers(simulation, TOPIC, REPLICAS, configs)
        self._producer = producer = await self._new_producer()
        host = simulation.host("producer")
        sending = host.spawn(producer.run())
        writing = host.spawn(self._produce_bursts())
        watching = simulation.loop.create_task(self._record_leader_changes())
        await fault.cause(self)
        if simulation.now - producer.last_success_s > FRESH_S or self._leader_id() is None:
            self.outcome.count_affected_record("U")
        writing.cancel()
        await self._repair_cluster(fault)
        host.crash()
        sending.cancel()
        watching.cancel()
        if self._leader_id() is not None:  # the records of an offline partition are not lost
            self._count_outcomes()

    async def sleep_random_time(self) -> None:
        """Let the producer write for a while, until a random moment."""
        await asyncio.sleep(self.draws.uniform(0.5, 1.0))

    async def wait_for_moment_in_request(self, span_s: float | None = None) -> None:
        """Let the producer write for a while, until a random moment while a write is under way.

        Args:
            span_s: the latest moment after the start of a burst; by default, its usual end.
        """
        await self.sleep_random_time()
        self._burst.clear()
        await self._burst.wait()
        await asyncio.sleep(self.draws.uniform(0, span_s or self._burst_s))

    async def delay_followers_and_wait_for_request(self) -> None:
        """Delay the followers by about 0.1 s, as under load, and wait until they copy a write."""
        for follower in self.followers:
            self.simulation.network.set_link(self.leader.host, follower.host, latency=LAG_S)
        # With acks=1, a request is much shorter than its replication, so chance would seldom hit it.
        is_before_response = self.simulation.seed % 3 == 2
        await self.wait_for_moment_in_request(None if is_before_response else sum(LAG_S))

    def isolate_from_other_brokers(self, broker: BrokerHost) -> None:
        """Cut the links between a broker and all other brokers."""
        others = [other.host for other in self.simulation.brokers if other is not broker]
        self.simulation.network.partition(broker.host, others)

    async def _new_producer(self) -> RetryingProducer:
        simulation = self.simulation
        producer_id = -1
        if self.settings[IDEMPOTENCE] == "true":
            producer_id = (await simulation.cluster.client().init_producer_id()).producer_id
        return RetryingProducer(
            parse_bootstrap_servers(simulation.bootstrap_servers),
            TOPIC,
            Random(f"{simulation.seed}:producer"),  # noqa: S311 - reproducible
            acks=int(self.settings[ACKS].replace("all", "-1")),
            producer_id=producer_id,
            wall_ms=simulation.loop.wall_ms,
        )

    async def _produce_bursts(self) -> None:
        """Produce records, several at a time."""
        number = 0
        while True:
            for _ in range(BURST):
                number += 1
                self._producer.produce(number)
            began_s = self.simulation.now
            self._burst.set()
            await asyncio.sleep(GAP_S)
            self._burst_s = max(0.0, self._producer.last_success_s - began_s)

    async def _record_leader_changes(self) -> None:
        """Add each new leader to the story."""
        known: int | None = self.leader.id
        while True:
            if (leader := self._leader_id()) != known:
                self.log_event("no broker can lead" if leader is None else f"broker {leader} leads")
                known = leader
            await asyncio.sleep(_LEADER_POLL_S)

    async def _repair_cluster(self, fault: Column) -> None:
        """Repair everything, and wait until every record has a result."""
        self.simulation.network.heal()
        for broker in self.simulation.brokers:
            if not broker.up and not (fault.gone and broker is self.leader):
                broker.restart()
        if not fault.gone or self._leader_id() is not None:
            await self.simulation.wait_until(self._is_fully_replicated, _REPAIRED_S)

    def _count_outcomes(self) -> None:
        """Count the outcomes, and add the story of the record with the worst one."""
        outcome = self.outcome
        records = self.simulation.cluster.records(TOPIC, 0, isolation="read_uncommitted")
        stored = [parse_order_number(record.value) for record in records]
        outcome.count_delivery_anomalies(self._producer.written, stored, "LDR")
        if name := next(filter(None, map(outcome.examples.get, LETTERS)), None):
            value = name.encode()
            outcome.story += self._producer.stories[parse_order_number(value)]
            outcome.story.sort(key=lambda line: line[0])
            offsets = [str(record.offset) for record in records if record.value == value]
            where = f"at offset {' and '.join(offsets)}" if offsets else "not there"
            self.log_event(f"in the end, {name} is {where}")

    def _is_fully_replicated(self) -> bool:
        """Return True if every record has a result, and consumers can read the whole log."""
        state = self.simulation.cluster.describe(TOPIC, 0)
        leader = state.replica_states.get(state.leader)
        is_readable = leader is not None and leader.high_watermark == leader.log_end_offset
        return is_readable and self._producer.is_idle

    def _leader_id(self) -> int | None:
        return self.simulation.cluster.leader(TOPIC, 0)


def _make_row(
    acks: int | str,
    min_isr: int,
    expected: str,
    *,
    unclean: bool = False,
    idempotent: bool = False,
    elr: bool = True,
    main: bool = False,
    note: str = "",
) -> Row:
    """Return one combination of settings.

    Kafka's producer refuses idempotence without acks=all, so there are no such rows.

    Args:
        min_isr: `min.insync.replicas` of the topic, which has three replicas.
        elr: the cluster has eligible leader replicas (KIP-966).
        note: added to the title.
    """
    settings = {
        ACKS: str(acks),
        MIN_ISR: str(min_isr),
        UNCLEAN: str(unclean).lower(),
        IDEMPOTENCE: str(idempotent).lower(),
        ELR: str(int(elr)),
    }
    words = [
        f"{ACKS}={acks}, {MIN_ISR}={min_isr}",
        *(["unclean elections"] if unclean else []),
        *([f"{'' if idempotent else 'no '}idempotence"] if acks == "all" else []),
        *([] if elr else ["no ELR"]),
    ]
    title = ", ".join(words) + (f" ({note})" if note else "")
    return Row(settings, title, expected, main, {} if elr else _WITHOUT_ELR)


# Columns: killed, power, cut off, paused; last replica lost, or back first; response lost, batch
# refused; all lose power; no fault; restarted, follower cut off, two killed, no controller;
# restart with unanswered batches.
PRODUCER_ROWS = (
    _make_row(0, 1, "L L L L  U L  L L  L .  L . l .  L", main=True),
    _make_row(1, 1, "Ldr Ldr Ldr Ldr  U Ldr  Dr Rd  Ldr .  ldr . ldr .  Dlr", main=True),
    _make_row(1, 1, "Ldr Ldr Ldr Ldr  Ldr Ldr  Dr Rd  Ldr .  ldr . ldr .  Dlr", unclean=True, main=True),
    _make_row("all", 1, ". . . .  U L  . .  L .  . . . .  D", idempotent=True, main=True, note="the defaults"),
    _make_row("all", 1, ". . . .  Ld Ld  . .  Ld .  . . . .  D", unclean=True, idempotent=True, main=True),
    _make_row("all", 1, "dr dr dr dr  U Ldr  Dr Rd  Ldr .  dr dr dr .  Dr", main=True),
    _make_row("all", 2, ". . . .  . .  . .  L .  . . U .  D", idempotent=True, main=True, note="the safest"),
    _make_row("all", 2, ". . . .  U L  . .  L .  . . U .  D", idempotent=True, elr=False, main=True),
    _make_row("all", 2, "dr dr dr dr  dr dr  Dr Rd  Ldr .  dr dr Udr .  Dr", main=True),
    _make_row(0, 1, "L L L L  L L  L L  L .  L . l .  L", unclean=True),
    _make_row(1, 2, "Ldr Ldr Ldr Ldr  Ldr Ldr  Dr Rd  Ldr .  ldr . ldr .  Dlr"),
    _make_row("all", 1, "dr dr dr dr  Ldr Ldr  Dr Rd  Ldr .  dr dr dr .  Dr", unclean=True),
    _make_row("all", 2, ". . . .  . Ld  . .  Ld .  . . U .  D", unclean=True, idempotent=True),
    _make_row("all", 2, ". . . .  ld Ld  . .  Ld .  . . U .  D", unclean=True, idempotent=True, elr=False),
    _make_row("all", 2, "dr dr dr dr  dr Ldr  Dr Rd  Ldr .  dr dr Udr .  Dr", unclean=True),
)
"""All rows, in the order of the page; of similar ones, the nearest to the defaults first."""

_ONLY_LEADER = "Only the leader had the record when it was reported as written."
_NOT_SENT = "The producer counts a record as written when it has sent it, and the broker was gone."
_DISK = "Kafka does not flush each record to disk, so the leader lost the newest ones."
_REASONS: dict[str, dict[str, str]] = {
    "leader-killed": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-power-loss": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-restarted": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "two-killed": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "unanswered-restart": {"0": _NOT_SENT, "1": _ONLY_LEADER},
    "leader-cut-off": dict.fromkeys(
        ("0", "1"),
        "The old leader accepts records while another broker leads, and drops them when it is connected again.",
    ),
    "leader-paused": dict.fromkeys(
        ("0", "1"), "After the pause, the old leader accepts the records that waited, although another broker leads."
    ),
    "response-lost": {"0": "The producer does not notice that records behind the break are gone."},
    "batch-refused": {"0": "Without a response, the producer does not learn that it must retry."},
    "all-power-loss": dict.fromkeys(
        ("0", "1", "all"), "Kafka does not flush each record to disk: all replicas had the newest in memory only."
    ),
}


def explain_producer_loss(row: Row, fault: str) -> str:
    """Return why records are lost; empty if they are not."""
    acks = row.settings[ACKS]
    min_isr = int(row.settings[MIN_ISR])
    if fault not in ("last-replica-lost", "last-replica-power-loss"):
        return _REASONS.get(fault, {}).get(acks, "")
    if min_isr > 1 and acks != "all":
        return "min.insync.replicas has no effect without acks=all: only the leader had the record."
    if fault == "last-replica-lost":
        return "A follower without the newest records became leader: an unclean election."
    if row.settings[UNCLEAN] == "true":
        return f"{_DISK} An unclean election made it leader again before the followers were back."
    if min_isr == 1:
        return f"{_DISK} One in-sync replica was enough, so no other had them."
    return (
        f"{_DISK} Without ELR, the last in-sync replica leads again whatever it has lost, "
        "and the followers drop what it lacks."
    )
