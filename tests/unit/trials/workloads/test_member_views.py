"""Partition ownership and committed offsets as the members of a consumer group see them."""

from types import SimpleNamespace
from typing import Any, cast

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.records.consumer_group_records import CurrentAssignment, StoredAssignment
from minikafka.sim.model.partition_model import ClusterModel
from tests.trials.workloads.member_views import MemberViews

PLACE = TopicPartition("t", 0)


class World:
    """A run in which `a` and `b` are members of group `g`, on hosts of the same names."""

    def __init__(self) -> None:
        self.wrong: list[str] = []
        self.down: list[str] = []
        model = ClusterModel()
        broker = SimpleNamespace(groups=SimpleNamespace(partition_for=lambda group_id: 0))
        model.brokers[1] = cast("Any", broker)
        self.offsets = model.groups.offsets_partition_model(0)
        for member_id in "ab":
            value = StoredAssignment(1, 0, 0, {}, {})
            self.offsets.consumers.apply_record(CurrentAssignment("g", member_id, value))
        simulation = SimpleNamespace(
            invariants=SimpleNamespace(model=model),
            host=lambda name: SimpleNamespace(up=name not in self.down),
            violated=lambda name, text, subject: self.wrong.append(name),
        )
        self.views = MemberViews(cast("Any", simulation), "g")


def test_partition_read_by_two_members_is_reported_as_a_violation() -> None:
    world = World()
    world.views.claim_partitions("a", "a", [PLACE])
    world.views.claim_partitions("b", "b", [PLACE])
    assert world.wrong == ["G5"]


@pytest.mark.parametrize("way", ["gave it up", "gave up all", "down", "put out", "not sure"])
def test_partition_may_be_taken_once_its_owner_revokes_it_or_is_gone(way: str) -> None:
    """An evicted member may keep reading until its next heartbeat fails (KIP-848)."""
    world = World()
    world.views.claim_partitions("a", "a", [PLACE])
    match way:
        case "gave it up":
            world.views.release_partitions("a", [PLACE])
        case "gave up all":
            world.views.release_all("a")
        case "down":
            world.down.append("a")
        case "put out":
            world.offsets.consumers.apply_record(CurrentAssignment("g", "a", None))
        case _:
            world.offsets.may_have_lost = True
    world.views.claim_partitions("b", "b", [PLACE])
    assert (world.wrong, world.views.moves) == ([], 2)


def test_evicted_member_is_exempt_from_the_ownership_check() -> None:
    """It was paused, and takes what it was granted before; its commits are fenced."""
    world = World()
    world.views.claim_partitions("a", "a", [PLACE])
    world.offsets.consumers.apply_record(CurrentAssignment("g", "b", None))
    world.views.claim_partitions("b", "b", [PLACE])
    assert world.wrong == []


def test_fetched_offset_below_an_acknowledged_commit_is_reported_as_a_violation() -> None:
    world = World()
    world.views.record_commit(PLACE, 5)
    world.views.check_fetched_offset(PLACE, 5)
    assert world.wrong == []
    world.views.check_fetched_offset(PLACE, 4)
    assert world.wrong == ["G4"]


def test_committed_offset_may_go_back_after_an_unanswered_commit_or_an_offset_reset() -> None:
    """An unanswered commit may apply after later ones, and a reset may restart the group."""
    world = World()
    world.views.record_unconfirmed_commit(PLACE, 3)
    world.views.record_commit(PLACE, 5)
    world.views.check_fetched_offset(PLACE, 3)
    world.views.record_offset_reset(PLACE)
    world.views.check_fetched_offset(PLACE, 0)
    assert world.wrong == []
