"""Where replicas go."""

import uuid
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image_parts import BrokerImage
from minikafka.core.metadata.placement import place_replicas


def _broker(broker_id: int, rack: str | None = None, *, fenced: bool = False, leaving: bool = False) -> BrokerImage:
    return BrokerImage(broker_id, 0, uuid.UUID(int=1), "h", 1, rack, fenced, leaving)


def _spread(counts: dict[int, int]) -> int:
    return max(counts.values()) - min(counts.values())


@given(
    broker_count=st.integers(1, 9),
    rounds=st.integers(1, 4),
    replication_factor=st.integers(1, 9),
    seed=st.integers(0, 1000),
)
def test_replicas_spread_evenly_over_brokers(
    broker_count: int, rounds: int, replication_factor: int, seed: int
) -> None:
    """In whole rounds every broker leads and holds the same number; replicas are distinct."""
    replication_factor = min(replication_factor, broker_count)
    brokers = [_broker(broker_id) for broker_id in range(1, broker_count + 1)]
    placed = place_replicas(brokers, rounds * broker_count, replication_factor, Random(seed))
    leaders = dict.fromkeys(range(1, broker_count + 1), 0)
    held = dict.fromkeys(range(1, broker_count + 1), 0)
    for replicas in placed:
        assert len(set(replicas)) == replication_factor
        leaders[replicas[0]] += 1
        for broker_id in replicas:
            held[broker_id] += 1
    assert (_spread(leaders), _spread(held)) == (0, 0)


@given(st.integers(1, 7), st.integers(1, 12), st.integers(0, 1000))
def test_leader_counts_per_broker_differ_by_at_most_one(broker_count: int, partitions: int, seed: int) -> None:
    brokers = [_broker(broker_id) for broker_id in range(broker_count)]
    placed = place_replicas(brokers, min(partitions, broker_count), 1, Random(seed))
    leaders = dict.fromkeys(range(broker_count), 0)
    for replicas in placed:
        leaders[replicas[0]] += 1
    assert _spread(leaders) <= 1


@given(st.integers(1, 4), st.integers(1, 3), st.integers(1, 8), st.data())
def test_replica_counts_per_rack_differ_by_at_most_one(
    racks: int, per_rack: int, partitions: int, data: st.DataObject
) -> None:
    brokers = [_broker(n, f"rack-{n % racks}") for n in range(racks * per_rack)]
    factor = data.draw(st.integers(1, len(brokers)))
    seed = data.draw(st.integers(0, 1000))
    for replicas in place_replicas(brokers, partitions, factor, Random(seed)):
        held = dict.fromkeys(range(racks), 0)
        for broker_id in replicas:
            held[broker_id % racks] += 1
        assert _spread(held) <= 1


@given(st.integers(1, 4), st.integers(1, 3), st.integers(0, 1000))
def test_leaders_spread_over_racks(racks: int, per_rack: int, seed: int) -> None:
    """Racks take turns in leading."""
    brokers = [_broker(n, f"rack-{n % racks}") for n in range(racks * per_rack)]
    leaders = dict.fromkeys(range(racks), 0)
    for replicas in place_replicas(brokers, racks * per_rack, 1, Random(seed)):
        leaders[replicas[0] % racks] += 1
    assert _spread(leaders) == 0


@given(st.sets(st.integers(0, 5), max_size=5), st.integers(1, 3), st.integers(0, 1000))
def test_fenced_brokers_never_lead(fenced: set[int], racks: int, seed: int) -> None:
    """The first replica can lead at once, also where a whole rack is fenced."""
    brokers = [_broker(n, f"rack-{n % racks}", fenced=n in fenced) for n in range(6)]
    for replicas in place_replicas(brokers, 6, 4, Random(seed)):
        assert replicas[0] not in fenced


@given(st.sets(st.integers(0, 5), max_size=5), st.integers(0, 1000))
def test_fenced_brokers_get_replicas_only_if_needed_and_come_last_in_the_replica_list(
    fenced: set[int], seed: int
) -> None:
    """A partition leans on fenced brokers only where too few others are left."""
    brokers = [_broker(n, fenced=n in fenced) for n in range(6)]
    for replicas in place_replicas(brokers, 6, 4, Random(seed)):
        states = [broker_id in fenced for broker_id in replicas]
        assert states == sorted(states)
        assert sum(states) == max(0, 4 - (6 - len(fenced)))


def test_broker_in_controlled_shutdown_gets_no_replicas() -> None:
    brokers = [_broker(1), _broker(2, leaving=True), _broker(3)]
    placed = place_replicas(brokers, 6, 2, Random(1))
    assert {*replicas for replicas in placed} == {1, 3}


def test_placement_is_deterministic_for_a_seed() -> None:
    brokers = [_broker(n, f"rack-{n % 2}") for n in range(5)]
    assert place_replicas(brokers, 20, 3, Random(4)) == place_replicas(brokers[::-1], 20, 3, Random(4))


_ALL_FENCED = "All brokers are currently fenced, or have all their log directories cordoned."


@pytest.mark.parametrize(
    ("brokers", "factor", "message"),
    [
        (
            [_broker(1)],
            2,
            (
                "The target replication factor of 2 cannot be reached because only 1 broker(s) are "
                "registered or some brokers have all their log directories cordoned."
            ),
        ),
        ([_broker(1, fenced=True)], 1, _ALL_FENCED),
        ([], 1, _ALL_FENCED),
        ([_broker(1)], 0, "Invalid replication factor 0: the replication factor must be positive."),
    ],
)
def test_impossible_placement_is_refused(brokers: list[BrokerImage], factor: int, message: str) -> None:
    with pytest.raises(KafkaError) as raised:
        place_replicas(brokers, 1, factor, Random(1))
    assert (raised.value.code, raised.value.message) == (ErrorCode.INVALID_REPLICATION_FACTOR, message)
