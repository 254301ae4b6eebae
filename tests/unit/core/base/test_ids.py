"""Names for the numbers of the protocol."""

from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC_ID, METADATA_PARTITION, ZERO_ID, TopicPartition


def test_topic_partition_string_is_its_log_directory_name() -> None:
    assert str(TopicPartition("my-topic", 3)) == "my-topic-3"
    assert str(METADATA_PARTITION) == "__cluster_metadata-0"


def test_topic_partition_key_matches_a_plain_tuple() -> None:
    """Hot paths use a tuple to avoid creating a TopicPartition."""
    assert {TopicPartition("t", 1): "found"}.get(("t", 1)) == "found"  # type: ignore[call-overload]


def test_reserved_topic_ids_match_kafka() -> None:
    """0 stands for none, 1 for the metadata log (KIP-516, KIP-595)."""
    assert (ZERO_ID.int, CLUSTER_METADATA_TOPIC_ID.int) == (0, 1)
