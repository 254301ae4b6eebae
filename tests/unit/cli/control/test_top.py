"""What `minikafka top` draws, from two snapshots."""

from msgspec.structs import replace

from minikafka.cli.control.cluster_state import Snapshot
from minikafka.cli.control.top import lay_out_dashboard
from minikafka.http.coordinator_queries import GroupBody, GroupMemberBody, GroupOffsetBody
from minikafka.http.routes.views import BrokerBody, ClusterBody, PartitionBody, ReplicaBody, TopicBody

CLUSTER = ClusterBody("c", "127.0.0.1:9092", None, 1, [], None, None, 0, [1, 2, 3], [1, 3], 1, 2, 0, 1)
BROKERS = [
    BrokerBody(1, "up", None, fenced=False, controller=True, host="h", port=9, rack=None, leads=2),
    BrokerBody(2, "down", None, fenced=True, controller=False, host=None, port=None, rack=None, leads=0),
]


def log(broker, end, high_watermark):
    return ReplicaBody(broker, 0, end, high_watermark, high_watermark, 0)


def partition(number, end, **changed):
    """Return a partition with three replicas, leader 1 and leader epoch 4."""
    logs = [log(each, end, end) for each in (1, 2, 3)]
    return replace(PartitionBody(number, 1, 4, 0, [1, 2, 3], [1, 2, 3], [], logs), **changed)


def topic(name, partitions):
    return TopicBody(name, "id", internal=False, config={}, partitions=list(partitions))


def group(name, state, members, lags):
    offsets = [GroupOffsetBody("orders", number, 0, None, lag, lag) for number, lag in enumerate(lags)]
    listed = [GroupMemberBody("m", None, "c", "h", [])] * members
    return GroupBody(
        name, "classic", "consumer", state, 1, listed, offsets, sum(lags) if lags and None not in lags else None
    )


def snapshot(seconds, *partitions, groups=()):
    """Return a snapshot of a topic of these partitions."""
    return Snapshot(seconds, CLUSTER, BROKERS, [topic("orders", partitions)], groups)


def drawn(before: Snapshot | None, now: Snapshot, height: int | None = None) -> list[str]:
    """Return the lines of a frame."""
    return ["".join(line).strip() for line in lay_out_dashboard(before, now, 120, height) if line]


def line_of(lines: list[str], start: str) -> list[str]:
    """Return the words of the line with this beginning."""
    (found,) = [line.split() for line in lines if line.split()[:1] == [start]]
    return found


def test_top_shows_a_cluster_summary_and_each_broker() -> None:
    lines = drawn(None, snapshot(0, partition(0, 5)))
    assert "degraded: 2 of 3 brokers up, 1 under-replicated partition" in lines[0]
    assert line_of(lines, "1") == ["1", "up,", "controller", "2", "h:9"]
    assert line_of(lines, "2")[:3] == ["2", "down,", "fenced"]


def test_top_computes_records_per_second_from_two_consecutive_snapshots() -> None:
    before, now = snapshot(10, partition(0, 5)), snapshot(12, partition(0, 15))
    assert line_of(drawn(None, now), "orders-0")[-1] == "15"
    assert line_of(drawn(before, now), "orders-0")[-2:] == ["15", "5"]


def test_replica_column_marks_the_leader_lag_and_down_replicas() -> None:
    """`*` marks the leader, `-7` the lag, `x` a replica that is down."""
    logs = [log(1, 9, 7), log(2, 2, 2)]
    lines = drawn(None, snapshot(0, partition(0, 0, isr=[1], logs=logs)))
    assert line_of(lines, "orders-0") == ["orders-0", "1", "4", "1*", "2-7", "3x", "7"]


def test_partition_without_a_leader_has_no_watermark() -> None:
    """The leader is `none`, the high watermark a dash."""
    words = line_of(drawn(None, snapshot(0, partition(0, 5, leader=None))), "orders-0")
    assert words == ["orders-0", "none", "4", "1", "2", "3", "-"]


def test_unhealthy_partitions_are_listed_before_busy_ones() -> None:
    before = snapshot(0, *(partition(number, 0) for number in range(4)))
    now = snapshot(1, partition(0, 1), partition(1, 100), partition(2, 0, isr=[1]), partition(3, 0, leader=None))
    lines = drawn(before, now)
    order = [line.split()[0] for line in lines if line.startswith("orders-")]
    assert order == ["orders-3", "orders-2", "orders-1", "orders-0"]
    few = drawn(before, now, height=5)
    assert [line for line in few if line.startswith("orders-")] == [
        line for line in lines if line.startswith("orders-")
    ][:3]
    assert "and 1 more partition" in few[-2]


def test_top_shows_group_lag_and_does_not_render_names_as_markup() -> None:
    """The lag is a sum; rich does not read square brackets as markup."""
    shop = group("[red]shop[/red]", "Stable", 1, [1_000, 234])
    lines = drawn(None, snapshot(0, partition(0, 5), groups=[shop]))
    assert line_of(lines, "[red]shop[/red]")[1:] == ["classic", "Stable", "1", "1,234"]


def test_lag_is_unknown_if_that_of_one_partition_is() -> None:
    shop = group("shop", "Empty", 0, [0, None])
    assert line_of(drawn(None, snapshot(0, partition(0, 5), groups=[shop])), "shop")[-1] == "unknown"


def test_frame_with_long_names_fits_the_terminal_and_cuts_none() -> None:
    name = "billing.invoices.created.by.the.nightly.batch.job.v1"
    topics = [topic(name, [partition(number, 5) for number in range(40)])]
    lines = list(map("".join, lay_out_dashboard(None, Snapshot(0, CLUSTER, BROKERS, topics, []), 80, 24)))
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80
    shown = {line.split()[0] for line in lines if name in line}
    assert f"  and {40 - len(shown)} more partitions" in lines


def test_partitions_of_a_dead_leader_count_as_leaderless_before_an_election() -> None:
    brokers = [BROKERS[0], replace(BROKERS[1], fenced=False, leads=2)]
    assert "2 leaderless partitions" in drawn(None, Snapshot(0, CLUSTER, brokers, [], []))[0]
