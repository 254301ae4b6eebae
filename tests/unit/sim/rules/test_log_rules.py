"""Violations of the invariants on logs."""

from types import SimpleNamespace
from typing import Any, cast

import pytest

from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.records.batch import Batch, assign_offset_and_epoch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.partition_model import LAST_KNOWN_LEADER, ClusterModel, Loss, PartitionModel
from minikafka.sim.rules import log_rules
from minikafka.sim.rules.invariants import REGISTERED, Hook, OpenEvent, ReplicaEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


def batch(base_offset: int, epoch: int = 0, value: bytes = b"v") -> Batch:
    """Return a stamped batch of one record."""
    made = build_batch([DecodedRecord(0, 0, None, value, ())])
    assign_offset_and_epoch(made, base_offset, epoch)
    return made


def wrong(hook: Hook, replica: ReplicaEvent) -> list[str]:
    """Return the names of the rules that an event breaks."""
    rules = [each for each in REGISTERED[hook] if each[1].__module__ == log_rules.__name__]
    return [name for name, rule in rules if rule(replica) is not None]


def broken(name: str, hook: Hook, event: object) -> bool:
    """Say whether an event breaks the rule of that name."""
    rules = [rule for registered, rule in REGISTERED[hook] if registered == name]
    return any(rule(event) is not None for rule in rules)


class World:
    """One partition, and the logs of its replicas."""

    def __init__(self) -> None:
        self.expected = PartitionModel("t-0", internal=False)

    def log(self, broker: int, *batches: Batch) -> BatchHashChain:
        """Give a broker a log with these batches, known to all."""
        log = SimpleNamespace(
            log_start_offset=0,
            high_watermark=0,
            log_end_offset=len(batches),
            compaction_gaps_below=0,
            last_epoch=0,
            partition="t-0",
            topic_id="id",
            segments=[SimpleNamespace(batches=batches, all_batches=lambda: iter(batches))],
            epochs=EpochCache([(0, 0)] if batches else ()),
        )
        chain = self.expected.chains[broker] = BatchHashChain(cast("Any", log))
        for each in batches:
            entry = chain.append(each)
            self.expected.entries.setdefault((entry.base_offset, entry.epoch), entry.prefix_hash)
        return chain

    def event(self, broker: int, *, leads: bool = False, new: int = 0, before: int = 0, **offsets: int) -> ReplicaEvent:
        """Return an event of a broker; the last `new` batches are what it is about."""
        chain = self.expected.chains[broker]
        for name, value in offsets.items():
            setattr(chain.log, name, value)
        entries = chain.entries[len(chain.entries) - new :]
        epoch = 0 if leads else -1
        return ReplicaEvent(broker, chain.log, self.expected, chain, epoch, entries, before)


def test_same_offset_and_epoch_with_another_batch_is_reported_as_violation_r1() -> None:
    """Two replicas may not differ where they name the same entry."""
    world = World()
    world.log(1, batch(0, value=b"one"))
    world.log(2, batch(0, value=b"other"))
    assert wrong("appended", world.event(1, new=1)) == []
    assert wrong("appended", world.event(2, new=1)) == ["R1"]


def test_offset_gap_and_decreasing_epoch_are_reported_as_violation_r14() -> None:
    world = World()
    world.log(1, batch(0), batch(2))
    assert wrong("appended", world.event(1, new=1, before=1, log_end_offset=3)) == ["R14"]
    world.log(2, batch(0, epoch=3), batch(1, epoch=2))
    assert wrong("appended", world.event(2, new=1, before=1)) == ["R14"]


def test_leader_high_watermark_over_a_diverged_record_is_reported_as_violation_r2() -> None:
    world = World()
    right = world.log(1, batch(0, value=b"committed"))
    world.expected.committed = list(right.entries)
    world.log(2, batch(0, epoch=1, value=b"another"))
    moved = world.event(2, leads=True, high_watermark=1)
    assert wrong("watermark", moved) == ["R2"]
    assert wrong("watermark", world.event(1, leads=True, high_watermark=1)) == []


def test_leader_without_a_committed_record_is_reported_as_violation_r3() -> None:
    """A replica that lacks a committed record must not become leader."""
    world = World()
    full = world.log(1, batch(0), batch(1))
    world.expected.committed = list(full.entries)
    world.log(2, batch(0))
    assert wrong("led", world.event(1, leads=True)) == []
    assert wrong("led", world.event(2, leads=True)) == ["R3"]


def test_stale_leader_may_lack_records_committed_by_its_successor() -> None:
    world = World()
    full = world.log(1, batch(0), batch(1, epoch=2))
    world.expected.committed = list(full.entries)
    world.expected.begun[2] = 1
    world.log(2, batch(0))
    assert wrong("led", world.event(2)._replace(epoch=1)) == []
    assert wrong("led", world.event(2)._replace(epoch=3)) == ["R3"]
    world.expected.begun[2] = 2
    assert wrong("led", world.event(2)._replace(epoch=1)) == ["R3"]


def lost(reason: str | None, min_isr: int = 1, *failed: int) -> tuple[World, ReplicaEvent]:
    """Return broker 2, elected in epoch 7 without the last of two committed records.

    Args:
        reason: why it was elected from outside ISR and ELR; None for a clean election.
        min_isr: with how many in-sync replicas the record was committed.
        failed: who has shut down uncleanly since; 3 never had it.
    """
    world = World()
    full = world.log(1, batch(0), batch(1))
    world.log(2, batch(0))
    expected = world.expected
    expected.record_min_isr(0, min_isr)
    expected.committed = list(full.entries)
    expected.losses[2] = Loss(2, 1)
    expected.unclean = {member: 1 if member == 3 else 2 for member in failed}
    if reason is not None:
        expected.unclean_elections[7] = reason
    return world, world.event(2, leads=True)._replace(epoch=7, isr=(2,))


@pytest.mark.parametrize(
    ("reason", "min_isr", "failed", "permitted"),
    [
        (None, 1, (2,), False),  # who is elected cleanly has everything (KIP-966)
        (None, 2, (1, 2), False),
        (LAST_KNOWN_LEADER, 1, (2,), True),
        (LAST_KNOWN_LEADER, 2, (2,), False),  # one failure is what 2 outlive
        (LAST_KNOWN_LEADER, 2, (1, 2), True),
        (LAST_KNOWN_LEADER, 2, (2, 3), False),  # 3 never had it
        (LAST_KNOWN_LEADER, 3, (1, 2), False),
        ("its topic", 2, (), True),
    ],
)
def test_electing_the_last_known_leader_may_lose_data_only_if_min_isr_replicas_failed(
    reason: str | None, min_isr: int, failed: tuple[int, ...], permitted: bool
) -> None:
    """A permitted loss cuts the committed log back to the leader's, and is counted."""
    world, event = lost(reason, min_isr, *failed)
    assert wrong("led", event) == ([] if permitted else ["R3"])
    assert (world.expected.surviving_committed_end, world.expected.permitted_losses) == (
        (1, 1) if permitted else (2, 0)
    )


@pytest.mark.parametrize(("reason", "permitted"), [(None, False), ("its topic", True)])
def test_losing_the_first_segment_is_tolerated_only_after_an_unclean_election(
    reason: str | None, permitted: bool
) -> None:
    """The leader has the last committed record, but its log starts after the first one."""
    world, event = lost(reason)
    first, last = world.expected.committed
    event.chain.reset_to_offset(1, first.prefix_hash)
    event.chain.extend([last])
    world.expected.losses[2] = Loss(2, 0, 2)
    assert wrong("led", event) == []
    assert [world.expected.may_have_lost_record_at(offset) for offset in (0, 1)] == [permitted, False]


def test_fewer_broker_failures_may_lose_data_once_the_replication_factor_is_reduced() -> None:
    """A partition that was moved to fewer brokers outlives fewer failures from then on."""
    world, event = lost(LAST_KNOWN_LEADER, 3, 1, 2)
    assert wrong("led", event) == ["R3"]
    world.expected.cap_min_isr(2)
    assert wrong("led", event) == []


def test_unclean_election_may_lose_data_only_if_the_new_leader_is_alone_in_the_isr() -> None:
    """After an unclean election, the leader is the only member of the ISR."""
    _, event = lost("its topic")
    assert wrong("led", event._replace(isr=(2, 3))) == ["R3"]


def test_losing_committed_metadata_records_is_always_a_violation() -> None:
    """Its records are flushed before they are committed."""
    world = World()
    world.expected.internal = True
    full = world.log(1, batch(0), batch(1))
    world.expected.committed = list(full.entries)
    world.log(2, batch(0))
    world.expected.losses[2] = Loss(2, 1)
    world.expected.unclean_elections[-1] = "its topic"
    assert wrong("led", world.event(2, leads=True)._replace(isr=(2,))) == ["R3"]


def test_misordered_log_start_high_watermark_and_end_are_reported_as_violation_r7() -> None:
    world = World()
    world.log(1, batch(0))
    assert broken("R7", "truncated", world.event(1, high_watermark=2))
    assert broken("R7", "truncated", world.event(1, high_watermark=0, log_start_offset=1))


def test_decreasing_high_watermark_within_a_leader_epoch_is_reported_as_violation_r7() -> None:
    world = World()
    world.log(1, batch(0), batch(1))
    assert wrong("watermark", world.event(1, leads=True, high_watermark=2)) == []
    assert wrong("watermark", world.event(1, leads=True, high_watermark=1)) == ["R7"]


def test_truncating_committed_records_is_reported_as_violation_r13() -> None:
    world = World()
    chain = world.log(1, batch(0), batch(1))
    world.expected.committed = list(chain.entries)
    event = world.event(1, new=1, log_end_offset=1)
    assert broken("R13", "truncated", event)
    world.expected.losses[1] = Loss(1, 1)
    assert not broken("R13", "truncated", event)


def test_stale_quorum_node_may_truncate_records_committed_in_a_later_epoch() -> None:
    """It was not part of their majority. It must keep the records committed before."""
    world = World()
    world.expected.internal = True
    chain = world.log(4, batch(0), batch(1), batch(2))
    world.expected.committed = list(chain.entries)
    world.expected.begun[4] = 1
    node = SimpleNamespace(quorum=SimpleNamespace(machine=SimpleNamespace(epoch=3)))
    known = ClusterModel()
    known.brokers[4] = cast("Any", node)
    for end, expected in ((1, False), (0, True)):
        event = world.event(4, new=3 - end, log_end_offset=end)._replace(model=known)
        assert broken("R13", "truncated", event) is expected


def test_model_cuts_its_committed_records_back_to_an_uncleanly_elected_leaders_log() -> None:
    world = World()
    full = world.log(1, batch(0), batch(1))
    world.expected.committed = list(full.entries)
    world.log(2, batch(0))
    world.expected.unclean_epoch = 4
    assert wrong("led", world.event(2)._replace(epoch=3)) == ["R3"]
    assert wrong("led", world.event(2)._replace(epoch=4)) == []
    assert world.expected.surviving_committed_end == 1
    assert world.expected.generation == 4
    assert wrong("led", world.event(1)._replace(epoch=5)) == []


def test_follower_high_watermark_over_a_diverged_record_is_reported_as_violation_r2() -> None:
    """A follower must truncate before it adopts the high watermark (KAFKA-14704)."""
    world = World()
    right = world.log(1, batch(0, value=b"committed"))
    world.expected.committed = list(right.entries)
    world.log(2, batch(0, epoch=1, value=b"another"))
    partition: Any = SimpleNamespace(leader=None, follower=SimpleNamespace(leader_epoch=1))
    moved = world.event(2, high_watermark=1)._replace(partition=partition)
    assert broken("R2", "watermark", moved)
    assert not broken("R2", "watermark", moved._replace(partition=None))


def test_epoch_cache_entries_contradicting_the_log_are_reported_as_violation_r15() -> None:
    world = World()
    log: Any = world.log(1, batch(0), batch(1, epoch=2)).log
    assert broken("R15", "truncated", world.event(1))
    log.epochs = EpochCache([(0, 0), (2, 1)])
    assert not broken("R15", "truncated", world.event(1))
    log.epochs = EpochCache([(0, 0), (2, 1), (5, 2)])
    assert broken("R15", "truncated", world.event(1))
    assert not broken("R15", "led", world.event(1, leads=True))


def opened(world: World, broker: int, old: BatchHashChain | None = None) -> OpenEvent:
    """Return the event that a broker finds its log."""
    chain = world.expected.chains[broker]
    return OpenEvent(broker, chain.log, world.expected, chain, old)


def test_high_watermark_checkpoint_may_cover_only_committed_records_after_a_restart() -> None:
    world = World()
    old = world.log(1, batch(0), batch(1))
    new = world.log(1, batch(0), batch(1))
    new.log.high_watermark = world.expected.earlier_watermarks[1] = 2
    assert wrong("opened", opened(world, 1, old)) == ["R7"]
    world.expected.committed = list(new.entries)
    assert wrong("opened", opened(world, 1, old)) == []


def test_high_watermark_raised_by_a_restart_is_reported_as_violation_r7() -> None:
    world = World()
    old = world.log(1, batch(0), batch(1))
    new: Any = world.log(1, batch(0), batch(1)).log
    new.high_watermark = 2
    assert wrong("opened", opened(world, 1, old)) == ["R7"]
    old.log.high_watermark = 2
    assert wrong("opened", opened(world, 1, old)) == []


def test_log_files_of_a_deleted_topic_with_the_same_name_are_reported_as_violation_c11() -> None:
    world = World()
    world.log(1, batch(0))
    assert wrong("opened", opened(world, 1)) == ["C11"]


def test_corrupt_batch_kept_by_log_recovery_is_reported_as_violation_s2() -> None:
    world = World()
    sound, rotten = batch(0), batch(1)
    old = world.log(1, sound, rotten)
    rotten.view = bytes(rotten.view[:-1]) + bytes([rotten.view[-1] ^ 1])
    assert wrong("opened", opened(world, 1, old)) == ["S2"]


def test_records_lost_on_restart_without_a_disk_fault_is_reported_as_violation_s3() -> None:
    world = World()
    old = world.log(1, batch(0), batch(1))
    new = world.log(1, batch(0))
    assert wrong("opened", opened(world, 1, old)) == ["S3"]
    new.disk_losses = 1
    assert wrong("opened", opened(world, 1, old)) == []


def test_recovery_dropping_intact_batches_is_reported_as_violation_s3() -> None:
    """A torn last batch is no reason to drop the batches before it."""
    world = World()
    old = world.log(1, batch(0), batch(1), batch(2))
    new = world.log(1, batch(0))
    new.disk_losses = 1
    world.expected.kept[1] = 2
    assert wrong("opened", opened(world, 1, old)) == ["S3"]
    world.expected.kept[1] = 1
    assert wrong("opened", opened(world, 1, old)) == []


def test_truncating_more_committed_records_than_were_lost_is_reported_as_violation_r13() -> None:
    world = World()
    chain = world.log(1, batch(0), batch(1), batch(2))
    world.expected.committed = list(chain.entries)
    world.expected.losses[1] = Loss(1, 2)
    assert broken("R13", "truncated", world.event(1, new=2, log_end_offset=1))
    assert not broken("R13", "truncated", world.event(1, new=1, log_end_offset=2))


@pytest.mark.long
def test_replica_reassigned_away_and_back_may_be_empty_without_a_violation() -> None:
    """A broker deletes a replica that was reassigned while the broker was without power."""

    async def scenario(s: Simulation) -> None:
        await s.cluster.create_topic("flushed", replication_factor=3, config={"flush.messages": 1})
        for topic in ("flushed", "lost"):
            await s.cluster.client().produce(topic, 0, [b"x"])
        await s.sleep(2)
        away = max(s.cluster.describe("flushed", 0).replicas)
        others = [broker for broker in (1, 2, 3, 4) if broker != away]
        s.broker(away).crash("power")
        await s.cluster.reassign("flushed", 0, others)
        s.broker(away).restart()
        await s.sleep(20)
        await s.cluster.reassign("flushed", 0, [*others[:2], away])

    result = run(scenario, seed=1, brokers=4, topics={"lost": 1}, replication_factor=4)
    assert result.error is None
