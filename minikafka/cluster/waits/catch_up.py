"""Waits briefly until the brokers serve what the view shows, for code that goes on with requests.

These waits raise no error. They end at once if a fault keeps the brokers from catching up.
"""

from collections.abc import Callable

from minikafka.cluster.brokers import Brokers
from minikafka.core.base.errors import KafkaError
lazy from minikafka.cluster.views.replica_reading import CommittedLog

CATCH_UP_S = 2.0
"""The limit for a delay that no known fault explains, such as a very slow link."""


class CatchUp:
    """Waits for the brokers of one cluster."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._view = brokers.view

    async def wait_for_metadata(self) -> None:
        """Wait until each broker that the controller reaches has applied the newest metadata."""
        view = self._view
        newest = view.image_if_known()
        if newest is None:
            return
        offset = newest.offset
        if any(node.broker.config.metadata_apply_delay_ms for node in view.nodes.values()):
            return
        await self._wait(lambda: all(image.offset >= offset for image in view.metadata_of_reachable_brokers()))

    async def wait_for_leaders(self, topic: str, partition: int | None = None) -> None:
        """Wait until the leaders of a topic or a partition serve all committed records."""
        try:
            numbers = self._view.partitions(topic) if partition is None else [partition]
            logs = self._brokers.logs.of_partitions(topic, numbers)
        except KafkaError:
            return  # the caller's own request reports it
        behind = [(number, log) for number, log in zip(numbers, logs, strict=True) if log is not None]

        def have_caught_up() -> bool:
            while behind and not self._is_catching_up(topic, *behind[-1]):
                behind.pop()
            return not behind

        await self._wait(have_caught_up)

    def _is_catching_up(self, topic: str, number: int, target: CommittedLog) -> bool:
        view = self._view
        try:
            state = view.partition_image(topic, number)
        except KafkaError:
            return False
        node = view.nodes.get(state.leader)
        if node is None or view.is_paused(state.leader):
            return False
        replica = node.broker.replicas.partition((topic, number))
        if replica is None or replica.leader is None or replica.log is not view.leader_log(topic, number):
            return view.controller() in view.brokers_reachable_from(state.leader)
        log = replica.log
        is_confirmed = log.high_watermark >= max(target.end, replica.leader.leader_epoch_start_offset)
        is_served = is_confirmed and log.last_stable_offset >= target.stable_end
        return not is_served and not view.is_replication_stalled(topic, number)

    async def _wait(self, is_done: Callable[[], bool]) -> None:
        time = self._brokers.hosting.time
        deadline = time.time() + CATCH_UP_S
        while not is_done() and (left_s := deadline - time.time()) > 0:
            await self._brokers.changes.wait(left_s, time)
