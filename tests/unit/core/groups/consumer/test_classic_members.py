"""Classic members in a consumer group: JoinGroup, SyncGroup, Heartbeat and LeaveGroup."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.embedded_protocol import read_assignment
from minikafka.core.groups.group_commands import GroupProtocol, JoinAnswer, LeavingMember, SyncAnswer
from tests.unit.core.groups.consumer_desk import ConsumerDesk, Reader
from tests.unit.core.groups.desk import protocols

SESSION_MS, REBALANCE_MS = 10_000, 60_000


def subscription(*topics: str, owned: dict[str, tuple[int, ...]] | None = None) -> bytes:
    """Return a ConsumerProtocolSubscription of version 1."""
    data = b"\0\1" + len(topics).to_bytes(4)
    data += b"".join(len(name).to_bytes(2) + name.encode() for name in topics)
    data += b"\xff\xff\xff\xff" + len(owned or {}).to_bytes(4)
    for name, numbers in (owned or {}).items():
        data += len(name).to_bytes(2) + name.encode() + len(numbers).to_bytes(4)
        data += b"".join(number.to_bytes(4) for number in numbers)
    return data


class ClassicReader:
    """A consumer of the classic protocol that gives up what it is not assigned (KIP-429)."""

    def __init__(self, desk: ConsumerDesk, member_id: str = "", **options: Any) -> None:
        self.desk = desk
        self.member_id = member_id
        self.options = options
        self.joined: JoinAnswer | None = None
        self.has: dict[str, tuple[int, ...]] = {}

    def join(self, *topics: str) -> JoinAnswer:
        """Join, and sync if that went well."""
        wanted = subscription(*(topics or ("t",)), owned=self.has)
        speaks = (GroupProtocol("range", wanted),)
        self.joined = self.desk.join(self.member_id, speaks=speaks, **self.options).result()
        if self.joined.error is ErrorCode.NONE:
            self.member_id = self.joined.member_id
            self.sync()
        return self.joined

    def sync(self) -> SyncAnswer:
        """Ask for the assignment."""
        assert self.joined is not None
        answer = self.desk.sync(self.joined, instance_id=self.options.get("instance_id"), nobody=b"").result()
        if answer.error is ErrorCode.NONE:
            given = read_assignment(answer.assignment)
            assert given is not None
            self.has = dict(given.partitions)
        return answer

    def beat(self) -> ErrorCode:
        """Send a heartbeat, and rejoin if the group is rebalancing."""
        assert self.joined is not None
        code = self.desk.heartbeat(self.joined, instance_id=self.options.get("instance_id"))
        if code == ErrorCode.REBALANCE_IN_PROGRESS:
            self.join()
        return code


def mixed() -> tuple[ConsumerDesk, Reader, ClassicReader]:
    """Return a stable group with one member of each protocol."""
    desk = ConsumerDesk()
    reader = desk.join_new("a")
    classic = ClassicReader(desk)
    classic.join()
    settle(desk, reader, classic)
    return desk, reader, classic


def settle(desk: ConsumerDesk, reader: Reader, classic: ClassicReader) -> None:
    """Let both go on until nothing changes any more."""
    for _ in range(8):
        reader.beat()
        classic.beat()
    assert desk.state() == "Stable"


def test_classic_member_joins_at_once_but_gets_partitions_only_after_their_owner_revokes() -> None:
    desk = ConsumerDesk()
    reader = desk.join_new("a")
    classic = ClassicReader(desk)
    answer = classic.join()
    assert (answer.error, answer.generation_id) == (ErrorCode.NONE, 3)
    assert (answer.protocol_type, answer.protocol_name) == ("consumer", "range")
    assert classic.has == {}
    assert classic.beat() == ErrorCode.NONE
    reader.beat()
    reader.beat()
    assert classic.beat() == ErrorCode.REBALANCE_IN_PROGRESS
    assert (reader.has, classic.has) == ({"t": (0, 1)}, {"t": (2, 3)})
    assert classic.beat() == ErrorCode.NONE
    assert desk.state() == "Stable"


def test_classic_member_revokes_partitions_by_rejoining() -> None:
    desk, reader, classic = mixed()
    third = desk.join_new("c")
    for _ in range(4):
        classic.beat()
        reader.beat()
        third.beat()
    shares = [each.has.get("t", ()) for each in (reader, classic, third)]
    assert sorted(number for share in shares for number in share) == [0, 1, 2, 3]
    assert all(shares)
    assert desk.state() == "Stable"


def test_dynamic_classic_member_gets_member_id_required() -> None:
    desk = ConsumerDesk()
    desk.join_new("a")
    answer = desk.join("", requires_id=True).result()
    assert answer.error == ErrorCode.MEMBER_ID_REQUIRED
    assert len(answer.member_id) == 22
    assert desk.join(answer.member_id, requires_id=True).result().error == ErrorCode.NONE


@pytest.mark.parametrize(
    ("options", "want"),
    [
        ({"protocol_type": "connect"}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"speaks": ()}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"speaks": protocols("sticky")}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"speaks": (GroupProtocol("range", b"\0"),)}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"instance_id": "i", "member_id": "x"}, ErrorCode.UNKNOWN_MEMBER_ID),
    ],
)
def test_classic_join_with_an_incompatible_protocol_or_unknown_member_id_is_rejected(
    options: dict[str, Any], want: ErrorCode
) -> None:
    """Classic members need a common assignor in case the group is downgraded."""
    desk, _, _ = mixed()
    assert desk.join(**options).result().error == want


def test_full_consumer_group_rejects_a_classic_member() -> None:
    desk = ConsumerDesk()
    desk.limits_consumer(max_size=1)
    desk.join_new("a")
    assert desk.join().result().error == ErrorCode.GROUP_MAX_SIZE_REACHED


def test_classic_heartbeat_and_sync_validate_member_type_and_generation() -> None:
    desk, reader, classic = mixed()
    told = JoinAnswer(ErrorCode.NONE, "a", reader.epoch)
    assert desk.heartbeat(told) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.sync(told, nobody=b"").result().error == ErrorCode.UNKNOWN_MEMBER_ID
    assert classic.joined is not None
    assert desk.heartbeat(classic.joined, generation=9) == ErrorCode.ILLEGAL_GENERATION
    stale = JoinAnswer(ErrorCode.NONE, classic.member_id, 9, "consumer", "range")
    assert desk.sync(stale, nobody=b"").result().error == ErrorCode.ILLEGAL_GENERATION
    odd = JoinAnswer(ErrorCode.NONE, classic.member_id, 3, "consumer", "sticky")
    assert desk.sync(odd, nobody=b"").result().error == ErrorCode.INCONSISTENT_GROUP_PROTOCOL


def test_classic_join_is_rejected_if_migration_is_disabled() -> None:
    desk = ConsumerDesk()
    desk.limits_consumer(upgrades=False, downgrades=False)
    desk.join_new("a")
    assert desk.join().result().error == ErrorCode.INCONSISTENT_GROUP_PROTOCOL


def test_sync_in_an_old_group_epoch_gets_rebalance_in_progress() -> None:
    desk, _, classic = mixed()
    desk.join_new("c")
    assert classic.sync().error == ErrorCode.REBALANCE_IN_PROGRESS


def test_classic_member_expires_after_its_own_session_timeout() -> None:
    desk, reader, _ = mixed()
    desk.advance(SESSION_MS)
    reader.beat()
    assert reader.has == {"t": (0, 1, 2, 3)}


def test_classic_member_that_does_not_rejoin_in_time_is_removed() -> None:
    desk, reader, classic = mixed()
    third = desk.join_new("c")
    assert classic.joined is not None
    for _ in range(REBALANCE_MS // 5_000):
        desk.heartbeat(classic.joined)
        reader.beat()
        third.beat()
        desk.advance(5_000)
    assert classic.member_id not in desk.consumers().members


def test_classic_member_that_does_not_sync_in_time_is_removed() -> None:
    desk = ConsumerDesk()
    reader = desk.join_new("a")
    joined = desk.join().result()
    for _ in range(REBALANCE_MS // 5_000):
        reader.beat()
        desk.heartbeat(joined)
        desk.advance(5_000)
    assert list(desk.consumers().members) == ["a"]


def test_leave_group_removes_members_of_both_protocols() -> None:
    desk, _, classic = mixed()
    codes = desk.leave(LeavingMember("nobody"), LeavingMember(classic.member_id))
    assert codes == (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.NONE)
    assert list(desk.consumers().members) == ["a"]
    assert desk.leave(LeavingMember("a")) == (ErrorCode.NONE,)
    assert desk.state() == "Empty"
    assert desk.leave(LeavingMember("a")) == (ErrorCode.UNKNOWN_MEMBER_ID,)


def test_leave_group_removes_a_static_member_by_instance_id() -> None:
    desk = ConsumerDesk()
    desk.join_new("a", instance_id="i")
    other = LeavingMember("other", "i")
    assert desk.leave(other, LeavingMember("", "j"), LeavingMember("", "i")) == (
        ErrorCode.FENCED_INSTANCE_ID,
        ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.NONE,
    )
    assert desk.state() == "Empty"


def test_classic_commit_with_a_wrong_epoch_gets_illegal_generation() -> None:
    desk, _, classic = mixed()
    assert classic.joined is not None
    member_id, epoch = classic.member_id, classic.joined.generation_id
    assert desk.commit_as(member_id, epoch, 5, supports_member_epochs=False) == ErrorCode.NONE
    assert desk.commit_as(member_id, 7, 6) == ErrorCode.ILLEGAL_GENERATION


def test_classic_join_fails_without_effect_if_its_write_fails() -> None:
    desk = ConsumerDesk()
    desk.join_new("a")
    desk.refuse = ErrorCode.NOT_COORDINATOR
    assert desk.join().result().error == ErrorCode.NOT_COORDINATOR
    assert list(desk.consumers().members) == ["a"]


def test_static_member_keeps_its_partitions_when_it_upgrades_its_protocol() -> None:
    desk = ConsumerDesk()
    reader = desk.join_new("a")
    classic = ClassicReader(desk, instance_id="i")
    classic.join()
    settle(desk, reader, classic)
    share = classic.has
    upgraded = desk.join_new("new", instance_id="i")
    assert upgraded.has == share
    assert desk.refusal(classic.member_id, 1, instance_id="i") == ErrorCode.FENCED_INSTANCE_ID
