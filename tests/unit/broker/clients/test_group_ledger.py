"""The ledger's memory has a bound, however much a consumer reads and seeks."""

import pickle
from types import SimpleNamespace
from uuid import UUID

import pytest

from minikafka.broker.clients.commit_follower import Commit, CommitFollower
from minikafka.broker.clients.connections import ClientConnection, Consumer
from minikafka.broker.clients.fetch_follower import FetchFollower
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.guard import Guard
from minikafka.core.base.ids import TopicPartition

ORDERS, TOPIC_ID = TopicPartition("orders", 0), UUID(int=7)
TOPIC = SimpleNamespace(topic_id=TOPIC_ID, partitions=[SimpleNamespace(leader_epoch=0)])
LOG = SimpleNamespace(log_start_offset=0, log_end_offset=1 << 40, epochs=SimpleNamespace(latest_epoch=0))
REPLICA = SimpleNamespace(topic_id=TOPIC_ID, topic_partition=ORDERS, log=LOG)


def read(offsets, *, commits):
    """Fetch 100 records at each offset, and return the group's hypothesis and the size of the ledger after each 500."""
    ledger, sizes, socket = GroupLedger(Guard(), int), [], SimpleNamespace(client_has_left=False)
    coordinator, reader = (ClientConnection(number, 1, socket, 0, "billing") for number in (1, 2))
    member = Consumer("billing", coordinator, 0, member_id="member")
    ledger.expected_fetches.on_assigned(member, [ORDERS], 0)
    for number, offset in enumerate(offsets):
        reader.on_fetch({ORDERS: None}, 1)
        fetcher = FetchFollower(ledger).on_fetch(reader, ORDERS, offset, REPLICA)
        FetchFollower(ledger).on_sent(fetcher, [SimpleNamespace(leader_epoch=0, next_offset=offset + 100)], 0)
        if commits:
            commit = Commit(ORDERS, offset + 100, coordinator, member, True, None, "billing", "member")
            CommitFollower(ledger, {}.get).on_commit(ledger.group("billing"), TOPIC, commit, 1)
        if number % 500 == 0:
            sizes.append(len(pickle.dumps(ledger)))
    [hypothesis] = ledger.hypotheses_of(ledger.groups["billing"].progress[TOPIC_ID, 0])
    return hypothesis, sizes


def test_million_records_in_a_row_are_one_range():
    hypothesis, sizes = read(range(0, 1_000_000, 100), commits=True)
    assert list(hypothesis.confirmed) == [(0, 1_000_000, 0)]
    assert max(sizes) < sizes[0] + 100


@pytest.mark.parametrize("commits", [False, True])
def test_seeks_forget_the_lowest_gaps_and_say_so(commits):
    hypothesis, sizes = read(range(0, 2_000_000, 200), commits=commits)
    assert max(sizes[10:]) < 1.1 * max(sizes[:10])
    assert hypothesis.forgotten.start <= 100 < 1_700_000 < hypothesis.forgotten.stop


def test_repeated_seeks_back_forget_nothing():
    hypothesis, sizes = read([0] * 10_000, commits=False)
    assert max(sizes) < 10_000
    assert not hypothesis.forgotten
