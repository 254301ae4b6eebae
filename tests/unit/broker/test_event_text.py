"""Merging the events of one cause."""

from hypothesis import given
from hypothesis import strategies as st

from minikafka.broker.event_text import describe_merged, format_timeline, merge_events
from minikafka.core.base.events import BrokerChanged, LeaderChanged


def elected(topic, partition, leader=2, epoch=1, time_ms=0):
    fields = {"leader_epoch": epoch, "previous": 1, "isr": (leader,), "time_ms": time_ms}
    return LeaderChanged(reason="clean", topic=topic, partition=partition, broker=leader, **fields)


def lines(*events):
    return [describe_merged(merged) for merged in merge_events(events)]


def test_one_cause_gives_one_line_for_the_users_topics_and_one_for_internal_ones():
    events = [elected(topic, number) for topic in ("orders", "bills", "__consumer_offsets") for number in range(5000)]
    assert lines(*events) == [
        "orders-0, orders-1 and 9,998 more partitions: broker 2 became the leader (epoch 1) in a clean election",
        "5,000 partitions of __consumer_offsets: broker 2 became the leader (epoch 1) in a clean election",
    ]


def test_merged_line_leaves_out_what_differs_between_its_partitions():
    assert lines(elected("a", 0), elected("a", 1, epoch=7)) == [
        "a-0 and a-1: broker 2 became the leader in a clean election"
    ]


def test_events_are_not_merged_across_another_event_or_a_pause():
    unfenced = BrokerChanged(reason="unfenced", broker=1, fenced=False)
    assert len(lines(elected("a", 0), unfenced, elected("a", 1), elected("a", 2, time_ms=5000))) == 4


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(2, 4)), max_size=30))
def test_merging_keeps_every_event_and_the_order_within_each_partition(changes):
    events = [elected("a", partition, leader, epoch) for epoch, (partition, leader) in enumerate(changes)]
    merged = [*line for line in merge_events(events)]
    assert sorted(merged, key=lambda event: event.partition) == sorted(events, key=lambda event: event.partition)


def test_timeline_aligns_the_seconds_since_its_start():
    merged = merge_events([elected("a", 0, time_ms=1410), elected("a", 0, time_ms=12_000)])
    assert [line.partition("  a-0")[0] for line in format_timeline(merged, 1000)] == [" 0.41 s", "11.00 s"]
