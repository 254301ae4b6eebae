"""Stages the table of producers on Apache Kafka, with the Java producer and all rows at once."""

import asyncio
import itertools
import random
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from subprocess import DEVNULL, PIPE

from minikafka.bench.matrix import broker_faults, producer_cell
from minikafka.bench.matrix.broker_faults import PRODUCERS, SETTLED_S
from minikafka.bench.matrix.producer_cell import ACKS, ELR, IDEMPOTENCE, MIN_ISR, REPLICAS, UNCLEAN
from minikafka.bench.matrix.table import Cell, CellOutcome, Column, Row
from minikafka.cluster.polling import cancel_and_wait
from minikafka.core.base.ids import TopicPartition
from tests.histories.history import BROKERS
from tests.histories.java import java_command
from tests.histories.kafka_nodes import KafkaNodes, kafka_nodes
from tests.histories.probe import PartitionView, Probe, poll
from tests.histories.relay import HOST
from tests.matrix_on_kafka.breaking_proxy import BreakingProxy

_CONTROLLER = 1
_LEADER, *_FOLLOWERS = REPLICAS
_CONFIG = producer_cell.BROKER_CONFIG | {"auto.leader.rebalance.enable": "false"}
_BURST_S = 0.03
"""About how long Kafka needs for one burst of all rows."""
_DRAIN_S = 20
_topic_numbers = itertools.count()


async def stage_producers(columns: Sequence[Column], runs: int) -> AsyncIterator[tuple[Cell, CellOutcome]]:
    """Yield the outcome of each run, for those of the columns that can be staged."""
    proxy = BreakingProxy()
    server = await asyncio.start_server(proxy.serve, HOST, 0)
    proxies = {_LEADER: server.sockets[0].getsockname()[1]}
    async with server, kafka_nodes([_CONTROLLER], REPLICAS, _CONFIG, proxies) as nodes:
        _, proxy.broker_port = nodes.addresses[_LEADER]
        probe = Probe(nodes.addresses, dict(zip(BROKERS, REPLICAS, strict=True)))
        for level, copies in (("1", 1), ("0", runs)):
            # Only two rows lack the ELR, so all their runs can share one fault.
            rows = [row for row in PRODUCERS.rows if row.settings[ELR] == level] * copies
            await probe.wait_for_brokers()
            await probe.downgrade_feature(ELR, int(level))
            for column, _ in itertools.product(filter(_can_stage, columns), range(runs // copies)):
                for row, outcome in await _Round(nodes, probe, proxy, rows).run(column):
                    yield Cell(PRODUCERS, row, column), outcome


def _method_name(column: Column) -> str:
    return f"_cause_{column.name.replace('-', '_')}"


def _can_stage(column: Column) -> bool:
    return hasattr(_Round, _method_name(column))


class _Round:
    """One fault, which meets a topic and a producer for each row. See `broker_faults`."""

    def __init__(self, nodes: KafkaNodes, probe: Probe, proxy: BreakingProxy, rows: Sequence[Row]) -> None:
        self._nodes = nodes
        self._probe = probe
        self._proxy = proxy
        self._rows = {f"orders{next(_topic_numbers)}": row for row in rows}
        self._written = {topic: [] for topic in self._rows}
        self._success_s = dict.fromkeys(self._rows, 0.0)
        self._sent = 0
        self._burst = asyncio.Event()
        self._down = []

    async def run(self, column: Column) -> list[tuple[Row, CellOutcome]]:
        await self._probe.wait_for_brokers()
        load = await self._start_producers()
        reading = asyncio.create_task(self._note_acknowledgements(load.stdout))
        self._send_record(load.stdin)
        await poll(self._views, lambda views: self._has_all_results(views) and _has_isr(views, BROKERS))
        writing = asyncio.create_task(self._produce_bursts(load.stdin))
        await asyncio.sleep(broker_faults.HISTORY_S)
        await getattr(self, _method_name(column))()
        outcomes = {topic: CellOutcome() for topic in self._rows}
        for topic, view in (await self._views()).items():
            is_stale = time.monotonic() - self._success_s[topic] > producer_cell.FRESH_S
            if is_stale or view.leader == "none":
                outcomes[topic].count_affected_record("U")
        await cancel_and_wait(writing)
        if not column.gone:
            await self._repair()
        with suppress(TimeoutError):  # a record that has failed never gets an acknowledgement
            await asyncio.wait_for(poll(self._views, self._has_all_results), _DRAIN_S)
        await asyncio.sleep(1)  # with acks=0 and acks=1, the last records are not committed yet
        load.kill()
        await reading
        for topic, view in (await self._views()).items():
            if view.leader != "none":
                stored = await self._probe.read_numbers(view.leader, TopicPartition(topic, 0))
                outcomes[topic].count_delivery_anomalies(self._written[topic], stored, "LDR")
        await self._repair()
        for topic in self._rows:
            await self._probe.admin.delete_topic(topic)
        return [(row, outcomes[topic]) for topic, row in self._rows.items()]

    async def _start_producers(self) -> asyncio.subprocess.Process:
        command = [*java_command("MatrixLoad"), self._probe.bootstrap_servers]
        for topic, row in self._rows.items():
            config = {name: row.settings[name] for name in (MIN_ISR, UNCLEAN)}
            await self._probe.create_topic(topic, [BROKERS], config)
            command.append(f"{topic},{row.settings[ACKS]},{row.settings[IDEMPOTENCE]}")
        for topic in self._rows:
            await poll(lambda topic=topic: self._probe.write("A", topic, 4000), "NONE".__eq__)
        return await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=PIPE, stderr=DEVNULL)

    async def _note_acknowledgements(self, lines: asyncio.StreamReader) -> None:
        async for line in lines:
            topic, number = line.decode().split()
            self._written[topic].append(int(number))
            self._success_s[topic] = time.monotonic()

    def _send_record(self, producers: asyncio.StreamWriter) -> None:
        self._sent += 1
        producers.write(b"%d\n" % self._sent)

    async def _produce_bursts(self, producers: asyncio.StreamWriter) -> None:
        while True:
            for _ in range(producer_cell.BURST):
                self._send_record(producers)
            self._burst.set()
            await asyncio.sleep(producer_cell.GAP_S)

    async def _views(self, broker: str = "C") -> dict[str, PartitionView]:
        views = await self._probe.describe(broker)
        return {topic: views[f"{topic}-0"] for topic in self._rows}

    def _has_all_results(self, views: dict[str, PartitionView]) -> bool:
        return all(view.leader == "none" or len(self._written[topic]) == self._sent for topic, view in views.items())

    async def _repair(self) -> None:
        self._nodes.heal()
        while self._down:
            await self._nodes.restart(self._down.pop(), 0)
        await poll(self._views, lambda views: _has_isr(views, BROKERS))
        await self._probe.wait_for_brokers()

    async def _wait_for_moment_in_request(self, span_s: float = _BURST_S) -> None:
        self._burst.clear()
        await self._burst.wait()
        await asyncio.sleep(random.uniform(0, span_s))

    async def _delay_followers_and_wait_for_request(self) -> None:
        for follower in _FOLLOWERS:
            self._nodes.slow(_LEADER, follower, random.uniform(*producer_cell.LAG_S))
        await asyncio.sleep(random.uniform(0.5, 1.0))
        await self._wait_for_moment_in_request(sum(producer_cell.LAG_S))

    def _isolate(self, broker: int) -> None:
        for other in {_CONTROLLER, *REPLICAS} - {broker}:
            self._nodes.cut(broker, other)

    async def _kill(self, *nodes: int) -> None:
        self._down += nodes
        await asyncio.gather(*map(self._nodes.kill, nodes))

    async def _cause_none(self) -> None:
        await asyncio.sleep(2)

    async def _cause_leader_killed(self) -> None:
        await self._delay_followers_and_wait_for_request()
        await self._kill(_LEADER)
        await asyncio.sleep(SETTLED_S)

    async def _cause_leader_restarted(self) -> None:
        await self._delay_followers_and_wait_for_request()
        await self._nodes.stop(_LEADER)
        await self._nodes.restart(_LEADER, 0)
        await asyncio.sleep(SETTLED_S)

    async def _cause_two_killed(self) -> None:
        await self._delay_followers_and_wait_for_request()
        await self._kill(_LEADER, _FOLLOWERS[0])
        await asyncio.sleep(SETTLED_S)

    async def _cause_controller_killed(self) -> None:
        await self._wait_for_moment_in_request()
        await self._kill(_CONTROLLER)
        await asyncio.sleep(SETTLED_S)

    async def _cause_leader_cut_off(self) -> None:
        await self._wait_for_moment_in_request()
        self._isolate(_LEADER)
        await asyncio.sleep(SETTLED_S)

    async def _cause_follower_cut_off(self) -> None:
        await self._wait_for_moment_in_request()
        self._isolate(_FOLLOWERS[0])
        await asyncio.sleep(SETTLED_S)

    async def _cause_leader_paused(self) -> None:
        await self._wait_for_moment_in_request()
        self._nodes.pause(_LEADER)
        await asyncio.sleep(broker_faults.PAUSE_S)
        self._nodes.resume(_LEADER)
        await asyncio.sleep(SETTLED_S)

    async def _cause_last_replica_lost(self) -> None:
        await self._wait_for_moment_in_request()
        for follower in _FOLLOWERS:
            self._isolate(follower)
        await poll(lambda: self._views("A"), lambda views: _has_isr(views, "A"))
        await asyncio.sleep(random.uniform(0.5, 1.0))
        await self._wait_for_moment_in_request()
        await self._kill(_LEADER)
        self._nodes.heal()
        await asyncio.sleep(SETTLED_S)

    async def _cause_response_lost(self) -> None:
        for _ in range(broker_faults.REPEATS):
            await asyncio.sleep(random.uniform(0.5, 1.0))
            self._proxy.break_after_next_write()
        await asyncio.sleep(4)  # the backoff of the Java producer must not count as unavailability


def _has_isr(views: dict[str, PartitionView], isr: str) -> bool:
    return all(view.isr == isr for view in views.values())
