"""Topic and group metadata hashes, compared with Kafka's."""

from uuid import UUID

import pytest

from minikafka.core.groups.assignable_topics import NO_TOPICS, Topic, subscribed_topics_hash
from tests.unit.core.groups.consumer_desk import topics_of

FOO = UUID("11223344-5566-7788-99aa-bbccddeeff00")
# Partitions, racks of each, and the hash by Utils.computeTopicHash of Apache Kafka 4.1.1.
HASHES: list[tuple[int, tuple[str, ...], int]] = [
    (1, (), 6060945227256024886),
    (1, ("rack-3", "rack-2"), 4289017789959373172),
    (2, (), 4026565201230530803),
    (2, ("rack-3", "rack-2"), -3579743482399471512),
    (3, (), 1958813980667939879),
    (3, ("rack-3", "rack-2"), 7591959706646298796),
    (60, (), -6954079231182091066),
    (60, ("rack-3", "rack-2"), 2833792181178059719),
]


@pytest.mark.parametrize(("partitions", "racks", "want"), HASHES)
def test_topic_hash_matches_kafka(partitions: int, racks: tuple[str, ...], want: int) -> None:
    assert Topic("foo", FOO, [racks] * partitions).metadata_hash == want


def test_group_hash_matches_kafka() -> None:
    """Utils.computeGroupHash goes over the hashes of the topics, in the order of their names."""
    foo = Topic("foo", FOO, [(), (), ()])
    bar = Topic("bar", UUID(int=2), [()])
    topics = topics_of([foo, bar])
    foo._hash, bar._hash = 1, -2
    assert subscribed_topics_hash(topics, ["foo", "bar"]) == -7441158178328187894
    assert subscribed_topics_hash(topics, ["bar", "foo", "gone"]) == -7441158178328187894


def test_group_hash_without_existing_topics_is_zero() -> None:
    assert subscribed_topics_hash(NO_TOPICS, ["foo"]) == 0


def test_topic_hash_depends_on_name_id_partition_count_and_racks() -> None:
    found = {
        Topic("foo", FOO, [()]).metadata_hash,
        Topic("foo", UUID(int=1), [()]).metadata_hash,
        Topic("foo", FOO, [(), ()]).metadata_hash,
        Topic("foo", FOO, [("a",)]).metadata_hash,
        Topic("fop", FOO, [()]).metadata_hash,
    }
    assert len(found) == 5


def test_topic_hash_ignores_rack_order() -> None:
    assert Topic("t", FOO, [("a", "b")]).metadata_hash == Topic("t", FOO, [("b", "a")]).metadata_hash
