"""Subscriptions by regular expression."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.consumer.regex_subscriptions import check_subscription_regex
from minikafka.core.groups.records.consumer_group_records import RegularExpression
from tests.unit.core.groups.consumer_desk import ConsumerDesk

REGEX = {"topics": None, "regex": "t.*"}


def expressions(desk: ConsumerDesk) -> dict[str, tuple[str, ...]]:
    """Return what each expression stands for."""
    return {regex: each.topics for regex, each in desk.consumers().expressions.items()}


def test_matching_topics_are_assigned_at_the_first_heartbeat_after_the_regex_is_resolved() -> None:
    desk = ConsumerDesk()
    desk.topics(t=2, tt=1, u=1)
    member = desk.join_new("a", **REGEX)
    assert (member.epoch, member.has) == (1, {})
    desk.advance(0)
    assert expressions(desk) == {"t.*": ("t", "tt")}
    member.beat()
    assert (member.epoch, member.has) == (2, {"t": (0, 1), "tt": (0,)})


def test_regex_must_match_the_whole_topic_name() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, at=1, ta=1)
    desk.join_new("a", topics=None, regex="t")
    desk.advance(0)
    assert expressions(desk) == {"t": ("t",)}


def test_subscription_is_the_union_of_topic_names_and_regex() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, u=1)
    member = desk.join_new("a", topics=("t", "u"), regex="t")
    desk.advance(0)
    member.beat()
    assert member.has == {"t": (0,), "u": (0,)}


def test_regex_picks_up_new_topics_at_most_every_ten_seconds() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a", **REGEX)
    desk.advance(0)
    member.beat()
    desk.topics(t=4, tt=1)
    member.beat()
    desk.advance(10_000)
    assert expressions(desk) == {"t.*": ("t",)}
    desk.advance(1)
    member.beat()
    desk.advance(0)
    assert expressions(desk) == {"t.*": ("t", "tt")}
    member.beat()
    assert member.has == {"t": (0, 1, 2, 3), "tt": (0,)}


def test_deleted_topic_is_revoked_before_the_regex_is_resolved_again() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, tt=1)
    member = desk.join_new("a", **REGEX)
    desk.advance(0)
    member.beat()
    desk.topics(t=1)
    member.beat()
    assert member.has == {"t": (0,)}


def test_second_member_reuses_the_resolved_regex() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", **REGEX)
    desk.advance(0)
    first.beat()
    second = desk.join_new("b", **REGEX)
    assert second.epoch == 3
    desk.settle_all(first, second)
    assert second.has == {"t": (2, 3)}


def test_regex_without_subscribers_is_deleted() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a", **REGEX)
    desk.advance(0)
    member.beat()
    member.beat(regex="")
    assert RegularExpression("g", "t.*", None) in desk.log
    assert expressions(desk) == {}


def test_pending_regex_is_resolved_after_failover() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a", **REGEX)
    desk.fail_over()
    member.beat()
    desk.advance(0)
    member.beat()
    assert member.has == {"t": (0, 1, 2, 3)}


def test_regex_is_resolved_again_after_the_refresh_interval() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a", **REGEX)
    desk.advance(0)
    for _ in range(21):
        desk.advance(30_000)
        member.beat()
    desk.advance(0)
    written = [record for record in desk.log if isinstance(record, RegularExpression)]
    assert len(written) == 2


@pytest.mark.parametrize("regex", ["[a", "(", "a**", "*", r"(a)\1", "(?=a)b", "(?<!a)b", "a++", "(?P=n)", "(?>a)"])
def test_invalid_re2_regex_is_rejected(regex: str) -> None:
    with pytest.raises(KafkaError) as refused:
        check_subscription_regex(regex)
    assert refused.value.code == ErrorCode.INVALID_REGULAR_EXPRESSION
    assert regex in str(refused.value)


@pytest.mark.parametrize("regex", ["", "a|b", "a+?", r"a\.b", "[a-z]+", "(?i)a", r"\\1", "a{2,3}"])
def test_valid_re2_regex_is_accepted(regex: str) -> None:
    check_subscription_regex(regex)
