"""Events for the offsets that have moved between two polls."""

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.steps import run_to_completion
from minikafka.http.changes import (
    Offsets,
    TopicOffsets,
    build_changed_offsets_event,
    find_moved_watermarks,
    read_offsets,
)

LINE = {"partition": 0, "high_watermark": 5, "log_start_offset": 0, "log_end_offsets": {"1": 5, "2": 5}}


def offsets(topic_id: str = "id-1", **changed: object) -> Offsets:
    """Return the offsets of one partition that has these values."""
    return {"orders": TopicOffsets(topic_id, [LINE | changed])}


def told(before: Offsets, after: Offsets) -> list[tuple[str, dict[str, object]]]:
    """Return kind and data of the events."""
    return [(each.kind, each.data) for each in find_moved_watermarks(before, after)]


def test_unchanged_cluster_emits_no_events() -> None:
    assert told(offsets(), offsets()) == []
    assert build_changed_offsets_event(offsets(), offsets()) is None


def test_watermark_event_is_emitted_only_for_another_known_high_watermark() -> None:
    moved = ("watermark", {"topic": "orders", "partition": 0, "high_watermark": 4})
    assert told(offsets(), offsets(high_watermark=4)) == [moved]
    assert told(offsets(), offsets(high_watermark=None)) == []
    assert told(offsets(), offsets(log_start_offset=1)) == []


def test_recreated_topic_emits_its_watermark_even_if_that_is_the_same() -> None:
    assert [kind for kind, _ in told(offsets(), offsets("id-2"))] == ["watermark"]


@pytest.mark.parametrize("changed", [{"log_end_offsets": {"1": 7, "2": 5}}, {"high_watermark": None}])
def test_offsets_event_has_the_partitions_that_changed(changed: dict[str, object]) -> None:
    event = build_changed_offsets_event(offsets(), offsets("id-1", **changed))
    assert event is not None
    assert (event.kind, event.data) == ("offsets", {"topics": {"orders": [LINE | changed]}})


@pytest.mark.realtime
async def test_offsets_agree_with_describe_during_faults() -> None:
    async with AsyncCluster(3, controllers=1, topics=["orders"]) as cluster:

        def read() -> tuple[int | None, int]:
            (line,) = run_to_completion(read_offsets(brokers_of(cluster)))["orders"].partitions
            states = cluster.describe("orders", 0).replica_states
            assert line["log_end_offsets"] == {str(broker): state.log_end_offset for broker, state in states.items()}
            return line["high_watermark"], len(states)

        leader, follower, _ = cluster.describe("orders", 0).replicas
        await cluster.produce("orders", [b"a", b"b"])
        assert read() == (2, 3)
        cluster.pause(follower)
        await cluster.client().produce("orders", 0, [b"c"], acks=1)
        assert read() == (2, 3)
        await cluster.crash(4)  # without a controller, no other broker takes over
        await cluster.crash(leader)
        assert read() == (None, 2)
