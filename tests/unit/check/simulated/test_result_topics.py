"""The settings of result topics, and topics that fit the simulated cluster."""

from aiokafka.admin import NewTopic

from minikafka.check.simulated.result_topics import (
    durability_settings,
    limit_replicas_to_broker_count,
    new_topic_durability_settings,
)


def test_durability_settings_include_replication_factor_and_min_isr_but_not_retention() -> None:
    """Brokers call the replication factor a default."""
    configs = {"default.replication.factor": "1", "retention.ms": "5", "min.insync.replicas": "1"}
    assert durability_settings(configs) == {"replication.factor": "1", "min.insync.replicas": "1"}


def test_replication_factor_and_unclean_election_are_extracted_from_a_new_topic() -> None:
    assert new_topic_durability_settings(NewTopic("a", 1, 3)) == {"replication.factor": "3"}
    assert new_topic_durability_settings(NewTopic("a", -1, -1, {0: [1, 2]})) == {"replication.factor": "2"}
    unclean = {"unclean.leader.election.enable": "True"}
    assert new_topic_durability_settings(NewTopic("a", 1, 1, topic_configs=unclean)) == {
        "replication.factor": "1",
        "unclean.leader.election.enable": "true",
    }


def test_topic_replication_factor_is_capped_at_the_simulated_broker_count() -> None:
    """Most simulated clusters have only one, which could never have two replicas in sync."""
    topic = NewTopic("a", -1, -1, {0: [1, 2, 3], 1: [2, 3, 1]}, {"min.insync.replicas": "2"})
    fitted = limit_replicas_to_broker_count(topic, 1)
    assert (fitted.num_partitions, fitted.replication_factor) == (2, 1)
    assert fitted.topic_configs == {}
    assert limit_replicas_to_broker_count(topic, 4) is topic
