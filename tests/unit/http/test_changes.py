"""Events from the differences between two overviews."""

from __future__ import annotations

from dataclasses import replace

from minikafka.cluster.overview import BrokerState, Overview, TopicState
from minikafka.cluster.views.partition_state import PartitionState, ReplicaState
from minikafka.core.base.steps import run_to_completion
from minikafka.http.changes import build_changed_offsets_event, diff_overviews

PARTITION = PartitionState(
    topic="orders",
    partition=0,
    leader=1,
    leader_epoch=0,
    partition_epoch=0,
    replicas=(1, 2),
    isr=frozenset({1, 2}),
    elr=(),
    replica_states={1: ReplicaState(0, 5, 5, 5), 2: ReplicaState(0, 5, 4, 4)},
)
TOPIC = TopicState("orders", "id-1", False, {}, (PARTITION,), ({1: 10, 2: 10},))
NOW_MS = 1_700_000_000_000
BROKERS = tuple(BrokerState(n, "up", False, "h", 9, None) for n in (1, 2))
BEFORE = Overview("c", 1, 7, BROKERS, {"orders": TOPIC}, NOW_MS)


def with_partition(**changed: object) -> Overview:
    """Return an overview whose partition has these values."""
    partition = replace(PARTITION, **changed)  # type: ignore[arg-type]
    return replace(BEFORE, topics={"orders": replace(TOPIC, partitions=(partition,))})


def told(before: Overview, after: Overview) -> list[tuple[str, dict[str, object]]]:
    """Return kind and data of the events."""
    return [(each.kind, each.data) for each in run_to_completion(diff_overviews(before, after))]


def test_unchanged_cluster_emits_no_events() -> None:
    assert told(BEFORE, BEFORE) == []


def test_leader_change_and_isr_shrink_emit_events() -> None:
    after = with_partition(leader=2, leader_epoch=1, partition_epoch=1, isr=frozenset({2}))
    place = {"topic": "orders", "partition": 0}
    assert told(BEFORE, after) == [
        ("leader", {**place, "leader": 2, "leader_epoch": 1, "previous": 1}),
        ("isr", {**place, "isr": [2], "previous": [1, 2], "partition_epoch": 1}),
        ("watermark", {**place, "high_watermark": 4}),
    ]


def test_epoch_bump_with_the_same_leader_emits_a_leader_event() -> None:
    ((kind, data),) = told(BEFORE, with_partition(leader_epoch=2))
    assert (kind, data["leader"], data["leader_epoch"]) == ("leader", 1, 2)


def test_recreated_topic_emits_deleted_and_created_events() -> None:
    anew = replace(TOPIC, topic_id="id-2")
    kinds = [kind for kind, _ in told(BEFORE, replace(BEFORE, topics={"orders": anew}))]
    assert kinds == ["topic_deleted", "topic_created", "leader", "replicas", "isr", "watermark"]


def test_total_outage_emits_no_topic_deleted_event() -> None:
    """An overview without running brokers has no topics."""
    down = tuple(replace(each, condition="down", fenced=None) for each in BROKERS)
    after = Overview("c", None, -1, down, {}, NOW_MS)
    assert [kind for kind, _ in told(BEFORE, after)] == ["broker", "broker", "controller"]
    assert [kind for kind, _ in told(after, BEFORE)] == ["broker", "broker", "controller"]


def test_added_partition_emits_its_initial_state() -> None:
    grown = replace(TOPIC, partitions=(PARTITION, replace(PARTITION, partition=1)))
    after = replace(BEFORE, topics={"orders": grown})
    assert [(kind, data["partition"]) for kind, data in told(BEFORE, after)] == [
        ("leader", 1),
        ("replicas", 1),
        ("isr", 1),
        ("watermark", 1),
    ]


def test_reassignment_emits_a_replicas_event() -> None:
    ((kind, data),) = told(BEFORE, with_partition(replicas=(1, 2, 3)))
    assert (kind, data["replicas"], data["previous"]) == ("replicas", [1, 2, 3], [1, 2])


def test_offsets_event_is_emitted_only_for_changed_offsets() -> None:
    first = build_changed_offsets_event(None, BEFORE)
    assert first is not None
    ends = {"1": 5, "2": 5}
    line = {"partition": 0, "high_watermark": 5, "log_start_offset": 0, "log_end_offsets": ends}
    assert (first.kind, first.data) == ("offsets", {"topics": {"orders": [line]}})
    assert build_changed_offsets_event(BEFORE, BEFORE) is None
    states = {1: ReplicaState(0, 7, 5, 5), 2: ReplicaState(0, 5, 5, 5)}
    after = build_changed_offsets_event(BEFORE, with_partition(replica_states=states))
    assert after is not None
    assert after.data["topics"]["orders"][0]["log_end_offsets"] == {"1": 7, "2": 5}


def test_leader_change_emits_an_offsets_event_without_new_records() -> None:
    """A new leader has another high watermark; without a leader it is None."""
    after = build_changed_offsets_event(BEFORE, with_partition(leader=None))
    assert after is not None
    assert after.data["topics"]["orders"][0]["high_watermark"] is None
