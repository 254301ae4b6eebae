"""The metadata log's leader: the quorum commits, ISR and min.insync.replicas mean nothing."""

from minikafka.broker.quorum.metadata_leader import MetadataLeader
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.quorum.machine import QuorumMachine
from tests.support.builders import open_log, quorum_machine
from tests.support.manual_clock import ManualClock

OBSERVER = (9, ZERO_ID)
LONG_AFTER_MS = 1_000_000
PROGRESS: list[int] = []


def leading(**config: object) -> tuple[MetadataLeader, QuorumMachine, PartitionLog]:
    """Return the leader of a quorum of broker 1 alone, its machine and its log."""
    storage = MemoryStorage()
    log = open_log(storage, **config)
    machine = quorum_machine(storage=storage, log=log)
    machine.start(0)
    leader = MetadataLeader(log, 1, machine, ManualClock(), lambda: PROGRESS.append(1))
    return leader, machine, log


def test_metadata_partition_has_the_quorum_epoch_as_leader_epoch_and_only_its_leader_in_the_isr() -> None:
    leader, machine, _ = leading()
    assert (leader.leader_epoch, leader.isr) == (machine.epoch, (1,))


def test_observer_fetch_does_not_move_the_high_watermark() -> None:
    leader, machine, log = leading()
    machine.append([b"a"], 0, 0)
    before = log.high_watermark
    assert leader.on_fetch(OBSERVER, 0, -1) is False
    assert leader.on_fetch(OBSERVER, log.log_end_offset, -1) is False
    assert log.high_watermark == before == log.log_end_offset


def test_metadata_partition_leader_leaves_advancing_the_high_watermark_to_the_raft_quorum() -> None:
    """Only the quorum commits records of the metadata log."""
    leader, machine, log = leading()
    committed = log.high_watermark
    batch_end = log.log_end_offset
    machine.append([b"a"], 0, 0)
    log.high_watermark = committed
    assert log.log_end_offset > batch_end
    assert leader.maybe_advance_high_watermark(LONG_AFTER_MS) is False
    assert log.high_watermark == committed


def test_fetch_that_advances_the_high_watermark_notifies_the_quorum_driver() -> None:
    PROGRESS.clear()
    leader, machine, log = leading()
    machine.append([b"a"], 0, 0)
    end = log.log_end_offset
    log.high_watermark = 0
    assert leader.on_fetch(OBSERVER, 0, -1) is True
    assert log.high_watermark == end
    assert PROGRESS == [1]


def test_metadata_leader_never_proposes_an_isr_change() -> None:
    leader, _, _ = leading(min_insync_replicas=2)
    leader.on_fetch(OBSERVER, 0, -1)
    assert leader.isr_change_to_request(LONG_AFTER_MS) is None
