"""The replicas of one broker: roles as the metadata says, and who may use them."""

from collections.abc import Iterator

import pytest

from minikafka.broker.replicas.record_deletion import delete_records
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.steps import run_to_completion
from minikafka.core.metadata.metadata_records import BrokerFenced, BrokerUnfenced, ConfigChanged
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.produce import ProduceResponse
from minikafka.core.wire.versions import ApiKey
from tests.support.replica_cell import BROKER_EPOCH, Cell, Member

TOPIC, BROKER = 2, 4  # config resource types


@pytest.fixture
def cell() -> Iterator[Cell]:
    """Three brokers and the topic `t`, led by broker 1."""
    made = Cell()
    made.create()
    yield made
    made.close()


def refused(member: Member, *arguments: object, **more: bool) -> ErrorCode:
    """Return the code with which `leading` refuses."""
    with pytest.raises(KafkaError) as error:
        member.replicas.get_leader_partition(*arguments, **more)  # type: ignore[arg-type]
    return error.value.code


def produced(response: ProduceResponse) -> ErrorCode:
    """Return how the one partition fared."""
    return ErrorCode(response.topics[0].partitions[0].error_code)


def test_leader_and_follower_roles_match_the_metadata(cell: Cell) -> None:
    for leader, epoch in ((1, 0), (3, 1)):
        if epoch:
            cell.change(leader=leader, leader_epoch=epoch, isr=(1, 2, 3), partition_epoch=1)
        for node_id, member in cell.members.items():
            partition = member.partition()
            assert (partition.leader is not None) is (node_id == leader)
            assert (partition.follower is not None) is (node_id != leader)
            if partition.follower is not None:
                assert partition.follower.leader_id == leader
                assert partition.follower.leader_epoch == epoch


def test_leaderless_partition_keeps_its_log_and_rejects_requests(cell: Cell) -> None:
    cell[1].produce(b"a")
    cell.loop.run()
    cell.change(leader=-1, leader_epoch=1, isr=(1,), partition_epoch=1)
    for member in cell.members.values():
        partition = member.partition()
        assert (partition.leader, partition.follower) == (None, None)
        assert partition.log.log_end_offset == 1
        assert refused(member, "t", 0) == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_isr_change_updates_the_partitions_leader_state_in_place(cell: Cell) -> None:
    before = cell[1].partition().leader
    cell.change(leader=1, leader_epoch=0, isr=(1, 2), partition_epoch=1)
    after = cell[1].partition().leader
    assert after is before
    assert after is not None
    assert (after.isr, after.partition_epoch) == ((1, 2), 1)


def test_leader_immediately_asks_to_expand_a_new_isr_that_omits_a_caught_up_follower(cell: Cell) -> None:
    """An incremental fetch omits an unchanged offset, so it would not trigger the check."""
    leader = cell[1]
    leader.wishes.clear()
    cell.change(leader=1, leader_epoch=0, isr=(1, 2), partition_epoch=1)
    assert leader.wishes == [leader.partition()]
    cell.change(leader=1, leader_epoch=0, isr=(1, 2, 3), partition_epoch=2)
    assert leader.wishes == [leader.partition()]


def test_new_leader_epoch_starts_at_the_log_end_offset(cell: Cell) -> None:
    cell[1].produce(b"a")
    cell.loop.run()
    cell.change(leader=2, leader_epoch=1, isr=(1, 2, 3), partition_epoch=1)
    log = cell[2].partition().log
    assert log.epochs.entries[-1] == (1, 1)


def test_non_replica_broker_returns_not_leader_or_follower() -> None:
    cell = Cell()
    cell.create(replicas=(1, 2))
    assert cell[3].replicas.partition(("t", 0)) is None
    assert refused(cell[3], "t", 0) == ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (("nowhere", 0), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (("t", 1), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (("t", -1), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    ],
)
def test_lookup_of_a_missing_topic_or_partition_raises_unknown_topic_or_partition(
    cell: Cell, arguments: tuple[str, int], code: ErrorCode
) -> None:
    assert refused(cell[1], *arguments) == code


def test_older_leader_epoch_is_fenced_and_newer_is_unknown(cell: Cell) -> None:
    """An epoch of -1 skips the check (KIP-320)."""
    cell.change(leader=2, leader_epoch=1, isr=(1, 2, 3), partition_epoch=1)
    replicas = cell[2].replicas
    assert replicas.get_leader_partition("t", 0, -1) is replicas.get_leader_partition("t", 0, 1)
    assert refused(cell[2], "t", 0, 0) == ErrorCode.FENCED_LEADER_EPOCH
    assert refused(cell[2], "t", 0, 2) == ErrorCode.UNKNOWN_LEADER_EPOCH
    # The same on a follower, before the question who leads.
    assert refused(cell[1], "t", 0, 0) == ErrorCode.FENCED_LEADER_EPOCH
    assert refused(cell[1], "t", 0, 1) == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_topic_deletion_fails_delayed_produces_and_fetches(cell: Cell) -> None:
    cell.links.cut_links([1], [2, 3])
    produce = cell[1].produce(b"a")
    old_client = cell[2].handle_request(ApiKey.FETCH, 10, long_poll())
    parked = [cell[node_id].handle_request(ApiKey.FETCH, 12, long_poll()) for node_id in (1, 2)]
    assert not produce.done
    assert not any(each.done for each in parked)
    assert old_client.done, "a follower refuses at once who knows only leaders"
    cell.delete()
    assert produced(produce.result()) != ErrorCode.NONE
    for each in parked:
        (told,) = each.result().topics[0].partitions
        assert told.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def long_poll() -> FetchRequest:
    """Return a consumer's long poll at the log end of `t-0`, by name."""
    asked = FetchPartition(0, fetch_offset=0, max_bytes=1_000)
    return FetchRequest(max_wait_ms=60_000, min_bytes=1, topics=[FetchTopic("t", None, [asked])])


def test_leadership_loss_fails_a_delayed_produce(cell: Cell) -> None:
    cell.links.cut_links([1], [2, 3])
    produce = cell[1].produce(b"a")
    cell.change(leader=2, leader_epoch=1, isr=(1, 2, 3), partition_epoch=1)
    assert produced(produce.result()) == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_topic_and_broker_config_changes_are_applied_to_existing_partition_logs(cell: Cell) -> None:
    """A topic's own concerns its logs; a broker's default concerns all of them."""
    cell.create("other", number=1)
    cell.write(ConfigChanged(TOPIC, "t", "max.message.bytes", "777"))
    assert cell[1].partition().log.config.max_message_bytes == 777
    assert cell[1].partition("other").log.config.max_message_bytes != 777
    cell.write(ConfigChanged(BROKER, "", "message.max.bytes", "888"))
    assert cell[1].partition("other").log.config.max_message_bytes == 888
    assert cell[1].partition().log.config.max_message_bytes == 777


def test_fenced_follower_outside_the_isr_does_not_hold_back_the_high_watermark(cell: Cell) -> None:
    """It need not be waited for (KIP-841). As in Kafka, the leader notices that at the next write."""
    cell.links.cut_links([3], [1, 2])
    answer = cell[1].produce(b"a")
    cell.loop.run()
    assert not answer.done
    cell.change(leader=1, leader_epoch=0, isr=(1, 2), partition_epoch=1)
    assert not answer.done, "it was caught up a moment ago, and may come back"
    cell.write(BrokerFenced(3, BROKER_EPOCH + 3))
    assert not answer.done
    cell[1].produce(b"b")
    assert produced(answer.result()) == ErrorCode.NONE


def test_unfencing_a_follower_triggers_isr_expansion(cell: Cell) -> None:
    """An idle follower sends no new fetch offset that could trigger it."""
    cell.write(BrokerFenced(3, BROKER_EPOCH + 3))
    cell.change(leader=1, leader_epoch=0, isr=(1, 2), partition_epoch=1)
    leader = cell[1].partition().leader
    assert leader is not None
    now_ms = cell.loop.clock.monotonic_ms()
    assert leader.isr_change_to_request(now_ms) is None, "the controller would refuse it"
    cell[1].wishes.clear()
    cell.write(BrokerUnfenced(3, BROKER_EPOCH + 3))
    assert cell[1].wishes == [cell[1].partition()]
    wanted = leader.isr_change_to_request(now_ms)
    assert wanted is not None
    assert wanted.isr == (1, 2, 3)


def test_periodic_isr_check_covers_only_leader_partitions(cell: Cell) -> None:
    cell[1].wishes.clear()
    cell[2].wishes.clear()
    run_to_completion(cell[1].replicas.shrink_lagging_isrs())
    run_to_completion(cell[2].replicas.shrink_lagging_isrs())
    assert (cell[1].wishes, cell[2].wishes) == ([cell[1].partition()], [])


def test_delete_records_waits_for_live_followers(cell: Cell) -> None:
    cell[1].produce(b"a", b"b", b"c")
    cell.loop.run()
    cell.links.cut_links([1], [2])
    deadline_ms = cell.loop.clock.monotonic_ms() + 60_000
    topic_partition = cell[1].partition().topic_partition
    answer = delete_records(cell[1].replicas, topic_partition, 2, deadline_ms)
    cell.loop.advance(2_000)
    assert not answer.done
    assert cell[3].partition().log.log_start_offset == 2
    cell.links.clear_link_faults()
    cell.loop.advance(2_000)
    assert answer.result() == 2
    assert cell[2].partition().log.log_start_offset == 2


def test_delete_records_times_out_if_followers_are_unreachable(cell: Cell) -> None:
    """REQUEST_TIMED_OUT, though the records are gone on the leader."""
    cell[1].produce(b"a")
    cell.loop.run()
    cell.links.cut_links([1], [2, 3])
    deadline_ms = cell.loop.clock.monotonic_ms() + 100
    answer = delete_records(cell[1].replicas, cell[1].partition().topic_partition, -1, deadline_ms)
    cell.loop.advance(100)
    with pytest.raises(KafkaError, match="REQUEST_TIMED_OUT"):
        answer.result()
    assert cell[1].partition().log.log_start_offset == 1


def test_delayed_produce_gets_unknown_topic_when_the_topic_is_deleted(cell: Cell) -> None:
    answer = cell[1].produce(b"a")
    assert not answer.done
    cell.delete(run=False)
    cell.apply(1)
    assert produced(answer.result()) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def test_delayed_produce_gets_not_leader_after_a_leader_change(cell: Cell) -> None:
    """The new leader may not have its batch."""
    answer = cell[1].produce(b"a")
    cell.change(leader=2, leader_epoch=1, isr=(1, 2, 3), partition_epoch=1, run=False)
    cell.apply(1)
    assert produced(answer.result()) == ErrorCode.NOT_LEADER_OR_FOLLOWER
