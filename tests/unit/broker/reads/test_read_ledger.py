"""The ledger's memory has a bound, however much a consumer reads and seeks."""

import pickle
from types import SimpleNamespace
from uuid import UUID

import pytest

from minikafka.broker.reads.read_ledger import Committer, ReadLedger
from minikafka.broker.requests.consumer_fetches import Reader
from minikafka.core.base.ids import TopicPartition

ORDERS, TOPIC_ID = TopicPartition("orders", 0), UUID(int=7)
TOPIC = SimpleNamespace(topic_id=TOPIC_ID, partitions=[SimpleNamespace(leader_epoch=0)])
LOG = SimpleNamespace(log_start_offset=0, log_end_offset=1 << 40, epochs=SimpleNamespace(latest_epoch=0))
REPLICA = SimpleNamespace(topic_id=TOPIC_ID, topic_partition=ORDERS, log=LOG)


def read(offsets, *, commits):
    """Fetch 100 records at each offset, and return the group's progress and the size of the ledger after each 500."""
    ledger, reader, sizes = ReadLedger(bool), Reader(1, "billing", 0), []
    ledger.on_member("billing", "member", "billing", 2, 0)
    ledger.on_subscribed("billing", "billing", ["orders"])
    for number, offset in enumerate(offsets):
        reading = ledger.on_fetch(reader, ORDERS, offset, REPLICA, 1)
        ledger.on_sent(reading, 0, [SimpleNamespace(leader_epoch=0, next_offset=offset + 100)])
        if commits:
            ledger.on_commit("billing", Committer("billing", 2, "member", None), ORDERS, TOPIC, offset + 100, 0)
        if number % 500 == 0:
            sizes.append(len(pickle.dumps(ledger)))
    return ledger.groups["billing"].progress[TOPIC_ID, 0], sizes


def test_million_records_in_a_row_are_one_range():
    progress, sizes = read(range(0, 1_000_000, 100), commits=True)
    assert list(progress.confirmed) == [(0, 1_000_000, 0)]
    assert max(sizes) < sizes[0] + 100


@pytest.mark.parametrize("commits", [False, True])
def test_seeks_forget_the_lowest_gaps_and_say_so(commits):
    progress, sizes = read(range(0, 2_000_000, 200), commits=commits)
    assert max(sizes[10:]) < 1.1 * max(sizes[:10])
    assert progress.forgotten.start <= 100 < 1_700_000 < progress.forgotten.stop


def test_repeated_seeks_back_forget_nothing():
    progress, sizes = read([0] * 10_000, commits=False)
    assert max(sizes) < 10_000
    assert not progress.forgotten
