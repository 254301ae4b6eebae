"""Clients of a trial whose data expires, to test retention, compaction and expiry.

They write to topics of their own with short retention times, leave a group, keep a transaction
open for long, and delete records while a topic is compacted. `check_retention_and_expiry_periodically` and
`describe_unexpired_data` check what the brokers remove and keep.
"""

import asyncio
from collections.abc import Awaitable, Callable
from random import Random
from typing import Any

lazy import aiokafka
lazy import aiokafka.errors

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.keys import ConfigInput
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.own_producer import TransactionalProducer
from minikafka.sim.model.log_chains import LogView
from minikafka.sim.rules.invariants import MaintenanceEvent
from tests.trials.rules.log_views import view_of
lazy from minikafka.broker.broker import Broker
lazy from minikafka.sim.simulation import Simulation

AGED = "aged"
SIZED = "sized"
STATES = "states"
LONG = "long"
_SMALL: dict[str, ConfigInput] = {"internal.segment.bytes": 500}
UPKEEP_TOPICS: dict[str, dict[str, ConfigInput]] = {
    AGED: {"retention.ms": 4_000, "segment.ms": 1_500},
    SIZED: {**_SMALL, "retention.bytes": 1_500},
    # DeleteRecords needs the policy `delete`.
    STATES: {**_SMALL, "cleanup.policy": "compact,delete", "retention.ms": -1, "min.cleanable.dirty.ratio": 0.01},
    LONG: {},
}
"""The topics of these clients, with their configs."""
_GROUP = "leavers"
_KEYS = 20
_DELETED_MAX = 4
_ALL = 0.2
"""The probability that a DeleteRecords request deletes all records."""
_HOST = "upkeep"
_AGAIN_S = 1.0
POLL_S = 0.5
"""Virtual seconds between two checks of the logs."""


class UpkeepWorkload:
    """The clients of a trial that write data for retention, compaction and expiry.

    Args:
        end_s: virtual time, in seconds of the run, after which they write nothing new.
    """

    def __init__(self, simulation: Simulation, end_s: float) -> None:
        self._simulation = simulation
        self._end_s = end_s
        self._draws = Random(f"{simulation.seed}:upkeep")  # noqa: S311 - reproducible
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Create the topics and start every client."""
        for name, config in UPKEEP_TOPICS.items():
            await self._simulation.cluster.create_topic(name, config=config)
        host = self._simulation.host(_HOST)
        for client in (
            self._repeat_until_end(self._produce_records),
            self._repeat_until_end(self._delete_records),
            self._repeat_until_end(lambda: self._write_transactions("upkeep-often", 0.5, 2.0)),
            self._repeat_until_end(lambda: self._write_transactions("upkeep-long", 8.0, 14.0)),
            self._join_commit_and_leave(),
        ):
            self._tasks.append(host.spawn(client, name=_HOST))

    async def wait_for_clients(self) -> None:
        """Wait until every client has ended."""
        for task in self._tasks:
            await task

    @property
    def _is_ending(self) -> bool:
        return self._simulation.now >= self._end_s

    async def _repeat_until_end(self, step: Callable[[], Awaitable[None]]) -> None:
        """Repeat a step until `end_s`, also after failed requests."""
        while not self._is_ending:
            try:
                await step()
            except (KafkaError, ConnectionLost, TimeoutError) as error:
                self._simulation.note(f"{_HOST} tries again: {error!r}")
                await asyncio.sleep(_AGAIN_S)

    async def _produce_records(self) -> None:
        """Write some records to the topics with short retention and to the compacted topic."""
        draws = self._draws
        client = self._simulation.cluster.client()
        await asyncio.sleep(draws.uniform(0.1, 0.6))
        for topic in (AGED, SIZED):
            await client.produce(topic, 0, [b"x" * draws.randint(20, 120)], timeout_ms=2_000)
        states = [
            (b"key-%d" % draws.randrange(_KEYS), None if draws.random() < 0.2 else b"v" * 40)
            for _ in range(draws.randint(1, 4))
        ]
        await client.produce(STATES, 0, states, timeout_ms=2_000)

    async def _delete_records(self) -> None:
        """Delete the first records of the compacted topic, as an administrator may do."""
        await asyncio.sleep(self._draws.uniform(0.05, 0.6))
        cluster = self._simulation.cluster
        state = cluster.describe(STATES, 0)
        leader = state.leader
        if leader is None or leader not in state.replica_states:
            return
        replica = state.replica_states[leader]
        offset = replica.log_start_offset + self._draws.randint(0, _DELETED_MAX)
        if self._draws.random() < _ALL:
            offset = replica.high_watermark
        partition = {"partition_index": 0, "offset": min(offset, replica.high_watermark)}
        shape = {"topics": [{"name": STATES, "partitions": [partition]}], "timeout": 2_000}
        request = build_request(ApiKey.DELETE_RECORDS, 2, shape)
        await cluster.client().call(leader, ApiKey.DELETE_RECORDS, 2, request)

    async def _write_transactions(self, name: str, least_s: float, most_s: float) -> None:
        """Write transactions that stay open for some seconds."""
        simulation = self._simulation
        draws = self._draws
        producer = TransactionalProducer(simulation.bootstrap_servers, name, [LONG], draws, V2, simulation.loop.wall_ms)
        try:
            await producer.init_producer_id(60_000)
            while not self._is_ending:
                await producer.send_with_retries(producer.build_next_batch(TopicPartition(LONG, 0), [name.encode()]))
                await asyncio.sleep(draws.uniform(least_s, most_s))
                await producer.end_transaction(committed=draws.random() < 0.7)
        finally:
            await producer.close()

    async def _join_commit_and_leave(self) -> None:
        """Join a group as its only member, commit offset 0 at once, and leave later."""
        left_s = self._draws.uniform(0.4, 0.9) * self._end_s
        consumer: Any = aiokafka.AIOKafkaConsumer(
            LONG,
            bootstrap_servers=self._simulation.bootstrap_servers,
            client_id=_GROUP,
            group_id=_GROUP,
            enable_auto_commit=False,
            session_timeout_ms=6_000,
            heartbeat_interval_ms=2_000,
            fetch_max_wait_ms=3_000,
        )
        try:
            await consumer.start()
            await consumer.getmany(timeout_ms=1_000)
            await consumer.commit({aiokafka.TopicPartition(LONG, 0): 0})
            await asyncio.sleep(max(0.0, left_s - self._simulation.now))
        except (aiokafka.errors.KafkaError, OSError, KeyError) as error:
            self._simulation.note(f"{_GROUP} leaves early: {error!r}")
        # After an error too, because its heartbeats would keep the group's offsets from expiring.
        # aiokafka's `stop` raises CancelledError if a fetch waits for its retry.
        errors = await asyncio.gather(consumer.stop(), return_exceptions=True)
        if errors[0] is not None:
            self._simulation.note(f"{_GROUP} does not close: {errors[0]!r}")
            await consumer._client.close()


async def check_retention_and_expiry_periodically(simulation: Simulation) -> None:
    """Check rules S5 and P8 every `POLL_S` seconds. Cancellation: ends the checks."""
    seen: dict[tuple[int, str], tuple[int, LogView]] = {}
    while True:
        now: dict[tuple[int, str], tuple[int, LogView]] = {}
        for broker, node in simulation.invariants.model.brokers.items():
            if not simulation.broker(broker).running:
                continue
            for partition in node.replicas:
                leader = partition.leader
                log = partition.log
                if leader is None:
                    continue  # followers copy their leader, and may also truncate
                key = broker, log.name
                epoch, before = seen.get(key, (-1, None))
                if before is not None and before.log is log and epoch == leader.leader_epoch:
                    simulation.invariants.run_hook_checks("upkept", _build_maintenance_event(node, before))
                now[key] = leader.leader_epoch, view_of(log)
        seen = now
        await simulation.sleep(POLL_S)


def _build_maintenance_event(node: Broker, before: LogView) -> MaintenanceEvent:
    expiration_ms = node.image.broker_config().producer_id_expiration_ms
    return MaintenanceEvent(node.node_id, before, node.clock.wall_ms(), expiration_ms)


def describe_unexpired_data(simulation: Simulation) -> str | None:
    """Describe data that brokers should have removed by now (L11), or return None.

    The result is valid only if all clients have been idle for long enough.
    """
    model = simulation.invariants.model
    for broker, node in model.brokers.items():
        now_ms = node.clock.wall_ms()
        for partition in node.replicas:
            log = partition.log
            if log.producers.entries:
                return f"broker {broker} still has {log.producers} of {log.partition}"
            limit_ms = log.config.retention_ms
            old = [
                segment
                for segment in log.segments[:-1]
                if log.config.has_delete_policy and 0 <= limit_ms < now_ms - segment.max_timestamp_ms
            ]
            if old:
                return f"broker {broker} still has {len(old)} expired segments of {log.partition}"
            is_led = partition.leader is not None
            if is_led and partition.topic_partition.topic == OFFSETS_TOPIC:
                index = partition.topic_partition.partition
                offsets = node.groups.runner_for_partition(index).coordinator.all_offsets()
                if offsets:
                    return f"the offsets of empty groups have not expired: {list(offsets)}"
    if model.transactions.known and not model.transactions.may_have_lost:
        return f"transactional ids have not expired: {list(model.transactions.known)}"
    return None
