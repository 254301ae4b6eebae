"""The text that failed waits and failed tests show."""

from minikafka.cluster.overview import BrokerState, Overview, TopicState
from minikafka.cluster.reports.state_report import LINES_MAX, format_cluster_summary
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.cluster.waits.log_progress import RecordCount


def topic(name: str, partitions: int, leader: int | None = 1, isr: int = 3) -> TopicState:
    """Return a topic whose partitions are all alike."""
    return TopicState(
        name=name,
        topic_id="",
        internal=name.startswith("__"),
        config={},
        partitions=tuple(
            PartitionState(name, number, leader, 0, 0, (1, 2, 3), frozenset(range(1, isr + 1)), (), {})
            for number in range(partitions)
        ),
        log_bytes=(),
    )


def text(*topics: TopicState, groups: tuple[Group, ...] = (), records: int = 0) -> str:
    """Return the summary of a cluster with three brokers, the third of which is down."""
    brokers = [BrokerState(1, "up", False, None, None, None)]
    brokers.append(BrokerState(2, "paused", False, None, None, None))
    brokers.append(BrokerState(3, "down", None, None, None, None))
    state = Overview("c", 1, 7, tuple(brokers), {each.name: each for each in topics}, 0)
    return "\n".join(format_cluster_summary(state, groups, lambda _, number: RecordCount(records) if number else None))


def test_topics_are_shown_with_leader_isr_and_records() -> None:
    """A line for each partition, and what is unusual about a broker or replica."""
    assert text(topic("orders", 2, isr=2), records=5).splitlines() == [
        "brokers up: 1; controller: 1; broker 2 is paused; broker 3 is down",
        "orders-0: leader=1 isr=1,2 (not in sync: 3), records unknown",
        "orders-1: leader=1 isr=1,2 (not in sync: 3), 5 records",
    ]


def test_cluster_summary_hides_the_offsets_topic_unless_it_has_leaderless_partitions() -> None:
    """Fifty partitions of __consumer_offsets are one line, and only if groups stand still."""
    assert "__consumer_offsets" not in text(topic("__consumer_offsets", 50, isr=2))
    line = "__consumer_offsets: 50 partitions, 50 without a leader"
    assert line in text(topic("__consumer_offsets", 50, leader=None))


def test_summary_of_a_large_cluster_is_truncated() -> None:
    """Partitions with records come first, and the rest is counted."""
    one = text(topic("orders", 50), records=2).splitlines()
    assert one[-1] == "orders: 43 more partitions with 86 records"
    many = text(*(topic(f"t{number}", 5) for number in range(20))).splitlines()
    assert len(many) == LINES_MAX
    assert many[-1] == "… 66 more lines"


def test_summary_lists_group_members_with_their_assignments() -> None:
    members = tuple(GroupMember(f"m{number}", None, "app", "", ()) for number in range(9))
    lines = text(groups=(Group("billing", "Stable", members),)).splitlines()
    assert lines[2:4] == ["group billing: Stable, 9 members, lag unknown", "  app (m0) holds nothing"]
    assert lines[-1] == "  3 more members"


def test_control_characters_in_names_are_escaped() -> None:
    member = GroupMember("m", None, "a\x1b[2J", "", ())
    lines = text(groups=(Group("g\n1 passed", "Stable", (member,)),)).splitlines()
    assert lines[2:] == [r"group g\n1 passed: Stable, 1 member, lag unknown", r"  a\x1b[2J (m) holds nothing"]
