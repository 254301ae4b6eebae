"""The history of group members stays within its bound, and knows which topics were left behind."""

from minikafka.broker.clients.group_history import CLIENTS_MAX
from minikafka.broker.clients.history import ClientHistory


def subscribe(history, member, *topics):
    history.on_member(0, "app", ("g", member))
    history.on_accepted(0, ("g", member), topics, is_join=False)


def test_oldest_member_is_forgotten():
    history = ClientHistory()
    for name in map(str, range(CLIENTS_MAX + 1)):
        subscribe(history, name, "orders")
    assert list(history.members_of("g")) == list(map(str, range(1, CLIENTS_MAX + 1)))


def test_only_a_later_member_with_a_common_topic_replaces_a_former_one():
    history = ClientHistory()
    subscribe(history, "old", "orders", "refunds")
    subscribe(history, "peer", "orders")
    subscribe(history, "old")  # it unsubscribes, and leaves
    subscribe(history, "stranger", "audit")
    group = history.ledger.groups["g"]
    assert list(group.unreplaced_members(["peer", "stranger"])) == ["old", "peer", "stranger"]
    subscribe(history, "new", "orders")
    assert "old" not in group.unreplaced_members(["peer", "stranger", "new"])
