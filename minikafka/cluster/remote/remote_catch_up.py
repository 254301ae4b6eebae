"""Waits briefly until a cluster over TCP serves what its clients have been told is done.

Brokers apply metadata after the controller has responded, a new leader confirms its high watermark
with its followers, and the markers of a transaction follow the response to its producer. The waits
raise no error: if a fault holds something back, the read that follows shows what consumers get.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress

from minikafka.cluster.client.admin_client import LATEST
from minikafka.cluster.client.cluster_connections import RemoteCluster, RemoteTopic
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.views.fetched_records import ISOLATION_LEVELS
from minikafka.core.base.errors import RETRIABLE, ConnectionLost, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

CATCH_UP_S = 3.0
"""The limit of each wait, and of each request in it."""

_POLL_S = 0.005
_POLL_MAX_S = 0.05
_UNLISTED_MARKERS_S = 0.5
"""The wait for markers if the brokers cannot list transactions, as before Kafka 3.0."""
_DECIDED = ("PrepareCommit", "PrepareAbort")


class RemoteCatchUp:
    """Waits for one cluster.

    Args:
        cluster: connections of its own, with the timeout `CATCH_UP_S`.
    """

    def __init__(self, cluster: RemoteCluster) -> None:
        self._cluster = cluster
        self._applied_offset = -1
        self._stuck: set[object] = set()

    async def wait(self, topics: Iterable[str] | None = ()) -> None:
        """Wait for the metadata, and for the leaders and transactions of topics; None means all."""
        with suppress(KafkaError, ConnectionLost):  # no controller, no permission, or ZooKeeper
            await self._wait_for_metadata()
        names = None if topics is None else list(topics)
        if names == []:
            return
        unstable: dict[tuple[str, int], int] = {}

        async def have_leaders_confirmed() -> bool:
            unstable.clear()
            for topic in (await self._cluster.describe_topics(names)).values():
                unstable.update(await self._unstable_partitions(topic))
            return True

        with suppress(KafkaError, ConnectionLost):
            await _repeat(have_leaders_confirmed)
            if unstable:
                await self._wait_for_markers(unstable)

    async def _wait_for_metadata(self) -> None:
        quorum = await self._cluster.admin.describe_quorum()
        offset = quorum.high_watermark
        if offset == self._applied_offset:
            return

        async def have_brokers_fetched() -> bool:
            await self._cluster.describe_topics([])  # the broker that is asked may still list a fenced one
            now = await self._cluster.admin.describe_quorum()
            replicas = (*now.current_voters, *now.observers)
            fetched = {replica.replica_id for replica in replicas if replica.log_end_offset >= offset}
            return fetched.issuperset(self._cluster.brokers)

        # No request shows what a broker has applied. But if it has fetched the records, it gets the
        # high watermark within a round trip to the controller, such as that of a forwarded request.
        if await _repeat(have_brokers_fetched):
            await asyncio.gather(
                *map(self._cluster.admin.describe_quorum, self._cluster.brokers), return_exceptions=True
            )
        self._applied_offset = offset

    async def _unstable_partitions(self, topic: RemoteTopic) -> dict[tuple[str, int], int]:
        """Return the high watermark of each partition in which a transaction holds consumers back.

        Raises:
            KafkaError: a leader has not taken over, or has not confirmed its high watermark (KIP-207).
        """
        unstable: dict[tuple[str, int], int] = {}
        for leader in sorted({partition.leader for partition in topic.partitions} & self._cluster.brokers.keys()):
            numbers = [partition.number for partition in topic.partitions if partition.leader == leader]
            ends, stable = [
                await self._cluster.admin.list_offsets_at(
                    leader, topic.name, numbers, LATEST, ISOLATION_LEVELS[isolation]
                )
                for isolation in ("read_uncommitted", "read_committed")
            ]
            unstable |= {(topic.name, number): end for number, end in ends.items() if stable[number] < end}
        return unstable

    async def _wait_for_markers(self, unstable: dict[tuple[str, int], int]) -> None:
        waiting: set[object] | None = None

        async def are_markers_written() -> bool:
            nonlocal waiting
            decided = await self._decided_transactions(unstable)
            waiting = decided - self._stuck if waiting is None else waiting & decided
            return not waiting

        async def are_partitions_stable() -> bool:
            topics = await self._cluster.describe_topics({topic for topic, _ in unstable})
            return not any([await self._unstable_partitions(topic) for topic in topics.values()])

        try:
            if not await _repeat(are_markers_written):
                self._stuck |= waiting or set()  # a fault holds them back, so later reads do not wait again
        except KafkaError as error:
            if error.code != ErrorCode.UNSUPPORTED_VERSION:
                raise
            await _repeat(are_partitions_stable, _UNLISTED_MARKERS_S)

    async def _decided_transactions(self, partitions: Collection[tuple[str, int]]) -> set[object]:
        """Identify the transactions that are decided, and whose markers these partitions still lack."""
        decided: set[object] = set()
        await self._cluster.describe_topics([])
        for broker in self._cluster.brokers:
            shape: Shape = {"state_filters": _DECIDED, "producer_id_filters": [], "duration_filter": -1}
            listed = await self._cluster.request(broker, ApiKey.LIST_TRANSACTIONS, shape)
            raise_for_error_code(listed.error_code)
            names = [state.transactional_id for state in listed.transaction_states]
            if not names:
                continue
            described = await self._cluster.request(broker, ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": names})
            for state in described.transaction_states:
                raise_for_error_code(state.error_code)
                unmarked = ((topic.topic, number) for topic in state.topics for number in topic.partitions)
                if state.transaction_state in _DECIDED and any(partition in partitions for partition in unmarked):
                    decided.add((state.producer_id, state.producer_epoch, state.transaction_start_time))
        return decided


async def _repeat(is_done: Callable[[], Awaitable[bool]], seconds: float = CATCH_UP_S) -> bool:
    """Call `is_done` until it returns True, also after retriable errors; return False if time is up."""
    now = asyncio.get_running_loop().time
    deadline = now() + seconds
    pause_s = _POLL_S
    while True:
        try:
            if await is_done():
                return True
        except KafkaError as error:
            if error.code not in RETRIABLE:
                raise
        if now() >= deadline:
            return False
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, _POLL_MAX_S)
