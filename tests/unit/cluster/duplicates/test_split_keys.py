"""A key in two partitions gets a cause only if a hash explains it."""

import random

import pytest

from minikafka.cluster.client.write_rules import PARTITIONERS
from minikafka.cluster.duplicates.split_keys import Placement, explain_split_keys

KEYS = [b"customer-%d" % number for number in range(30)]


def hashed(name, count, client="shop"):
    return [Placement(key, PARTITIONERS[name](key, count), client) for key in KEYS]


def test_one_hash_splits_nothing():
    assert explain_split_keys(hashed("java", 6) + hashed("java", 6, "till"), 6, []) == []


@pytest.mark.parametrize("known", [[3], []])
@pytest.mark.parametrize("name", PARTITIONERS)
def test_added_partitions_are_found_even_without_their_event(name, known):
    [split] = explain_split_keys(hashed(name, 3) + hashed(name, 5), 5, known)
    assert (split.reason, split.counts) == ("partitions", [3])


@pytest.mark.parametrize(("one", "other"), [("shop", "till"), ("rdkafka", "rdkafka"), (None, None)])
def test_two_hashes_are_named_even_if_the_client_ids_do_not_differ(one, other):
    [split] = explain_split_keys(hashed("java", 6, one) + hashed("sarama", 6, other), 6, [])
    assert (split.reason, split.hashes) == ("hashes", {"java": [one], "sarama": [other]})


@pytest.mark.parametrize("count", [2, 3, 12])
def test_keys_that_are_placed_at_random_get_no_cause(count):
    chance = random.Random(count)
    for _ in range(20):
        placements = [Placement(key, chance.randrange(count), "shop") for key in KEYS * 3]
        assert [each.reason for each in explain_split_keys(placements, count, [])] == ["none"]
