"""Removal of consumer group members that leave or time out."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.records.consumer_group_records import GroupEpoch, RegularExpression, StoredEpoch, TargetEpoch
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.state.group_timers import RETRY_MS
from tests.unit.core.groups.consumer_desk import REVOKE_MS, ConsumerDesk

SESSION_MS = 45_000


def test_member_is_removed_when_its_session_expires() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    desk.settle_all(first, second)
    desk.advance(SESSION_MS - 1)
    first.beat()
    desk.advance(1)
    assert list(desk.consumers().members) == ["a"]
    first.beat()
    assert first.has == {"t": (0, 1, 2, 3)}
    assert desk.refusal("b", 2) == ErrorCode.UNKNOWN_MEMBER_ID


def test_temporarily_absent_static_member_expires_after_the_session_timeout() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", instance_id="i")
    first.leave(-2)
    desk.advance(SESSION_MS)
    assert desk.state() == "Empty"


def test_member_that_does_not_revoke_within_the_rebalance_timeout_is_removed() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    kept = first.owned
    first.beat()
    for _ in range(REVOKE_MS // 10_000 - 1):
        desk.advance(10_000)
        desk.send("a", 2, owned=kept)
        second.beat()
    desk.advance(10_000)
    assert desk.refusal("a", 2, owned=kept) == ErrorCode.UNKNOWN_MEMBER_ID
    second.beat()
    assert second.has == {"t": (0, 1, 2, 3)}


def test_member_that_revokes_in_time_stays_in_the_group() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    first.beat()
    first.beat()
    for _ in range(REVOKE_MS // 10_000 + 1):
        desk.advance(10_000)
        first.beat()
        second.beat()
    assert list(desk.consumers().members) == ["a", "b"]


@pytest.mark.parametrize("revoking", [False, True])
def test_failover_restarts_the_session_timeouts(revoking: bool) -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a")
    if revoking:
        desk.join_new("b")
        first.beat()
    desk.advance(SESSION_MS - 1)
    desk.fail_over()
    desk.advance(SESSION_MS - 1)
    assert "a" in desk.consumers().members
    desk.advance(1)
    assert desk.state() == "Empty"


def test_revocation_timeout_is_enforced_after_failover() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    kept = first.owned
    first.beat()
    desk.fail_over()
    for _ in range(REVOKE_MS // 10_000):
        desk.send("a", 2, owned=kept)
        second.beat()
        desk.advance(10_000)
    assert list(desk.consumers().members) == ["b"]


def test_last_member_leaves_an_empty_group() -> None:
    desk = ConsumerDesk()
    desk.join_new("a").leave()
    group = desk.consumers()
    assert (group.state.value, group.epoch, group.metadata_hash) == ("Empty", 3, 0)
    assert not group.targets
    assert desk.log[-2:] == [GroupEpoch("g", StoredEpoch(3)), TargetEpoch("g", StoredTarget(3))]


def test_regex_is_deleted_when_its_last_subscriber_leaves() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", topics=None, regex="t.*")
    second = desk.join_new("b", topics=None, regex="t.*")
    desk.advance(0)
    first.leave()
    assert list(desk.consumers().expressions) == ["t.*"]
    second.leave()
    assert not desk.consumers().expressions
    assert any(isinstance(record, RegularExpression) and record.value is None for record in desk.log)


def test_member_stays_if_the_write_of_its_leave_fails() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    desk.refuse = ErrorCode.NOT_ENOUGH_REPLICAS
    assert desk.refusal("a", -1) == ErrorCode.NOT_ENOUGH_REPLICAS
    desk.refuse = None
    assert member.beat().member_epoch == 2
    assert list(desk.consumers().members) == ["a"]


def test_session_expiry_is_retried_after_a_failed_write() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    desk.settle_all(first, second)
    desk.advance(SESSION_MS - 1)
    first.beat()
    desk.refuse = ErrorCode.NOT_ENOUGH_REPLICAS
    with pytest.raises(KafkaError):
        desk.advance(1)
    assert list(desk.consumers().members) == ["a", "b"]
    desk.refuse = None
    desk.advance(RETRY_MS)
    assert list(desk.consumers().members) == ["a"]


def test_member_expires_after_the_write_of_its_leave_fails() -> None:
    """A client may send its leave request only once."""
    desk = ConsumerDesk()
    first = desk.join_new("a")
    desk.refuse = ErrorCode.NOT_ENOUGH_REPLICAS
    with pytest.raises(KafkaError):
        first.leave(-1)
    desk.refuse = None
    desk.advance(SESSION_MS - 1)
    assert desk.state() == "Stable"
    desk.advance(1)
    assert desk.state() == "Empty"
