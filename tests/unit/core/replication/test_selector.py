"""Which replica a consumer is sent to."""

import pytest

from minikafka.core.config.values import ConfigError
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.selector import RACK_AWARE, preferred_read_replica, validate_replica_selector_class
from tests.unit.core.replication.test_leader import fetched, leader_of

RACKS = {1: "a", 2: "b", 3: "b"}


def chosen(leader: PartitionLeader, rack: str, offset: int = 0, racks: dict[int, str] = RACKS) -> int | None:
    """Return what Kafka's rack aware selector chooses."""
    return preferred_read_replica(leader, rack, offset, racks)


def replicated(isr: tuple[int, ...] = (1, 2, 3)) -> PartitionLeader:
    """Return a leader with five records, of which 2 has four and 3 has all."""
    leader = leader_of(isr=isr, written=5)
    fetched(leader, 2, 4)
    fetched(leader, 3, 5)
    return leader


def test_most_caught_up_replica_in_the_consumers_rack_is_chosen() -> None:
    leader = replicated()
    assert chosen(leader, "b") == 3
    assert chosen(leader, "a") is None
    assert chosen(leader, "c") is None
    assert chosen(leader, "") is None


def test_leader_is_preferred_in_its_own_rack() -> None:
    assert chosen(replicated(), "b", racks={1: "b", 2: "b"}) is None


def test_replica_tie_is_broken_by_the_highest_broker_id() -> None:
    leader = replicated()
    fetched(leader, 2, 5)
    assert chosen(leader, "b") == 3


def test_replica_out_of_sync_is_not_chosen() -> None:
    """It may fall behind for ever, and its consumers with it (KAFKA-14372)."""
    assert chosen(replicated(isr=(1, 2)), "b") == 2
    assert chosen(replicated(isr=(1,)), "b") is None


def test_replica_without_the_offset_is_not_chosen() -> None:
    """It has to hold what is asked for: neither too far behind nor already deleted."""
    leader = replicated()
    assert chosen(leader, "b", 4) == 3
    leader.on_follower_fetch(3, 5, 3, 103, 0)
    assert chosen(leader, "b", 2) == 2
    assert chosen(leader, "b", 6) is None


def test_dead_broker_is_not_chosen() -> None:
    assert chosen(replicated(), "b", racks={1: "a", 2: "b"}) == 2


def test_unknown_selector_is_refused() -> None:
    assert validate_replica_selector_class(None) is None
    assert validate_replica_selector_class(RACK_AWARE) == RACK_AWARE
    with pytest.raises(ConfigError, match=r"RackAwareReplicaSelector, not com\.example\.Mine"):
        validate_replica_selector_class("com.example.Mine")
