"""The metadata log on a broker: decided, committed, applied, published, in that order."""

import asyncio
import uuid
from typing import Any, cast

import pytest

from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.net.turns import CallbackQueue
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Purgatory, wait_for
from minikafka.broker.quorum.applied_metadata import LARGE_CHANGE, PARTITIONS_AT_ONCE
from minikafka.broker.quorum.quorum_driver import QuorumDriver, open_quorum_machine
from minikafka.broker.quorum.quorum_messages import VOTE_VERSION, build_quorum_response
from minikafka.broker.services import BrokerServices, Channels, MetadataView
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC_ID, ZERO_ID
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.controller_commands import BrokerHeartbeat, RegisterBroker
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_records import ConfigChanged, PartitionCreated, TopicCreated
from minikafka.core.quorum.effects import HighWatermarkAdvanced
from minikafka.core.quorum.voters import static_voters
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchResponse, FetchTopicResponse
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import CLUSTER_ID

VOTERS = (1,)


class Host:
    """A broker around one driver; `published` is each image it was given."""

    def __init__(
        self,
        node_id: int = 1,
        storage: MemoryStorage | None = None,
        voters: tuple[int, ...] = VOTERS,
        request_timeout_ms: int = 40,
    ) -> None:
        loop = asyncio.get_running_loop()
        self.node_id = node_id
        self.cluster_id = CLUSTER_ID
        self.config = BrokerConfig.parse(
            node_id, {"broker.session.timeout.ms": 40, "request.timeout.ms": request_timeout_ms}
        )
        self.clock = LoopClock(loop.time, lambda: 1_000)
        self.purgatory = Purgatory(self.clock, loop)
        self.published: list[MetadataImage] = []
        self.prepared: list[MetadataDelta] = []
        self.takes_roles = True
        self.sent: list[tuple[int, int, int | None, Deferred[Any]]] = []
        self.storage = storage or MemoryStorage()
        seeds = Seeds("host")
        machine = open_quorum_machine(self.config, ZERO_ID, static_voters(voters), self.storage, seeds)
        self.metadata = MetadataView(self.config, machine, self.purgatory)
        services = BrokerServices(
            node_id,
            CLUSTER_ID,
            self.config,
            self.clock,
            seeds,
            CallbackQueue(loop),
            self.purgatory,
            BackgroundWork(loop, "host"),
            self.metadata,
            cast("Channels", self),
        )
        self.driver = QuorumDriver(
            services,
            machine,
            broker_epoch=lambda: -1,
            apply_partition_changes=self._prepare,
            publish=self._publish,
            on_led=lambda partition: None,
            on_snapshot=lambda snapshot, image: None,
        )
        self.driver.start()

    def _prepare(self, image: MetadataImage, delta: MetadataDelta) -> bool:
        self.prepared.append(delta)
        return self.takes_roles

    def _publish(self, image: MetadataImage, delta: object, rest: MetadataDelta) -> None:
        self.published.append(image)
        self.rest = rest
        self.metadata.changed.notify_watchers()

    def on_controller_changed(self) -> None:
        """Ignore the change, because no request goes to a controller."""

    def to_broker(self, target: int, purpose: str, timeout_ms: int | None = None) -> Any:
        """Return something that notes what it is to send, and never answers."""
        host = self

        class Silent:
            def request(self, api_key: int, version: int, request: Any) -> Deferred[Any]:
                answer: Deferred[Any] = Deferred()
                host.sent.append((target, api_key, timeout_ms, answer))
                return answer

        return Silent()

    @property
    def partition(self) -> Partition:
        """The metadata log as it is hosted here."""
        return self.driver.partition

    def close(self) -> None:
        """Stop it."""
        self.driver.close()
        self.purgatory.close()


def writing(value: str) -> Any:
    """Return a decision of one config record, whose answer is its value."""
    record = ConfigChanged(4, "", "log.retention.ms", value)
    return lambda controller, now_ms: Decision((record,), value)


async def test_single_voter_becomes_controller_on_start() -> None:
    host = Host()
    assert host.driver.controller is not None
    assert host.metadata.controller_id == 1
    assert host.partition.leader is not None
    assert host.partition.internal
    host.close()
    assert host.driver.controller is None


async def test_controller_operation_returns_only_after_its_metadata_change_is_published() -> None:
    host = Host()
    assert await host.driver.run_controller_operation(writing("1234")) == "1234"
    assert host.published[-1] is host.metadata.image
    assert host.metadata.image.configs[4, ""]["log.retention.ms"] == "1234"
    assert host.driver.controller is not None
    assert host.driver.controller.image.offset == host.metadata.image.offset
    host.close()


def creating_wide_topic(controller: object, now_ms: int) -> Decision[None]:
    """Return the decision to create a topic with `LARGE_CHANGE` partitions."""
    topic_id = uuid.UUID(int=9)
    partitions = (PartitionCreated(topic_id, n, (1,), (1,), 1, 0, 0) for n in range(LARGE_CHANGE))
    return Decision((TopicCreated("wide", topic_id), *partitions), None)


async def test_large_topic_creation_is_applied_in_chunks_so_other_controller_operations_can_run() -> None:
    """Its image comes with the last part; heartbeats are answered between the parts."""
    host = Host(request_timeout_ms=60_000)
    creation = asyncio.ensure_future(host.driver.run_controller_operation(creating_wide_topic))
    await asyncio.sleep(0)
    assert host.prepared
    await host.driver.run_controller_operation(lambda controller, now_ms: Decision((), None))
    assert "wide" not in host.metadata.image.topics
    await creation
    changed = [delta.partitions_changed for delta in (*host.prepared, host.rest)]
    assert max(map(len, changed)) == PARTITIONS_AT_ONCE
    assert [place.partition for part in changed for place in part] == [*range(LARGE_CHANGE)]
    assert len(host.metadata.image.topics["wide"].partitions) == LARGE_CHANGE
    host.close()


async def test_unregistered_broker_applies_all_metadata_records_of_a_large_topic_at_once() -> None:
    """It gets all roles together, when the image has its registration."""
    host = Host(request_timeout_ms=60_000)
    host.takes_roles = False
    await host.driver.run_controller_operation(creating_wide_topic)
    assert len(host.rest.partitions_changed) == LARGE_CHANGE
    host.close()


async def test_controller_operation_without_records_publishes_no_metadata() -> None:
    """A heartbeat that changes nothing costs no image."""
    host = Host()
    before = len(host.published)
    assert await host.driver.run_controller_operation(lambda controller, now_ms: Decision((), 7)) == 7
    assert len(host.published) == before
    host.close()


async def test_rejected_controller_operation_writes_no_records() -> None:
    host = Host()
    end = host.partition.log.log_end_offset

    def refuse(controller: object, now_ms: int) -> Decision[None]:
        raise KafkaError(ErrorCode.INVALID_REQUEST)

    with pytest.raises(KafkaError, match="INVALID_REQUEST"):
        await host.driver.run_controller_operation(refuse)
    assert host.partition.log.log_end_offset == end
    host.close()


@pytest.mark.realtime
async def test_uncommitted_controller_operation_times_out() -> None:
    """It may still be carried out; the answer is REQUEST_TIMED_OUT and not success."""
    host = Host()
    host.driver._applied.apply_committed = lambda: None  # type: ignore[method-assign]
    with pytest.raises(KafkaError) as late:
        await host.driver.run_controller_operation(writing("1"))
    assert late.value.code == ErrorCode.REQUEST_TIMED_OUT
    host.close()


def fetched(**fields: Any) -> FetchResponse:
    """Return the answer to a fetch of the metadata log."""
    told = FetchPartitionResponse(0, **fields)
    return FetchResponse(topics=[FetchTopicResponse(None, CLUSTER_METADATA_TOPIC_ID, [told])])


async def test_observer_discovers_the_leader_by_fetch_and_rejects_controller_operations() -> None:
    host = Host(node_id=2)
    ((target, api_key, _, answer),) = host.sent
    assert (target, api_key) == (1, ApiKey.FETCH)
    assert (host.metadata.controller_id, host.driver.controller) == (None, None)
    with pytest.raises(KafkaError) as refused:
        await host.driver.run_controller_operation(writing("1"))
    assert refused.value.code == ErrorCode.NOT_CONTROLLER
    answer.set_result(fetched(error_code=ErrorCode.FENCED_LEADER_EPOCH, current_leader=(1, 4)))
    assert host.metadata.controller_id == 1
    assert [sent[:2] for sent in host.sent[1:]] == [(1, ApiKey.FETCH)]
    host.close()


async def test_metadata_fetch_times_out_after_the_quorum_request_timeout_plus_max_wait() -> None:
    """`replica.socket.timeout.ms` does not apply."""
    host = Host(node_id=2)
    assert host.sent[0][2] == 500 + 2_000
    host.close()


async def test_metadata_fetch_response_from_before_a_leader_change_is_ignored() -> None:
    voter, host = Host(), Host(node_id=2)
    await voter.driver.run_controller_operation(writing("1"))
    late = host.sent[0][3]
    host.driver.on_leader_announced(1, 4)
    late.set_result(fetched(high_watermark=9, batches=list(voter.partition.log.batches())))
    assert host.partition.log.log_end_offset == 0
    voter.close()
    host.close()


async def test_deposed_controller_fails_pending_operations_with_not_controller() -> None:
    """The next controller may still commit them."""
    host = Host(voters=(1, 2, 3))
    for epoch in (0, 1):
        asked = [sent for sent in host.sent if sent[:2] == (2, ApiKey.VOTE)]
        asked[-1][3].set_result(vote_granted(epoch))
    assert host.driver.controller is not None
    waiting = asyncio.ensure_future(host.driver.run_controller_operation(writing("1")))
    await asyncio.sleep(0)
    host.driver.on_leader_announced(3, 9)
    with pytest.raises(KafkaError) as refused:
        await waiting
    assert refused.value.code == ErrorCode.NOT_CONTROLLER
    host.close()


def vote_granted(epoch: int) -> Any:
    """Return the response of a voter that grants."""
    shape = build_quorum_response(epoch, vote_granted=True)
    return build_response(ApiKey.VOTE, VOTE_VERSION, shape)


async def test_observer_applies_only_committed_metadata() -> None:
    voter, observer = Host(), Host(node_id=2)
    await voter.driver.run_controller_operation(writing("1"))
    committed = voter.partition.log.log_end_offset
    await voter.driver.run_controller_operation(writing("2"))
    observer.partition.log.append_as_follower(list(voter.partition.log.batches()))
    observer.partition.log.advance_high_watermark(committed)
    observer.driver.execute_effects([HighWatermarkAdvanced(committed)])
    assert observer.metadata.image.configs[4, ""]["log.retention.ms"] == "1"
    assert observer.metadata.image.offset == committed
    observer.driver.execute_effects([HighWatermarkAdvanced(committed)])
    assert len(observer.published) == 1, "nothing new was committed"
    voter.close()
    observer.close()


async def test_restarted_controller_replays_the_metadata_log_in_a_new_epoch() -> None:
    host = Host()
    await host.driver.run_controller_operation(writing("1234"))
    epoch = host.partition.log.last_epoch
    host.close()
    again = Host(storage=host.storage)
    assert again.metadata.image.configs[4, ""]["log.retention.ms"] == "1234"
    assert again.partition.log.last_epoch == epoch + 1
    again.close()


@pytest.mark.realtime
async def test_broker_without_heartbeats_is_fenced_at_its_session_timeout() -> None:
    host = Host()
    command = RegisterBroker(5, uuid.UUID(int=5), "host5", 9_005)
    epoch = (
        await host.driver.run_controller_operation(lambda each, now_ms: each.register_broker(command, now_ms))
    ).broker_epoch
    beat = BrokerHeartbeat(5, epoch, epoch)
    await host.driver.run_controller_operation(lambda each, now_ms: each.heartbeat(beat, now_ms))
    assert not host.metadata.image.brokers[5].fenced
    fenced = host.purgatory.wait_until(
        lambda: host.metadata.image.brokers[5].fenced, [host.metadata.changed], host.clock.monotonic_ms() + 5_000
    )
    assert await wait_for(fenced)
    host.close()
