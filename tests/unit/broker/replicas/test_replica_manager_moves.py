"""The replicas of a broker during partition reassignments."""

from collections.abc import Iterator

import pytest

from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.metadata_records import PartitionChanged
from tests.support.replica_cell import Cell, topic_id


@pytest.fixture
def cell() -> Iterator[Cell]:
    """Four brokers and the topic `t` on the first three, led by broker 1."""
    made = Cell(4)
    made.create()
    yield made
    made.close()


def moved(
    leader: int, leader_epoch: int, partition_epoch: int, isr: tuple[int, ...], replicas: tuple[int, ...]
) -> PartitionChanged:
    """Return the record that gives `t` these replicas."""
    return PartitionChanged(topic_id(0), 0, isr, leader, leader_epoch, partition_epoch, replicas=replicas)


def test_added_replica_catches_up_without_a_leader_epoch_bump(cell: Cell) -> None:
    cell[1].produce(b"a")
    cell.loop.run()
    leader = cell[1].partition().leader
    cell[1].wishes.clear()
    cell.write(moved(1, 0, 1, (1, 2, 3), (1, 2, 3, 4)))
    cell.loop.run()
    assert cell[1].partition().leader is leader
    assert cell[4].partition().log.log_end_offset == 1
    assert cell[1].wishes
    wanted = leader.isr_change_to_request(cell.loop.clock.monotonic_ms()) if leader else None
    assert wanted is not None
    assert wanted.isr == (1, 2, 3, 4)


def test_removed_replica_deletes_its_log(cell: Cell) -> None:
    cell[1].produce(b"a")
    cell.loop.run()
    cell.write(moved(1, 1, 1, (1, 2), (1, 2)))
    assert cell[3].replicas.partition(("t", 0)) is None
    assert cell[3].storage.list("t-0/") == []
    assert cell[1].partition().log.high_watermark == 1
    produced = cell[3].produce(b"b", acks=1).result()
    code = produced.topics[0].partitions[0].error_code
    assert code == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_leader_resets_the_progress_of_a_replica_removed_and_added_in_one_delta(cell: Cell) -> None:
    cell[1].produce(b"a")
    cell.loop.run()
    cell.write(moved(1, 1, 1, (1, 2), (1, 2)), moved(1, 1, 2, (1, 2), (1, 2, 3)), run=False)
    cell.apply(1)
    leader = cell[1].partition().leader
    assert leader is not None
    assert leader.progress[3].log_end_offset == -1
    assert leader.isr_change_to_request(cell.loop.clock.monotonic_ms()) is None


def test_delayed_produce_survives_an_epoch_bump_of_the_same_leader(cell: Cell) -> None:
    answer = cell[1].produce(b"a")
    cell.write(moved(1, 1, 1, (1, 2), (1, 2)), run=False)
    cell.apply(1)
    assert not answer.done
    cell.apply()
    cell.loop.run()
    assert answer.result().topics[0].partitions[0].error_code == ErrorCode.NONE


def test_delayed_produce_gets_not_leader_when_the_partition_is_reassigned(cell: Cell) -> None:
    answer = cell[1].produce(b"a")
    cell.write(moved(2, 1, 1, (2, 3), (2, 3)), run=False)
    cell.apply(1)
    code = answer.result().topics[0].partitions[0].error_code
    assert code == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_log_reassigned_while_the_broker_was_down_is_deleted_on_restart(cell: Cell) -> None:
    """See KAFKA-14616."""
    cell[1].produce(b"a")
    cell.loop.run()
    down = cell[3]
    cell.write(moved(1, 1, 1, (1, 2), (1, 2)), run=False)
    cell.apply(1, 2)
    assert down.storage.list("t-0/")
    again = ReplicaManager(
        3,
        down.config,
        down.storage,
        down.clock,
        down.purgatory,
        on_role=lambda partition: None,
        on_isr_wanted=lambda partition: None,
    )
    image = cell[1].image
    again.apply_metadata_delta(image, image.delta_from_empty())
    assert down.storage.list("t-0/") == []
