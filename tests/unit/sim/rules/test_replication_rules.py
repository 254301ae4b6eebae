"""Violations of the invariants on replication."""

import uuid
from types import SimpleNamespace
from typing import Any, cast

from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.release_rules import NEWEST_RULES
from minikafka.core.metadata.image_parts import MetadataDelta, PartitionImage
from minikafka.core.records.batch import Batch, assign_offset_and_epoch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.replication.leader import IsrRequest
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.partition_model import ClusterModel, Loss, PartitionModel
from minikafka.sim.rules import replication_rules
from minikafka.sim.rules.invariants import REGISTERED, ApplyEvent, Hook, IsrProposalEvent, ProduceEvent, ReplicaEvent

TOPIC_ID = uuid.UUID(int=7)
NAME = TopicPartition("t", 0)
LAG_MAX_MS = 1_000


def batch(base_offset: int, value: bytes = b"v", epoch: int = 0) -> Batch:
    """Return a stamped batch of one record."""
    made = build_batch([DecodedRecord(0, 0, None, value, ())])
    assign_offset_and_epoch(made, base_offset, epoch)
    return made


def wrong(hook: Hook, event: object) -> list[str]:
    """Return the names of the rules of this file that an event breaks."""
    own = replication_rules.__name__
    rules = [(name, rule) for name, rule in REGISTERED[hook] if rule.__module__ == own]
    return sorted({name for name, rule in rules if rule(event) is not None})


class World:
    """Partition t-0 of brokers 1, 2, 3 with three batches each; broker 1 leads in epoch 0."""

    def __init__(self) -> None:
        self.expected = PartitionModel("t-0", internal=False)
        self.expected.leaders[0] = 1
        self.model = ClusterModel()
        self.model.partitions[TOPIC_ID, 0] = self.expected
        self.state = PartitionImage(1, 0, 0, (1, 2, 3), (1, 2, 3))
        for broker in (1, 2, 3):
            self.log(broker, batch(0), batch(1), batch(2))
        self.leader: Any = SimpleNamespace(
            broker_id=1,
            rules=NEWEST_RULES,
            replicas=(1, 2, 3),
            isr=(1, 2, 3),
            pending_isr=None,
            leader_epoch=0,
            partition_epoch=0,
            leader_epoch_start_offset=0,
            lag_max_ms=LAG_MAX_MS,
            log=self.expected.chains[1].log,
            progress={
                broker: SimpleNamespace(log_end_offset=3, last_caught_up_ms=0, broker_epoch=10 + broker)
                for broker in (2, 3)
            },
        )
        self.follower: Any = SimpleNamespace(leader_id=1, leader_epoch=0)
        self.partition: Any = SimpleNamespace(
            topic_partition=NAME, topic_id=TOPIC_ID, leader=self.leader, follower=None, internal=False
        )
        brokers = {
            broker: SimpleNamespace(broker_epoch=10 + broker, fenced=False, in_controlled_shutdown=False)
            for broker in (1, 2, 3)
        }
        self.image: Any = SimpleNamespace(
            topics={"t": SimpleNamespace(topic_id=TOPIC_ID, partitions=[self.state])},
            topic_names={TOPIC_ID: "t"},
            brokers=brokers,
            partition=lambda name: self.state,
        )
        self.model.image = self.image
        replicas = SimpleNamespace(partition=lambda name: self.partition)
        living: Any = SimpleNamespace(image=self.image, replicas=replicas)
        self.model.brokers[1] = living

    def record(self, state: PartitionImage) -> None:
        """Have the controller record something else."""
        self.state = state
        self.image.topics["t"].partitions[0] = state

    def log(self, broker: int, *batches: Batch) -> BatchHashChain:
        """Give a broker a log with these batches."""
        log = SimpleNamespace(
            topic_id=TOPIC_ID,
            partition=NAME,
            log_start_offset=0,
            high_watermark=0,
            log_end_offset=len(batches),
            config=SimpleNamespace(min_insync_replicas=2),
        )
        chain = self.expected.chains[broker] = BatchHashChain(cast("Any", log))
        for each in batches:
            chain.append(each)
        return chain

    def moved(self, watermark: int = 3) -> list[str]:
        """Return what a move of the leader's watermark from 0 breaks."""
        chain = self.expected.chains[1]
        chain.log.high_watermark = watermark
        replica = ReplicaEvent(1, chain.log, self.expected, chain, 0, (), 0, (), self.partition, self.model)
        return wrong("watermark", replica)

    def applied(self) -> list[str]:
        """Return what is broken when the newest record is applied."""
        delta = MetadataDelta(partitions_changed=(NAME,))
        return wrong("applied", ApplyEvent(2, self.image, delta, self.model, newest=True))

    def considered(self, *isr: int, now_ms: int = 0) -> list[str]:
        """Return what is broken when the leader asks for an ISR; for none if it is empty."""
        epochs = tuple(10 + broker for broker in isr)
        wish = IsrRequest(isr, epochs, 0, 0) if isr else None
        event = IsrProposalEvent(1, self.expected, self.leader, wish, now_ms, self.model)
        return wrong("isr", event)


def test_identical_in_sync_replicas_violate_no_invariant() -> None:
    world = World()
    assert world.moved() == []
    assert world.applied() == []
    assert world.considered() == []


def test_commit_of_records_missing_in_the_isr_is_reported_as_violations_r4_and_r6() -> None:
    world = World()
    world.log(3, batch(0), batch(1))
    assert world.moved() == ["R4", "R6"]
    world.expected.losses[3] = Loss(3, 2)
    assert world.moved() == []


def test_isr_member_with_a_diverged_record_is_reported_as_violations_r4_and_r6() -> None:
    """A log of the right length is not enough."""
    world = World()
    world.log(3, batch(0), batch(1), batch(2, b"another"))
    assert world.moved() == ["R4", "R6"]


def test_electable_replica_without_all_committed_records_is_reported_as_violation_r4() -> None:
    world = World()
    world.expected.committed = list(world.expected.chains[1].entries)
    world.log(3, batch(0))
    assert world.applied() == ["R4"]
    world.record(PartitionImage(3, 1, 1, (1, 2, 3), (3,)))
    assert world.applied() == []


def test_electable_replica_missing_from_the_maximal_isr_is_reported_as_violation_r5() -> None:
    """While a change is in flight the larger ISR counts (KIP-497)."""
    world = World()
    world.leader.isr = (1, 2)
    assert "R5" in world.moved()
    assert world.applied() == ["R5"]
    world.leader.pending_isr = (1, 2, 3)
    assert world.applied() == []


def test_watermark_that_moves_under_min_isr_is_reported_as_violation_r6() -> None:
    """The high watermark must stand still while the ISR is too small (KAFKA-15583)."""
    world = World()
    world.record(PartitionImage(1, 0, 0, (1, 2, 3), (1,)))
    world.leader.isr = (1,)
    assert world.moved() == ["R6"]


def test_watermark_advance_based_on_a_stale_broker_epoch_is_reported_as_violation_r6() -> None:
    world = World()
    world.expected.losses[3] = Loss(3, 2)
    world.leader.progress[3].broker_epoch = 5
    assert world.moved() == ["R6"]


def test_treating_a_follower_that_lost_data_as_in_sync_is_reported_as_violations_r6_and_r9() -> None:
    """The running process has fetched, so its leader could know what it lacks."""
    world = World()
    world.log(3, batch(0), batch(1))
    world.expected.losses[3] = Loss(3, 2, 3)
    world.record(PartitionImage(1, 0, 0, (1, 2, 3), (1, 2)))
    world.leader.isr = (1, 2)
    world.leader.pending_isr = (1, 2, 3)
    world.leader.leader_epoch_start_offset = 3
    assert world.moved() == world.considered(1, 2, 3) == []
    lifecycle = SimpleNamespace(broker_epoch=13)
    world.model.brokers[3] = cast("Any", SimpleNamespace(lifecycle=lifecycle))
    assert (world.moved(), world.considered(1, 2, 3)) == (["R6"], ["R9"])


def test_joining_the_isr_below_the_epoch_start_offset_is_reported_as_violation_r9() -> None:
    """The start of the epoch counts where the watermark still lags behind it (KAFKA-7128)."""
    world = World()
    world.record(PartitionImage(1, 0, 0, (1, 2, 3), (1, 2)))
    world.leader.isr = (1, 2)
    world.leader.leader_epoch_start_offset = 3
    assert world.considered(1, 2, 3) == []
    world.log(3, batch(0), batch(1))
    assert world.considered(1, 2, 3) == ["R9"]
    world.record(PartitionImage(3, 1, 0, (1, 2, 3), (1, 2)))
    assert world.considered(1, 2, 3) == [], "who has been deposed asks in vain"
    world.record(PartitionImage(1, 0, 0, (1, 2, 3), (1, 2)))
    world.leader.leader_epoch_start_offset = 2
    assert world.considered(1, 2, 3) == []
    world.image.brokers[3].fenced = True
    assert world.considered(1, 2, 3) == ["R9"]


def test_removing_an_idle_caught_up_follower_from_the_isr_is_reported_as_violation_r10() -> None:
    """A follower at the log end is in sync, however long the log is idle (KAFKA-7152)."""
    world = World()
    assert world.considered(1, 2, now_ms=60_000) == ["R10"]


def test_isr_shrink_before_the_max_lag_time_is_reported_as_violation_r10() -> None:
    world = World()
    world.leader.progress[3].log_end_offset = 2
    assert world.considered(1, 2, now_ms=LAG_MAX_MS) == ["R10"]
    assert world.considered(1, 2, now_ms=LAG_MAX_MS + 1) == []


def test_follower_kept_in_the_isr_beyond_the_max_lag_time_is_reported_as_violation_r10() -> None:
    """A follower that fetches but does not catch up in time must leave the ISR (KIP-16)."""
    world = World()
    world.expected.chains[3].truncate(2)
    world.leader.progress[3].log_end_offset = 2
    assert world.considered(now_ms=0) == []
    assert world.considered(now_ms=LAG_MAX_MS) == []
    assert world.considered(now_ms=LAG_MAX_MS + 1) == ["R10"]
    world.leader.progress[3].broker_epoch += 1
    assert world.considered(now_ms=LAG_MAX_MS + 1) == []


def test_isr_change_without_the_controller_is_reported_as_violation_r10() -> None:
    """A leader that cannot reach the controller keeps its ISR."""
    world = World()
    world.leader.isr = (1, 2)
    assert world.considered() == ["R10"]


def test_acks_all_written_under_min_isr_is_reported_as_violation_r12() -> None:
    """It is refused before it is written; acks=1 is not."""
    world = World()
    world.leader.isr = (1,)
    assert wrong("produced", ProduceEvent(1, world.leader, -1)) == ["R12"]
    assert wrong("produced", ProduceEvent(1, world.leader, 1)) == []


def test_replicated_records_that_the_leader_lacks_are_reported_as_violation_r17() -> None:
    """A follower must discard a fetch response for an earlier epoch or offset."""
    world = World()
    chain = world.log(2, batch(0), batch(1), batch(2, b"late"))
    follower = SimpleNamespace(leader=None, follower=world.follower)
    event = ReplicaEvent(2, chain.log, world.expected, chain, -1, chain.entries[-1:], 2, (), cast("Any", follower))
    assert wrong("appended", event._replace(model=world.model)) == ["R17"]
    world.leader.leader_epoch = 1
    assert wrong("appended", event._replace(model=world.model)) == []
