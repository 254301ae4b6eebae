"""Replays the recorded histories without Java, and checks what a busy machine cannot change."""

import pytest

pytest.importorskip("aiokafka")

from tests.histories.comparison import compare
from tests.histories.history import Step, kafka_runs, read_history, recorded_seeds
from tests.histories.replay import replay_in_virtual_time, replay_on_sockets

# A client whose brokers are down cannot close its connections cleanly.
pytestmark = [pytest.mark.long, pytest.mark.filterwarnings("ignore::ResourceWarning")]

DIFFERING_STEPS = {
    "coordinator-loads-committed": {904: {3, 4}},
    "empty-disk-elected": {52: {3}},
    "new-controller-at-once": {11: {3}, 46: {3, 4}, 901: {2, 3}},
    "removed-replica-in-elr": {48: {3, 4}, 63: {2, 3, 4}, 64: {2}, 70: {4, 5}, 79: {3, 4}},
    "unclean-election-at-once": {902: {4}},
    "a JVM was still starting": {51: {2}, 60: {6}},
    "timing-under-faults": {29: {2}, 41: {5, 6}},
}
"""The steps after which the state differs from Kafka's, by cause and seed."""


@pytest.mark.parametrize("seed", recorded_seeds())
def test_replayed_cluster_state_matches_kafka_except_at_known_differing_steps(seed):
    history = read_history(seed)
    differences = compare(history, replay_in_virtual_time(history), kafka_runs(history))
    states = [difference for difference in differences if difference.kind == "state"]
    listed = {step for seeds in DIFFERING_STEPS.values() for step in seeds.get(seed, ())}
    assert {difference.step for difference in states} == listed, "\n".join(map(str, states))


def test_producer_with_a_slow_follower_is_no_faster_than_on_apache_kafka():
    """Only the upper bound is checked, because a busy machine acknowledges fewer records."""
    pytest.importorskip("confluent_kafka")
    history = read_history(10)
    start, slow, *_ = history.steps
    assert (history.client, slow.do) == ("confluent-kafka", "slow leader follower")
    history.steps = [start, slow, Step("heal links", 2)]
    run = replay_on_sockets(history)
    history.steps = [start, slow]
    excess = [
        difference
        for difference in compare(history, run, kafka_runs(history))
        if (difference.kind, difference.step) == ("timing", 1)
        and difference.own > max(difference.kafka)
    ]
    assert run.totals["acknowledged"] > 0
    assert excess == []
