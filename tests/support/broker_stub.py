"""One broker without sockets and quorum: the real controller, replicas and handlers.

A decision of the controller is committed and applied at once. Requests and answers go through
the wire codec, so that fields that a version lacks are lost as in a real connection.
"""

import asyncio
import uuid
from collections.abc import Callable, Coroutine, Mapping, Sequence
from types import SimpleNamespace
from typing import Any, cast

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.client_telemetry import ClientTelemetry
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.group_registry import GroupCoordinatorRegistry
from minikafka.broker.coordinators.share_registry import ShareCoordinatorRegistry
from minikafka.broker.coordinators.transaction_registry import ProducerIdManager, TransactionCoordinatorRegistry
from minikafka.broker.coordinators.transaction_verification import TransactionVerifier
from minikafka.broker.memory_limit import MemoryLimit
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, Purgatory, wait_for
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices, Channels
from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_group_state import ShareGroupState
from minikafka.broker.shares.share_partition_registry import SharePartitionRegistry
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import NEWEST_RELEASE, BrokerConfig
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.controller import Controller
from minikafka.core.metadata.controller_commands import AllocateProducerIds, BrokerHeartbeat, RegisterBroker
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_records import MetadataRecord
from minikafka.core.quorum.election import VoteAnswer, VoteRequest
from minikafka.core.quorum.voters import Voter, VoterSet
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.security.acl import AclIndex
from minikafka.core.security.session import OPEN_SESSION
from minikafka.core.security.standard_authorizer import configured_authorizer
from minikafka.core.wire.codec import decode_header, decode_request, decode_response, encode_request, encode_response
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.versions import SERVED
from tests.support.builders import quorum_machine
from tests.support.manual_clock import ManualClock
lazy from minikafka.broker.broker import Broker

__all__ = ["BrokerStub", "code", "registered"]

CLUSTER_ID = "AAAAAAAAAAAAAAAAAAAAAQ"


class StubQuorum:
    """A quorum of one voter, which leads."""

    def __init__(self, broker: BrokerStub) -> None:
        node_id, clock = broker.node_id, broker.clock
        self._broker, self._clock = broker, clock
        disk = uuid.UUID(int=node_id)
        voters = VoterSet([Voter(node_id, disk)])
        self.machine = quorum_machine(node_id, voters, directory_id=disk)
        self.fetched = Condition(self)
        self.machine.start(clock.monotonic_ms())

    async def run_controller_operation[T](self, decide: Callable[[Controller, int], Decision[T]]) -> T:
        """Commit and apply a decision, and return its response."""
        return self._broker.commit(decide(self._broker.controller, self._clock.monotonic_ms()))

    async def change_voters(self, change: Callable[[VoterSet], VoterSet], deadline_ms: int) -> None:
        """Change the voters, as the driver does."""
        voters = change(self.machine.voter_set)
        self.machine.change_voters(voters, self._clock.monotonic_ms(), self._clock.wall_ms())

    def handle_vote_request(self, request: VoteRequest) -> VoteAnswer:
        """Vote as the driver does."""
        return self.machine.on_vote_request(request, self._clock.monotonic_ms())

    def on_leader_announced(self, leader_id: int, epoch: int) -> None:
        """Handle BeginQuorumEpoch."""
        self.machine.on_leader_announced(leader_id, epoch, self._clock.monotonic_ms())

    def on_end_epoch(self, leader_id: int, epoch: int, preferred: Sequence[int]) -> None:
        """Handle EndQuorumEpoch."""
        self.machine.on_end_quorum_epoch(leader_id, epoch, preferred, self._clock.monotonic_ms())


class BrokerStub:
    """Broker `node_id` of a cluster of `brokers`, all unfenced; it is the active controller.

    The other brokers exist in the metadata only; `followed` speaks for them. To be made inside
    a running event loop.

    Args:
        config: broker configs by Kafka's names.
        controller_id: another broker's id makes this one forward, to itself: `forwarded`
            keeps the API keys.
        release: the emulated release of Kafka.

    Attributes:
        listener: name of the listener over which the next requests come.
        session: the user of the next requests. An `authorizer` limits what the user may do.
    """

    def __init__(
        self,
        node_id: int = 1,
        brokers: tuple[int, ...] = (1, 2, 3),
        config: dict[str, str | int | float | bool] | None = None,
        controller_id: int | None = None,
        release: str = NEWEST_RELEASE,
    ) -> None:
        self.node_id = node_id
        self.observer = None
        self.quotas = None
        self.store_checks = ()
        self.memory_limit: MemoryLimit | None = None
        self.config = BrokerConfig.parse(node_id, config or {}, release)
        self.cluster_id = CLUSTER_ID
        self.listener = ""
        self.session = OPEN_SESSION
        self.authorizer = configured_authorizer(self.config.explicit, lambda: self.image.acls or AclIndex())
        self.large_answers: dict[object, tuple[MetadataImage, Any]] = {}
        self.telemetry = ClientTelemetry(node_id, 1_048_576, Seeds("stub").new_generator("t"))
        self.clock = ManualClock()
        self.clients = ClientHistory()
        self.client_software = {}
        self.seeds = Seeds("stub")
        self.controller = Controller(self.config, Seeds("stub"))
        self.controller_id: int | None = node_id if controller_id is None else controller_id
        self.forwarded: list[int] = []
        self.spawned: list[Coroutine[Any, Any, Any]] = []
        self.asked: list[asyncio.Task[None]] = []
        self._unstarted: list[Coroutine[Any, Any, Any]] = []
        self.purgatory = Purgatory(self.clock, asyncio.get_running_loop())
        self.replicas = ReplicaManager(
            node_id,
            self.config,
            MemoryStorage(),
            self.clock,
            self.purgatory,
            on_role=self._on_role,
            on_isr_wanted=lambda partition: None,
        )
        self._create_coordinators()
        self.controller_changed = Condition(self)
        self.quorum = StubQuorum(self)
        self.commit(self.controller.activate(self.clock.monotonic_ms()))
        for broker_id in brokers:
            self.join(broker_id)

    def _create_coordinators(self) -> None:
        self.races = None
        services = self.services = cast("BrokerServices", self)
        self.producer_ids = SimpleNamespace(generate_producer_id=self._next_producer_id)
        self.groups = GroupCoordinatorRegistry(services, self.replicas)
        self.share_state = ShareCoordinatorRegistry(services, self.replicas)
        self.share_state_persister = Persister(services, self.share_state)
        self.share_groups = ShareGroupState(cast("BackgroundWork", self), self.groups, self.share_state_persister)
        self.shares = SharePartitionRegistry(services, self.replicas, self.share_state_persister)
        self.transactions = TransactionCoordinatorRegistry(
            services, self.replicas, cast("ProducerIdManager", self.producer_ids)
        )
        self.transaction_verifier = TransactionVerifier(cast("Channels", self), self.transactions)

    def _on_role(self, partition: Partition) -> None:
        self.groups.on_partition_role_change(partition)
        self.share_state.on_partition_role_change(partition)
        self.shares.on_partition_role_change(partition)
        self.transactions.on_partition_role_change(partition)

    # what handlers use

    @property
    def image(self) -> MetadataImage:
        """The applied metadata, which is all committed metadata."""
        return self.controller.image

    image_for_clients = image

    @property
    def is_controller(self) -> bool:
        """True unless another broker is named controller."""
        return self.controller_id == self.node_id

    async def wait_until(self, predicate: Callable[[MetadataImage], bool], deadline_ms: int) -> bool:
        """Return whether the metadata satisfies `predicate`, without waiting: it does not change."""
        return predicate(self.image)

    async def wait_for_controller(self, deadline_ms: int, *, other_than: int | None = None) -> bool:
        """Return at once, or at the deadline if the only controller does not count."""
        if other_than is None:
            return True
        await self.purgatory.sleep(deadline_ms - self.clock.monotonic_ms())
        return False

    async def _next_producer_id(self) -> int:
        epoch = self.image.brokers[self.node_id].broker_epoch
        command = AllocateProducerIds(self.node_id, epoch)
        return self.commit(self.controller.allocate_producer_ids(command)).first

    @property
    def metadata(self) -> BrokerStub:
        """This stub, which has the metadata."""
        return self

    @property
    def channels(self) -> BrokerStub:
        """This stub, which has the channels."""
        return self

    @property
    def work(self) -> BrokerStub:
        """This stub, which runs coroutines."""
        return self

    def to_broker(self, target: int, purpose: str, timeout_ms: int | None = None) -> BrokerStub:
        """Return a channel to this stub, whatever the target."""
        return self

    def are_delayed(self) -> bool:
        """Return False, because the stub has no links."""
        return False

    def keeps_former_controller(self, purpose: str) -> bool:
        """Return False, because the stub has no elections."""
        return False

    def send_to_controller(self, purpose: str, api_key: int, version: int, request: object) -> Deferred[Any]:
        """Handle a request as the controller."""
        answer: Deferred[Any] = Deferred()

        async def ask() -> None:
            answer.set_result(await self._forward(api_key, version, request))

        self.asked.append(asyncio.get_running_loop().create_task(ask()))
        return answer

    async def _forward(self, api_key: int, version: int, request: object) -> Any:
        """Handle a forwarded request as the controller."""
        self.forwarded.append(api_key)
        remote, self.controller_id = self.controller_id, self.node_id
        try:
            return await self.answer(api_key, version, request, from_broker=True)
        finally:
            self.controller_id = remote

    def request(self, api_key: int, version: int, request: object) -> Deferred[Any]:
        """Handle a request as the broker at the other end of a channel."""
        answer: Deferred[Any] = Deferred()

        async def ask() -> None:
            answer.set_result(await self.answer(api_key, version, request, from_broker=True))

        self.asked.append(asyncio.get_running_loop().create_task(ask()))
        return answer

    def spawn[T](self, coroutine: Coroutine[Any, Any, T]) -> Deferred[T]:
        """Keep the coroutine for `run_spawned`, which sets its result."""
        answer: Deferred[T] = Deferred()

        async def run() -> None:
            try:
                value = await coroutine
            except KafkaError as error:
                answer.set_exception(error)
            else:
                answer.set_result(value)

        self.spawned.append(run())
        self._unstarted.append(coroutine)
        return answer

    def run_until_stopped(self, what: str, coroutine: Coroutine[Any, Any, None]) -> None:
        """Keep the coroutine for `run_spawned`; its result is not used."""
        self.spawn(coroutine)

    # what tests use

    async def run_spawned(self) -> None:
        """Run the coroutines that handlers have started."""
        tasks: list[asyncio.Task[None]] = []
        while self.spawned or not all(task.done() for task in tasks):
            waiting, self.spawned, self._unstarted = self.spawned, [], []
            tasks += [asyncio.get_running_loop().create_task(each) for each in waiting]
            # What they spawn in their turn is begun, too.
            await asyncio.wait(tasks, timeout=0.001)
        for task in tasks:
            await task

    def close(self) -> None:
        """End all waiting requests."""
        self.purgatory.close()
        for coroutine in (*self.spawned, *self._unstarted):
            coroutine.close()

    def commit[T](self, decision: Decision[T]) -> T:
        """Append, commit and apply the records of a decision, and return its response."""
        self.replay(decision.records)
        return decision.result

    def replay(self, records: tuple[MetadataRecord, ...]) -> None:
        """Apply records that have no response."""
        if records:
            delta = self.controller.replay(records, self.image.offset + len(records))
            self.replicas.apply_metadata_delta(self.image, delta)
            self.groups.on_metadata_update(self.image, delta)
            self.share_state.on_metadata_update(self.image, delta)

    def join(self, broker_id: int, *listeners: AdvertisedListener) -> None:
        """Register and unfence a broker; `listeners` if it has more than the usual one."""
        command = RegisterBroker(
            broker_id, uuid.UUID(int=1000 + broker_id), f"host{broker_id}", 9000 + broker_id, listeners=listeners
        )
        registration = self.commit(self.controller.register_broker(command, 0))
        self.heartbeat(broker_id, registration.broker_epoch)

    def fence(self, broker_id: int) -> None:
        """Fence a broker."""
        self.heartbeat(broker_id, self.image.brokers[broker_id].broker_epoch, want_fence=True)

    def heartbeat(self, broker_id: int, broker_epoch: int, *, want_fence: bool = False) -> None:
        """Send a heartbeat of a broker that has applied all metadata."""
        beat = BrokerHeartbeat(broker_id, broker_epoch, self.image.offset - 1, want_fence=want_fence)
        self.commit(self.controller.heartbeat(beat, 0))

    async def create(self, name: str, assignments: list[list[int]], **configs: str) -> None:
        """Create a topic by a request; dots in config names are underscores."""
        answer = await self.ask(
            19,
            7,
            topics=[
                {
                    "name": name,
                    "num_partitions": -1,
                    "replication_factor": -1,
                    "assignments": [
                        {"partition_index": index, "broker_ids": ids} for index, ids in enumerate(assignments)
                    ],
                    "configs": [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()],
                }
            ],
            timeout=1000,
        )
        assert code(answer.topics[0]) == 0, answer

    def hosted(self, name: str, index: int = 0) -> Partition:
        """Return a replica of this broker."""
        partition = self.replicas.partition(TopicPartition(name, index))
        assert partition is not None
        return partition

    def append(self, name: str, *timestamps_ms: int, index: int = 0) -> None:
        """Append one batch with a record for each timestamp."""
        partition = self.hosted(name, index)
        assert partition.leader is not None
        records = [DecodedRecord(0, each, None, b"v", ()) for each in timestamps_ms]
        partition.leader.append(build_batch(records), 1, self.clock.wall_ms())
        self.replicas.on_appended(partition, 1)

    def followed(self, name: str, index: int = 0) -> None:
        """Send a fetch from the log end offset of every follower."""
        partition = self.hosted(name, index)
        assert partition.leader is not None
        log = partition.log
        for follower in partition.leader.progress:
            epoch = self.image.brokers[follower].broker_epoch
            self.replicas.on_follower_fetch(
                partition, follower, log.log_end_offset, log.log_start_offset, epoch, self.clock.monotonic_ms()
            )
        partition.wake_waiting_requests()

    async def ask(self, api_key: int, version: int, **fields: Any) -> Any:
        """Return the decoded response to a request."""
        request = build_request(api_key, version, fields)
        frame = b"".join(encode_request(api_key, version, 7, "stub", request))[4:]
        header = decode_header(memoryview(frame))
        decoded = decode_request(api_key, version, memoryview(frame), header.body_position)
        answer = await self.answer(api_key, version, decoded)
        out = b"".join(encode_response(api_key, version, 7, answer))[4:]
        correlation_id, response = decode_response(api_key, version, memoryview(out))
        assert correlation_id == 7
        return response

    async def answer(self, api_key: int, version: int, request: object, *, from_broker: bool = False) -> Any:
        """Return the response entity, as the dispatcher gets it."""
        registration = REGISTERED[api_key]
        if registration.controller and not self.is_controller:
            return await self._forward(api_key, version, request)
        context = RequestContext(
            cast("Broker", self),
            version,
            "stub",
            0,
            self.clock.monotonic_ms(),
            from_broker,
            listener=self.listener,
            session=self.session,
            authorizer=None if from_broker else self.authorizer,
        )
        try:
            value = registration.handler(request, context)
            if asyncio.iscoroutine(value):
                value = await value
            elif isinstance(value, Deferred):
                value = await wait_for(value)
        except KafkaError as error:
            assert registration.on_error is not None
            value = registration.on_error(request, error, version)
        return build_response(api_key, version, value) if isinstance(value, Mapping) else value


def code(entity: Any) -> ErrorCode:
    """Return the error code of a response entity."""
    return ErrorCode(int(entity.error_code.value))


def registered(api_key: int) -> range:
    """Return the versions of an API that are served."""
    return range(SERVED[api_key].min, SERVED[api_key].max + 1)
