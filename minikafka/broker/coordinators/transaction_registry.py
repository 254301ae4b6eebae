"""The transaction coordinators of a broker, one for each partition of `__transaction_state`.

Counterpart: TransactionCoordinator, TransactionStateManager. KIP-98.

`ProducerIdManager` hands out producer ids, which the controller allocates in blocks.

Counterpart: ProducerIdManager. KIP-730.
"""

from collections.abc import Callable
from typing import cast, override

from minikafka.broker.coordinators.coordinator_registry import CoordinatorRegistry
from minikafka.broker.forwarding import forward_to_controller
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, wait_for
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ProducerId
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.coordinators.transaction_runner import TransactionCoordinatorRunner
lazy from minikafka.core.transactions.transaction_commands import (
    AddPartitions,
    EndTransaction,
    ProducerIdNeeded,
    TransactionLimits,
)
lazy from minikafka.core.transactions.transaction_coordinator import TransactionCoordinator

TRANSACTIONS_TOPIC = "__transaction_state"


class ProducerIdManager:
    """The producer ids of this broker. At most one request for a new block is in flight."""

    def __init__(self, services: BrokerServices, broker_epoch: Callable[[], int]) -> None:
        self._services = services
        self._broker_epoch = broker_epoch
        self._next = 0
        self._end = 0
        self._refill: Deferred[None] | None = None
        self._waiting: list[Deferred[None]] = []

    async def generate_producer_id(self) -> ProducerId:
        """Return a producer id that no broker of the cluster has given out before.

        DIVERGENCE(producer-id-awaited): a request waits for the next block of ids.

        Raises:
            KafkaError: the controller refused a new block or did not respond.
        """
        while self._next >= self._end:
            waiter: Deferred[None] = Deferred()
            self._waiting.append(waiter)
            if self._refill is None:
                self._refill = self._services.work.spawn(self._allocate_block())
                self._refill.on_done(self._on_block_allocated)
            await wait_for(waiter)
        self._next += 1
        return self._next - 1

    def _on_block_allocated(self, done: Deferred[None]) -> None:
        self._refill = None
        waiting = self._waiting
        self._waiting = []
        for waiter in waiting:
            try:
                done.result()
            except Exception as error:  # noqa: BLE001 - each waiter raises it
                waiter.set_exception(error)
            else:
                waiter.set_result(None)

    async def _allocate_block(self) -> None:
        services = self._services
        request = build_request(
            ApiKey.ALLOCATE_PRODUCER_IDS, 0, {"broker_id": services.node_id, "broker_epoch": self._broker_epoch()}
        )
        response = await forward_to_controller(services, ApiKey.ALLOCATE_PRODUCER_IDS, 0, request)
        code = ErrorCode(int(response.error_code.value))
        if code != ErrorCode.NONE:
            raise KafkaError(code)
        self._next = int(response.producer_id_start)
        self._end = self._next + int(response.producer_id_len)


class TransactionCoordinatorRegistry(CoordinatorRegistry["TransactionCoordinator"]):
    """All transaction coordinators of one broker, by partition."""

    def __init__(
        self,
        services: BrokerServices,
        replicas: ReplicaManager,
        producer_ids: ProducerIdManager,
        on_end_asked: Callable[[EndTransaction], None] | None = None,
    ) -> None:
        count = services.config.transaction_state_log_num_partitions
        super().__init__(services, TRANSACTIONS_TOPIC, count)
        self._replicas = replicas
        self._producer_ids = producer_ids
        self._on_end_asked = on_end_asked
        self._marker_traffic = Condition(self)

    @override
    def _create_runner(self, partition: Partition, leader_epoch: int) -> TransactionCoordinatorRunner:
        services = self._services
        limits = TransactionLimits.from_config(services.config)
        coordinator = TransactionCoordinator(
            limits, lambda: services.metadata.image.feature_level("transaction.version")
        )
        if self._on_end_asked is not None:
            coordinator.on_command = self._on_end_asked
        return TransactionCoordinatorRunner(
            partition, coordinator, self._replicas, services, leader_epoch, self._marker_traffic
        )

    async def add_partitions(self, command: AddPartitions) -> None:
        """Add partitions to a producer's transaction; raise KafkaError as `CoordinatorRunner.run_write_operation`."""
        key = command.transactional_id
        await cast("TransactionCoordinatorRunner", self.runner_for(key)).await_previous_transaction(key)
        await wait_for(self.run_write_operation(key, lambda machine, now: machine.add_partitions(command, now)))

    async def write_with_producer_id[T](
        self, key: str, decide: Callable[[TransactionCoordinator, ProducerId | None, Moment], Decision[T]]
    ) -> T:
        """Let the coordinator of a key decide, with a new producer id if the decision needs one.

        Raises:
            KafkaError: as `CoordinatorRunner.run_write_operation` and
                `ProducerIdManager.generate_producer_id`.
        """
        try:
            answer = self.run_write_operation(key, lambda machine, now: decide(machine, None, now))
        except ProducerIdNeeded:
            producer_id = await self._producer_ids.generate_producer_id()
            answer = self.run_write_operation(key, lambda machine, now: decide(machine, producer_id, now))
        return await wait_for(answer)
