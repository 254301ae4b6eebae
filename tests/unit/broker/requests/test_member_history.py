"""The history of group members stays within its bound, and knows which topics were left behind."""

from minikafka.broker.requests.member_history import MEMBERS_MAX, MemberHistory


def subscribe(history: MemberHistory, member: str, *topics: str) -> None:
    history.record_request(("g", member), "app", 1, 0)
    history.record_subscription(("g", member), topics)


def test_oldest_member_is_forgotten_with_its_topics() -> None:
    history = MemberHistory()
    for name in map(str, range(MEMBERS_MAX + 1)):
        subscribe(history, name, name, name)
    assert len(history.members_of("g")) == MEMBERS_MAX
    assert not history.subscribers_of("0")
    history.forget_all_except({("g", "7")})
    assert list(history.members()) == list(history.subscribers_of("7")) == [("g", "7")]


def test_only_a_later_member_with_a_common_topic_replaces_a_former_one() -> None:
    history = MemberHistory()
    subscribe(history, "old", "orders", "refunds")
    subscribe(history, "peer", "orders")
    subscribe(history, "old")  # it unsubscribes, and leaves
    subscribe(history, "stranger", "audit")
    assert list(history.unreplaced_members("g", ["peer", "stranger"])) == ["old", "peer", "stranger"]
    subscribe(history, "new", "orders")
    assert "old" not in history.unreplaced_members("g", ["peer", "stranger", "new"])
