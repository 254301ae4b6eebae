"""Creating topics and adding partitions."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import CreatePartitions, NewPartitions, NewPartitionsResult, NewTopic
from minikafka.core.metadata.topic_creation import PARTITIONS_PER_REQUEST_MAX
from tests.unit.core.metadata.clusters import Cluster


def _grow(cluster: Cluster, *topics: NewPartitions, validate_only: bool = False) -> list[NewPartitionsResult]:
    command = CreatePartitions(topics, validate_only)
    return list(cluster.carry_out(cluster.controller.create_partitions(command)))


def test_new_topic_has_its_partitions_replicas_and_configs() -> None:
    cluster = Cluster(3)
    [result] = cluster.create(NewTopic("t", 4, 2, configs=(("retention.ms", "5"),)))
    topic = cluster.image.topics["t"]
    assert (result.error, result.topic_id) == (ErrorCode.NONE, topic.topic_id)
    assert (result.num_partitions, result.replication_factor) == (4, 2)
    assert len(topic.partitions) == 4
    assert all(partition.isr == partition.replicas for partition in topic.partitions)
    assert cluster.image.topic_config("t").retention_ms == 5


def test_partition_count_and_replication_factor_default_to_controller_configs() -> None:
    cluster = Cluster(3, {"num.partitions": 5, "default.replication.factor": 3})
    [result] = cluster.create(NewTopic("t"))
    assert (result.num_partitions, result.replication_factor) == (5, 3)


def test_create_topics_result_lists_all_configs_sorted_and_with_their_source() -> None:
    """Java's admin client reads the effective configs from the answer (KIP-525)."""
    cluster = Cluster(1, {"log.retention.hours": 1})
    [result] = cluster.create(NewTopic("t", configs=(("cleanup.policy", "compact"),)))
    names = [entry.name for entry in result.configs]
    assert names == sorted(names)
    assert len(names) == 37
    found = {entry.name: (entry.value, entry.config_source) for entry in result.configs}
    assert found["cleanup.policy"] == ("compact", 1)
    assert found["min.insync.replicas"] == ("1", 3)
    assert found["retention.ms"][0] == "3600000"


def test_create_topics_returns_config_values_unnormalized() -> None:
    cluster = Cluster(1)
    given = (("retention.ms", " 5 "), ("cleanup.policy", "compact, delete"))
    [result] = cluster.create(NewTopic("t", configs=given))
    found = {entry.name: entry.value for entry in result.configs}
    assert (found["retention.ms"], found["cleanup.policy"]) == (" 5 ", "compact, delete")
    assert cluster.image.topic_overrides("t") == dict(given)
    assert cluster.image.topic_config("t").cleanup_policy == ("compact", "delete")


def test_topic_ids_are_unique_and_depend_only_on_the_seed() -> None:
    first = [result.topic_id for result in Cluster(1).create(*map(NewTopic, "abc"))]
    again = [result.topic_id for result in Cluster(1).create(*map(NewTopic, "xyz"))]
    other = [result.topic_id for result in Cluster(1, seed=2).create(*map(NewTopic, "abc"))]
    assert first == again
    assert len({*first, *other}) == 6


def test_validate_only_creates_no_topic() -> None:
    cluster = Cluster(1)
    [result] = cluster.create(NewTopic("t", 3, 1), validate_only=True)
    assert (result.error, result.num_partitions) == (ErrorCode.NONE, 3)
    assert cluster.image.topics == {}


_NOT_ENOUGH = (
    "Unable to replicate the partition 4 time(s): The target replication factor of 4 cannot be "
    "reached because only 3 broker(s) are registered or some brokers have all their log "
    "directories cordoned."
)
_FACTOR = "Replication factor must be larger than 0, or -1 to use the default value."
_COUNT = "Number of partitions was set to an invalid non-positive value."


@pytest.mark.parametrize(
    ("topic", "error", "message"),
    [
        (NewTopic("taken"), ErrorCode.TOPIC_ALREADY_EXISTS, "Topic 'taken' already exists."),
        (
            NewTopic("a b"),
            ErrorCode.INVALID_TOPIC_EXCEPTION,
            (
                "Topic name is invalid: 'a b' contains one or more characters other than ASCII "
                "alphanumerics, '.', '_' and '-'"
            ),
        ),
        (NewTopic("col_x"), ErrorCode.INVALID_TOPIC_EXCEPTION, "Topic 'col_x' collides with existing topic: col.x"),
        (
            NewTopic("__cluster_metadata"),
            ErrorCode.INVALID_REQUEST,
            "Creation of internal topic __cluster_metadata is prohibited.",
        ),
        (NewTopic("t", 0), ErrorCode.INVALID_PARTITIONS, _COUNT),
        (NewTopic("t", -2), ErrorCode.INVALID_PARTITIONS, _COUNT),
        (NewTopic("t", 1, 0), ErrorCode.INVALID_REPLICATION_FACTOR, _FACTOR),
        (NewTopic("t", 0, -2), ErrorCode.INVALID_REPLICATION_FACTOR, _FACTOR),
        (NewTopic("t", 1, 4), ErrorCode.INVALID_REPLICATION_FACTOR, _NOT_ENOUGH),
        (NewTopic("t", configs=(("nope", "1"),)), ErrorCode.INVALID_CONFIG, "Unknown topic config name: nope"),
        (
            NewTopic("t", configs=(("retention.ms", "abc"),)),
            ErrorCode.INVALID_CONFIG,
            "Invalid value abc for configuration retention.ms: Not a number of type LONG",
        ),
        (
            NewTopic("t", configs=(("retention.ms", None),)),
            ErrorCode.INVALID_CONFIG,
            "Null value not supported for topic configs: retention.ms",
        ),
    ],
)
def test_invalid_topic_does_not_block_other_creations(topic: NewTopic, error: ErrorCode, message: str) -> None:
    cluster = Cluster(3)
    cluster.create(NewTopic("taken"), NewTopic("col.x"))
    refused, good = cluster.create(topic, NewTopic("good"))
    assert (refused.error, refused.message) == (error, message)
    assert (refused.num_partitions, refused.replication_factor, refused.configs) == (-1, -1, ())
    assert good.error is ErrorCode.NONE
    assert sorted(cluster.image.topics) == ["col.x", "good", "taken"]


def test_duplicate_topic_name_gets_one_error_and_is_not_created() -> None:
    cluster = Cluster(1)
    results = cluster.create(NewTopic("dup", 1), NewTopic("dup", 2), NewTopic("ok"))
    assert [(result.name, result.error) for result in results] == [
        ("ok", ErrorCode.NONE),
        ("dup", ErrorCode.INVALID_REQUEST),
    ]
    assert results[1].message == "Duplicate topic name."
    assert sorted(cluster.image.topics) == ["ok"]


def test_manual_assignment_is_kept_even_with_fenced_brokers() -> None:
    cluster = Cluster(3)
    cluster.fence(2)
    cluster.create_assigned("t", (2, 3), (1, 2))
    state = cluster.partition("t")
    assert (state.replicas, state.isr, state.leader) == ((2, 3), (3,), 3)
    assert cluster.partition("t", 1).replicas == (1, 2)


@pytest.mark.parametrize(
    ("assignments", "message"),
    [
        (((0, (9,)),), "The manual partition assignment includes broker 9, but no such broker is registered."),
        (((0, (1, 1)),), "The manual partition assignment includes the broker 1 more than once."),
        (((0, ()),), "The manual partition assignment includes an empty replica list."),
        (((0, (1,)), (2, (1,))), "partitions should be a consecutive 0-based integer sequence"),
        (((0, (1,)), (0, (1,))), "Found multiple manual partition assignments for partition 0"),
        (
            ((0, (1, 3)), (1, (3,))),
            (
                "The manual partition assignment includes a partition with 1 replica(s), but this is "
                "not consistent with previous partitions, which have 2 replica(s)."
            ),
        ),
        (
            ((0, (2,)),),
            (
                "All brokers specified in the manual partition assignment for partition 0 are fenced "
                "or in controlled shutdown."
            ),
        ),
    ],
)
def test_invalid_manual_assignment_gets_invalid_replica_assignment(
    assignments: tuple[tuple[int, tuple[int, ...]], ...], message: str
) -> None:
    """INVALID_REPLICA_ASSIGNMENT says which rule the assignment breaks."""
    cluster = Cluster(3)
    cluster.fence(2)
    [result] = cluster.create(NewTopic("t", assignments=assignments))
    assert (result.error, result.message) == (ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)


@pytest.mark.parametrize(("counts", "what"), [((1, -1), "numPartitions"), ((-1, 1), "replication factor")])
def test_manual_assignment_with_a_partition_count_or_replication_factor_is_rejected(
    counts: tuple[int, int], what: str
) -> None:
    [result] = Cluster(1).create(NewTopic("t", *counts, assignments=((0, (1,)),)))
    assert result.error is ErrorCode.INVALID_REQUEST
    assert result.message == (f"A manual partition assignment was specified, but {what} was not set to -1.")


def test_added_partitions_use_the_topics_replication_factor() -> None:
    cluster = Cluster(3)
    cluster.create(NewTopic("t", 1, 2))
    old = cluster.partition("t")
    assert _grow(cluster, NewPartitions("t", 3)) == [NewPartitionsResult("t")]
    partitions = cluster.image.topics["t"].partitions
    assert partitions[0] is old
    assert [len(partition.replicas) for partition in partitions] == [2, 2, 2]


def test_added_partitions_accept_a_manual_assignment() -> None:
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2))
    _grow(cluster, NewPartitions("t", 3, ((2, 3), (3, 1))))
    assert cluster.partition("t", 1).replicas == (2, 3)
    assert cluster.partition("t", 2).replicas == (3, 1)


@pytest.mark.parametrize(
    ("wanted", "error", "message"),
    [
        (NewPartitions("x", 3), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, None),
        (NewPartitions("t", 2), ErrorCode.INVALID_PARTITIONS, "Topic already has 2 partition(s)."),
        (
            NewPartitions("t", -1),
            ErrorCode.INVALID_PARTITIONS,
            "The topic t currently has 2 partition(s); -1 would not be an increase.",
        ),
        (
            NewPartitions("t", 4, ((1,),)),
            ErrorCode.INVALID_REPLICA_ASSIGNMENT,
            "Attempted to add 2 additional partition(s), but only 1 assignment(s) were specified.",
        ),
        (
            NewPartitions("t", 3, ((1, 2),)),
            ErrorCode.INVALID_REPLICA_ASSIGNMENT,
            (
                "The manual partition assignment includes a partition with 2 replica(s), but this is "
                "not consistent with previous partitions, which have 1 replica(s)."
            ),
        ),
    ],
)
def test_invalid_create_partitions_request_is_rejected(
    wanted: NewPartitions, error: ErrorCode, message: str | None
) -> None:
    cluster = Cluster(2)
    cluster.create(NewTopic("t", 2, 1))
    [result] = _grow(cluster, wanted)
    assert (result.error, result.message) == (error, message)
    assert len(cluster.image.topics["t"].partitions) == 2


def test_duplicate_or_validate_only_request_adds_no_partitions() -> None:
    cluster = Cluster(1)
    cluster.create(NewTopic("t", 1, 1))
    [twice] = _grow(cluster, NewPartitions("t", 2), NewPartitions("t", 3))
    [checked] = _grow(cluster, NewPartitions("t", 2), validate_only=True)
    assert (twice.error, twice.message) == (ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
    assert checked.error is ErrorCode.NONE
    assert len(cluster.image.topics["t"].partitions) == 1


@pytest.mark.long
def test_request_for_too_many_partitions_is_refused_as_a_whole() -> None:
    """All topics count, with their default and their assignments; so do additional partitions."""
    cluster = Cluster(1, {"num.partitions": 2})
    half = PARTITIONS_PER_REQUEST_MAX // 2
    most = [NewTopic("a", half, 1), NewTopic("b", half - 3, 1), NewTopic("c")]
    assigned = NewTopic("d", assignments=((0, (1,)),))
    assert {each.error for each in cluster.create(*most, assigned)} == {ErrorCode.NONE}
    with pytest.raises(KafkaError, match=r"POLICY_VIOLATION.*partitions per request"):
        cluster.create(
            *(NewTopic(f"more-{topic.name}", topic.num_partitions) for topic in most), NewTopic("e"), NewTopic("f")
        )
    [grown] = _grow(cluster, NewPartitions("c", 2 + PARTITIONS_PER_REQUEST_MAX))
    assert grown.error is ErrorCode.NONE
    with pytest.raises(KafkaError, match=r"POLICY_VIOLATION.*additional partitions"):
        _grow(cluster, NewPartitions("d", 2 + PARTITIONS_PER_REQUEST_MAX))
