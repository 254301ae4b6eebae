"""librdkafka can begin to fetch a partition just after a rebalance has given it to another member."""

from types import SimpleNamespace
from uuid import UUID

import pytest

from minikafka.broker.clients.connections import ClientConnection, Consumer, Lookup
from minikafka.broker.clients.expected_fetch import OffsetRequest
from minikafka.broker.clients.fetch_follower import FetchFollower
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.guard import Guard
from minikafka.broker.clients.jumps import explain_jumps
from minikafka.core.base.ids import TopicPartition

ORDERS, TOPIC_ID = TopicPartition("orders", 0), UUID(int=7)
LOG = SimpleNamespace(log_start_offset=0, log_end_offset=3, epochs=SimpleNamespace(latest_epoch=0))
REPLICA = SimpleNamespace(topic_id=TOPIC_ID, topic_partition=ORDERS, log=LOG)


def connect(now_ms):
    return ClientConnection(now_ms, 1, SimpleNamespace(client_has_left=False), now_ms, "rdkafka")


def assign(ledger, member, now_ms):
    ledger.expected_fetches.on_assigned(member, [ORDERS], now_ms)
    ledger.expected_fetches.on_asked(member, ORDERS, OffsetRequest(now_ms, now_ms, TOPIC_ID, None), is_tool=False)


def begin_at_end(ledger, now_ms):
    connection, fetches = connect(now_ms), FetchFollower(ledger)
    fetches.on_lookup(connection, REPLICA, "latest", Lookup(3, now_ms))
    connection.on_fetch({ORDERS: None}, now_ms)
    fetches.on_fetch(connection, ORDERS, 3, REPLICA)
    return connection


@pytest.mark.parametrize("late_ms", [150, 1_500], ids=["before the successor", "after it"])
def test_late_fetch_of_a_revoked_partition_is_attributed_to_the_former_owner_and_is_not_taken_for_a_seek(late_ms):
    ledger = GroupLedger(Guard(), int)
    first, second = (Consumer("billing", connect(0), 0, member_id=name) for name in ("first", "second"))
    assign(ledger, first, 10)
    assign(ledger, second, 100)
    connections = {now_ms: begin_at_end(ledger, now_ms) for now_ms in sorted((200, late_ms))}

    assert first in connections[late_ms].owners_in("billing")
    assert second in connections[200].owners_in("billing")
    for hypothesis in ledger.hypotheses_of(ledger.groups["billing"].progress[TOPIC_ID, 0]):
        assert [each[:3] for each in explain_jumps(hypothesis.jumps)] == [(0, 3, "latest")]
