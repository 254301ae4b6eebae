"""Online upgrade and downgrade between classic groups and consumer groups."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.embedded_protocol import encode_assignment
from minikafka.core.groups.group_commands import GroupProtocol, LeavingMember
from minikafka.core.groups.records.consumer_group_records import GroupEpoch
from minikafka.core.groups.records.group_records import GroupMetadata
from tests.unit.core.groups.consumer.test_classic_members import ClassicReader, mixed, settle, subscription
from tests.unit.core.groups.consumer_desk import ConsumerDesk

CLASSIC = (GroupProtocol("range", subscription("t")),)


def classic_group(desk: ConsumerDesk, *shares: tuple[int, ...]) -> list[ClassicReader]:
    """Form a stable classic group whose members own the given partitions."""
    joined = desk.join_all(*[None for _ in shares], speaks=CLASSIC)
    given = {each.member_id: encode_assignment(1, [("t", share)]) for each, share in zip(joined, shares, strict=True)}
    readers = []
    for each, share in zip(joined, shares, strict=True):
        desk.sync(each, **given)
        reader = ClassicReader(desk, each.member_id)
        reader.joined, reader.has = each, {"t": share}
        readers.append(reader)
    assert desk.state() == "Stable"
    return readers


def test_classic_group_is_upgraded_by_the_first_consumer_group_heartbeat() -> None:
    desk = ConsumerDesk()
    first, second = classic_group(desk, (0, 1), (2, 3))
    newcomer = desk.join_new("n")
    assert (newcomer.epoch, newcomer.has) == (2, {})
    group = desk.consumers()
    assert group.members[first.member_id].classic is not None
    assert desk.coordinator.classic_group("g") is None
    for _ in range(4):
        first.beat()
        second.beat()
        newcomer.beat()
    shares = [each.has.get("t", ()) for each in (first, second, newcomer)]
    assert sorted(number for share in shares for number in share) == [0, 1, 2, 3]
    assert all(shares)


def test_group_upgrade_survives_failover() -> None:
    desk = ConsumerDesk()
    first, _ = classic_group(desk, (0, 1), (2, 3))
    written = len(desk.log)
    desk.join_new("n")
    assert desk.log[written] == GroupMetadata("g", None)
    before = desk.consumers().members
    desk.fail_over()
    assert desk.consumers().members == before
    assert first.beat() == ErrorCode.REBALANCE_IN_PROGRESS


def test_upgrade_fails_pending_joins_with_rebalance_in_progress() -> None:
    desk = ConsumerDesk()
    first, _ = classic_group(desk, (0, 1), (2, 3))
    waiting = desk.join(first.member_id, speaks=(GroupProtocol("range", subscription("u")),))
    assert not waiting.done
    desk.join_new("n")
    assert waiting.result().error == ErrorCode.REBALANCE_IN_PROGRESS


def test_group_that_has_no_generation_yet_is_upgraded() -> None:
    """During the initial delay there is no assignment to keep."""
    desk = ConsumerDesk()
    waiting = desk.join(speaks=CLASSIC)
    newcomer = desk.join_new("n")
    assert waiting.result().error == ErrorCode.REBALANCE_IN_PROGRESS
    assert len(desk.consumers().members) == 2
    assert newcomer.epoch == 1


def test_upgrade_gives_a_doubly_assigned_partition_to_its_first_owner() -> None:
    """A client-side assignor can assign a partition twice, but a consumer group must not."""
    desk = ConsumerDesk()
    first, second = classic_group(desk, (0, 1), (1, 2))
    desk.join_new("n")
    members = desk.consumers().members
    assert [len(n) for n in members[first.member_id].assigned.values()] == [2]
    assert [len(n) for n in members[second.member_id].assigned.values()] == [1]


@pytest.mark.parametrize("reason", ["policy", "protocol", "size", "subscription", "user data"])
def test_group_that_cannot_be_upgraded_stays_classic(reason: str) -> None:
    desk = ConsumerDesk()
    if reason == "policy":
        desk.limits_consumer(upgrades=False)
    if reason == "size":
        desk.limits_consumer(max_size=1)
    speaks = CLASSIC
    if reason == "subscription":
        speaks = (GroupProtocol("range", b"\0"),)
    kind = "connect" if reason == "protocol" else "consumer"
    joined = desk.join_all(None, None, speaks=speaks, protocol_type=kind)
    extra = b"\0\0\0\1x" if reason == "user data" else b"\xff\xff\xff\xff"
    given = encode_assignment(1, [("t", (0,))])[:-4] + extra
    for each in joined:
        desk.sync(each, **{other.member_id: given for other in joined})
    refused = desk.refusal("n", 0, rebalance_timeout_ms=1, topic_names=("t",), owned={})
    assert refused == ErrorCode.GROUP_ID_NOT_FOUND
    assert desk.group().members


def test_group_is_downgraded_when_the_last_consumer_protocol_member_leaves() -> None:
    desk, reader, classic = mixed()
    epoch = desk.consumers().epoch
    reader.leave()
    assert desk.coordinator.consumer_group("g") is None
    assert desk.group().generation_id == epoch
    assert desk.state() == "PreparingRebalance"
    assert classic.joined is not None
    assert desk.heartbeat(classic.joined) == ErrorCode.REBALANCE_IN_PROGRESS
    again = desk.join(classic.member_id, speaks=CLASSIC).result()
    assert (again.error, again.generation_id) == (ErrorCode.NONE, epoch + 1)
    assert again.leader == classic.member_id


def test_group_downgrade_survives_failover() -> None:
    desk, reader, classic = mixed()
    written = len(desk.log)
    reader.leave()
    assert desk.log[-2] == GroupEpoch("g", None)
    assert isinstance(desk.log[-1], GroupMetadata)
    assert len(desk.log) > written
    desk.fail_over()
    assert desk.state() == "Stable"
    assert desk.group().members[classic.member_id].assignment == encode_assignment(1, [("t", (2, 3))])


def test_group_is_downgraded_when_the_last_consumer_protocol_member_expires() -> None:
    desk, _, classic = mixed()
    assert classic.joined is not None
    for _ in range(9):
        desk.advance(5_000)
        desk.heartbeat(classic.joined)
    assert desk.coordinator.consumer_group("g") is None
    assert list(desk.group().members) == [classic.member_id]


def test_group_is_not_downgraded_if_the_policy_forbids_it() -> None:
    """As in Kafka 4.4, the classic member gets a new assignment only when it rejoins."""
    desk, reader, classic = mixed()
    desk.limits_consumer(downgrades=False)
    reader.leave()
    assert classic.beat() == ErrorCode.NONE
    classic.join()
    assert classic.has == {"t": (0, 1, 2, 3)}
    assert desk.consumers().classic_member_count == 1


def test_group_larger_than_group_max_size_is_not_downgraded() -> None:
    desk, reader, classic = mixed()
    other = ClassicReader(desk)
    other.join()
    desk.limits = replace(desk.limits, group_max_size=1)
    desk.fail_over()
    reader.leave()
    assert desk.coordinator.consumer_group("g") is not None
    assert classic.beat() == ErrorCode.REBALANCE_IN_PROGRESS


def test_empty_consumer_group_is_not_downgraded() -> None:
    desk, reader, classic = mixed()
    desk.leave(LeavingMember(classic.member_id))
    reader.leave()
    assert desk.state() == "Empty"
    assert desk.coordinator.consumer_group("g") is not None


def test_static_member_that_comes_back_as_a_classic_one_downgrades_the_group() -> None:
    desk = ConsumerDesk()
    reader = desk.join_new("a", instance_id="i")
    classic = ClassicReader(desk)
    classic.join()
    settle(desk, reader, classic)
    reader.leave(-2)
    again = desk.join(instance_id="i", speaks=CLASSIC).result()
    assert again.error == ErrorCode.NONE
    assert desk.coordinator.consumer_group("g") is None
    assert desk.state() == "Stable"
    group = desk.group()
    assert group.members[again.member_id].assignment == encode_assignment(1, [("t", (0, 1))])
    assert group.generation_id == again.generation_id


def test_empty_consumer_group_becomes_classic_with_its_first_member() -> None:
    """An empty group takes the protocol of the first member that joins it."""
    desk = ConsumerDesk()
    desk.join_new("a").leave()
    assert desk.join("old", speaks=CLASSIC).result().error == ErrorCode.UNKNOWN_MEMBER_ID
    desk.join_all(None, speaks=CLASSIC)
    assert desk.coordinator.consumer_group("g") is None
    assert GroupEpoch("g", None) in desk.log
    desk.fail_over()
    assert desk.coordinator.consumer_group("g") is None
    assert desk.coordinator.classic_group("g") is not None
